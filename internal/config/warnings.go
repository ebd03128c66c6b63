package config

import (
	"maps"
	"slices"
	"strings"

	"rhid/internal/config/strict"
)

// NeedsQuorum reports whether a node takes services over only while it reaches a majority of the nodes.
func (c *Cluster) NeedsQuorum() bool { return c.Partition == "quorum" }

// findWarnings returns the valid settings that are unlikely to do what the operator expects.
func findWarnings(cfg *Config, root *strict.Node) Errors {
	doc := &strict.Document{Root: root}
	warnOfChecks(cfg, doc)
	warnOfSameHostRouters(cfg, doc)
	warnOfOverloadWithdrawals(cfg, doc)
	warnOfFailedLogins(cfg, doc)
	clustered := len(cfg.Nodes) > 1
	if clustered && cfg.Cluster.NeedsQuorum() {
		warnOfLostMajority(cfg, doc)
	}
	warnOfFutileTakeovers(cfg, doc)
	warnOfLongDeadInterval(cfg, doc)
	warnOfNamesCutOffFromWildcards(cfg, doc)
	if c := &cfg.Cluster; clustered && c.PathProbes && c.ProbePort == c.Port {
		doc.Errorf(strict.Path{"cluster", "port"},
			"%d is also the default probe_port, so path probes cannot start; set cluster.probe_port to a free UDP port", c.Port)
	}
	return doc.Errors()
}

// warnOfChecks warns of risky settings in the named checks and in the inline checks of services.
func warnOfChecks(cfg *Config, doc *strict.Document) {
	for _, name := range slices.Sorted(maps.Keys(cfg.Checks)) {
		warnOfCheck(cfg.Checks[name], doc, strict.Path{"checks", name})
	}
	for i := range cfg.Services {
		if check := cfg.Services[i].Check.Inline; check != nil {
			warnOfCheck(check, doc, strict.Path{"services", i, "check"})
		}
	}
}

func warnOfCheck(c *Check, doc *strict.Document, at strict.Path) {
	if host, _, _ := strings.Cut(c.Address, ":"); strings.EqualFold(host, ownVIP) {
		doc.Errorf(at.With("address"), "%s is looked up as a host name here; for the service's VIPs, write vip:PORT in its servers", host)
	}
	if o, ok := c.Options.(interface{ Warning() string }); ok && o.Warning() != "" {
		doc.Errorf(at, "%s", o.Warning())
	}
}

func warnOfLostMajority(cfg *Config, doc *strict.Document) {
	const consequence = "leaves no majority (%d of %d nodes), so no service fails over; add %s, or set partition: announce"
	total := len(cfg.Nodes)
	perSite := map[string]int{}
	for i := range cfg.Nodes {
		perSite[cfg.Nodes[i].Site]++
	}
	var critical []string // the sites whose loss leaves no majority: at most two, and then of equal size
	remaining := 0
	for i := range cfg.Sites {
		name := cfg.Sites[i].Name
		if left := total - perSite[name]; left > 0 && 2*left <= total {
			critical = append(critical, name)
			remaining = left
		}
	}
	at := strict.Path{"cluster", "partition"}
	switch {
	case len(critical) > 0:
		doc.Errorf(at, "losing site %s "+consequence, strings.Join(critical, " or "), remaining, total,
			"nodes in another site until each site has fewer than half")
	case total == 2:
		doc.Errorf(at, "losing either node "+consequence, 1, total, "a third node")
	}
}
