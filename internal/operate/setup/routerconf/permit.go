package routerconf

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/config"
)

// limitRestartMinutes is how long a router keeps a session down after it has exceeded its prefix limit. By default
// most routers keep it down until an operator clears it.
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

// addPermit adds the entry for a VIP, using the first block that covers it.
func addPermit(have []permit, vip netip.Prefix, blocks []netip.Prefix) []permit {
	p := permit{Prefix: vip, least: vip.Bits()}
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

// addUnusedRanges adds the ranges of a node's narrowest allow-list that have no VIP yet, so that the first service in one
// needs no new text either. It adds none in an address family without VIPs, whose OSPF process does not run.
func addUnusedRanges(have []permit, cfg *config.Config, n *config.Node) []permit {
	site, _ := cfg.Site(n.Site)
	ranges := n.Allow
	if len(ranges) == 0 {
		ranges = site.Allow
	}
	if len(ranges) == 0 {
		ranges = cfg.Allow
	}
	for _, block := range ranges {
		p := permit{Prefix: block.Masked(), least: block.Addr().BitLen()}
		isFamilyInUse := slices.ContainsFunc(have, func(h permit) bool { return h.Addr().Is4() == block.Addr().Is4() })
		if isFamilyInUse && !covers(have, p) {
			have = append(have, p)
		}
	}
	return have
}

func (r *router) addVIPs(cfg *config.Config, n config.Node, of config.Router) {
	for i := range cfg.Services {
		svc := &cfg.Services[i]
		if !svc.AnnouncedTo(n.Name, &of) {
			continue
		}
		if svc.Announcers != "1" {
			r.multipath = true
		}
		if svc.Failback.Ramp > 0 {
			r.weighted = true
		}
		for _, p := range svc.VIPs {
			r.vips = addPermit(r.vips, p, allowed(cfg, &n))
		}
	}
}

// addTwinFamilies notes the families of the VIPs that a node sends to the same AS over the other IP version. Those two
// neighbours are usually one router, so the text for the first must not empty the list that the second needs.
func (r *router) addTwinFamilies(cfg *config.Config, n config.Node, of config.Router) {
	var twin router
	for _, other := range cfg.RoutersOf(n.Name) {
		if other.ASN == of.ASN && other.Address.Is4() != of.Address.Is4() {
			twin.addVIPs(cfg, n, other)
		}
	}
	for _, f := range families(twin.vips) {
		r.twinFamilies = append(r.twinFamilies, f.name)
	}
}

// family holds the names, VIPs and sessions of one address family.
type family struct {
	name, short string       // "ipv4" and "4"
	ip, list    string       // "ip" and its list of VIPs, as FRR and Cisco call them
	ospf        string       // FRR's daemon
	inet        string       // its name in Junos
	all         netip.Prefix // the default route
	vips        []permit
	sessions    []session // the sessions that carry this family
}

// bothFamilies divides VIPs into IPv4 and IPv6, each in the order of addresses.
func bothFamilies(vips []permit) []family {
	out := []family{
		{name: "ipv4", short: "4", ip: "ip", list: "RHID-VIPS", ospf: "ospf", inet: "inet", all: netip.MustParsePrefix("0.0.0.0/0")},
		{name: "ipv6", short: "6", ip: "ipv6", list: "RHID-VIPS6", ospf: "ospf6", inet: "inet6", all: netip.MustParsePrefix("::/0")},
	}
	for _, p := range slices.SortedFunc(slices.Values(vips), func(a, b permit) int { return a.Compare(b.Prefix) }) {
		f := &out[0]
		if p.Addr().Is6() {
			f = &out[1]
		}
		f.vips = append(f.vips, p)
	}
	return out
}

// families returns the address families that have VIPs.
func families(vips []permit) []family {
	return slices.DeleteFunc(bothFamilies(vips), func(f family) bool { return f.isIdle() })
}

func familiesWithoutVIPs(vips []permit) []family {
	return slices.DeleteFunc(bothFamilies(vips), func(f family) bool { return !f.isIdle() })
}

// isIdle reports whether the family has no VIPs.
func (f *family) isIdle() bool { return len(f.vips) == 0 }

// namedByContent gives each family's list a name that depends on its entries. Loading such a list never changes one that
// is in use: the router either lacks it, or has it with the same entries. One command then moves a neighbour to it.
func namedByContent(families []family) []family {
	families = slices.Clone(families)
	for i, f := range families {
		digest := sha256.New()
		for _, p := range f.vips {
			fmt.Fprintln(digest, p.ranged())
		}
		families[i].list = fmt.Sprintf("%s-%X", f.list, digest.Sum(nil)[:4])
	}
	return families
}

// neighbourFilters returns the families for a vendor whose neighbours each name a prefix list. An idle family includes
// only the sessions in which it is active: where the router has it, or activates IPv4 by default.
func neighbourFilters(t *text, r router) []family {
	out := r.families()
	for _, f := range r.idleFamilies() {
		f.sessions = slices.DeleteFunc(f.sessions, func(s session) bool {
			isActiveByDefault := f.name == "ipv4" && t.activatesIPv4(s)
			return !isActiveByDefault && !t.current.filtersFamily(s.peer, f)
		})
		if len(f.sessions) > 0 {
			out = append(out, f)
		}
	}
	return namedByContent(out)
}

// activatesIPv4 reports whether the router exchanges IPv4 routes in a new session unless it is told not to.
func (t *text) activatesIPv4(s session) bool {
	return t.options.For == Cisco || (t.options.For == Huawei && s.router.Address.Is4())
}

// prefixList writes the VIP prefix list for FRR and Cisco.
func (f *family) prefixList(t *text) {
	for _, entry := range f.entries() {
		t.line("%s prefix-list %s %s", f.ip, f.list, entry)
	}
}

// entries returns a prefix list's entries. There is at least one, because an empty list permits everything on most routers.
func (f *family) entries() []string {
	if f.isIdle() {
		return []string{fmt.Sprintf("seq 5 deny %s le %d", f.all, f.all.Addr().BitLen())}
	}
	var out []string
	for i, p := range f.vips {
		out = append(out, fmt.Sprintf("seq %d permit %s", 5*(i+1), p.ranged()))
	}
	return out
}

// placeholderMark is part of every placeholder for a node's address.
const placeholderMark = "-ADDRESS-OF-"

// peerOf returns the address or interface by which a router names a host. If the host's address in the router's family
// is unknown, it returns a placeholder that no router accepts.
func peerOf(n config.Node, r config.Router, o Options) string {
	switch {
	case r.Interface != "":
		return cmp.Or(o.RouterInterface, defaultInterface)
	case r.Source.IsValid():
		return r.Source.WithZone("").String()
	case r.Address.IsLinkLocalUnicast() && r.Address.Is6():
		return "LINK-LOCAL" + placeholderMark + n.Name
	case r.Address.Is6() && !n.Address.Is6():
		return "IPV6" + placeholderMark + n.Name
	case r.Address.Is4() && !n.Address.Is4():
		return "IPV4" + placeholderMark + n.Name
	default:
		return n.Address.String()
	}
}
