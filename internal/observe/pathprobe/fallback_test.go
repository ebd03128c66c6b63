package pathprobe

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
)

func throughNeighbour(g Gateway) bool { return g.Interface != 0 && !g.Fallback }

func newFallbackProber() (a, b *node) {
	a = newNode("a", "key", Steady, testVIP)
	a.fallback = []Gateway{{Interface: 1, MAC: "gateway"}}
	return a, newNode("b", "key", Off)
}

func TestProbesUseTheGatewayIfTheNeighbourForwardsNone(t *testing.T) {
	a, b := newFallbackProber()
	a.drops = throughNeighbour
	a.run(1500*time.Millisecond, b)
	a.expect(t, "a route reflector", reachesB)
	a.Configure(a.settings)
	a.run(time.Minute, b)
	a.expectNoChange(t)
	a.run(time.Second, nil)
	a.expect(t, "a black hole", lost)
}

func TestGatewayDoesNotHideTheLossOfANeighbourThatForwards(t *testing.T) {
	for name, startsLate := range map[string]bool{"from the start": false, "after a while": true} {
		a, b := newFallbackProber()
		if startsLate {
			a.drops = throughNeighbour
			a.run(5*time.Second, b)
			a.drops = nil
			a.run(2*time.Second, b)
		}
		if probes, _ := a.run(5*time.Second, b); slices.ContainsFunc(probes, func(d datagram) bool { return d.gateway.Fallback }) {
			t.Errorf("%s: probes go through the gateway", name)
		}
		a.Configure(a.settings)
		a.drops = throughNeighbour
		a.run(time.Minute, b)
		a.expect(t, name, lost)
	}
}

func TestFallbackHops(t *testing.T) {
	const uplink, management = 2, 3
	route := func(destination, gateway string, link int) netlink.Route {
		_, network, err := net.ParseCIDR(destination)
		if err != nil {
			t.Fatal(err)
		}
		return netlink.Route{Dst: network, Gw: net.ParseIP(gateway), LinkIndex: link}
	}
	byDefault := route("0.0.0.0/0", "10.1.0.254", uplink)
	clients := route("10.2.0.0/16", "10.1.0.252", uplink)
	elsewhere := route("0.0.0.0/0", "10.9.9.254", management)
	settings := Settings{Nodes: testNodes, VIPs: map[netip.Prefix]Egress{testVIP: {}}}
	for name, c := range map[string]struct {
		routes []netlink.Route
		want   []string
	}{
		"the default route":        {[]netlink.Route{clients, byDefault, elsewhere}, []string{"10.1.0.254"}},
		"a summary of the VIPs":    {[]netlink.Route{route("10.255.0.0/24", "10.1.0.253", uplink), byDefault}, []string{"10.1.0.253"}},
		"only routes to clients":   {[]netlink.Route{elsewhere, clients}, []string{"10.1.0.252"}},
		"only a management router": {[]netlink.Route{elsewhere, route("10.1.0.0/24", "", uplink)}, nil},
		"routes to other nodes":    {[]netlink.Route{route("10.255.0.1/32", "10.1.0.2", uplink), route("10.0.0.0/8", "10.7.0.2", uplink)}, nil},
	} {
		var got []string
		for _, hop := range hopsTowards(testVIP, c.routes, []int{uplink}, settings) {
			got = append(got, hop.Address.String())
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
