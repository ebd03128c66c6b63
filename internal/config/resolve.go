package config

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"rhid/internal/config/strict"
	"rhid/services"
)

// resolve fills in the defaults that depend on other values. It runs on
// configurations with errors, too, so that validation can find the rest.
func resolve(cfg *Config, doc *strict.Document) {
	cfg.foldListenKeywords()
	cfg.expandCompositions()
	cfg.BGP.Keepalive = cmp.Or(cfg.BGP.Keepalive, keepaliveFor(cfg.BGP.Hold))
	cfg.Kernel.Spacing = cmp.Or(cfg.Kernel.Spacing, spacingFor(cfg.Kernel.Readback.From))
	for i := range cfg.Sites {
		s := &cfg.Sites[i]
		resolveRouters(cfg, s, s.Routers)
		resolveLinks(s.Links, doc, strict.Path{"sites", i, "links"})
	}
	for i := range cfg.Nodes {
		resolveNode(cfg, &cfg.Nodes[i], i)
		resolveLinks(cfg.Nodes[i].Links, doc, strict.Path{"nodes", i, "links"})
	}
	for _, c := range cfg.Checks {
		if c.Group == nil {
			c.resolve()
		}
	}
	if ref := cfg.Overload; ref != nil && ref.Inline != nil {
		ref.Inline.resolve()
	}
	for i := range cfg.Services {
		resolveService(cfg, doc, i)
	}
	adaptDefaults(cfg, doc)
}

// keepaliveFor is a third of the hold time (RFC 4271, 4.4) in whole seconds.
func keepaliveFor(hold time.Duration) time.Duration {
	return max(time.Second, (hold / 3).Truncate(time.Second))
}

// spacingFor returns slightly more than the minimum time between two LSAs of one prefix: MinLSArrival, or
// MinLSInterval for BIRD (RFC 2328, appendix B).
func spacingFor(daemons []string) time.Duration {
	if slices.Contains(daemons, "bird") {
		return 5100 * time.Millisecond
	}
	return 1100 * time.Millisecond
}

func resolveRouters(cfg *Config, site *Site, routers []Router) {
	for i := range routers {
		r := &routers[i]
		r.Name = cmp.Or(r.Name, r.Interface)
		if r.Name == "" && r.Address.IsValid() {
			r.Name = r.Address.String()
		}
		if r.Keepalive == 0 && r.Hold != 0 {
			r.Keepalive = keepaliveFor(r.Hold)
		}
		r.Keepalive = cmp.Or(r.Keepalive, cfg.BGP.Keepalive)
		r.Hold = cmp.Or(r.Hold, cfg.BGP.Hold)
		r.ConnectRetry = cmp.Or(r.ConnectRetry, cfg.BGP.ConnectRetry)
		r.Attributes = cmp.Or(r.Attributes, site.Attributes)
		if r.Families == nil {
			r.Families = []string{familyIPv4, familyIPv6}
		}
	}
}

func resolveNode(cfg *Config, n *Node, index int) {
	n.ID = cmp.Or(n.ID, uint32(index)+1)
	n.ASN = cmp.Or(n.ASN, cfg.BGP.ASN)
	n.RouterID = cmp.Or(n.RouterID, cfg.BGP.RouterID)
	if n.Address.Is4() {
		n.RouterID = cmp.Or(n.RouterID, n.Address)
	}
	site, _ := cfg.Site(n.Site)
	resolveRouters(cfg, site, n.Routers)
}

func (c *Check) resolve() {
	c.foldKeywords()
	c.Timing.Resolve()
	if w := c.Window; w != nil && w.Recover == 0 {
		w.Recover = w.Size
	}
	if c.Rate != nil {
		c.Rate.Resolve()
	}
}

func resolveService(cfg *Config, doc *strict.Document, index int) {
	s := &cfg.Services[index]
	s.foldKeywords()
	if s.Order == nil {
		s.Order = services.AutoOrder(s.Name, s.Main, cfg.DecisionNodes())
	}
	if s.Check.Inline != nil {
		s.Check.Inline.resolve()
	}
	if s.Prepend == nil {
		s.Prepend = new(0)
		if s.HasVia(ViaBGP) && cfg.anyRouter(s, false) {
			*s.Prepend = 1
		}
	}
	p := strict.Path{"services", index, "vip"}
	s.VIP = cmp.Or(s.VIP, new(ServiceVIP))
	s.VIP.Bind = cmp.Or(s.VIP.Bind, cfg.VIP.Bind)
	s.VIP.Mode = cmp.Or(s.VIP.Mode, cfg.VIP.Mode)
	if !doc.Has(p.With("linger")) { // an explicit 0s overrides the top-level linger
		s.VIP.Linger = cfg.VIP.Linger
	}
}

