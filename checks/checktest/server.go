package checktest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Server is a program from Debian in the namespace of the thread that started
// it, the leader of a process group.
type Server struct {
	Cmd    *exec.Cmd
	Output bytes.Buffer
}

// StartServer starts a program in the foreground and waits until it listens
// on its ports: "tcp 25", "udp 53 54". It ends with the test.
func StartServer(t *testing.T, listens, name string, args ...string) *Server {
	t.Helper()
	s := &Server{Cmd: exec.Command(name, args...)}
	s.Cmd.Stdout = &s.Output
	s.Cmd.Stderr = &s.Output
	s.Cmd.WaitDelay = time.Second // a grandchild may have left the group, and keep the output open
	s.Cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := s.Cmd.Start(); err != nil {
		t.Fatalf("%v; scripts/install-test-deps.sh installs it", err)
	}
	t.Cleanup(s.End)
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	protocol, ports, _ := strings.Cut(listens, " ")
	for port := range strings.FieldsSeq(ports) {
		for end := time.Now().Add(time.Minute); !Listening(t, protocol, port); <-tick.C {
			if time.Now().After(end) {
				s.End()
				t.Fatalf("%s does not listen on %s port %s:\n%s", name, protocol, port, s.Output.String())
			}
		}
	}
	return s
}

// End kills the server and its children. Further calls do nothing.
func (s *Server) End() {
	if s.Cmd.ProcessState == nil {
		_ = syscall.Kill(-s.Cmd.Process.Pid, syscall.SIGKILL) // it may have ended by itself
		_ = s.Cmd.Wait()                                      // reports the kill
	}
}

// Listening looks for a port in the tables of the thread's own namespace.
func Listening(t *testing.T, protocol, port string) bool {
	t.Helper()
	number := 0
	if _, err := fmt.Sscan(port, &number); err != nil {
		t.Fatal(err)
	}
	state := map[string]string{"tcp": "0A", "udp": "07"}[protocol] // LISTEN, unconnected
	for _, table := range []string{protocol, protocol + "6"} {
		text, err := os.ReadFile("/proc/thread-self/net/" + table)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) > 3 && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", number)) && f[3] == state {
				return true
			}
		}
	}
	return false
}

// Hung stops all processes of a server with SIGSTOP. The kernel still accepts its connections.
func (s *Server) Hung(t *testing.T) (heal func()) {
	t.Helper()
	if err := syscall.Kill(-s.Cmd.Process.Pid, syscall.SIGSTOP); err != nil {
		t.Error(err)
	}
	// Signal delivery is asynchronous.
	Eventually(t, s.Cmd.Path+" stops", func() bool { return stopped(t, s.Cmd.Process.Pid) })
	return func() { _ = syscall.Kill(-s.Cmd.Process.Pid, syscall.SIGCONT) } // it ends with the test otherwise
}

// stopped reports whether all threads of a process are stopped.
func stopped(t *testing.T, pid int) bool {
	t.Helper()
	stats, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil || len(stats) == 0 {
		t.Fatalf("no threads of process %d: %v", pid, err)
	}
	for _, path := range stats {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // a thread that just ended
		}
		if _, after, ok := strings.Cut(string(text), ") "); ok && !strings.HasPrefix(after, "T") {
			return false
		}
	}
	return true
}

// Dropped drops the packets that match an nftables expression, such as "tcp dport 25", in the thread's
// namespace.
func Dropped(what string) func(t *testing.T) (heal func()) {
	return func(t *testing.T) func() {
		t.Helper()
		nft := func(line string) {
			if out, err := exec.Command("nft", line).CombinedOutput(); err != nil {
				t.Errorf("nft %s: %v: %s", line, err, out)
			}
		}
		nft("add table inet hole; add chain inet hole in { type filter hook input priority 0; }; add rule inet hole in " + what + " drop")
		return func() { nft("delete table inet hole") }
	}
}
