//go:build integration

package kernel

import (
	"context"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"rhid/announce"
)

// waitTimeout bounds waits whose duration is not under test.
const waitTimeout = 30 * time.Second

// harness is a new anonymous network namespace with lo up. It ends with the test's thread.
type harness struct {
	t  *testing.T
	h  *netlink.Handle
	lo netlink.Link
}

func newHarness(t *testing.T) *harness {
	t.Helper()
	runtime.LockOSThread() // never unlocked: the thread ends with the test
	ns, err := netns.New()
	if err != nil {
		t.Fatalf("new network namespace: %v", err)
	}
	h, err := netlink.NewHandleAt(ns, unix.NETLINK_ROUTE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.Close()
		if err := ns.Close(); err != nil {
			t.Error(err)
		}
	})
	b := &harness{t: t, h: h}
	if b.lo, err = h.LinkByName("lo"); err != nil {
		t.Fatal(err)
	}
	b.must(h.LinkSetUp(b.lo))
	return b
}

func (b *harness) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// stack opens an rtnetlink socket in the namespace.
func (b *harness) stack() *rtnetlink {
	b.t.Helper()
	k, err := openRtnetlink()
	b.must(err)
	b.t.Cleanup(k.close)
	return k
}

// world opens and runs a World.
func (b *harness) world(s Settings) *World {
	b.t.Helper()
	w, err := Open(s, slog.New(slog.DiscardHandler))
	b.must(err)
	b.t.Cleanup(func() { b.must(w.Close()) })
	b.run(w.Run)
	await(b.t, w.Addresses(), "the first signal")
	await(b.t, w.Routes(), "the first signal")
	return w
}

// run runs f until the test ends.
func (b *harness) run(f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	b.t.Cleanup(func() {
		cancel()
		b.must(<-done)
	})
}

// await waits for the target's signal and returns how long that took.
func await(t *testing.T, target announce.Target, what string) time.Duration {
	t.Helper()
	start := time.Now()
	select {
	case <-target.Changes():
	case <-time.After(waitTimeout):
		t.Fatalf("%s: no signal from target %s within %v", what, target.Name(), waitTimeout)
	}
	return time.Since(start)
}

// quiet drains the targets' signals until none has arrived for a while.
func quiet(targets ...announce.Target) {
	for _, target := range targets {
		for idle := false; !idle; {
			select {
			case <-target.Changes():
			case <-time.After(50 * time.Millisecond):
				idle = true
			}
		}
	}
}

// addr returns prefix as an address for the netlink library.
func (b *harness) addr(prefix string) *netlink.Addr {
	b.t.Helper()
	a, err := netlink.ParseAddr(prefix)
	b.must(err)
	return a
}

// veth creates the pair x0 and x1, brings both up, and returns x0.
func (b *harness) veth() netlink.Link {
	b.t.Helper()
	b.must(b.h.LinkAdd(&netlink.Veth{Name: "x0", PeerName: "x1"}))
	var x0 netlink.Link
	for _, name := range []string{"x1", "x0"} {
		l, err := b.h.LinkByName(name)
		b.must(err)
		b.must(b.h.LinkSetUp(l))
		x0 = l
	}
	return x0
}

// flush deletes all routes of a protocol, as ip route flush does.
func (b *harness) flush(proto int) {
	b.t.Helper()
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		rs, err := b.h.RouteListFiltered(family, &netlink.Route{Protocol: netlink.RouteProtocol(proto), Table: unix.RT_TABLE_UNSPEC},
			netlink.RT_FILTER_PROTOCOL|netlink.RT_FILTER_TABLE)
		b.must(err)
		for _, r := range rs {
			b.must(b.h.RouteDel(&r))
		}
	}
}
