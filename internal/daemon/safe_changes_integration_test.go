//go:build integration

package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// closedPort stands for a mistyped port.
const closedPort = "127.101.1.1:1"

// newSingleNode prepares node a1 with service s, and returns the address of its server.
func newSingleNode(t *testing.T) (*fleet, string) {
	t.Helper()
	server := listen(t, "").Addr().String()
	f := newFleet(t, svc("s", vipA, server), "a1")
	f.client = f.nodes["a1"].client
	return f, server
}

// restartBinary kills a1 if it runs, and starts it with a real command line.
func (f *fleet) restartBinary(binary string, flags ...string) {
	f.t.Helper()
	if running := f.nodes["a1"].process; running != nil {
		running.kill()
		f.holders()
	}
	cmd := exec.Command(binary, append([]string{"run", "-c", f.config("a1"), "--node", "a1"}, flags...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		f.t.Fatal(err)
	}
	p := &process{t: f.t, node: "a1", cmd: cmd, done: make(chan error, 1)}
	go func() { p.done <- cmd.Wait() }()
	f.t.Cleanup(p.kill)
	f.nodes["a1"].process = p
	f.eventually("a1 answers", func() error { _, err := f.client.Status(f.t.Context()); return err })
}

func (f *fleet) waitConfigAlarm(detail string) {
	f.t.Helper()
	f.until("config alarm: "+detail, func(s control.Status) bool {
		return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmConfig && strings.Contains(a.Detail, detail)
		})
	})
}

// The checks fall so slowly here that gossip shows every node as healthy throughout.
func TestSimultaneousReloadsSpareOneNode(t *testing.T) {
	server := listen(t, "").Addr().String()
	f := newFleet(t, sharing(server), "a1", "a2", "b1")
	f.edit("fall: 2", "fall: 1000")
	f.start(f.names...)
	for _, node := range f.names {
		f.client = f.nodes[node].client
		f.until(node+" is ready", func(s control.Status) bool { return s.Services[0].Fitness.String() == "ready" })
	}
	f.edit(server, closedPort)
	results := make(chan error)
	for _, node := range f.names {
		go func() { results <- reloadVia(t.Context(), f.nodes[node].client) }()
	}
	for range f.names {
		t.Log(<-results)
	}
	refused := 0
	for _, node := range f.names {
		if status, text := f.runCommand(node, "reload"); status == 1 && strings.Contains(text, "last node able to serve") {
			refused++
		}
	}
	if refused != 1 {
		t.Errorf("%d nodes refuse the typo, want 1", refused)
	}
}