// Configuration keywords.
const (
	ViaBGP    = "bgp"
	ViaKernel = "kernel"

	familyIPv4 = "ipv4"
	familyIPv6 = "ipv6"

	announcersAll = "all"

	bindAnnouncing = "announcing"
)

func (n *Node) name() string    { return n.Name }
func (s *Site) name() string    { return s.Name }
func (s *Service) name() string { return s.Name }

// Node returns the node of that name.
func (c *Config) Node(name string) (*Node, bool) { return named(c.Nodes, name, (*Node).name) }

// NodeNames returns the names of all nodes.
func (c *Config) NodeNames() []string { return names(c.Nodes, (*Node).name) }

// Site returns the site of that name.
func (c *Config) Site(name string) (*Site, bool) { return named(c.Sites, name, (*Site).name) }

// Service returns the service of that name.
func (c *Config) Service(name string) (*Service, bool) {
	return named(c.Services, name, (*Service).name)
}

// named returns the item of a list that has a name. If there is none, it returns a pointer to a zero item, and false.
func named[T any](list []T, name string, of func(*T) string) (*T, bool) {
	for i := range list {
		if of(&list[i]) == name {
			return &list[i], true
		}
	}
	return new(T), false
}

func names[T any](list []T, of func(*T) string) []string {
	out := make([]string, len(list))
	for i := range list {
		out[i] = of(&list[i])
	}
	return out
}

// RoutersOf returns the neighbours of a node with defaults: its site's, then its own.
func (c *Config) RoutersOf(node string) []Router {
	n, _ := c.Node(node)
	site, _ := c.Site(n.Site)
	return slices.Concat(site.Routers, n.Routers)
}

// AnnouncersN returns how many nodes announce the service at once; 0 means all.
func (s *Service) AnnouncersN() int {
	n, _ := strconv.Atoi(s.Announcers) // validated: a number, or all
	return n
}

// HasVia reports whether the service is announced by backend, ViaBGP or ViaKernel.
func (s *Service) HasVia(backend string) bool { return slices.Contains(s.Via, backend) }

// Fingerprint returns a string that is equal for two checks exactly when all their settings are.
func (c *Check) Fingerprint() string { return string(forLoading().render(c)) }

// IBGP reports whether the node's session with the router is iBGP.
func (n *Node) IBGP(r *Router) bool { return r.ASN == n.LocalASN(r) }

// RoutersShareAS reports that some routers of two nodes are in the same AS.
func (c *Config) RoutersShareAS(node, other string) bool {
	return slices.ContainsFunc(c.RoutersOf(node), func(own Router) bool {
		return slices.ContainsFunc(c.RoutersOf(other), func(r Router) bool { return r.ASN == own.ASN })
	})
}

// LocalASN returns the node's AS number in its session with the router.
func (n *Node) LocalASN(r *Router) uint32 { return cmp.Or(r.LocalASN, n.ASN) }

// anyRouter reports whether a node of the service has an iBGP session, or an eBGP one if internal is false.
func (c *Config) anyRouter(s *Service, internal bool) bool {
	return slices.ContainsFunc(s.Order, func(name string) bool {
		n, ok := c.Node(name)
		return ok && slices.ContainsFunc(c.RoutersOf(name), func(r Router) bool { return n.IBGP(&r) == internal })
	})
}

// DecisionNodes returns the nodes as input for the election.
func (c *Config) DecisionNodes() []services.Node {
	out := make([]services.Node, len(c.Nodes))
	for i, n := range c.Nodes {
		out[i] = services.Node{Name: n.Name, Site: n.Site, Capacity: n.Capacity}
	}
	return out
}

// DecisionServices returns the services and parts as input for the election.
func (c *Config) DecisionServices() []services.Service {
	parts := c.Parts()
	groups := c.decisionGroups()
	out := make([]services.Service, len(parts))
	for i := range parts {
		s := &parts[i]
		out[i] = services.Service{
			Name: s.Name, PartOf: s.PartOf, Order: s.Order, Announcers: s.AnnouncersN(), PerSite: s.Scope == "site", Priority: s.Priority,
			Sticky: s.Failback.Mode == "never", KeepDown: s.KeepsRoute(), Always: s.AllDown == "announce", Groups: groups[s.Of()],
			Shiftable: s.ShiftObstacle() == "", Exclusive: s.Exclusive,
		}
		if s.Preference != nil {
			out[i].Preferences = s.Preference.Nodes
		}
	}
	return out
}
