package pathprobe

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func throughGateway(g Gateway) bool { return g.Fallback }

// newGatewayProber returns a node with a BGP neighbour and a gateway, and a peer in its site that has the VIP.
func newGatewayProber(gateway netip.Addr) (a, b *node) {
	a = newNode("a", "key", Steady, testVIP)
	a.fallback = []Gateway{{Interface: 1, MAC: "gateway", Address: gateway}}
	settings := a.settings
	settings.VIPs = map[netip.Prefix]Egress{testVIP: {Routers: []netip.Addr{netip.MustParseAddr("10.1.0.2")}}}
	a.Configure(settings)
	return a, newNode("b", "key", Off)
}

func TestGatewayIsLostOnlyWhileTheRoutersDeliver(t *testing.T) {
	a, b := newGatewayProber(netip.MustParseAddr("10.1.0.1"))
	test := Target{Kind: GatewayToVIP, VIP: netip.MustParsePrefix("0.0.0.0/0")}
	for _, step := range []struct {
		name         string
		drops        func(Gateway) bool
		lasts        time.Duration
		passes, lost bool
	}{
		{name: "at rest", lasts: time.Second, passes: true},
		{name: "a short loss", drops: throughGateway, lasts: 300 * time.Millisecond, passes: true},
		{name: "a longer loss", drops: throughGateway, lasts: 600 * time.Millisecond, lost: true},
		{name: "VRRP is still waiting", drops: throughGateway, lasts: 3 * time.Second, lost: true},
		{name: "VRRP has failed over", lasts: 150 * time.Millisecond, passes: true},
		{name: "the VIP is lost", drops: func(Gateway) bool { return true }, lasts: 2 * time.Second},
	} {
		a.drops = step.drops
		a.run(step.lasts, b)
		if got := a.targets[test].result; got.Lost != step.lost || (got.Nodes != nil) != step.passes {
			t.Errorf("%s: got %+v, want passes %v and lost %v", step.name, got, step.passes, step.lost)
		}
	}
}

func TestServiceProbesTestTheGatewayBehindAnAccessList(t *testing.T) {
	a, b := newGatewayProber(netip.MustParseAddr("10.1.0.1"))
	settings := a.settings
	settings.VIPs = map[netip.Prefix]Egress{testVIP: {Routers: settings.VIPs[testVIP].Routers, Ports: []uint16{443}}}
	a.Configure(settings)
	everyRouter := func(Gateway) bool { return true }
	a.drops = everyRouter
	a.server = func(request ServicePacket) (PacketKind, bool) { return Accept, request.Port == 443 }
	test := Target{Kind: GatewayToVIP, VIP: netip.MustParsePrefix("0.0.0.0/0")}
	for _, step := range []struct {
		name         string
		drops        func(Gateway) bool
		lasts        time.Duration
		passes, lost bool
	}{
		{name: "at rest", lasts: 4 * time.Second, passes: true},
		{name: "VRRP is waiting", drops: throughGateway, lasts: time.Second, lost: true},
		{name: "VRRP has failed over", lasts: 150 * time.Millisecond, passes: true},
		{name: "the VIP is lost", drops: everyRouter, lasts: 2 * time.Second},
	} {
		a.dropsService = step.drops
		a.run(step.lasts, b)
		if got := a.targets[test].result; got.Lost != step.lost || (got.Nodes != nil) != step.passes {
			t.Errorf("%s: got %+v, want passes %v and lost %v", step.name, got, step.passes, step.lost)
		}
	}
}

func TestGatewayThatIsTheOnlyRouterGetsNoFurtherProbes(t *testing.T) {
	a, b := newGatewayProber(netip.Addr{}) // The router of a test node has no address either.
	if probes, _ := a.run(5*time.Second, b); slices.ContainsFunc(probes, func(d datagram) bool { return d.gateway.Fallback }) {
		t.Error("the gateway is probed twice")
	}
}
