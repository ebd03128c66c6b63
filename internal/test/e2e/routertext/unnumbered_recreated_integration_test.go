//go:build integration

package routertext

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/test/labcluster"
)

// A new interface of the same name has another index, and here another link-local address too.
func TestSessionReturnsOnRecreatedInterface(t *testing.T) {
	t.Parallel()
	const backWithin = 5 * time.Second // both sides retry every second
	for name, tt := range map[string]struct {
		vendor, bgp, router, newAddress string
	}{
		"passive router": {
			vendor: "frr", router: `address: "fe80::2%tor0"`, newAddress: "fe80::11",
		},
		"passive node": {
			vendor: "bird", bgp: `listen_addresses: ["fe80::1%tor0"]`, router: `address: "fe80::2%tor0", passive: true`, newAddress: "fe80::1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startGeneratedLab(t, tt.vendor)
			lb1 := g.Node("lb1")
			g.router.Must("ip", "addr", "add", "fe80::2/64", "dev", "eth1", "nodad")
			create := func(address string) { // on top of eth1, so that the router's interface stays
				lb1.Must("sh", "-ec", "ip link add tor0 link eth1 address 02:00:00:00:00:01 type macvlan; ip link set tor0 addrgenmode none; "+
					"ip addr add "+address+"/64 dev tor0 nodad; ip link set tor0 up")
			}
			create("fe80::1")
			g.startLinkLocalRouter()
			lb1.WriteFile(configFile, fmt.Sprintf(`bgp: {asn: 65010, hold: 3s, connect_retry: 1s, %s}
nodes: [{name: lb1, address: 10.9.9.1, routers: [{asn: 65000, families: [ipv4], %s}]}]
services: [{name: atm, vips: [%s], check: {type: interface, device: lo, interval: 200ms}}]
`, tt.bgp, tt.router, generatedVIP))
			lb1.StartRhid(configFile, "--node", "lb1")
			hasRoute := func() bool { return g.router.BGP(generatedVIP).Present }
			g.WaitFor("the VIP at the router", generatedWait, hasRoute)

			lb1.Must("ip", "link", "delete", "tor0")
			g.WaitFor("the router to drop the VIP", generatedWait, func() bool { return !hasRoute() })
			create(tt.newAddress)
			t.Log("the VIP was back after", g.WaitFor("the VIP at the router again", backWithin, hasRoute))
		})
	}
}

// startLinkLocalRouter has FRR wait for the node, or BIRD connect to it. FRR does not connect to a link-local address here.
func (g *generatedLab) startLinkLocalRouter() {
	if g.vendor == "bird" {
		startBIRDWith(g.router, `router id 10.1.3.2; protocol device {}
protocol bgp { local fe80::2 as 65000; neighbor fe80::1 as 65010; interface "eth1"; connect delay time 1; connect retry time 1;
  error wait time 1, 1; ipv4 { import all; export none; extended next hop on; }; }`)
		return
	}
	text := "router bgp 65000\nno bgp ebgp-requires-policy\n"
	for _, peer := range []string{"fe80::1", "fe80::11"} {
		for _, command := range []string{"remote-as 65010", "interface eth1", "passive", "capability extended-nexthop"} {
			text += "neighbor " + peer + " " + command + "\n"
		}
	}
	labcluster.LoadFRRText(g.t, g.router, nil, text)
}
