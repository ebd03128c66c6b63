// Package dns is the failover engine's part in DNS steering: it gossips this node's links, load and address probes,
// builds the answer table from the elections, and says when DNS has moved a site's clients away.
package dns

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Steering is the DNS state of one node. It does nothing if the configuration has no `dns` section.
type Steering struct {
	node      *view.Node
	clock     timing.Clock // the clock of the last Update
	enabledAt time.Time
	roles     map[string]role // by service, for the services that some DNS name lists
	dnsOnly   map[string]bool

	summaries steering.Summaries
	reports   steering.Reports
	last      steering.Reports // the last reports from the sites that are out of contact
	outdated  bool             // an input has changed since the table was built
	table     *policy.Table    // the DNS answers; nil until this node knows enough (see mayPublishFirstTable)
	sites     siteStates       // the states of the sites in that table

	names         map[string]*policy.Name // the names in that table, by displayName
	overloadGuard linkGuard               // keeps the clients that this node sheds in an overload off busy links

	own      ownReport
	shedders map[string]*shedder // by steering.ShedKey
	stopped  map[string]stoppedPeer

	addresses addressWatch
	heard     map[string]heardAddresses // by peer

	clients      string               // the digest of this node's data about the client networks
	otherClients map[string]time.Time // the live peers that have another digest, and since when
}

// role is a service's part in DNS steering.
type role struct {
	// companions has the services that some DNS name requires together with this service, and this service itself. It is empty if no name
	// requires this service.
	companions map[string]bool
	siteLocal  bool // the service's election never moves it to another site
}

// New returns a Steering that is off until Configure.
func New(node *view.Node) *Steering {
	return &Steering{node: node, stopped: map[string]stoppedPeer{}, heard: map[string]heardAddresses{}}
}

// Configure applies the `dns` section of a new configuration.
func (s *Steering) Configure() {
	conf := s.node.Config().DNS
	if conf == nil {
		*s = *New(s.node)
		return
	}
	s.node.TrackSince(&s.enabledAt, true)
	s.configureShedding()
	s.roles = rolesOf(s.node.Config())
	s.summaries = steering.Summaries{}
	s.outdated = true
	s.dnsOnly = steering.DNSOnly(s.node.Config())
	s.own.configure(s.node.Model)
	s.addresses.configure(s.node.Config(), s.node.Model.Self.Site)
}

func rolesOf(cfg *config.Config) map[string]role {
	roles := map[string]role{}
	listed := cfg.DNS.Services()
	partsOf := map[string][]string{}
	parts := cfg.Parts()
	for i := range parts {
		if conf := &parts[i]; listed[conf.Of()] {
			roles[conf.Name] = role{companions: map[string]bool{}, siteLocal: conf.Scope == "site" || len(cfg.SitesOf(conf)) == 1}
			partsOf[conf.Of()] = append(partsOf[conf.Of()], conf.Name)
		}
	}
	for name := range cfg.DNS.Names {
		var required []string
		for _, configured := range name.Services {
			required = append(required, partsOf[configured]...)
		}
		for _, service := range required {
			for _, companion := range required {
				roles[service].companions[companion] = true
			}
		}
	}
	return roles
}

// Lists reports whether some DNS name lists a service, as required or as optional.
func (s *Steering) Lists(service string) bool {
	_, listed := s.roles[service]
	return listed
}

// Requires reports whether some DNS name depends on a service.
func (s *Steering) Requires(service string) bool { return len(s.roles[service].companions) > 0 }

// OtherSiteHasClients reports whether another site serves a DNS name that requires this service, on a node whose fitness is no worse than
// the argument `least`. It applies only to a service whose election never leaves its site. That election does not see the other site, but a
// recovered node must still stay in hold-down while the other site has the clients.
func (s *Steering) OtherSiteHasClients(service string, least services.Fitness, coldStart bool) bool {
	own := s.roles[service]
	if !own.siteLocal {
		return false
	}
	for peer := range s.node.LivePeers {
		for name := range own.companions {
			state := peer.Service(name)
			fit := state.Fitness >= least || (state.KeepsClients && state.Code == services.CodeFailback)
			serves := state.IsExported() && fit
			startedTogether := coldStart && state.Young
			if peer.Site != s.node.Model.Self.Site && serves && !startedTogether {
				return true
			}
		}
	}
	return false
}

