//go:build integration

package kernel

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/internal/sys/ipaddr"
)

// startReconcilers binds and announces a VIP of each family with real reconcilers. Periodic resync is off, so
// every repair must be triggered by an event.
func (b *harness) startReconcilers(s Settings) (addresses *announce.Reconciler) {
	b.t.Helper()
	w := b.world(s)
	pace := announce.DefaultPace()
	pace.Resync = time.Hour
	for target, want := range map[announce.Target][]announce.Route{
		w.Addresses(): {local4(announce.LocalAddress), local6(announce.LocalAddress)},
		w.Routes():    {want4(100, 1), want6(100, 0)},
	} {
		r := announce.NewReconciler(target, pace, slog.New(slog.DiscardHandler))
		for _, route := range want {
			r.Want(route.Prefix, announce.Wish{Action: announce.Announce, Route: route})
		}
		r.Go(true)
		b.run(r.Run)
		if target == w.Addresses() {
			addresses = r
		}
	}
	return addresses
}

// intactDump is the kernel state that startReconcilers maintains.
const intactDump = "address 10.255.0.10/32 dev lo label lo:rhid proto 151\n" +
	"address fd00:255::10/128 dev lo proto 151\n" +
	"route 10.255.0.10/32 via 169.254.100.100 dev lo table 254 proto 151 metric 100\n" +
	"route fd00:255::10/128 dev lo table 254 proto 151 metric 100"

