package config

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/config/strict"
	"rhid/internal/dns/policy"
)

// DNSLatency tunes the probing of resolvers, which runs only if a name prefers latency.
type DNSLatency struct {
	Sources      []DNSLatencySource `yaml:"sources" doc:"source addresses of probes; by default, each site measures its default route"`
	Allow        []netip.Prefix     `yaml:"allow" doc:"probe only these resolvers; those in a /24, /48 or less need no proof"`
	Deny         []netip.Prefix     `yaml:"deny" doc:"never probe these, even if allowed"`
	Rate         int                `yaml:"rate" default:"500" min:"1" max:"5000" doc:"limit of probes per second, for all nodes together"`
	MaxResolvers int                `yaml:"max_resolvers" default:"500" min:"1" max:"2000" doc:"size of the table, in networks (/24 or /48)"`
	Interval     time.Duration      `yaml:"interval" default:"5s" min:"1s" max:"30s" doc:"time between rounds, unless rate makes them longer"`
	Rounds       int                `yaml:"rounds" default:"5" min:"2" max:"10" doc:"rounds that must agree before a choice changes"`
	Margin       checks.Percent     `yaml:"margin" default:"25%" doc:"how much shorter a round trip must be to count as faster"`
	MinMargin    time.Duration      `yaml:"min_margin" default:"5ms" max:"1s" doc:"smaller differences never count"`
}

// DNSLatencySource is where the probes for a site, or for one of its links, are sent from.
type DNSLatencySource struct {
	Site      string       `yaml:"site" required:"true" doc:"the site whose nodes send the probes"`
	Link      string       `yaml:"link" doc:"measure for the answers on this link; by default, for the site's other answers"`
	Addresses []netip.Addr `yaml:"addresses" required:"true" doc:"each node uses the first that it has, of the resolver's family"`
}

// Path returns the path that the source measures.
func (s DNSLatencySource) Path() policy.Path { return policy.Path{Site: s.Site, Link: s.Link} }

// Source returns the source of a path; it has no addresses if none is configured.
func (l *DNSLatency) Source(path policy.Path) (DNSLatencySource, bool) {
	if i := slices.IndexFunc(l.Sources, func(s DNSLatencySource) bool { return s.Path() == path }); i >= 0 {
		return l.Sources[i], true
	}
	return DNSLatencySource{}, false
}

// LatencyPaths returns the sorted paths of the names that prefer latency. Without any, probing is off. d may be nil.
func (d *DNS) LatencyPaths() []policy.Path {
	var paths []policy.Path
	for name := range d.Names {
		if !slices.Contains(name.Prefer, string(policy.PreferLatency)) {
			continue
		}
		for _, answer := range name.Answers {
			path := policy.Path{Site: answer.Site, Link: answer.Link}
			if _, configured := d.Latency.Source(path); !configured {
				path.Link = ""
			}
			paths = append(paths, path)
		}
	}
	slices.SortFunc(paths, func(a, b policy.Path) int { return cmp.Or(cmp.Compare(a.Site, b.Site), cmp.Compare(a.Link, b.Link)) })
	return slices.Compact(paths)
}

func (d *dnsValidator) latency(p strict.Path, conf *DNS) {
	l := &conf.Latency
	paths := conf.LatencyPaths()
	d.refuse(len(paths) > policy.MaxPaths, p, "would measure %d sites and links; the limit is %d", len(paths), policy.MaxPaths)
	d.refuse(l.Margin >= 100, p.With("margin"), "must be below 100%%")
	for key, prefixes := range map[string][]netip.Prefix{"allow": l.Allow, "deny": l.Deny} {
		for i, prefix := range prefixes {
			d.refuse(prefix != prefix.Masked(), p.With(key, i), "%s is not a network; write %s", prefix, prefix.Masked())
			d.refuse(prefix.Addr().Is4In6(), p.With(key, i), "%s must be written as an IPv4 network", prefix)
		}
	}
	seen := map[policy.Path]strict.Path{}
	for i, source := range l.Sources {
		at := p.With("sources", i)
		if d.known(at.With("site"), "site", source.Site, d.siteNames) {
			unique(d.validator, seen, at, source.Path(), "there is a source for %s already", source.Path())
			d.refuse(len(paths) > 0 && !slices.Contains(paths, source.Path()), at,
				"no answer of a name that prefers latency would use %s; check the site and the link", source.Path())
		}
		d.refuse(len(source.Addresses) == 0, at.With("addresses"), "must not be empty")
		for j, a := range source.Addresses {
			d.refuse(a.Is4In6(), at.With("addresses", j), "%s must be written as %s", a, a.Unmap())
			d.refuse(unusableVIP(a) != "" && !a.IsLoopback(), at.With("addresses", j), "resolvers cannot reply to %s: it is %s", a, unusableVIP(a))
		}
	}
}
