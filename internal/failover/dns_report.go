package failover

import (
	"maps"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func sameDNSReport(a, b cluster.DNSState) bool {
	return a.Shed == b.Shed && maps.Equal(a.Links, b.Links)
}

// publishDNSReport gossips this node's links and its shedding step.
func (e *Engine) publishDNSReport() {
	e.advanceShedding()
	own := cluster.DNSState{Shed: e.dns.shed, Links: map[string]cluster.LinkState{}}
	failback := e.takeDNSFailback()
	for name, old := range e.dns.links {
		if state := e.nextLinkState(name, old, failback); state != "" {
			e.dns.links[name], own.Links[name] = state, state
		}
	}
	if e.node.Published.DNS == nil || !sameDNSReport(*e.node.Published.DNS, own) {
		e.node.Published.DNS, e.effects.State = &own, &e.node.Published
	}
}

func (e *Engine) nextLinkState(name string, old cluster.LinkState, failback bool) cluster.LinkState {
	link := e.checks.Links()[name]
	recovering := old == cluster.LinkDown || old == cluster.LinkHoldDown
	switch {
	case link.State == checks.Down:
		return cluster.LinkDown
	case link.State != checks.Up: // starting, or a reload has replaced its check
		return old
	case recovering && !failback && !e.dns.clock.Elapsed(link.Since, e.node.Config().DNS.LinkHoldDown):
		return cluster.LinkHoldDown
	default:
		return cluster.LinkUp
	}
}

// takeDNSFailback reports, once, an operator's fail-back of a service that a name lists.
func (e *Engine) takeDNSFailback() bool {
	before := e.dns.appliedFailback
	for _, each := range e.node.Overrides {
		s := e.services[each.Service]
		if each.Kind == services.Failback && (each.Service == "" || s != nil && s.dns.listed) {
			e.dns.appliedFailback = max(e.dns.appliedFailback, each.Clock)
		}
	}
	return e.dns.appliedFailback > before
}

// advanceShedding takes at most one step per interval: up while the node is
// overloaded, and down once it has not been for a whole interval.
func (e *Engine) advanceShedding() {
	d, conf := &e.dns, e.node.Config().DNS.Shed
	d.shed = min(d.shed, int(conf.Max))
	schedule, since := services.Schedule{Step: int(conf.Step)}, timing.Latest(d.shedChangedAt, e.checks.Overload().Since)
	if e.checks.Overload().State == checks.Down {
		schedule.Percent, since = int(conf.Max), d.shedChangedAt
	}
	if d.shed != schedule.Percent && e.dns.clock.Elapsed(since, conf.Every) {
		d.shed, d.shedChangedAt = schedule.Next(d.shed), e.node.Now
		d.clock.WakeAt(e.node.Now.Add(conf.Every))
	}
}