// awaitIntact waits until no object is missing or duplicated.
func awaitIntact(t *testing.T, k stack, after string) {
	t.Helper()
	start := time.Now()
	got := ""
	for time.Since(start) < waitTimeout {
		if got = dump(k); got == intactDump && len(locals(k)) == 2 {
			t.Logf("%s: as wanted after %v", after, time.Since(start).Round(time.Millisecond))
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Fatalf("%s (-want +got):\n%s\nlocal routes: %q", after, cmp.Diff(intactDump, got), locals(k))
}

// Each external removal of rhid's objects must be signalled, read back correctly and repaired without duplicates.
func TestForeignRemoval(t *testing.T) {
	b := newHarness(t)
	b.must(b.h.AddrReplace(b.lo, b.addr("127.0.0.1/8")))
	s := testSettings()
	s.NextHop = NextHopTier
	b.startReconcilers(s)
	k := b.stack()
	awaitIntact(t, k, "start")
	for _, e := range []struct {
		name string
		do   func()
	}{
		{"IPv4 address deleted", func() { b.must(b.h.AddrDel(b.lo, b.addr(vip4))) }},
		{"only the IPv6 address deleted", func() { b.must(b.h.AddrDel(b.lo, b.addr(vip6))) }},
		{"all IPv4 addresses of lo deleted, VIP first", func() {
			b.must(b.h.AddrDel(b.lo, b.addr(vip4)))
			b.must(b.h.AddrDel(b.lo, b.addr("127.0.0.1/8")))
		}},
		{"IPv4 route deleted", func() {
			b.must(b.h.RouteDel(&netlink.Route{Dst: b.addr(vip4).IPNet, Protocol: 151, Priority: 100, Gw: []byte{169, 254, 100, 100}}))
		}},
		{"routes of the protocol flushed", func() { b.flush(151) }},
		{"lo down and up", func() {
			b.must(b.h.LinkSetDown(b.lo))
			b.must(b.h.LinkSetUp(b.lo))
		}},
		{"lo down for a while", func() {
			b.must(b.h.LinkSetDown(b.lo))
			time.Sleep(300 * time.Millisecond)
			b.must(b.h.LinkSetUp(b.lo))
		}},
		{"local table flushed", b.flushLocal},
		{"a leftover appears", func() {
			stale := new(conf).next(s).announcement(want4(300, 0))
			stale.table = 99
			b.must(k.addRoute(stale))
		}},
	} {
		e.do()
		awaitIntact(t, k, e.name)
	}
}

// flushLocal deletes the local routes of the VIPs' addresses.
func (b *harness) flushLocal() {
	b.t.Helper()
	for _, vip := range []string{vip4, vip6} {
		family := netlink.FAMILY_V4
		if !pfx(vip).Addr().Is4() {
			family = netlink.FAMILY_V6
		}
		rs, err := b.h.RouteListFiltered(family, &netlink.Route{Table: unix.RT_TABLE_LOCAL, Dst: b.addr(vip).IPNet},
			netlink.RT_FILTER_TABLE|netlink.RT_FILTER_DST)
		b.must(err)
		for _, r := range rs {
			if r.Dst.String() == vip {
				b.must(b.h.RouteDel(&r))
			}
		}
	}
}

// Changes to other links do not affect the VIPs, and a VIP that an operator adds to one is reported.
func TestOtherInterface(t *testing.T) {
	b := newHarness(t)
	x0 := b.veth()
	b.must(b.h.AddrAdd(x0, b.addr("192.0.2.1/24")))
	s := testSettings()
	s.NextHop = NextHopTier
	addresses := b.startReconcilers(s)
	k := b.stack()
	awaitIntact(t, k, "start")
	for _, e := range []struct {
		name    string
		do      func() error
		foreign bool
	}{
		{"last address of an interface deleted", func() error { return b.h.AddrDel(x0, b.addr("192.0.2.1/24")) }, false},
		{"VIP put on another interface", func() error { return b.h.AddrAdd(x0, b.addr(vip4)) }, true},
		{"link down", func() error { return b.h.LinkSetDown(x0) }, true},
		{"link deleted", func() error { return b.h.LinkDel(x0) }, false},
	} {
		b.must(e.do())
		reported := func() bool {
			st := addresses.Status(pfx(vip4))
			return slices.ContainsFunc(st.Places, func(p announce.Place) bool { return p.Name == "x0" }) == e.foreign && st.Settled()
		}
		for end := time.Now().Add(waitTimeout); !reported(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s: not told of within %v", e.name, waitTimeout)
			}
		}
		if !e.foreign {
			awaitIntact(t, k, e.name)
		}
	}
}

// rhid's own changes raise no signal, except for IPv6 addresses, which the kernel completes asynchronously.
func TestOwnChangesRaiseNoSignal(t *testing.T) {
	b := newHarness(t)
	w := b.world(testSettings())
	quiet(w.Addresses(), w.Routes())
	for metric := range uint32(50) {
		settle(t, w.Routes(), want4(metric+1, 0), want6(metric+1, 0))
	}
	settle(t, w.Addresses(), local4(announce.LocalAddress))
	select {
	case <-w.Routes().Changes():
		t.Error("own changes were heard of")
	case <-time.After(100 * time.Millisecond):
	}
	remove(t, w.Routes(), vip4, vip6)
	remove(t, w.Addresses(), vip4)
	wantDump(t, w.stack)
}

// The VIP must answer throughout a change between address and AnyIP route.
func TestChangeOfModeOnTheWire(t *testing.T) {
	for _, r := range []func(announce.LocalMode) announce.Route{local4, local6} {
		b := newHarness(t)
		w := b.world(testSettings())
		watcher := b.stack()
		vip := r(announce.LocalAddress).Prefix
		settleSoon(t, w, r(announce.LocalAddress))
		stop := make(chan struct{})
		gaps := make(chan int, 1)
		go func() {
			n := 0
			for {
				select {
				case <-stop:
					gaps <- n
					return
				default:
				}
				if rs, err := watcher.routes(0, unix.RT_TABLE_LOCAL); err == nil &&
					!slices.ContainsFunc(rs, func(l route) bool { return l.dst == vip && l.kind == unix.RTN_LOCAL }) {
					n++
				}
			}
		}()
		for range 20 {
			settleSoon(t, w, r(announce.LocalAnyIP))
			settleSoon(t, w, r(announce.LocalAddress))
		}
		close(stop)
		if n := <-gaps; n != 0 {
			t.Errorf("%s was found not local %d times", vip, n)
		}
	}
}

func settleSoon(t *testing.T, w *World, r announce.Route) {
	t.Helper()
	for end := time.Now().Add(waitTimeout); ; time.Sleep(time.Millisecond) {
		if s := read(t, w.Addresses())[r.Prefix.String()]; s.Here && w.Addresses().Same(r, s) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s is not local within %v", r.Prefix, waitTimeout)
		}
		if err := w.Addresses().Put(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
}

// A change must be detected even if 5,000 foreign routes overflow the subscription.
func TestOverflow(t *testing.T) {
	b := newHarness(t)
	var journal bytes.Buffer
	w, err := Open(testSettings(), slog.New(slog.NewTextHandler(&journal, nil)))
	b.must(err)
	defer func() { b.must(w.Close()) }()
	b.must(w.sub.SetReceiveBufferSize(8192, true)) // forces the overflow
	settle(t, w.Routes(), want4(100, 0))
	flood := func(from, to int) {
		for i := range to - from {
			n := from + i
			dst := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 201, byte(n >> 8), byte(n)}), 32)
			b.must(b.h.RouteAdd(&netlink.Route{Dst: b.addr(dst.String()).IPNet, LinkIndex: loopback, Protocol: 186}))
		}
	}
	flood(0, 2500)
	b.flush(151)
	flood(2500, 5000)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	await(t, w.Routes(), "start of watching and overflow")
	if seen := read(t, w.Routes()); len(seen) != 0 {
		t.Errorf("Read says %v is there", seen)
	}
	settle(t, w.Routes(), want4(100, 0))
	quiet(w.Routes())
	b.flush(151)
	t.Logf("after the overflow, a deletion is heard of after %v", await(t, w.Routes(), "deletion after the overflow"))
	cancel()
	b.must(<-done)
	if !strings.Contains(journal.String(), "comparing in full") {
		t.Errorf("the subscription did not overflow; log:\n%s", journal.String())
	}
}

