//go:build integration

package forward

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// TestTunnelIsOneTrackedFlow forwards connections, and looks for a second flow from a peer in the old node's conntrack
// table. A full table would drop that flow. A device with Linux's default range stands for a kernel that chooses other
// source ports than the tunnel's own.
func TestTunnelIsOneTrackedFlow(t *testing.T) {
	for _, c := range []struct {
		name, underlay string
		anySourcePort  bool
	}{
		{"rhid's device", underlay4, false},
		{"any source port", underlay4, true},
		{"any source port over IPv6", underlay6, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			n := newNetwork(t, c.underlay)
			for i, host := range hosts {
				n.Node(host).Must("nft", "table inet firewall { chain input { type filter hook input priority 0; ct state invalid drop; }; }")
				if c.anySourcePort {
					mac := tunnelMAC(host)
					n.shell(host, fmt.Sprintf("ip link add %s address %s type vxlan id 151 dstport %d local "+c.underlay+" udpcsum nolearning",
						Device, net.HardwareAddr(mac[:]), DefaultPort, i+1))
				}
			}
			conns := n.startForwarding().connect(5)
			n.set("a", n.desired)        // It now knows that the host tracks connections.
			n.deleteTrackedUDPFlows("a") // The first probes precede the rules.
			n.route("b")
			n.wantAlive(conns, 1)
			n.WaitFor("a has probed c, which it sends nothing else", deadline, func() bool { return len(n.trackedSourcePorts("a", "c")) > 0 })
			for _, peer := range []string{"b", "c"} {
				if got := n.trackedSourcePorts("a", peer); !slices.Equal(got, []uint16{DefaultPort}) {
					t.Errorf("the flows between a and %s have the source ports %v, want only %d", peer, got, DefaultPort)
				}
			}
		})
	}
}

// trackedSourcePorts returns the source port of each UDP flow that a host tracks between itself and a peer.
func (n *network) trackedSourcePorts(host, peer string) (ports []uint16) {
	n.t.Helper()
	address := net.IP(n.desired.Peers[slices.Index(hosts, peer)].Address.AsSlice())
	var flows []*netlink.ConntrackFlow
	var err error
	n.Node(host).Go(func() { flows, err = netlink.ConntrackTableList(netlink.ConntrackTable, n.underlayFamily()) })
	if err != nil {
		n.t.Fatal(err)
	}
	for _, flow := range flows {
		if flow.Forward.Protocol == unix.IPPROTO_UDP && (flow.Forward.SrcIP.Equal(address) || flow.Forward.DstIP.Equal(address)) {
			ports = append(ports, flow.Forward.SrcPort)
		}
	}
	return ports
}

func (n *network) deleteTrackedUDPFlows(host string) {
	n.t.Helper()
	udp := new(netlink.ConntrackFilter)
	err := udp.AddProtocol(unix.IPPROTO_UDP)
	if err == nil {
		n.Node(host).Go(func() { _, err = netlink.ConntrackDeleteFilters(netlink.ConntrackTable, n.underlayFamily(), udp) })
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *network) underlayFamily() netlink.InetFamily {
	if n.desired.Peers[0].Address.Is6() {
		return unix.AF_INET6
	}
	return unix.AF_INET
}
