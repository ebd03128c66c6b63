package routerconf

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/config"
)

// Changes lists what must change at the routers for a new configuration, grouped by when it is due. Each item is a
// phrase for people. The list follows from the two configurations alone: rhid cannot see what a router has.
type Changes struct {
	Before   []string // the new configuration does not work without these
	Together []string // both sides of a session must agree on these, so neither can go first without harm
	After    []string // the running configuration still uses these

	// ForNewNodes has the items of Before without which a new node could not take over. A rollout verifies those.
	ForNewNodes []string
}

// Compare returns the changes at the routers of one way of announcing, o.Via.
func Compare(running, next *config.Config, o Options) Changes {
	oldDemands := demandsOf(running, o)
	newDemands := demandsOf(next, o)
	var c Changes
	for _, d := range newDemands {
		earlier := len(c.Before)
		c.compareNew(d, findDemand(oldDemands, d))
		if _, isRunning := running.Node(d.node); !isRunning {
			c.ForNewNodes = append(c.ForNewNodes, c.Before[earlier:]...)
		}
	}
	for _, d := range oldDemands {
		c.compareOld(d, findDemand(newDemands, d))
	}
	return Changes{Before: distinct(c.Before), Together: distinct(c.Together), After: distinct(c.After), ForNewNodes: distinct(c.ForNewNodes)}
}

// demand is what one node needs of one router, or of the routing daemon on its host.
type demand struct {
	node     string
	place    string // the router or daemon
	session  string
	vips     []netip.Prefix // the VIPs that the node may announce there
	filter   []permit
	features []string       // what the router must support for as long as the node uses it
	limits   map[string]int // of prefixes, by family
	agreed   string         // the settings that both sides must share, for comparison only
	unknown  bool           // the file does not state the link, so agreed may not be what runs
	unless   string         // when a session can come or go without a change; it is appended to the item
}

// findDemand returns the demand of the same session, or nil.
func findDemand(all []*demand, like *demand) *demand {
	i := slices.IndexFunc(all, func(d *demand) bool { return d.place == like.place && d.session == like.session })
	if i < 0 {
		return nil
	}
	return all[i]
}

// compareNew notes what d needs beyond old, which is nil for a new session.
func (c *Changes) compareNew(d, old *demand) {
	if old == nil {
		c.Before = append(c.Before, d.place+": add "+d.session+d.unless)
		return
	}
	for _, vip := range d.vips {
		if !covers(old.filter, permit{Prefix: vip, least: vip.Bits()}) {
			c.Before = append(c.Before, fmt.Sprintf("%s: permit %s", d.place, vip))
		}
	}
	for _, feature := range d.features {
		if !slices.Contains(old.features, feature) {
			c.Before = append(c.Before, d.place+": add "+feature)
		}
	}
	for _, family := range []string{"ipv4", "ipv6"} {
		if limit := old.limits[family]; limit > 0 && d.limits[family] > limit {
			c.Before = append(c.Before, fmt.Sprintf("%s: raise the %s prefix limit of %s to %d", d.place, family, d.session, d.limits[family]))
		}
	}
	if d.agreed != old.agreed {
		item := d.place + ": change the settings of " + d.session
		if old.unknown && !d.unknown {
			item += ", unless the file only states what it has already"
		}
		c.Together = append(c.Together, item)
	}
}

// compareOld notes what the old demand d needed and next does not. next is nil for a session that ends.
func (c *Changes) compareOld(d, next *demand) {
	if next == nil {
		c.After = append(c.After, d.place+": remove "+d.session+d.unless)
		return
	}
	for _, p := range d.filter {
		if covers(next.filter, p) {
			continue
		}
		verb := "stop permitting"
		if slices.ContainsFunc(next.filter, func(kept permit) bool { return kept.Overlaps(p.Prefix) }) {
			verb = "narrow"
		}
		c.After = append(c.After, fmt.Sprintf("%s: %s %s", d.place, verb, p.Prefix))
	}
	for _, feature := range d.features {
		if !slices.Contains(next.features, feature) {
			c.After = append(c.After, d.place+": remove "+feature)
		}
	}
	for _, family := range []string{"ipv4", "ipv6"} {
		if limit := next.limits[family]; limit > 0 && limit < d.limits[family] {
			c.After = append(c.After, fmt.Sprintf("%s: lower the %s prefix limit of %s to %d", d.place, family, d.session, limit))
		}
	}
}

// covers reports whether a filter permits all that p does.
func covers(filter []permit, p permit) bool {
	return slices.ContainsFunc(filter, func(entry permit) bool {
		return entry.Bits() <= p.Bits() && entry.Contains(p.Addr()) && entry.least <= p.least
	})
}

