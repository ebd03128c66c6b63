package pathprobe

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// routedNode has several routers, and a VIP with one port that the node b serves.
type routedNode struct {
	*node

	peer    *node
	routers []Gateway
}

func (n *routedNode) Gateways(netip.Prefix, Settings) ([]Gateway, bool) { return n.routers, true }

func newRoutedNode(routers int) *routedNode {
	n := &routedNode{node: newNode("a", "key", Steady), peer: newNode("b", "key", Off)}
	for i := range routers {
		n.routers = append(n.routers, Gateway{Interface: i + 1})
	}
	n.opts.Network = n
	n.server = func(ServicePacket) (PacketKind, bool) { return Accept, true }
	n.Configure(Settings{
		Nodes: testNodes, VIPs: map[netip.Prefix]Egress{testVIP: {IGP: true, Ports: []uint16{80}}}, LossTime: 2 * time.Second,
	})
	n.SetRates(map[netip.Prefix]Rate{testVIP: Steady})
	n.run(3*time.Second, n.peer)
	return n
}

func (n *routedNode) vipResult() Result { return n.targets[Target{VIP: testVIP}].result }

func TestRoutersTakeTurnsAtRest(t *testing.T) {
	n := newRoutedNode(2)
	n.services = nil
	probes, _ := n.run(6*time.Second, n.peer)
	byRouter := map[int]int{}
	for _, probe := range probes {
		if probe.to == testVIP.Addr() {
			byRouter[probe.gateway.Interface]++
		}
	}
	requests := len(slices.DeleteFunc(n.services, func(p ServicePacket) bool { return p.Kind != Request }))
	if byRouter[1] != 3 || byRouter[2] != 3 || requests != 24 {
		t.Errorf("in 24 ticks: path probes by router %v, and %d service probes", byRouter, requests)
	}
}

func TestTurnsDoNotDelayAnOutage(t *testing.T) {
	cutOff := func(n *routedNode) {
		n.peer = nil
		n.server = nil
	}
	for name, tt := range map[string]struct {
		inject  func(*routedNode)
		isKnown func(Result) bool
	}{
		"the path is lost":             {cutOff, func(r Result) bool { return r.Lost }},
		"the path's loss is confirmed": {cutOff, func(r Result) bool { return r.Confirmed }},
		"the port is lost":             {func(n *routedNode) { n.server = nil }, func(r Result) bool { return !r.Service.Lost.IsEmpty() }},
		"the port's loss is confirmed": {func(n *routedNode) { n.server = nil }, func(r Result) bool { return !r.Service.Confirmed.IsEmpty() }},
	} {
		var took []time.Duration
		for routers := 1; routers <= 3; routers++ {
			n := newRoutedNode(routers)
			began := n.now
			for tt.inject(n); !tt.isKnown(n.vipResult()) && n.now.Sub(began) < time.Minute; {
				n.run(time.Nanosecond, n.peer)
			}
			took = append(took, n.now.Sub(began))
		}
		if took[0] >= time.Minute || slices.Min(took) != slices.Max(took) {
			t.Errorf("%s, with one to three routers, after %v", name, took)
		}
	}
}

func TestLossThroughOneRouterIsNoLoss(t *testing.T) {
	n := newRoutedNode(2)
	n.Collect()
	n.drops = func(g Gateway) bool { return g.Interface == 1 }
	n.run(10*time.Second, n.peer)
	if result, changed := n.Collect()[Target{VIP: testVIP}]; changed {
		t.Errorf("the result has become %+v", result)
	}
}

func TestLossOfThePathProbesAloneIsNoticed(t *testing.T) {
	n := newRoutedNode(2)
	n.run(pathProbeInterval+n.settings.LossTime+steadyInterval, nil)
	if result := n.vipResult(); !result.Confirmed || !Echo().Covers(result.Service.Lost) {
		t.Errorf("the result is %+v", result)
	}
}