// Summarise records the outcome of an election for the services that some DNS name lists.
func (s *Steering) Summarise(in services.Inputs) {
	if !slices.ContainsFunc(in.Services, func(each services.Service) bool { return s.Lists(each.Name) }) {
		return
	}
	in.Covered = nil // Covered is derived from the table, so it must not be an input of the table.
	in.Views = s.bridgeGaps(in.Views)
	for name, summary := range steering.Summarise(in, s.dnsOnly) {
		if s.Lists(name) && !reflect.DeepEqual(s.summaries[name], summary) {
			s.summaries[name] = summary
			s.outdated = true
		}
	}
}

// Health is this node's health, as far as DNS answers depend on it.
type Health struct {
	Links     map[string]control.Condition
	LinkLoads map[string]cluster.Load
	Overload  control.Condition
}

// Update returns this node's report for gossip, and the answer table if it has changed. The table must not be modified. The report is nil
// if the configuration has no `dns` section.
func (s *Steering) Update(health Health) (*cluster.DNSState, *policy.Table) {
	s.clock = timing.At(s.node.Now)
	if s.node.Config().DNS == nil {
		return nil, nil
	}
	overloadShed := s.own.shed
	own := s.own.update(&s.clock, s.node.Config().DNS, health, s.latestFailback())
	own.LinkLoads = health.LinkLoads
	own.Addresses = s.reportAddresses(s.latestFailback())
	own.Shed = s.guardOverloadShedding(overloadShed)
	own.NameShed, own.NextShed = s.advanceShedding()
	own.Clients = s.clients
	own.Missing = missingNodes(s.node)
	own.Stopping = s.node.Stopping
	own.Restarting = s.trackRestarts()
	s.trackClientData()
	reports := s.gatherReports(&own)
	if last := s.lastReports(); !maps.EqualFunc(reports, s.reports, SameReport) || !maps.EqualFunc(last, s.last, SameReport) {
		s.reports = reports
		s.last = last
		s.outdated = true
	}
	if !s.outdated || (s.table == nil && !s.mayPublishFirstTable(health)) {
		return &own, nil
	}
	table := steering.TableWithLastReports(s.node.Config(), s.summaries, reports, s.last)
	s.outdated = false
	// The shed percentages were calculated above from the old reports and the old table, so calculate them again soon.
	if len(s.shedders) > 0 || (own.Shed > 0 && s.hasBusyLink()) {
		s.clock.WakeAt(s.clock.Now.Add(timing.FollowUp))
	}
	if reflect.DeepEqual(s.table, &table) {
		return &own, nil
	}
	sites := sitesByName(&table)
	recordSiteChanges(s.node, s.sites, sites)
	recordLinkShedding(s.node, s.table, &table)
	s.table = &table
	s.sites = sites
	s.names = namesOf(&table)
	s.addresses.noteTable(&table)
	return &own, s.table
}

// latestFailback returns the Lamport time of the last fail-back of a service that some DNS name lists.
func (s *Steering) latestFailback() (clock uint64) {
	for _, each := range s.node.Overrides {
		if each.Kind == services.Failback && (each.Service == "" || s.Lists(each.Service)) {
			clock = max(clock, each.Clock)
		}
	}
	return clock
}

// mayPublishFirstTable reports whether this node knows enough for its first table of DNS answers: it has the peers' states, and its health
// checks have results or have had timing.Ready to produce them. Before that, a restarted node would replace the DNS server's last table
// with a guess.
func (s *Steering) mayPublishFirstTable(health Health) bool {
	members := &s.node.Cluster
	unsynced := members.Certainty == "" || members.Certainty == cluster.Settling || members.Rejection.Unsynced
	if (s.node.Clustered() && unsynced) || s.node.Stopping {
		return false
	}
	starting := slices.ContainsFunc(s.node.Model.Services, func(each *model.Service) bool {
		return s.Lists(each.Name) && s.node.Published.Services[each.Name].Fitness == services.Unknown
	})
	for link := range s.own.links {
		starting = starting || health.Links[link].State == checks.Unknown
	}
	return !starting || s.clock.Elapsed(s.enabledAt, timing.Ready)
}

// Deadline returns when Update is due even if nothing happens.
func (s *Steering) Deadline() time.Time { return s.clock.Deadline() }

// Reports returns the live nodes' reports as of the last Update. They are never modified.
func (s *Steering) Reports() steering.Reports { return s.reports }

// Cover returns the sites to which the current DNS answers send the clients.
func (s *Steering) Cover() Cover {
	return Cover{config: s.node.Config(), sites: s.sites, table: s.table}
}
