package rehearsal

import (
	"maps"
	"net/netip"
	"os"
	"slices"
	"testing"

	"rhid/internal/config"
)

func TestUDPPortsOfAServiceAreNeeded(t *testing.T) {
	node := Node{Config: &config.Config{}}
	vip := netip.MustParseAddr("10.255.0.10")
	flows := node.vipFlows(&config.Service{Name: "radius", UDPPorts: []int{1812}}, vip, path{remote: netip.MustParseAddr("10.2.0.11")})
	if !slices.ContainsFunc(flows, func(f Flow) bool { return f.Protocol == UDP && f.To == vip && f.ToPort == 1812 && f.IsInbound }) {
		t.Errorf("got %v", flows)
	}
}

// Both nodes have addresses of the loopback device, which every machine can route.
func TestNameServerIsNeeded(t *testing.T) {
	node := Node{Name: "a1", Config: &config.Config{
		DNS: &config.DNS{Listen: []string{"192.0.2.53:5353", "127.0.0.1:53"}},
		Nodes: []config.Node{
			{Name: "a1", Address: netip.MustParseAddr("127.0.0.1")}, {Name: "a2", Address: netip.MustParseAddr("127.0.0.2")},
		},
	}}
	var got []string
	for _, f := range node.dnsFlows() {
		got = append(got, string(f.Protocol)+" "+netip.AddrPortFrom(f.To, f.ToPort).String())
	}
	if want := []string{"UDP 192.0.2.53:5353", "TCP 192.0.2.53:5353"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTunnelIsNeededOnlyIfTheFileAsks(t *testing.T) {
	for want, keeps := range map[bool]*bool{true: new(true), false: nil} {
		node := Node{Name: "a1", Config: &config.Config{
			Nodes: []config.Node{
				{Name: "a1", Address: netip.MustParseAddr("127.0.0.1")}, {Name: "a2", Address: netip.MustParseAddr("127.0.0.2")},
			},
			Services: []config.Service{{Name: "atm", Order: []string{"a1", "a2"}, KeepConnections: keeps}},
		}}
		if got := slices.ContainsFunc(node.peerFlows(), func(f Flow) bool { return f.ToPort == 4151 }); got != want {
			t.Errorf("the tunnel's port is needed: %v, want %v", got, want)
		}
	}
}

func TestEachFlowHasItsOwnUser(t *testing.T) {
	const frr UserID = 4242
	daemon := UserID(os.Geteuid()) // It owns the directory that stands for the control socket.
	node := Node{Name: "a1", Config: &config.Config{
		Control: config.Control{Socket: t.TempDir()}, Cluster: config.Cluster{PathProbes: true},
		Nodes: []config.Node{
			{Name: "a1", Address: netip.MustParseAddr("127.0.0.1")}, {Name: "a2", Address: netip.MustParseAddr("127.0.0.2")},
		},
	}}
	link := path{local: netip.MustParseAddr("fe80::11"), remote: netip.MustParseAddr("fe80::2"), isDirect: true, user: frr}
	want := map[string]UserID{
		"gossip": daemon, "a path probe": daemon, "a health check on this host": daemon, "the test of a router": daemon,
		"OSPF": frr, "BFD": frr, "IPv6": kernel,
	}
	got := map[string]UserID{}
	for _, f := range slices.Concat(node.peerFlows(), node.routingFlows([]session{{path: link, isOSPF: true, bfdPort: bfdPort}})) {
		got[f.Purpose] = f.User
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
