package bgp

import (
	"net/netip"
	"slices"
)

// CarrierLost ends the sessions with the routers that are directly connected to an interface,
// in one of its subnets or by a link-local address, without waiting for the hold time.
func (s *Speaker) CarrierLost(iface string, subnets []netip.Prefix) {
	var lost []*session
	s.mu.Lock()
	for _, n := range s.neighbours {
		if n.established() && n.dependsOnLink(iface, subnets) {
			lost = append(lost, n.session)
		}
	}
	s.mu.Unlock()
	for _, x := range lost {
		x.end(&fault{down: Down{Kind: DownClosed, noCarrier: true, Text: "carrier lost on " + iface}})
	}
}

// dependsOnLink reports whether the session with n must fail when the interface does. It is false for a session that may
// survive over another path.
func (n *neighbour) dependsOnLink(iface string, subnets []netip.Prefix) bool {
	if zone := n.conf.Address.Zone(); zone != "" {
		return zone == iface
	}
	onLink := func(a netip.Addr) bool {
		return slices.ContainsFunc(subnets, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	return n.conf.Multihop <= 1 && onLink(n.conf.Address) && (!n.ibgp || onLink(n.local))
}
