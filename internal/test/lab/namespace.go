package lab

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// InNamespace runs f on a temporary thread in a new network namespace that has only loopback. Sockets that f
// creates belong to it; those of goroutines that f starts do not. f must not exit its goroutine, so it must not
// call testing.TB.Fatal.
func InNamespace(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so that the thread is not reused
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			t.Errorf("making a network namespace (needs root): %v", err)
			return
		}
		Command(t, "ip link set lo up")
		f(t)
	}()
	<-done
}

// Command runs a command in the calling thread's namespaces. An error fails the test.
func Command(t *testing.T, line string) {
	t.Helper()
	args := strings.Fields(line)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", line, err, out)
	}
}