// When a route's device disappears, rhid reports the fault, and restores the route once the device is usable again.
func TestTierDevice(t *testing.T) {
	b := newHarness(t)
	x0 := b.veth()
	s := testSettings()
	s.NextHop = NextHopTier
	s.Tiers = []int{10}
	s.Devices = []string{"x0"}
	w := b.world(s)
	settle(t, w.Routes(), want6(100, 0))
	for _, e := range []struct {
		name, want string
		do, mend   func()
	}{
		{"down", "tier device x0 is down or has no carrier", func() { b.must(b.h.LinkSetDown(x0)) }, func() { b.must(b.h.LinkSetUp(x0)) }},
		{"deleted", "there is no tier device x0", func() { b.must(b.h.LinkDel(x0)) }, func() { x0 = b.veth() }},
	} {
		quiet(w.Routes())
		e.do()
		heard := await(t, w.Routes(), e.name)
		if got := read(t, w.Routes()); len(got) != 0 {
			t.Errorf("%s: there is still %v", e.name, got)
		}
		err := w.Routes().Put(t.Context(), want6(100, 0))
		if err == nil || !strings.Contains(err.Error(), e.want) {
			t.Errorf("%s: Put says %v, want %s", e.name, err, e.want)
		}
		e.mend()
		settle(t, w.Routes(), want6(100, 0))
		t.Logf("%s: heard of after %v", e.name, heard)
	}
	remove(t, w.Routes(), vip6)
	wantDump(t, w.stack)
}

// A real kernel removes the IPv4 routes when the lease expires. The guard removes the IPv6 routes well before that.
func TestLeaseInTheKernel(t *testing.T) {
	b := newHarness(t)
	s := testSettings()
	s.Lease = true
	s.LeaseSource = NotifiesSourceRemoval()
	s.Routed = s.VIPs
	w := b.world(s)
	k := b.stack()
	put := func() (renewed time.Time) {
		t.Helper()
		renewed = time.Now()
		b.must(w.renewLease(w.conf.Load()))
		settle(t, w.route, want4(100, 0), want6(100, 0))
		return renewed
	}
	gone := func(family uint8, limit time.Duration) time.Duration {
		t.Helper()
		began := time.Now()
		for time.Since(began) < limit {
			rs, err := k.routes(151, 0)
			b.must(err)
			there := false
			for _, r := range rs {
				there = there || uint8(ipaddr.Family(r.dst.Addr())) == family
			}
			if !there {
				return time.Since(began)
			}
			time.Sleep(5 * time.Millisecond)
		}
		t.Fatalf("routes are still there after %v", limit)
		return 0
	}
	put()
	first, err := findLease(k)
	b.must(err)
	time.Sleep(20 * time.Millisecond) // the kernel counts hundredths of a second
	renewed := time.Now()
	b.must(w.renewLease(w.conf.Load()))
	second, err := findLease(k)
	b.must(err)
	if !first.prefix.IsValid() || first.stamp == second.stamp {
		t.Errorf("stamp of the lease %v: %d, and after the renewal %d", first, first.stamp, second.stamp)
	}
	if s.LeaseSource {
		gone(unix.AF_INET, 10*time.Second)
		took := time.Since(renewed)
		t.Logf("the kernel took the IPv4 route out %v after the renewal", took.Round(time.Millisecond))
		if took < leaseLife-100*time.Millisecond {
			t.Errorf("the IPv4 route lived for %v, want %v", took, leaseLife)
		}
	}
	put()
	other := b.stack()
	b.run(func(ctx context.Context) error { return guard(ctx, other, s, nil, nil, slog.New(slog.DiscardHandler)) })
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		took := gone(family, 2*leaseMissed)
		t.Logf("family %d gone by the guard after %v", family, took.Round(time.Millisecond))
	}
}
