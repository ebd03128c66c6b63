//go:build integration

package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
)

// userManager runs a real systemd as a user manager, in a mount namespace that looks booted with systemd.
// The tests do not need systemd on the host.
const userManager = `
mount -t cgroup2 cgroup2 /sys/fs/cgroup && mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system || exit 1
group=/sys/fs/cgroup/rhid-unit-$$
mkdir $group || exit 1
sh -c 'echo $$ >"$0/cgroup.procs" && exec /lib/systemd/systemd --user --log-target=null' $group &
echo $! >manager.pid
trap 'kill -TERM $(cat manager.pid)' TERM
wait; wait
find $group -depth -type d -exec rmdir {} +
`

// units returns the manager's unit files.
func units() map[string]string {
	return map[string]string{
		"good.service":    "[Service]\nExecStart=/bin/sleep 1000\n",
		"bad.service":     "[Service]\nExecStart=/bin/false\n",
		"slow.service":    "[Service]\nType=notify\nTimeoutStartSec=infinity\nExecStart=/bin/sleep 1000\n",
		"stopped.service": "[Service]\nExecStart=/bin/sleep 1000\n",
		"dbus.socket":     "[Socket]\nListenStream=%t/bus\n",
		"dbus.service": "[Service]\nType=notify\nExecStart=/usr/bin/dbus-daemon --session --address=systemd: " +
			"--nofork --nopidfile --systemd-activation\n",
	}
}

// startManager starts the manager and its units, and returns its directory.
func startManager(t *testing.T) (dir string) {
	t.Helper()
	dir = checktest.OwnedDir(t, "root")
	config := filepath.Join(dir, "systemd", "user")
	if err := os.MkdirAll(config, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range units() {
		checktest.Keep(t, "root", filepath.Join(config, name), text)
	}
	env := append(os.Environ(), "XDG_RUNTIME_DIR="+dir, "XDG_CONFIG_HOME="+dir)
	cmd := exec.Command("unshare", "--mount", "sh", "-c", userManager)
	cmd.Dir = dir
	cmd.Env = env
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		_ = cmd.Wait() // the shell's status is that of the signal
	})
	private := filepath.Join(dir, "systemd", "private")
	checktest.Eventually(t, "systemd listens", func() bool {
		_, err := os.Stat(private)
		return err == nil
	})
	for _, args := range []string{"start dbus.socket dbus.service good.service", "--no-block start bad.service slow.service"} {
		ctl := exec.Command("systemctl", append([]string{"--user"}, strings.Fields(args)...)...)
		ctl.Env = env
		if out, err := ctl.CombinedOutput(); err != nil {
			t.Fatalf("systemctl %s: %v: %s", args, err, out)
		}
	}
	return dir
}

func TestUnitFailureModes(t *testing.T) {
	dir := startManager(t)
	private, bus := filepath.Join(dir, "systemd", "private"), filepath.Join(dir, "bus")
	unit := func(name string, states ...string) *unitOptions {
		return &unitOptions{Unit: name, States: states, Socket: private}
	}
	onBus := &unitOptions{Unit: "good.service", Socket: bus}
	checktest.Eventually(t, "the unit failed", func() bool { return probeOnce(t, unit("bad.service", "failed"), here(probeLimit)).OK })
	checktest.Eventually(t, "systemd is on the bus", func() bool { return probeOnce(t, onBus, here(probeLimit)).OK })
	manager := strings.TrimSpace(contents(t, filepath.Join(dir, "manager.pid")))
	missing := filepath.Join(dir, "missing")
	good := func(text string) outcome { return outcome{true, checks.CauseNone, text} }
	bad := func(text string) outcome { return outcome{false, checks.CauseAnswer, text} }
	hung := outcome{false, checks.CauseTimeout, "systemd did not answer within 1s"}
	wantHostStates(t, "unit", []hostState{
		{"healthy", "", unit("good.service"), good("good.service is active (running)")},
		{"healthy, over the bus", "", onBus, good("good.service is active (running)")},
		{"healthy, meant to be off", "", unit("stopped.service", "inactive"), good("stopped.service is inactive (dead)")},
		{"stopped", "", unit("stopped.service"), bad("stopped.service is inactive (dead), wanted active or reloading")},
		{"failed", "", unit("bad.service"), bad("bad.service is failed (failed), wanted active or reloading")},
		{"still starting", "", unit("slow.service"), bad("slow.service is activating (start), wanted active or reloading")},
		{"no such unit", "", unit("haproxy-x.service"), bad("there is no unit haproxy-x.service")},
		{"no systemd", "", &unitOptions{Unit: "good.service", Socket: missing},
			outcome{false, checks.CauseInternal, "cannot connect to systemd at " + missing + ": connect: no such file or directory"}},
		{"hung systemd", "kill -STOP " + manager, unit("good.service"), hung},
		{"hung systemd, over the bus", "", onBus, hung},
		{"resumed", "kill -CONT " + manager, onBus, good("good.service is active (running)")},
	})
}
