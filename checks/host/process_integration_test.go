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
)

// The test runs itself again in a PID namespace that keeps the outer /proc, and looks for its own program there.
func TestProcessOfAnotherPIDNamespaceIsNotWatched(t *testing.T) {
	if os.Getpid() != 1 {
		inner := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		inner.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
		if out, err := inner.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	p, err := (&processOptions{Name: filepath.Base(os.Args[0]), WatchExit: true}).Prober(checks.Target{})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); !res.OK || res.PID != 0 || !strings.Contains(res.Unwatched, "PID namespace") {
		t.Errorf("got %+v, want a success that says why it names no process", res)
	}
}
