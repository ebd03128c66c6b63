package routerconf

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/config"
)

// limitRestartMinutes is how long a router keeps a session down that exceeded its prefix limit. By default
// most keep it down until an operator clears it.
const limitRestartMinutes = 1

// permit is a prefix-list entry: a block and a minimum prefix length. The block comes from an allow-list, so that a new
// service needs no change at the router, or else is the VIP itself.
type permit struct {
	netip.Prefix
	least int
}

func (p permit) exact() bool { return p.least == p.Bits() }

func (p permit) ranged() string {
	if p.exact() {
		return p.String()
	}
	return fmt.Sprintf("%s ge %d", p, p.least)
}

// permits adds the entry for a VIP, using the first block that covers it.
func permits(have []permit, vip netip.Prefix, blocks []netip.Prefix) []permit {
	p := permit{vip, vip.Bits()}
	if i := slices.IndexFunc(blocks, func(b netip.Prefix) bool { return b.Bits() <= vip.Bits() && b.Contains(vip.Addr()) }); i >= 0 {
		p.Prefix = blocks[i].Masked()
	}
	if i := slices.IndexFunc(have, func(h permit) bool { return h.Prefix == p.Prefix }); i >= 0 {
		have[i].least = min(have[i].least, p.least)
		return have
	}
	return append(have, p)
}

// allowed returns the blocks of the allow-lists that apply to a node, those of the narrowest list first.
func allowed(cfg *config.Config, n *config.Node) []netip.Prefix {
	site, _ := cfg.Site(n.Site)
	return slices.Concat(n.Allow, site.Allow, cfg.Allow)
}

func (r *router) addVIPs(cfg *config.Config, n config.Node, of config.Router) {
	for i := range cfg.Services {
		svc := &cfg.Services[i]
		if !svc.AnnouncedTo(n.Name, &of) {
			continue
		}
		r.multipath = r.multipath || svc.Announcers != "1"
		r.weighted = r.weighted || svc.Failback.Ramp > 0
		for _, p := range svc.VIPs {
			r.vips = permits(r.vips, p, allowed(cfg, &n))
		}
	}
}

// family holds the names, VIPs and sessions of one address family.
type family struct {
	name, short string // "ipv4" and "4"
	ip, list    string // "ip" and its list of VIPs, as FRR and Cisco call them
	ospf        string // FRR's daemon
	inet        string // its name in Junos
	vips        []permit
	sessions    []session // the sessions that carry this family
}

// families returns the address families that have VIPs.
func families(vips []permit) []family {
	out := []family{
		{name: "ipv4", short: "4", ip: "ip", list: "RHID-VIPS", ospf: "ospf", inet: "inet"},
		{name: "ipv6", short: "6", ip: "ipv6", list: "RHID-VIPS6", ospf: "ospf6", inet: "inet6"},
	}
	for _, p := range vips {
		f := &out[0]
		if p.Addr().Is6() {
			f = &out[1]
		}
		f.vips = append(f.vips, p)
	}
	return slices.DeleteFunc(out, func(f family) bool { return f.vips == nil })
}

// prefixList writes the VIP prefix list for FRR and Cisco.
func (f *family) prefixList(t *text) {
	for i, p := range f.vips {
		t.line("%s prefix-list %s seq %d permit %s", f.ip, f.list, 5*(i+1), p.ranged())
	}
}

// peerOf returns the address or interface by which a router names a host. If the host's address in the router's family
// is unknown, it returns a placeholder that no router accepts.
func peerOf(n config.Node, r config.Router, o Options) string {
	switch {
	case r.Interface != "":
		return cmp.Or(o.RouterInterface, defaultInterface)
	case r.Source.IsValid():
		return r.Source.WithZone("").String()
	case r.Address.IsLinkLocalUnicast() && r.Address.Is6():
		return "LINK-LOCAL-ADDRESS-OF-" + n.Name
	case r.Address.Is6() && !n.Address.Is6():
		return "IPV6-ADDRESS-OF-" + n.Name
	case r.Address.Is4() && !n.Address.Is4():
		return "IPV4-ADDRESS-OF-" + n.Name
	default:
		return n.Address.String()
	}
}
