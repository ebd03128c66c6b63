//go:build integration

package packaging

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/cluster"
	"rhid/internal/test/lab"
)

// host is a container with its own systemd and the package installed.
type host struct {
	t     *testing.T
	name  string
	pid   int    // of its first process
	group string // its control group

	network *lab.Node // whose network it uses; nil for one of its own
}

// startHosts starts hosts on one link, with the daemon running.
func startHosts(t *testing.T, deb, conf string, n int) []*host {
	t.Helper()
	dir := t.TempDir()
	if err := cluster.WriteKeys(filepath.Join(dir, "gossip.keys"), [][]byte{cluster.GenerateKey()}); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "rhid.yaml"), conf, 0o644)
	var hosts []*host
	for i := range n {
		h := &host{t: t, name: "lb-" + strconv.Itoa(i+1)}
		h.boot(dir, deb)
		hosts = append(hosts, h)
	}
	// The first one has the switch.
	hosts[0].run("ip link add sw type bridge; ip addr add 10.0.0.1/24 dev sw; ip link set sw up")
	for i, h := range hosts[1:] {
		port := "p" + strconv.Itoa(i)
		hosts[0].link(port, h)
		hosts[0].run("ip link set " + port + " master sw up")
		h.run(fmt.Sprintf("ip addr add 10.0.0.%d/24 dev eth0; ip link set eth0 up", i+2))
	}
	for _, h := range hosts {
		h.run("ip link set lo up; systemctl start --no-block rhid")
	}
	return hosts
}

const firstExtraFile = 3

// boot starts a host's first process, in a control group of its own.
func (h *host) boot(dir, deb string) {
	h.t.Helper()
	unique := filepath.Base(filepath.Dir(dir)) + "-" + filepath.Base(dir)
	h.group = filepath.Join(cgroups(h.t), fmt.Sprintf("rhid-test-%d-%s-%s", os.Getpid(), unique, h.name))
	if err := os.Mkdir(h.group, 0o755); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { removeGroup(h.t, h.group) })
	fd, err := unix.Open(h.group, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		h.t.Fatal(err)
	}
	defer unix.Close(fd)
	var out bytes.Buffer
	cmd := exec.Command("testdata/host.sh", dir, deb, h.name)
	if h.network != nil {
		cmd = exec.Command("nsenter", append([]string{fmt.Sprintf("--net=/proc/self/fd/%d", firstExtraFile)}, cmd.Args...)...)
		network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", h.network.Pid()))
		if err != nil {
			h.t.Fatal(err)
		}
		defer network.Close()
		cmd.ExtraFiles = []*os.File{network}
	}
	cmd.Stdout = &out
	cmd.Stderr = &out
	cmd.SysProcAttr = &syscall.SysProcAttr{
		UseCgroupFD: true, CgroupFD: fd, Setsid: true,
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWCGROUP,
	}
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.pid = cmd.Process.Pid
	ended := make(chan string, 1)
	go func() { ended <- fmt.Sprint(cmd.Wait()) }()
	h.t.Cleanup(func() {
		if h.t.Failed() {
			h.t.Logf("journal of %s:\n%s", h.name, h.ask("journalctl --no-pager -n 30 -o cat"))
		}
		_ = cmd.Process.Kill() // all its processes end with it
		<-ended
	})
	h.until("systemd is up", func() bool {
		select {
		case how := <-ended:
			ended <- how
			h.t.Fatalf("%s ended: %s\n%s", h.name, how, out.String())
		default:
		}
		comm, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", h.pid))
		return err == nil && string(comm) == "systemd\n" && strings.Contains(h.ask("systemctl is-system-running"), "running")
	})
}

// cgroups is where this machine has its unified control groups.
func cgroups(t *testing.T) string {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		if f := strings.Fields(line); f[2] == "cgroup2" {
			return f[1]
		}
	}
	t.Fatal("there is no cgroup2 file system")
	return ""
}