func TestLastNodeRefusesFailingReload(t *testing.T) {
	f, server := newSingleNode(t)
	f.start("a1")
	f.holders("a1")
	good, err := os.ReadFile(f.config("a1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, edits := range [][]string{
		{"type: tcp,", "type: tcp, invert: true,"},
		{server, closedPort, "name: s,", "name: renamed,"},
		{"vars:", "links: [{name: up, effect: down, check: {type: tcp, address: '" + closedPort + "'}}], vars:"},
		{server, closedPort},
	} {
		put(t, f.config("a1"), strings.NewReplacer(edits...).Replace(string(good)))
		f.wantOutput("a1", "reload --dry-run", 1, "last node able to serve")
		f.wantOutput("a1", "reload --yes", 1, "last node able to serve", "--force")
	}
	f.wantOutput("a1", "reload --force --wait 1m", 1, "is in force", "service s fails on this node")
	f.holders()
	f.wantOutput("a1", "events -o json", 0, `"who"`, "forced: services.s.servers.addresses")

	f.edit(closedPort, closedPort+`", "`+server) // one server of two is enough
	f.wantOutput("a1", "reload --wait 1m", 0, "is in force")
	f.holders("a1")
}

func TestUnconfirmedReloadRollsBack(t *testing.T) {
	f, server := newSingleNode(t)
	f.start("a1")
	f.routes(vipA)
	f.wantOutput("a1", "reload --confirm 0s", 2, "must be positive")
	f.edit(vipA, vipB)
	f.wantOutput("a1", "config diff", 0, "services.s.vips: ["+vipA+"] -> ["+vipB+"]")
	f.wantOutput("a1", "reload --yes --confirm 1h", 0, "rolls back at")
	f.routes(vipB)
	f.wantOutput("a1", "reload", 0, "rolls back at")
	f.wantOutput("a1", "reload --confirm 10ms", 0, "rolls back at")
	f.routes(vipA)
	f.waitConfigAlarm("rolled back")
	f.wantOutput("a1", "confirm", 1, "no reload awaits")

	retired := listen(t, "")
	f.edit(server, retired.Addr().String())
	f.wantOutput("a1", "reload --yes --confirm 1h", 0, "rolls back at")
	if left := time.Until(f.status().Config.RollbackAt); left < 50*time.Minute || left > time.Hour {
		t.Errorf("status has the rollback in %v, want in an hour", left)
	}
	f.wantOutput("a1", "status", 0, "UNCONFIRMED RELOAD")
	f.wantOutput("a1", "confirm", 0, "confirmed")
	if at := f.status().Config.RollbackAt; !at.IsZero() {
		t.Errorf("status has a rollback at %v after the confirmation", at)
	}
	f.wantOutput("a1", "confirm", 1, "no reload awaits")

	f.edit(retired.Addr().String(), server)
	f.wantOutput("a1", "reload --confirm 1h", 0, "rolls back at")
	if err := retired.Close(); err != nil {
		t.Fatal(err)
	}
	f.wantOutput("a1", "reload --confirm 10ms", 0, "rolls back at")
	f.waitConfigAlarm("rollback was refused")
	f.routes(vipB)
}

func TestStartFromLastGood(t *testing.T) {
	f, _ := newSingleNode(t)
	binary := lab.BuildRhid(t, false)
	flags := []string{"--last-good", "--last-good-dir", f.dir}
	f.restartBinary(binary, flags...)
	good := f.status().Config.Digest
	f.edit(vipA, vipB)
	f.wantOutput("a1", "reload --yes --confirm 1h", 0, "rolls back at")
	f.restartBinary(binary, flags...)
	f.waitConfigAlarm("never confirmed")
	if got := f.status().Config.Digest; got != good {
		t.Errorf("digest %s, want %s", got, good)
	}
	f.wantOutput("a1", "reload --yes", 0, "is in force")

	f.edit("vips:", "vipz:")
	f.restartBinary(binary, flags...)
	f.routes(vipB)
	f.waitConfigAlarm("vipz")
	for _, args := range [][]string{nil, {"--last-good", "--last-good-dir", t.TempDir()}, append(flags, "--node", "a2")} {
		cmd := exec.CommandContext(t.Context(), binary, append([]string{"run", "-c", f.config("a1")}, args...)...)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 2 {
			t.Errorf("rhid run %v: %v, want exit status 2:\n%s", args, err, out)
		}
	}
	f.edit("vipz:", "vips:")
	f.wantOutput("a1", "reload", 0, "the same as before")
	f.until("the alarm ends", func(s control.Status) bool { return s.Config.LastError == "" })
}

// terminalWithInput returns a pseudo-terminal on which text has been typed.
func terminalWithInput(t *testing.T, text string) *os.File {
	t.Helper()
	open := func(path string) *os.File {
		file, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOCTTY, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	keyboard := open("/dev/ptmx")
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal := open(fmt.Sprintf("/dev/pts/%d", number))
	if _, err := keyboard.WriteString(text); err != nil {
		t.Fatal(err)
	}
	return terminal
}

func TestServiceDrainAsksOnTerminal(t *testing.T) {
	f, _ := newSingleNode(t)
	f.start("a1")
	for _, tt := range []struct {
		subject, flag, typed string
		status               int
	}{
		{"service:s", "", "\n", 1},
		{"service:s", "", "\x04", 1},
		{"service:s", "", "Y\n", 0},
		{"service:s", " --yes", "n\n", 0},
		{"service:s@a1", "", "n\n", 0},
	} {
		cmd := f.command("a1", "drain "+tt.subject+tt.flag)
		terminal := terminalWithInput(t, tt.typed)
		cmd.Stdin = terminal
		cmd.Stdout = terminal
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != tt.status {
			t.Errorf("%+v: %v", tt, err)
		}
		f.wantOutput("a1", "undrain "+tt.subject, tt.status, "clear") // fails if nothing was drained
	}
	f.wantOutput("a1", "drain service:s", 1, "withdraws s from all nodes", "add --yes")
	f.wantOutput("a1", "undrain service:s", 1, "nothing to clear")
	f.wantOutput("a1", "drain service:s --yes", 0, "in force")
}
