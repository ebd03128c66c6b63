package lab

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// InNamespace runs f in a network namespace of its own that has nothing but
// loopback, on a thread that ends with it: sockets that f makes belong there, those
// of goroutines that f starts do not. f must not end its goroutine, so no
// testing.TB.Fatal in it.
func InNamespace(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // and never unlocked: the thread is not fit for anything else
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			t.Errorf("making a network namespace (needs root): %v", err)
			return
		}
		Command(t, "ip link set lo up")
		f(t)
	}()
	<-done
}

// Command runs a command in the namespaces of the calling thread. That it fails
// fails the test.
func Command(t *testing.T, line string) {
	t.Helper()
	args := strings.Fields(line)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", line, err, out)
	}
}