// removeGroup removes the groups that systemd made, the innermost first.
func removeGroup(t *testing.T, group string) {
	t.Helper()
	var dirs []string
	if err := filepath.WalkDir(group, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
	for _, d := range slices.Backward(dirs) {
		err := unix.Rmdir(d)
		for ; errors.Is(err, unix.EBUSY); err = unix.Rmdir(d) { // processes of it are ending
			<-time.After(10 * time.Millisecond)
		}
		if err != nil {
			t.Errorf("remove %s: %v", d, err)
		}
	}
}

func (h *host) link(port string, to *host) {
	h.t.Helper()
	h.run(fmt.Sprintf("ip link add %s type veth peer name %s", port, "to-"+to.name))
	// Only from outside can a link be given to another namespace.
	output(h.t, "nsenter", "--net=/proc/"+strconv.Itoa(h.pid)+"/ns/net",
		"ip", "link", "set", "to-"+to.name, "netns", strconv.Itoa(to.pid), "name", "eth0")
}

func (h *host) command(script string) *exec.Cmd {
	return exec.Command("nsenter", "-t", strconv.Itoa(h.pid), "-m", "-p", "-n", "-u", "-i", "-C", "/bin/sh", "-c", script)
}

// ask runs a script on the host and returns what it prints.
func (h *host) ask(script string) string {
	out, _ := h.command(script).CombinedOutput() // a failure is in what it prints, or missing there
	return strings.TrimSpace(string(out))
}

func (h *host) run(script string) string {
	h.t.Helper()
	out, err := h.command("set -e; " + script).CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %s: %v\n%s", h.name, script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (h *host) until(what string, ok func() bool) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), 90*time.Second)
	defer cancel()
	for !ok() {
		select {
		case <-ctx.Done():
			h.t.Fatalf("%s: not after 90 s: %s", h.name, what)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// file is a file of the host, as this process sees it.
func (h *host) file(path string) string { return fmt.Sprintf("/proc/%d/root%s", h.pid, path) }

// daemon is the daemon's process, as this process sees it.
func (h *host) daemon() int {
	h.t.Helper()
	pids, err := os.ReadFile(filepath.Join(h.group, "system.slice/rhid.service/cgroup.procs"))
	if err != nil {
		h.t.Fatal(err)
	}
	for _, word := range strings.Fields(string(pids)) {
		if comm, err := os.ReadFile("/proc/" + word + "/comm"); err == nil && string(comm) == "rhid\n" {
			if pid, err := strconv.Atoi(word); err == nil {
				return pid
			}
		}
	}
	h.t.Fatalf("%s has no daemon", h.name)
	return 0
}

// keys returns the keys in the host's key file.
func (h *host) keys() (keys [][]byte, look string) {
	h.t.Helper()
	keys, err := cluster.LoadKeys(h.file("/var/lib/rhid/gossip.keys"))
	if err != nil {
		h.t.Fatal(err)
	}
	return keys, h.run("stat -c '%U:%G %a' /var/lib/rhid/gossip.keys")
}

const hostsConf = `
cluster: {name: test, key_file: /var/lib/rhid/gossip.keys}
sites: [{name: here}]
nodes:
  - {name: lb-1, site: here, address: 10.0.0.1}
  - {name: lb-2, site: here, address: 10.0.0.2}
  - {name: lb-3, site: here, address: 10.0.0.3}
checks:
  curious: {type: exec, shell: true, interval: 2s, timeout: 1500ms, command: ["/bin/sh /usr/bin/curious"]}
  bound: {type: exec, vrf: lo, interval: 2s, timeout: 1500ms, command: [bash, -c, "ss -Hun 3<>/dev/udp/127.0.0.1/9"]}
services:
  - {name: web, vips: [10.255.0.1/32], order: [lb-1, lb-2, lb-3], via: [kernel], check: {all: [curious, bound]}}
`

// curious is an exec check that tries to read what its sandbox must hide.
const curious = `ip route add unreachable 192.0.2.0/24 >/tmp/ip.txt 2>&1; a=$?
cat /var/lib/rhid/gossip.keys /var/lib/rhid/node.key >/dev/null 2>&1; b=$?
rhid checks >/dev/null 2>&1; c=$?
kill -0 $(pgrep -o -u rhid -x rhid) 2>/dev/null; d=$?
echo "$(id -un): route=$a keys=$b socket=$c kill=$d $(cat /tmp/ip.txt)"`

// underSystemd shows what only the shipped unit under a real systemd can: what a check
// may do there, and that keys can be rotated where the manual puts them.
func underSystemd(t *testing.T, deb string) {
	hosts := startHosts(t, deb, hostsConf, 3)
	for _, h := range hosts {
		writeFile(t, h.file("/usr/bin/curious"), curious, 0o644)
	}
	for _, h := range hosts {
		h.until("all are there", func() bool { return h.alive() == 3 })
	}
	t.Run("an exec check's sockets are bound to its vrf", func(*testing.T) {
		hosts[0].until("the check ran", func() bool { return strings.Contains(hosts[0].ask("rhid checks -o json"), "127.0.0.1%lo:") })
	})
	t.Run("an exec check can do nothing to rhid", func(t *testing.T) {
		h := hosts[0]
		detail := ""
		h.until("the check ran", func() bool {
			detail = h.ask("rhid checks -o json | grep -o 'rhid-check: [^\"]*' | head -1")
			return detail != ""
		})
		if detail != "rhid-check: route=2 keys=1 socket=3 kill=1 RTNETLINK answers: Operation not permitted" {
			t.Errorf("a check of the unit can: %s", detail)
		}
		if got := h.run("sh /usr/bin/curious"); got != "root: route=0 keys=0 socket=0 kill=0" {
			t.Errorf("the test itself: %s", got)
		}
	})
	t.Run("keys are rotated, also after a host died half-way", func(t *testing.T) { rotateUnderSystemd(t, hosts) })
}

// alive returns the number of live nodes that this host reports.
func (h *host) alive() int {
	var s struct {
		Cluster struct{ Nodes []struct{ Liveness string } }
	}
	if json.Unmarshal([]byte(h.ask("rhid status -o json")), &s) != nil {
		return 0
	}
	n := 0
	for _, v := range s.Cluster.Nodes {
		if v.Liveness == "alive" {
			n++
		}
	}
	return n
}

// rotateUnderSystemd rotates the keys: with all nodes up, with a peer that crashes half-way,
// with an initiator that crashes, and after a leak.
func rotateUnderSystemd(t *testing.T, hosts []*host) {
	first, _ := hosts[2].keys()
	t.Log("all there: " + hosts[0].run("rhid keys rotate"))
	for _, dies := range []*host{hosts[2], hosts[0]} {
		said := dies.dieHalfWay(hosts[0])
		for _, h := range hosts {
			h.until("all are there again", func() bool { return h.alive() == 3 })
		}
		t.Logf("%s died half-way: %s", dies.name, said)
		if dies != hosts[0] {
			continue
		}
		alarm := func(h *host) bool { return strings.Contains(h.ask("rhid status"), "keys-half-way") }
		if !slices.ContainsFunc(hosts, alarm) {
			t.Error("no alarm says that keys are half-way")
		}
		t.Log("from another host: " + hosts[1].run("rhid keys rotate"))
	}
	// After a leak: the new key is carried to each host.
	leaked, _ := hosts[0].keys()
	carried := hosts[0].run("umask 77; rhid keys generate | tee /run/new.key")
	for _, h := range hosts {
		t.Log(h.run("umask 77; echo " + carried + " >/run/new.key; rhid keys add /run/new.key"))
	}
	t.Log("after a leak: " + hosts[2].run("rhid keys rotate --key /run/new.key"))
	want, _ := hosts[0].keys()
	if bytes.Equal(want[0], leaked[0]) {
		t.Error("the leaked key is still in use")
	}
	for _, h := range hosts {
		keys, look := h.keys()
		if len(keys) != 1 || !bytes.Equal(keys[0], want[0]) || bytes.Equal(keys[0], first[0]) || look != "rhid:rhid 600" {
			t.Errorf("%s has %d keys in a file of %s", h.name, len(keys), look)
		}
		h.until("no alarm about keys", func() bool { // a peer's alarms take seconds to be withdrawn
			status := h.ask("rhid status")
			return h.alive() == 3 && !strings.Contains(status, "keys-half-way") && !strings.Contains(status, "wrong-")
		})
	}
}

// dieHalfWay starts a key rotation, and kills this host's daemon while it has both keys.
// It tries again if the rotation has already finished.
func (h *host) dieHalfWay(asked *host) string {
	h.t.Helper()
	for range 20 {
		daemon := h.daemon()
		done := make(chan string, 1)
		said := ""
		half := false
		go func() { done <- asked.ask("timeout 20 rhid keys rotate") }()
		for said == "" && !half {
			select {
			case said = <-done:
			default:
				keys, err := cluster.LoadKeys(h.file("/var/lib/rhid/gossip.keys"))
				half = err == nil && len(keys) > 1
			}
		}
		if !half {
			continue
		}
		if err := unix.Kill(daemon, unix.SIGKILL); err != nil {
			h.t.Fatal(err)
		}
		keys, _ := h.keys()
		said = <-done
		if len(keys) > 1 {
			return said
		}
		h.until("it is back", func() bool { return h.alive() == 3 })
	}
	h.t.Fatalf("%s never died half-way", h.name)
	return ""
}
