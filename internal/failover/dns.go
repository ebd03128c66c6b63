package failover

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// dnsState is the engine's state for DNS steering. It is zero without a dns section.
type dnsState struct {
	enabledAt time.Time
	summaries steering.Summaries // of the services that names list
	reports   steering.Reports
	outdated  bool                                // an input has changed since the table was built
	table     *policy.Table                       // nil until this node has settled
	sites     map[string]map[string]policy.Health // of the table, by name
	clock     timing.Clock

	links           map[string]cluster.LinkState // this node's, that answers depend on; "" without a result
	appliedFailback uint64
	shed            int // percent
	shedChangedAt   time.Time
}

// replaceDNS adopts the dns section of a new model.
func (e *Engine) replaceDNS() {
	conf, d := e.node.Config().DNS, &e.dns
	e.markSteeredServices()
	if conf == nil {
		*d = dnsState{}
		return
	}
	e.node.TrackSince(&d.enabledAt, true)
	old := d.links
	d.summaries, d.outdated, d.links = steering.Summaries{}, true, map[string]cluster.LinkState{}
	for name := range conf.Names {
		for _, answer := range name.Answers {
			if _, tracked := e.checks.Links()[answer.Link]; tracked && answer.Site == e.node.Model.Self.Site {
				d.links[answer.Link] = old[answer.Link]
			}
		}
	}
}

// summariseForDNS records the outcome of an election for the services that names list.
func (e *Engine) summariseForDNS(in services.Inputs) {
	listed := func(s services.Service) bool { return e.services[s.Name].dns.listed }
	if e.node.Config().DNS == nil || !slices.ContainsFunc(in.Services, listed) {
		return
	}
	for name, summary := range steering.Summarise(in) {
		if e.services[name].dns.listed && !reflect.DeepEqual(e.dns.summaries[name], summary) {
			e.dns.summaries[name], e.dns.outdated = summary, true
		}
	}
}

// updateDNS publishes this node's report, and the answer table if it has changed.
func (e *Engine) updateDNS() {
	d := &e.dns
	if e.node.Config().DNS == nil {
		return
	}
	d.clock = timing.At(e.node.Now)
	e.publishDNSReport()
	reports := steering.Reports{e.node.Self(): *e.node.Published.DNS}
	for n := range e.node.LivePeers {
		if n.State != nil && n.State.DNS != nil {
			reports[n.Name] = *n.State.DNS
		}
	}
	if !maps.EqualFunc(reports, d.reports, sameDNSReport) {
		d.reports, d.outdated = reports, true
	}
	if !d.outdated || d.table == nil && !e.mayPublishFirstTable() {
		return
	}
	table := steering.Table(e.node.Config(), d.summaries, reports)
	if d.outdated = false; !reflect.DeepEqual(d.table, &table) {
		sites := sitesByName(&table)
		e.recordSiteChanges(d.sites, sites)
		d.table, d.sites, e.effects.DNSTable = &table, sites, &table
		e.recheckDNSCover()
	}
}

// mayPublishFirstTable keeps a restarted node from replacing the DNS server's last table with a guess.
func (e *Engine) mayPublishFirstTable() bool {
	if e.node.Clustered() && (e.node.Cluster.Certainty == "" || e.node.Cluster.Certainty == cluster.Settling || e.node.Cluster.Rejection.Unsynced) {
		return false
	}
	starting := slices.ContainsFunc(e.local, func(s *service) bool { return s.dns.listed && s.State.Fitness == services.Unknown })
	for link := range e.dns.links {
		starting = starting || e.checks.Links()[link].State == checks.Unknown
	}
	return e.shutdown.phase == Running && (!starting || e.dns.clock.Elapsed(e.dns.enabledAt, timing.Ready))
}

// DNSReports returns the live nodes' reports as of the last Step, for steering.Plan. They are never modified.
func (e *Engine) DNSReports() steering.Reports { return e.dns.reports }
