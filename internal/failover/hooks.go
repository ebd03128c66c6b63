package failover

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/shift"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// EndedShift is the operator override of a cancelled shift. The override must be cleared on all nodes.
type EndedShift struct {
	Override cluster.Intent
	Reason   string
}

// advanceShift advances a service's traffic shift after an election, and returns the shift that is still in progress, or nil. If the shift
// is cancelled, this node stops applying it at once, although the cluster clears the shift's operator override only later.
func (e *Engine) advanceShift(s *service, d *services.Decision) *services.TrafficShift {
	out := s.shift.Advance(&s.view, shift.Input{
		Decision: d, Previous: &s.last.Plan, Announcing: s.last.Act.Announcing(), Exported: s.export.Summary.All, PathProbes: e.opts.PathProbes,
	})
	if out.Cancel != nil {
		for _, stored := range e.overrides.EndShift(&e.node, out.Cancel.Override) {
			e.effects.EndedShifts = append(e.effects.EndedShifts, EndedShift{Override: stored, Reason: s.view.Name + ": " + out.Cancel.Ended})
			e.refreshOverrides()
		}
	}
	addAll(&e.effects.Sampling, out.Sampling)
	return out.Current
}

// coveredByDNS finds the services without a VIP whose clients DNS can send to other sites instead.
func (e *Engine) coveredByDNS(all []*service) map[string]bool {
	if e.node.Config().DNS == nil {
		return nil
	}
	covered := map[string]bool{}
	cover := e.dns.Cover()
	for _, s := range all {
		_, covered[s.view.Name] = cover.Successors(s.view.Model.Conf)
	}
	return covered
}

// updateDNS gossips the state of this node's links and load, and publishes the table of DNS answers if it has changed.
func (e *Engine) updateDNS() {
	own, table := e.dns.Update(dns.Health{Links: e.checks.Links(), LinkLoads: e.checks.LinkLoads(), Overload: e.checks.Overload()})
	e.timers.Set(&e.dnsTimer, e.dns.Deadline())
	if published := e.node.Published.DNS; own != nil && (published == nil || !dns.SameReport(*published, *own)) {
		e.node.Published.DNS = own
		e.effects.State = &e.node.Published
	}
	e.effects.DNSTable = table
	e.effects.DNSAddresses = e.dns.TakeAddressMemory()
	if table == nil {
		return
	}
	// The new table may begin or cease to send the clients of a drained or drilled site elsewhere.
	for _, s := range e.ordered {
		if s.view.DNSOnly() && (e.drills.Affects(s.view.Name) || slices.ContainsFunc(s.last.Plan.Candidates, services.Candidate.IsDrained)) {
			e.timers.Set(&s.timer, e.node.Now.Add(timing.FollowUp))
		}
	}
}