func demandsOf(cfg *config.Config, o Options) []*demand {
	if o.Via == config.ViaKernel {
		return kernelDemands(cfg, o)
	}
	routers, _ := routersOf(cfg, o) //nolint:errcheck // without secrets it fails only if there is no router
	var all []*demand
	for i := range routers {
		for j := range routers[i].sessions {
			all = append(all, sessionDemand(cfg, &routers[i], &routers[i].sessions[j]))
		}
	}
	return all
}

func sessionDemand(cfg *config.Config, r *router, s *session) *demand {
	d := &demand{node: s.node, place: "router " + s.router.Address.String(), session: "the session with " + s.peer, limits: map[string]int{}}
	if s.router.Interface != "" {
		d.place = fmt.Sprintf("the router at %s of %s", s.router.Interface, s.node)
	}
	for _, f := range r.families() {
		if s.carries(f.name) {
			d.filter = append(d.filter, f.vips...)
			d.limits[f.name] = s.prefixLimit[f.name]
		}
	}
	for i := range cfg.Services {
		if service := &cfg.Services[i]; service.AnnouncedTo(s.node, &s.router) {
			d.vips = append(d.vips, service.VIPs...)
		}
	}
	d.vips = slices.DeleteFunc(d.vips, func(vip netip.Prefix) bool { return !s.carries(familyName(vip)) })
	if s.router.BFD != nil {
		d.features = append(d.features, "BFD with "+s.peer)
	}
	if r.multipath || r.weighted {
		d.features = append(d.features, "multipath")
	}
	if r.weighted {
		d.features = append(d.features, "weighted multipath")
	}
	if cfg.BMP != nil {
		d.features = append(d.features, fmt.Sprintf("BMP to port %d", cfg.BMP.Listen.Port()))
	}
	conf := &s.router
	d.agreed = fmt.Sprint(s.asn, conf.ASN, s.hasPassword(), conf.TTLSecurity, conf.Multihop > 0, conf.Port, conf.Role, s.extended(),
		bfdAuth(conf.BFD))
	return d
}

func familyName(vip netip.Prefix) string {
	if vip.Addr().Is4() {
		return "ipv4"
	}
	return "ipv6"
}

// bfdAuth describes a session's BFD authentication. It is empty both without BFD and without authentication,
// so that adding plain BFD does not count as a change that both sides must make together.
func bfdAuth(b *config.BFD) string {
	if b == nil || b.Auth == "" {
		return ""
	}
	return fmt.Sprint(b.Auth, b.KeyID)
}

func kernelDemands(cfg *config.Config, o Options) []*demand {
	var all []*demand
	for i := range cfg.Nodes {
		h := newHost(cfg, &cfg.Nodes[i], o)
		d := &demand{
			node:    h.node,
			place:   "the routing daemon of " + h.node,
			session: "the export of rhid's routes into OSPF",
			agreed:  fmt.Sprint(h.protocol, h.table, h.vrf, h.tiers, h.devices),
		}
		for _, f := range h.families {
			d.filter = append(d.filter, f.vips...)
		}
		for _, service := range h.services {
			d.vips = append(d.vips, service.VIPs...)
		}
		if len(d.vips) > 0 {
			all = append(all, d, linkDemand(h))
		}
	}
	return all
}

// linkDemand is what a host needs of both ends of its OSPF link.
func linkDemand(h host) *demand {
	area, _ := config.ParseArea(h.options.Area) //nolint:errcheck // the file has been validated
	d := &demand{
		node:    h.node,
		place:   "the routing daemon of " + h.node + " and its routers",
		session: "their OSPF link",
		agreed: fmt.Sprint(h.link.network, h.link.Dead(), h.link.PasswordFile != "", area, h.link.IsNSSA(),
			h.options.HostInterface, h.options.RouterInterface),
		unknown: h.link.OSPFLink == config.OSPFLink{},
	}
	for _, f := range h.families {
		d.features = append(d.features, "OSPF for "+strings.Replace(f.name, "ip", "IP", 1))
	}
	if h.link.isBroadcast() {
		d.unless = "; the routers stay as they are if other nodes use that LAN"
	}
	if h.link.BFD != nil {
		d.features = append(d.features, "BFD")
	}
	return d
}

// distinct drops the repeats that several sessions of one router cause.
func distinct(items []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(items, func(item string) bool {
		repeated := seen[item]
		seen[item] = true
		return repeated
	})
}
