package failover

import (
	"slices"

	"rhid/internal/dns/steering"
	"rhid/internal/failover/dns"
	"rhid/services"
)

// updateDNS publishes this node's report, and the answer table if it has changed.
func (e *Engine) updateDNS() {
	own, table := e.dns.Update(dns.Health{Links: e.checks.Links(), Overload: e.checks.Overload()})
	e.timers.Set(&e.dnsTimer, e.dns.Deadline())
	if published := e.node.Published.DNS; own != nil && (published == nil || !dns.SameReport(*published, *own)) {
		e.node.Published.DNS, e.effects.State = own, &e.node.Published
	}
	if e.effects.DNSTable = table; table == nil {
		return
	}
	for _, s := range e.ordered { // the new table may cover a drained or drilled site, or no longer
		if s.view.DNSOnly() && (e.drills.Affects(s.name) || slices.ContainsFunc(s.Plan.Candidates, services.Candidate.IsDrained)) {
			e.markDirty(s)
		}
	}
}

// coveredByDNS finds the DNS-only services whose clients are sent to other sites.
func (e *Engine) coveredByDNS(electing []services.Service) map[string]bool {
	if e.node.Config().DNS == nil {
		return nil
	}
	covered, cover := map[string]bool{}, e.dns.Cover()
	for i := range electing {
		_, covered[electing[i].Name] = cover.Successors(e.services[electing[i].Name].Model.Conf)
	}
	return covered
}

// DNSReports returns the live nodes' reports as of the last Step, for steering.Plan. They are never modified.
func (e *Engine) DNSReports() steering.Reports { return e.dns.Reports() }

// keepOverloadReason labels the hold-down that follows overload as overload. The site gets its
// DNS clients back in steps; any other hold-down would take all of them away.
func (s *service) keepOverloadReason(state *services.State, listed bool) {
	if s.overloaded && state.Code == services.CodeFailback {
		state.Code = services.CodeOverloaded
	}
	s.overloaded = listed && state.Code == services.CodeOverloaded
}
