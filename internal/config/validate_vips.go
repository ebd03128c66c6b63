package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config/strict"
)

// The shortest prefixes that rhid announces without short_prefixes: one mistyped digit must not draw a
// whole network's traffic to a load balancer.
const (
	shortest4 = 24
	shortest6 = 48
)

// vipAt is a VIP with its service and its path in the document.
type vipAt struct {
	prefix  netip.Prefix
	service string
	path    strict.Path
}

// vips indexes the VIPs of all services by prefix. It lists the blocks separately, because they can overlap other VIPs.
type vips struct {
	all    map[netip.Prefix]vipAt
	blocks []vipAt
}

// overlaps returns a VIP that has an address in common with p.
func (s *vips) overlaps(p netip.Prefix) (vipAt, bool) {
	if first, dup := s.all[p]; dup {
		return first, true
	}
	for _, b := range s.blocks {
		if b.prefix.Overlaps(p) {
			return b, true
		}
	}
	if p.IsValid() && !p.IsSingleIP() {
		for _, o := range s.all {
			if o.prefix.Overlaps(p) {
				return o, true
			}
		}
	}
	return vipAt{}, false
}

func (s *vips) add(v vipAt) {
	if _, dup := s.overlaps(v.prefix); dup {
		return
	}
	s.all[v.prefix] = v
	if !v.prefix.IsSingleIP() {
		s.blocks = append(s.blocks, v)
	}
}

// ownerOf returns the service that has an address as VIP.
func (v *validator) ownerOf(a netip.Addr) (service string, isVIP bool) {
	first, isVIP := v.vips.overlaps(netip.PrefixFrom(a, a.BitLen()))
	return first.service, isVIP
}

func (v *validator) serviceVIPs(p strict.Path, s *Service) {
	for i, vip := range s.VIPs {
		at := p.With("vips", i)
		if !vip.IsValid() || !v.vipForm(at, s, vip) { // unparsable or invalid, and reported already
			continue
		}
		first, _ := v.vips.overlaps(vip)
		dup := first.path != nil && !slices.Equal(first.path, at)
		what := v.takenIn(vip)
		switch {
		case dup && first.service == s.Name && first.prefix == vip:
			v.fail(at, "%s is listed twice", vip)
		case dup && first.prefix == vip:
			v.fail(at, "%s is a VIP of service %q, too, in %s", vip, first.service, v.doc.Line(first.path))
		case dup:
			v.fail(at, "%s overlaps with the VIP %s of service %q in %s", vip, first.prefix, first.service, v.doc.Line(first.path))
		case what != "":
			v.fail(at, "%s cannot be a VIP: it %s", vip, what)
		default:
			v.vipAllowed(at, s, vip)
		}
	}
}

func (v *validator) vipForm(at strict.Path, s *Service, vip netip.Prefix) bool {
	a := vip.Addr()
	shortest := shortest4
	if a.Is6() {
		shortest = shortest6
	}
	v.refuse(a.Is4In6(), at, "%s must be written as the IPv4 prefix %s/32", vip, a.Unmap())
	v.refuse(vip.Bits() == 0, at, "%s is the default route, which rhid never announces", vip)
	v.refuse(vip != vip.Masked(), at, "%s is not a network; write %s, or %s/%d", vip, vip.Masked(), a, a.BitLen())
	v.refuse(vip.Bits() < shortest && !s.ShortPrefixes, at, "%s is shorter than /%d; set short_prefixes if that is intended", vip, shortest)
	v.refuse(unusableVIP(a) != "", at, "%s cannot be a VIP: it is %s", vip, unusableVIP(a))
	v.refuse(!vip.IsSingleIP() && s.VIP.Mode == "address",
		at, "%s is not a single address, and mode address makes each VIP an address on lo; use anyip", vip)
	return !v.doc.Failed(at)
}

// takenIn describes a node or router address within the VIP, or returns "".
func (v *validator) takenIn(vip netip.Prefix) string {
	var first netip.Addr
	for a := range v.taken {
		if vip.Contains(a) && (!first.IsValid() || a.Less(first)) {
			first = a
		}
	}
	switch {
	case !first.IsValid():
		return ""
	case vip.IsSingleIP():
		return "is " + v.taken[first][0]
	}
	return "contains " + first.String() + ", " + v.taken[first][0]
}

func unusableVIP(a netip.Addr) string {
	switch {
	case a.IsUnspecified():
		return "the unspecified address"
	case a.IsLoopback():
		return "a loopback address"
	case a.IsMulticast():
		return "a multicast address"
	case a.IsLinkLocalUnicast():
		return "a link-local address"
	case a == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return "the broadcast address"
	}
	return ""
}

// allowList is the list of prefixes that the cluster, a site or a node may announce.
type allowList struct {
	prefixes []netip.Prefix
	owner    string // for messages
}

// Refuses returns why a node may not announce a prefix: it is a default route, or outside an allow-list. It is
// called again before prefixes are passed to a backend.
func (c *Config) Refuses(n *Node, p netip.Prefix) string {
	if p.Bits() == 0 {
		return p.String() + " is the default route, which rhid never announces"
	}
	site, _ := c.Site(n.Site)
	covers := func(a netip.Prefix) bool { return a.Bits() <= p.Bits() && a.Contains(p.Addr()) }
	for _, allow := range []allowList{
		{prefixes: c.Allow, owner: "the cluster"},
		{prefixes: site.Allow, owner: "site " + strconv.Quote(site.Name)},
		{prefixes: n.Allow, owner: "node " + strconv.Quote(n.Name)},
	} {
		if len(allow.prefixes) > 0 && !slices.ContainsFunc(allow.prefixes, covers) {
			list := strings.Join(names(allow.prefixes, (*netip.Prefix).String), ", ")
			return fmt.Sprintf("%s is outside the prefixes that %s may announce (allow: %s)", p, allow.owner, list)
		}
	}
	return ""
}

// vipAllowed reports the first node of the order that may not announce the VIP.
func (v *validator) vipAllowed(at strict.Path, s *Service, vip netip.Prefix) {
	for _, name := range s.Order {
		n, known := v.cfg.Node(name)
		if why := v.cfg.Refuses(n, vip); known && why != "" {
			v.fail(at, "%s", why)
			return
		}
	}
}

func (v *validator) allowList(p strict.Path, list []netip.Prefix) {
	seen := map[netip.Prefix]strict.Path{}
	for i, a := range list {
		if !a.IsValid() { // reported already
			continue
		}
		at := p.With(i)
		switch {
		case a != a.Masked():
			v.fail(at, "%s is not a network; write %s", a, a.Masked())
		case a.Bits() == 0:
			v.fail(at, "%s allows everything; leave it out", a)
		default:
			unique(v, seen, at, a, "%s is listed twice", a)
		}
	}
}
