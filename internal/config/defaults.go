package config

import (
	"slices"

	"rhid/internal/config/strict"
)

// This file has the defaults that protect clients, but do not suit every check, service or cluster. A key that is written
// keeps its value, and validation refuses it if it cannot work.

// defaultSet says which values the keys have that a text leaves out.
type defaultSet int

const (
	currentDefaults defaultSet = iota
	// formerDefaults are those of 0.10.0 and earlier. A key whose default has changed has the old one in its tag `former`.
	formerDefaults
)

// ParseResolved is Parse for what Text has returned in any release. Text now states every key whose default has changed. Up to
// 0.10.0 it left out those that were off, so a missing key has its former default.
func ParseResolved(file string, data []byte, readFile func(string) ([]byte, error)) (*Config, error) {
	return formerDefaults.parse(file, data, "", nil, readFile)
}

// adaptDefaults turns off the defaults that do not suit a configuration, and turns on watch_backlog where it does.
func adaptDefaults(cfg *Config, doc *strict.Document) {
	if !cfg.Cluster.PathProbes && !doc.Has(strict.Path{"cluster", "standby_probes"}) {
		cfg.Cluster.StandbyProbes = false // They are sent through the socket of the path probes.
	}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		if !doc.Has(strict.Path{"services", i, "all_down"}) && !cfg.mayKeepLastRoute(s) {
			s.AllDown = "withdraw"
		}
	}
	if !doc.UsesFormerDefaults {
		cfg.eachDecidingCheck(func(at strict.Path, leaf Leaf) {
			if !doc.Has(at.With("watch_backlog")) && cfg.suitsWatchBacklog(leaf) {
				leaf.Check.WatchBacklog = true
			}
		})
	}
}

// mayKeepLastRoute reports whether `all_down: keep` is safe for a service whose entry does not choose.
//
// A kept route is harmless only if it loses against that of any healthy announcer, also one outside the cluster. Nodes without
// peers are usually such announcers, each with its own servers. The default also yields to the keys that ask for a withdrawal.
func (c *Config) mayKeepLastRoute(s *Service) bool {
	withdrawsForMaintenance := func(leaf Leaf) bool { return leaf.Check.Maintenance == "withdraw" }
	asksForWithdrawal := s.Exclusive || c.Cluster.MaxWithdrawals > 0 || slices.ContainsFunc(c.Leaves(s), withdrawsForMaintenance)
	losesToHealthyRoute := len(c.Kernel.Tiers) > 0 && c.Kernel.RanksDiffer(s, 0, s.WorstRank()) // Validation refuses empty tiers.
	return len(c.Nodes) > 1 && !s.DNSOnly() && losesToHealthyRoute && !asksForWithdrawal
}

// eachDecidingCheck visits the checks that can take a service from a node, with their places in the file.
func (c *Config) eachDecidingCheck(visit func(strict.Path, Leaf)) {
	visitOwner := func(at strict.Path, owner *Service) {
		for _, leaf := range c.Leaves(owner) {
			if leaf.Check == owner.Check.Inline {
				visit(at.With("check"), leaf)
			} else {
				visit(strict.Path{"checks", leaf.Name}, leaf)
			}
		}
	}
	visitLinks := func(at strict.Path, links []Link) {
		for i := range links {
			visitOwner(at.With("links", i), &Service{Check: links[i].Check})
		}
	}
	for i := range c.Services {
		visitOwner(strict.Path{"services", i}, &c.Services[i])
	}
	for i := range c.Groups {
		if c.Groups[i].Check != nil {
			visitOwner(strict.Path{"groups", i}, c.Groups[i].CheckOwner())
		}
	}
	for i := range c.Sites {
		visitLinks(strict.Path{"sites", i}, c.Sites[i].Links)
	}
	for i := range c.Nodes {
		visitLinks(strict.Path{"nodes", i}, c.Nodes[i].Links)
	}
}

// suitsWatchBacklog reports whether each run of a check passes through an accept queue on the node's own host.
// A check of the key overload is left alone, because it is meant to fail at a full server.
func (c *Config) suitsWatchBacklog(leaf Leaf) bool {
	check := leaf.Check
	if check.Options == nil || check.Invert || check.Resolve == resolveAll {
		return false
	}
	typ, _ := TypeOf(check.Type)
	isSame := func(other Leaf) bool { return other.Check == check }
	detectsOverload := c.Overload != nil && slices.ContainsFunc(c.Leaves(&Service{Check: *c.Overload}), isSame)
	return check.connectsOverTCP() && !typ.Holds && !detectsOverload && c.allOnOwnHost(leaf.Targets)
}

// adaptOptionDefaults lets the check's type turn off the defaults that the check cannot use. n is the check as it is written.
func (c *Check) adaptOptionDefaults(n *strict.Node) {
	options, adapts := c.Options.(interface {
		AdaptDefaults(isWritten func(key string) bool, isInverted bool)
	})
	if adapts {
		options.AdaptDefaults(func(key string) bool { return n.Get(key) != nil }, c.Invert)
	}
}
