package ra

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/net/ipv6"
)

// Checks which router becomes the neighbour, and which messages are answered.
func TestRouterDiscovery(t *testing.T) {
	var found []string
	w := &watcher{iface: "eth1", found: func(a netip.Addr) { found = append(found, a.String()) }}
	begin := time.Now()
	for i, tt := range []struct {
		after  time.Duration
		kind   ipv6.ICMPType
		from   string
		answer bool
		found  string // the latest router found so far
	}{
		{0, ipv6.ICMPTypeRouterAdvertisement, "2001:db8::1", false, ""},
		{0, ipv6.ICMPTypeRouterSolicitation, "fe80::1%eth1", true, ""},
		{0, ipv6.ICMPTypeNeighborSolicitation, "fe80::1%eth1", false, ""},
		{0, ipv6.ICMPTypeRouterAdvertisement, "fe80::1%eth1", true, "fe80::1%eth1"},
		{10 * time.Second, ipv6.ICMPTypeRouterAdvertisement, "fe80::1%eth1", false, "fe80::1%eth1"},
		{20 * time.Second, ipv6.ICMPTypeRouterAdvertisement, "fe80::2%eth1", false, "fe80::1%eth1"},
		{10*time.Second + forgetAfter + 1, ipv6.ICMPTypeRouterAdvertisement, "fe80::2%eth1", true, "fe80::2%eth1"},
	} {
		now := begin.Add(tt.after)
		if got := w.handleMessage(tt.kind, netip.MustParseAddr(tt.from), netip.IPv6LinkLocalAllNodes(), now); got != tt.answer {
			t.Errorf("step %d: answered %v, want %v", i, got, tt.answer)
		}
		last := ""
		if len(found) > 0 {
			last = found[len(found)-1]
		}
		if last != tt.found {
			t.Errorf("step %d: found %q, want %q", i, last, tt.found)
		}
	}
}

// Another router takes the place of one that no longer answers at its address, and of no other.
func TestRouterIsReplacedOnlyWhenItIsGone(t *testing.T) {
	first := netip.MustParseAddr("fe80::1%eth1")
	second := netip.MustParseAddr("fe80::2%eth1")
	own := netip.MustParseAddr("fe80::a")
	w := &watcher{iface: "eth1", found: func(netip.Addr) {}}
	now := time.Now()
	tick := func() (sent []ipv6.ICMPType) {
		now = now.Add(tickEvery)
		for _, m := range w.tick(now) {
			sent = append(sent, m.kind)
		}
		w.handleMessage(ipv6.ICMPTypeRouterAdvertisement, second, netip.IPv6LinkLocalAllNodes(), now)
		return sent
	}
	w.handleMessage(ipv6.ICMPTypeRouterAdvertisement, first, netip.IPv6LinkLocalAllNodes(), now)
	for i := range 2 * maxUnanswered {
		tick()
		if advertise := w.handleMessage(ipv6.ICMPTypeNeighborAdvertisement, first, own, now); advertise != (i == 0) {
			t.Errorf("answer %d: advertise is %v", i, advertise)
		}
	}
	if !w.handleMessage(ipv6.ICMPTypeNeighborAdvertisement, first, own.Next(), now) {
		t.Error("a new address of this host is not advertised")
	}
	for range maxUnanswered {
		if sent := tick(); w.router != first || !slices.Equal(sent, []ipv6.ICMPType{ipv6.ICMPTypeNeighborSolicitation}) {
			t.Fatalf("the router is %s, and %v were sent", w.router, sent)
		}
	}
	if sent := tick(); w.router != second || !slices.Contains(sent, ipv6.ICMPTypeRouterSolicitation) {
		t.Errorf("the router is %s, and %v were sent", w.router, sent)
	}
}
