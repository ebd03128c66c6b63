package hostlab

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
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// Host is a container with its own systemd and the package installed.
type Host struct {
	T     *testing.T
	Name  string
	Pid   int    // of its first process
	Group string // its control group

	User    string    // who types the commands of Stdout; "" for root
	Network *lab.Node // whose network it uses; nil for one of its own
}

// StartHosts starts hosts on one link, with the daemon running.
func StartHosts(t *testing.T, deb, conf string, n int) []*Host {
	t.Helper()
	dir := t.TempDir()
	if err := cluster.WriteKeys(filepath.Join(dir, "gossip.keys"), [][]byte{cluster.GenerateKey()}); err != nil {
		t.Fatal(err)
	}
	testfile.Write(t, filepath.Join(dir, "rhid.yaml"), conf, 0o644)
	var hosts []*Host
	for i := range n {
		h := &Host{T: t, Name: "lb-" + strconv.Itoa(i+1)}
		h.Boot(dir, deb)
		hosts = append(hosts, h)
	}
	// The first one has the switch.
	hosts[0].Run("ip link add sw type bridge; ip addr add 10.0.0.1/24 dev sw; ip link set sw up")
	for i, h := range hosts[1:] {
		port := "p" + strconv.Itoa(i)
		hosts[0].link(port, h)
		hosts[0].Run("ip link set " + port + " master sw up")
		h.Run(fmt.Sprintf("ip addr add 10.0.0.%d/24 dev eth0; ip link set eth0 up", i+2))
	}
	for _, h := range hosts {
		h.Run("ip link set lo up; systemctl start --no-block rhid")
	}
	return hosts
}

const firstExtraFile = 3

// Boot starts a host's first process, in a control group of its own.
func (h *Host) Boot(dir, deb string) {
	h.T.Helper()
	unique := filepath.Base(filepath.Dir(dir)) + "-" + filepath.Base(dir)
	h.Group = filepath.Join(cgroups(h.T), fmt.Sprintf("rhid-test-%d-%s-%s", os.Getpid(), unique, h.Name))
	if err := os.Mkdir(h.Group, 0o755); err != nil {
		h.T.Fatal(err)
	}
	h.T.Cleanup(func() { removeGroup(h.T, h.Group) })
	fd, err := unix.Open(h.Group, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		h.T.Fatal(err)
	}
	defer unix.Close(fd)
	var out bytes.Buffer
	cmd := exec.Command(Testdata(h.T, "host.sh"), dir, deb, h.Name)
	if h.Network != nil {
		cmd = exec.Command("nsenter", append([]string{fmt.Sprintf("--net=/proc/self/fd/%d", firstExtraFile)}, cmd.Args...)...)
		network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", h.Network.Pid()))
		if err != nil {
			h.T.Fatal(err)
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
		h.T.Fatal(err)
	}
	h.Pid = cmd.Process.Pid
	ended := make(chan string, 1)
	go func() { ended <- fmt.Sprint(cmd.Wait()) }()
	h.T.Cleanup(func() {
		if h.T.Failed() {
			h.T.Logf("== journal of %s:\n%s", h.Name, h.Ask("journalctl --no-pager -n 30 -o cat"))
		}
		_ = cmd.Process.Kill() // all its processes end with it
		<-ended
	})
	h.Until("systemd is up", func() bool {
		select {
		case how := <-ended:
			ended <- how
			h.T.Fatalf("%s ended: %s\n%s", h.Name, how, out.String())
		default:
		}
		comm, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", h.Pid))
		return err == nil && string(comm) == "systemd\n" && strings.Contains(h.Ask("systemctl is-system-running"), "running")
	})
	if err := lab.ReplaceHAProxy(h.File("/")); err != nil {
		h.T.Fatal(err)
	}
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

func (h *Host) link(port string, to *Host) {
	h.T.Helper()
	h.Run(fmt.Sprintf("ip link add %s type veth peer name %s", port, "to-"+to.Name))
	// Only from outside can a link be given to another namespace.
	Output(h.T, "nsenter", "--net=/proc/"+strconv.Itoa(h.Pid)+"/ns/net",
		"ip", "link", "set", "to-"+to.Name, "netns", strconv.Itoa(to.Pid), "name", "eth0")
}

// Command returns a command that runs a script on the host.
func (h *Host) Command(script string) *exec.Cmd {
	return exec.Command("nsenter", "-t", strconv.Itoa(h.Pid), "-m", "-p", "-n", "-u", "-i", "-C", "/bin/sh", "-c", script)
}

// Ask runs a script on the host and returns what it prints.
func (h *Host) Ask(script string) string {
	out, _ := h.Command(script).CombinedOutput() // a failure is in what it prints, or missing there
	return strings.TrimSpace(string(out))
}

// Run runs a script that has to succeed, and returns what it prints.
func (h *Host) Run(script string) string {
	h.T.Helper()
	out, err := h.Command("set -e; " + script).CombinedOutput()
	if err != nil {
		h.T.Fatalf("%s: %s: %v\n%s", h.Name, script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Until waits for a condition, and fails the test after 90 s.
func (h *Host) Until(what string, ok func() bool) {
	h.T.Helper()
	ctx, cancel := context.WithTimeout(h.T.Context(), 90*time.Second)
	defer cancel()
	for !ok() {
		select {
		case <-ctx.Done():
			h.T.Fatalf("%s: not after 90 s: %s", h.Name, what)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// File is a file of the host, as this process sees it.
func (h *Host) File(path string) string { return fmt.Sprintf("/proc/%d/root%s", h.Pid, path) }

// Alive returns the number of live nodes that this host reports.
func (h *Host) Alive() int {
	var s struct {
		Cluster struct{ Nodes []struct{ Liveness string } }
	}
	if json.Unmarshal([]byte(h.Ask("rhid status -o json")), &s) != nil {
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

// Status is empty while the daemon does not answer.
func (h *Host) Status() control.Status {
	var status control.Status
	if json.Unmarshal([]byte(h.Ask("rhid status -o json")), &status) != nil {
		return control.Status{}
	}
	return status
}

// addressOn returns the host's IPv4 address on a device, or "".
func (h *Host) addressOn(device string) string {
	address, _, _ := strings.Cut(h.Ask("ip -4 -br address | awk '$1 ~ /^"+device+"(@|$)/ {print $3}'"), "/")
	return address
}

// StartHAProxy starts Debian's unit. That needs /dev/log and a directory in /run, which a whole boot would make.
func (h *Host) StartHAProxy() {
	h.T.Helper()
	h.Run("systemctl start systemd-journald-dev-log.socket; systemd-tmpfiles --create haproxy.conf; systemctl start haproxy")
}
