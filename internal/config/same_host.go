package config

import (
	"net/netip"
	"slices"

	"rhid/internal/config/strict"
)

// SharesHost reports whether the router is a routing daemon on the node's own host.
// A cluster on loopback addresses, such as the demo, only simulates its hosts.
func (n *Node) SharesHost(r *Router) bool {
	local := r.Address == n.Address || r.Address.IsLoopback() || r.Source.IsLoopback()
	return local && !n.Address.IsLoopback()
}

// listensAt reports whether the speaker listens on an address and port.
func (b *BGP) listensAt(address netip.Addr, port int) bool {
	covers := func(a netip.Addr) bool { return a == address || (a.IsUnspecified() && a.Is4() == address.Is4()) }
	return b.Port == port && (b.ListenAddresses == nil || slices.ContainsFunc(b.ListenAddresses, covers))
}

// warnOfSameHostRouters warns of missing settings for a session with a routing daemon on the node's own host.
func warnOfSameHostRouters(cfg *Config, doc *strict.Document) {
	v := &validator{cfg: cfg, doc: doc, siteNames: names(cfg.Sites, (*Site).name)}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		for _, r := range v.placedRouters(strict.Path{"nodes", i}, n) {
			if n.SharesHost(r.Router) {
				v.sameHostRouter(n, r)
			}
		}
	}
}

func (v *validator) sameHostRouter(n *Node, r placedRouter) {
	warn := func(wrong bool, key, format string, args ...any) {
		v.refuse(wrong, r.path.With(key), "this router runs on the node's own host, and "+format, args...)
	}
	warn(v.cfg.BGP.listensAt(r.Address, r.Port), "port", "only one program can listen on port %d; set bgp.port: -1", r.Port)
	warn(r.Address.IsLoopback() || r.Address.Is6(), "address",
		"FRR 8 accepts no local session at %s; use the IPv4 address of one of the host's links", r.Address)
	warn(r.Address.Is4() && (!r.Source.IsLoopback() || r.Source == r.Address), "source",
		"FRR refuses its own addresses as neighbours; set source: 127.0.0.2")
	fromLoopback := r.Source.IsLoopback() || (r.Address.IsLoopback() && !r.Source.IsValid())
	warn(fromLoopback && slices.Contains(r.Families, familyIPv4) && !r.NextHop.IsValid(), "next_hop",
		"a loopback address is not a valid next hop; set next_hop to the host's address")
	warn(n.IBGP(r.Router) && n.RouterID == n.Address, "asn",
		"iBGP fails if it also has the router ID %s; set local_asn to another AS, or give the node another router_id", n.RouterID)
	warn(r.Passive, "passive", "the configuration from `rhid config router` has it wait for rhid to connect; remove passive")
	warn(r.BFD != nil, "bfd", "both would need the same BFD ports; remove bfd")
}
