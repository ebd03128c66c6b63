//go:build integration

package daemon

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// sharing returns service s, with one server for all nodes.
func sharing(server string) string {
	return fmt.Sprintf(`- {name: s, vips: [10.255.0.10/32], order: [a1, a2, b1], failback: {delay: 1s}, check: echo, `+
		`servers: {addresses: [%q]}}`, server)
}

// edit replaces a text in the configuration of every node.
func (f *fleet) edit(old, now string) {
	f.t.Helper()
	for _, n := range f.names {
		replace(f.t, f.config(n), old, now)
	}
}

// intend submits an override at one node.
func (f *fleet) intend(at string, i control.Intent) {
	f.t.Helper()
	if err := f.nodes[at].client.Intend(f.t.Context(), i); err != nil {
		f.t.Fatalf("%+v at %s: %v", i, at, err)
	}
}

// The active node is suspended and another takes over. After resuming, it waits for failback.delay before it takes the
// service back.
func TestStall(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t, strings.Replace(sharing(srv.Addr().String()), "delay: 1s", "delay: 4s", 1), "a1", "a2", "b1")
	f.start("a1", "a2", "b1")
	f.holders("a1")
	f.stays(5*time.Second, "a1") // all others are ready by now
	f.nodes["a1"].signal(syscall.SIGSTOP)
	f.holders("a2")
	f.nodes["a1"].signal(syscall.SIGCONT)
	resumed := time.Now()
	f.holders("a1")
	back := time.Since(resumed)
	t.Logf("a1 took it back %s after it went on", back.Round(time.Millisecond))
	if back < 3500*time.Millisecond {
		t.Errorf("a1 took back what a2 held after %s, failback.delay is 4 s", back)
	}
	events, err := f.nodes["a1"].client.Events(t.Context(), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events {
		if e.Kind == "check" && e.What == "down" {
			t.Errorf("the stall counted as a failure of a check: %+v", e)
		}
	}
}
