package steering

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/services"
)

// Reports has what each live node publishes for DNS, by node name. Without reports, links are up and no site is busy.
type Reports map[string]cluster.DNSState

// Plan returns the table for real or imagined election inputs. Of the nodes that are down in them, it uses only
// the reports on other sites' addresses, because an unreachable address stays so when the node that probes it fails.
func Plan(cfg *config.Config, in services.Inputs, reports Reports) policy.Table {
	live := maps.Clone(reports)
	for node := range live {
		if !in.Views[node].Alive {
			live[node] = cluster.DNSState{Addresses: live[node].Addresses}
		}
	}
	return Table(cfg, Summarise(in, DNSOnly(cfg)), live)
}

type builder struct {
	cfg     *config.Config
	reports Reports
	last    Reports              // of the sites that are out of contact
	parts   map[string][]Summary // by configured service
	dnsOnly map[string]bool
	links   map[string]policy.Health
	ports   *config.PortFinder
	tested  map[sitePort]policy.AddressTest
	listed  map[serviceAddress]bool // the entries that policy.Table.Services has
}

// Table returns the answer table of a configuration that has a dns section. The result must not be modified.
func Table(cfg *config.Config, summaries Summaries, reports Reports) policy.Table {
	return TableWithLastReports(cfg, summaries, reports, nil)
}

// TableWithLastReports is Table with the last reports from the sites that are out of contact. A link that was down in them stays down.
func TableWithLastReports(cfg *config.Config, summaries Summaries, reports, last Reports) policy.Table {
	b := builder{
		cfg: cfg, reports: reports, last: last, parts: map[string][]Summary{}, dnsOnly: DNSOnly(cfg), links: map[string]policy.Health{},
		ports: cfg.NewPortFinder(), tested: map[sitePort]policy.AddressTest{}, listed: map[serviceAddress]bool{},
	}
	for _, name := range slices.Sorted(maps.Keys(summaries)) {
		s := summaries[name]
		b.parts[s.configuredName] = append(b.parts[s.configuredName], s)
	}
	table := policy.Table{Regions: cfg.DNS.Regions, Links: b.links, Services: map[string]policy.ServiceAddresses{}}
	for _, conf := range cfg.DNS.Zones {
		zone := policy.Zone{Zone: conf.Zone, Names: make([]policy.Name, len(conf.Names))}
		for _, name := range slices.Sorted(maps.Keys(conf.Nameservers)) {
			zone.Nameservers = append(zone.Nameservers, policy.Nameserver{Name: name, Addresses: conf.Nameservers[name]})
		}
		for i := range conf.Names {
			zone.Names[i] = b.buildName(&conf.Names[i])
			if shed := conf.Names[i].Shed; shed != nil {
				b.applyShedding(&zone.Names[i], policy.FQDN(conf.Names[i].Name, conf.Zone), shed)
			}
			clearFutileShares(&zone.Names[i])
			b.addServiceAddresses(&table, &zone.Names[i], &conf.Names[i])
		}
		table.Zones = append(table.Zones, zone)
	}
	return table
}

func (b *builder) buildName(conf *config.DNSName) policy.Name {
	name := policy.Name{Name: conf.Name, TTL: uint32(conf.TTL / time.Second), BackupOf: conf.BackupOf} //nolint:gosec // at most a day
	if conf.BackupOf != "" {
		return name
	}
	if conf.MaxAddresses > 1 {
		name.Addresses = conf.MaxAddresses
	}
	name.Trickle = float64(conf.Trickle)
	name.Sites = map[string]policy.Health{}
	name.Prefer = slices.Grow(name.Prefer, len(conf.Prefer))
	name.Answers = slices.Grow(name.Answers, len(conf.Answers))
	for _, criterion := range conf.Prefer {
		name.Prefer = append(name.Prefer, policy.Criterion(criterion))
	}
	required := b.partsOf(conf.Services)
	optional := b.partsOf(conf.Optional)
	for _, a := range conf.Answers {
		name.Answers = append(name.Answers, policy.Answer{Address: a.Address, Site: a.Site, ISP: a.ISP, Link: a.Link, Weight: a.Weight})
		if _, done := b.links[a.Link]; a.Link != "" && !done {
			b.links[a.Link] = b.linkHealth(a.Site, a.Link)
		}
		if _, done := name.Sites[a.Site]; !done {
			name.Sites[a.Site] = b.siteHealth(a.Site, required, optional)
		}
	}
	applyOverrides(&name, required)
	b.failUnreachableSites(&name)
	b.applyAddressTests(&name, conf)
	rankSilentSites(&name, required)
	rankStartingSites(&name, required)
	preferLeastDamagedSite(&name, required)
	return name
}

func (b *builder) partsOf(names []string) []Summary {
	var parts []Summary
	for _, name := range names {
		parts = append(parts, b.parts[name]...)
	}
	return parts
}

// linkHealth returns the best report on a link from the nodes of its site. If only one node sees the link down,
// the fault is in that node.
func (b *builder) linkHealth(site, link string) policy.Health {
	reporters := map[cluster.LinkState][]string{}
	for i := range b.cfg.Nodes {
		if n := &b.cfg.Nodes[i]; n.Site == site {
			state := cmp.Or(b.reports[n.Name].Links[link], b.last[n.Name].Links[link])
			reporters[state] = append(reporters[state], n.Name)
		}
	}
	switch {
	case reporters[cluster.LinkUp] != nil:
		return policy.Health{State: policy.Normal, Score: fullScore}
	case reporters[cluster.LinkHoldDown] != nil:
		return policy.Health{State: policy.HoldDown, Score: fullScore, Reason: "recovered less than link_hold_down ago"}
	case reporters[cluster.LinkDown] != nil:
		return policy.Health{State: policy.Down, Reason: "its check fails on " + strings.Join(reporters[cluster.LinkDown], ", ")}
	default:
		return policy.Health{State: policy.Normal, Reason: "no node reports on it"}
	}
}
