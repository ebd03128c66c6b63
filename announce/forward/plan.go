package forward

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
)

// endpoint is a peer with its addresses inside the tunnel. They survive restarts and changes of membership.
type endpoint struct {
	Peer
	mac [6]byte
	// The gateways only select a neighbour entry on this host. They appear in no packet.
	// The IPv4 ones lie in the tunnel's subnet, because dup ignores a gateway that has no route.
	gateway4, gateway6 netip.Addr
}

func tunnelMAC(name string) [6]byte {
	sum := sha256.Sum256([]byte(name))
	sum[0] = sum[0]&^1 | 2 // unicast, locally administered
	return [6]byte(sum[:])
}

// newEndpoints returns the usable peers by name, and a warning for each of the others.
// Assigned IPv4 gateways are neither changed nor reused, because the installed rules refer to them.
func newEndpoints(self Peer, peers []Peer, assigned map[[6]byte]netip.Addr) (endpoints map[string]endpoint, warnings []string) {
	endpoints = map[string]endpoint{}
	subnet := gatewaySubnet()
	free := netip.AddrFrom4([4]byte([]byte(largeProbeTarget))).Next()
	taken := map[netip.Addr]bool{}
	for _, gateway := range assigned {
		taken[gateway] = true
	}
	for _, peer := range slices.SortedFunc(slices.Values(peers), func(a, b Peer) int { return cmp.Compare(a.Name, b.Name) }) {
		if _, repeated := endpoints[peer.Name]; repeated || peer.Name == self.Name {
			continue
		}
		peer.Address = peer.Address.Unmap()
		if !peer.Address.IsGlobalUnicast() || peer.Address.Is4() != self.Address.Is4() {
			warnings = append(warnings, fmt.Sprintf("no tunnel from %s to node %s at %s: give all nodes routable addresses of one family",
				self.Address, peer.Name, peer.Address))
			continue
		}
		mac := tunnelMAC(peer.Name)
		gateway4, ok := assigned[mac]
		if !ok {
			for taken[free] {
				free = free.Next()
			}
			gateway4 = free
			taken[free] = true
		}
		if !subnet.Contains(gateway4.Next()) {
			warnings = append(warnings, fmt.Sprintf("no tunnel to node %s: too many peers for %s", peer.Name, subnet))
			continue
		}
		gateway6 := [16]byte{0xfe, 0x80}
		copy(gateway6[10:], mac[:])
		endpoints[peer.Name] = endpoint{Peer: peer, mac: mac, gateway4: gateway4, gateway6: netip.AddrFrom16(gateway6)}
	}
	return endpoints, warnings
}

// hops are the gateways to which packets of unknown connections are forwarded; a zero address means none. A packet from
// the tunnel goes only to a node whose name sorts later, so it cannot loop even if nodes disagree on the chain.
type hops struct {
	first netip.Addr // for packets from the network
	next  netip.Addr // for packets from the tunnel

	virtual bool // IPVS has the VIP's connections, and may hide them from connection tracking
	// absent means that packets from the tunnel cannot reach the VIP on this host. Either a reverse-path filter drops them,
	// or the VIP is not local in its VRF, where the rules cannot ask for that on every kernel.
	absent bool
}

// vipPort is one TCP port of a VIP.
type vipPort struct {
	prefix netip.Prefix
	port   uint16
}

func compareVIPPorts(a, b vipPort) int {
	return cmp.Or(a.prefix.Compare(b.prefix), cmp.Compare(a.port, b.port))
}

// plan holds everything variable that the rules depend on.
type plan struct {
	device    int    // interface index
	underlay  string // the VRF of the node's address; empty for the default VRF
	endpoints map[string]endpoint
	vips      map[netip.Prefix]hops
	ports     map[vipPort]hops // the ports whose hops differ from those of their VIP
	conntrack bool
	maxPacket int // the largest packet that reaches every peer; 0 if all carry fragments
}

// newPlan selects each VIP's hops among the peers that answer.
func newPlan(self string, vips []VIP, endpoints map[string]endpoint, peers map[string]PeerStatus) plan {
	merged := map[netip.Prefix]VIP{}
	for _, vip := range vips {
		if prefix := vip.Prefix.Masked(); prefix.IsValid() {
			vip.Chain = slices.Concat(vip.Chain, merged[prefix].Chain)
			merged[prefix] = vip
		}
	}
	p := plan{endpoints: endpoints, vips: make(map[netip.Prefix]hops, len(merged)), ports: map[vipPort]hops{}}
	for prefix, vip := range merged {
		slices.Sort(vip.Chain)
		hopsAt := func(port uint16) hops {
			unusable := func(name string) bool { return !peers[name].Answers || slices.Contains(vip.Skip[port], name) }
			return p.selectHops(self, prefix, slices.DeleteFunc(slices.Clone(vip.Chain), unusable))
		}
		p.vips[prefix] = hopsAt(0)
		for port := range vip.Skip {
			if via := hopsAt(port); via != p.vips[prefix] {
				p.ports[vipPort{prefix: prefix, port: port}] = via
			}
		}
	}
	for _, peer := range peers {
		if size := cmp.Or(peer.MaxPacket, minPacket); peer.DropsFragments {
			p.maxPacket = min(size, cmp.Or(p.maxPacket, size))
		}
	}
	return p
}

// selectHops returns the hops towards a sorted chain of peers.
func (p plan) selectHops(self string, vip netip.Prefix, chain []string) (via hops) {
	for _, name := range slices.Backward(chain) {
		via.first = p.endpoints[name].gateway6
		if vip.Addr().Is4() {
			via.first = p.endpoints[name].gateway4
		}
		if name > self {
			via.next = via.first
		}
	}
	return via
}

// changeHops applies a change to the hops of all VIPs and ports of a family.
func (p plan) changeHops(f family, change func(*hops)) {
	for prefix, via := range p.vips {
		if f.contains(prefix.Addr()) {
			change(&via)
			p.vips[prefix] = via
		}
	}
	for key, via := range p.ports {
		if f.contains(key.prefix.Addr()) {
			change(&via)
			p.ports[key] = via
		}
	}
}

// forwardNowhere leaves unknown connections to TCP, which resets them.
func (via *hops) forwardNowhere() {
	via.first = netip.Addr{}
	via.next = netip.Addr{}
}

func (p plan) equal(other plan) bool {
	sameHost := p.device == other.device && p.underlay == other.underlay && p.conntrack == other.conntrack && p.maxPacket == other.maxPacket
	sameHops := maps.Equal(p.vips, other.vips) && maps.Equal(p.ports, other.ports)
	return sameHost && sameHops && maps.Equal(p.endpoints, other.endpoints)
}

func (p plan) hasIPv6VIP() bool {
	for prefix := range p.vips {
		if prefix.Addr().Is6() {
			return true
		}
	}
	return false
}
