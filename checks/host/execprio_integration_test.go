//go:build integration

package host

import (
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/vrf"
)

// The daemon runs at nice -5, which its commands must not inherit.
func TestExecPriority(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so that the thread exits with the test
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, -5); err != nil {
		t.Fatalf("raising the priority (needs root): %v", err)
	}
	g, err := startGroup([]string{"/bin/sh", "-c", "nice; i=0; while [ $(nice) -lt 0 ] && [ $i -lt 20000 ]; do i=$((i+1)); done; sh -c nice"},
		[]string{"PATH=" + execDefaultPath}, nil, vrf.Name(""))
	if err != nil {
		t.Fatal(err)
	}
	<-g.exited
	g.finish(false)
	words := strings.Fields(string(g.out.head))
	t.Logf("nice values that the command saw: %v", words)
	if len(words) != 2 || words[1] != "0" {
		t.Errorf("the command ran at %v, want 0", words)
	}
}
