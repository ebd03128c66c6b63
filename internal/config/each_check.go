package config

import (
	"maps"
	"slices"

	"rhid/internal/config/strict"
)

// checkVisitor gets a check, its place in the file, and the targets that it probes there.
type checkVisitor func(at strict.Path, c *Check, targets []string)

// eachCheck visits each check that is not a composition: a named one where it is defined, and again for each use.
func eachCheck(cfg *Config, visit checkVisitor) {
	for _, name := range slices.Sorted(maps.Keys(cfg.Checks)) {
		visit.check(strict.Path{"checks", name}, cfg.Checks[name], nil)
	}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		var servers []string
		if s.Servers != nil {
			servers = names(s.Servers.Addresses, func(server *Server) string { return server.Address })
		}
		visit.reference(cfg, strict.Path{"services", i, "check"}, &s.Check, servers)
	}
	for i := range cfg.Groups {
		visit.reference(cfg, strict.Path{"groups", i, "check"}, cfg.Groups[i].Check, nil)
	}
	for i := range cfg.Sites {
		visit.links(cfg, strict.Path{"sites", i, "links"}, cfg.Sites[i].Links)
	}
	for i := range cfg.Nodes {
		visit.links(cfg, strict.Path{"nodes", i, "links"}, cfg.Nodes[i].Links)
	}
	visit.reference(cfg, strict.Path{"overload"}, cfg.Overload, nil)
}

func (visit checkVisitor) links(cfg *Config, at strict.Path, links []Link) {
	for i := range links {
		visit.reference(cfg, at.With(i, "check"), &links[i].Check, links[i].Addresses)
		visit.reference(cfg, at.With(i, "load"), links[i].Load, nil)
	}
}

// reference visits each check of a reference, which may be nil. The user of the reference supplies the targets.
func (visit checkVisitor) reference(cfg *Config, at strict.Path, root *CheckRef, targets []string) {
	if root == nil {
		return
	}
	root.each(func(ref *CheckRef) {
		place := at
		if ref.Inline == nil {
			place = strict.Path{"checks", ref.Name}
		}
		visit.check(place, cfg.CheckOfRef(ref), targets)
	})
}

// check visits a check with its own address, or else with the given targets.
func (visit checkVisitor) check(at strict.Path, c *Check, targets []string) {
	if c == nil || c.Group != nil {
		return
	}
	if c.Address != "" {
		targets = []string{c.Address}
	}
	visit(at, c, targets)
}
