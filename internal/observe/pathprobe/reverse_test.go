package pathprobe

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestReverseProbeFollowsTheRoutersReplies(t *testing.T) {
	router := netip.MustParseAddr("10.2.1.254")
	replies := true
	a, b := newNode("a", "key", Steady, testVIP), newNode("b", "key", Off)
	a.server = func(request ServicePacket) (PacketKind, bool) { return Accept, replies && request.Server == router }
	expect := func(when string, want bool) {
		t.Helper()
		a.run(time.Second, b)
		maps.Copy(a.results, a.Collect())
		if got := a.results[Target{Kind: Reverse, VIP: testVIP, Router: router}]; slices.Equal(got.Nodes, []string{"a"}) != want {
			t.Errorf("%s: got %+v", when, got)
		}
	}
	expect("at rest", false)
	a.SetReverse(map[netip.Prefix][]netip.Addr{testVIP: {router, netip.MustParseAddr("fd00::1")}})
	expect("replies arrive", true)
	replies = false
	expect("they stop", false)
	replies = true
	expect("they return", true)
	a.SetReverse(map[netip.Prefix][]netip.Addr{testVIP: nil})
	a.services = nil
	expect("it has ended", false)
	if len(a.services) > 0 {
		t.Errorf("it still sends %+v", a.services[0])
	}
}

func TestReverseProbesAreBounded(t *testing.T) {
	a := newNode("a", "key", Off, manyVIPs()...)
	routers := map[netip.Prefix][]netip.Addr{}
	for _, vip := range manyVIPs() {
		routers[vip] = []netip.Addr{netip.MustParseAddr("10.2.1.254")}
	}
	a.run(time.Second, nil)
	a.SetReverse(routers)
	a.run(fastInterval, nil)
	if sent := len(a.services); sent != maxReverse {
		t.Errorf("%d echo requests at once, want %d", sent, maxReverse)
	}
}
