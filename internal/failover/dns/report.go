package dns

import (
	"maps"
	"slices"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// ownReport is what this node tells the others about its links and its load.
type ownReport struct {
	links           map[string]cluster.LinkState // the links that DNS answers depend on; "" until a link has a result
	appliedFailback uint64                       // the Lamport time of the last fail-back that has been acted on
	shed            int                          // the percentage of clients that DNS sends elsewhere because this node is overloaded
	shedChangedAt   time.Time
}

// SameReport reports whether two nodes' reports, or two versions of one node's report, have the same content.
func SameReport(a, b cluster.DNSState) bool {
	sameLoad := a.Shed == b.Shed && maps.Equal(a.LinkLoads, b.LinkLoads) && maps.Equal(a.NameShed, b.NameShed)
	sameLoad = sameLoad && maps.Equal(a.NextShed, b.NextShed)
	sameReach := maps.Equal(a.Links, b.Links) && maps.Equal(a.Addresses, b.Addresses)
	return sameLoad && sameReach && a.Clients == b.Clients && a.Stopping == b.Stopping && SameWitness(&a, &b)
}

// SameWitness reports whether two reports say the same about other nodes: which are missing, and which are restarting. A change in that
// affects every service. Either report may be nil.
func SameWitness(a, b *cluster.DNSState) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Missing, b.Missing) && maps.EqualFunc(a.Restarting, b.Restarting, slices.Equal)
}

func (r *ownReport) configure(m *model.Model) {
	old := r.links
	r.links = map[string]cluster.LinkState{}
	for name := range m.Config.DNS.Names {
		for _, answer := range name.Answers {
			tracked := slices.ContainsFunc(m.Links, func(link *model.Link) bool { return link.Conf.Name == answer.Link })
			if tracked && answer.Site == m.Self.Site {
				r.links[answer.Link] = old[answer.Link]
			}
		}
	}
}

func (r *ownReport) update(clock *timing.Clock, conf *config.DNS, health Health, failback uint64) cluster.DNSState {
	r.advanceShedding(clock, conf, health.Overload)
	report := cluster.DNSState{Shed: r.shed, Links: map[string]cluster.LinkState{}}
	endsHoldDown := failback > r.appliedFailback
	r.appliedFailback = max(r.appliedFailback, failback)
	for name, state := range r.links {
		recovering := state == cluster.LinkDown || state == cluster.LinkHoldDown
		switch link := health.Links[name]; {
		case link.State == checks.Down:
			state = cluster.LinkDown
		case link.State != checks.Up: // The check has no result yet, after a start or a reload, so the state stays.
		case recovering && !endsHoldDown && clock.Within(link.Since, conf.LinkHoldDown):
			state = cluster.LinkHoldDown
		default:
			state = cluster.LinkUp
		}
		if state != "" {
			r.links[name] = state
			report.Links[name] = state
		}
	}
	return report
}

func (r *ownReport) hasLinkDown() bool {
	for _, state := range r.links {
		if state == cluster.LinkDown {
			return true
		}
	}
	return false
}

// advanceShedding changes the percentage of shed clients by at most one step in each interval. It rises while the node is
// overloaded, and falls once the node has not been overloaded for a whole interval.
func (r *ownReport) advanceShedding(clock *timing.Clock, conf *config.DNS, overload control.Condition) {
	r.shed = min(r.shed, int(conf.Shed.Max))
	schedule := services.Schedule{Step: int(conf.Shed.Step)}
	since := times.Max(r.shedChangedAt, overload.Since)
	if overload.State == checks.Down {
		schedule.Percent = int(conf.Shed.Max)
		since = r.shedChangedAt
	}
	if r.shed != schedule.Percent && !clock.Within(since, conf.Shed.Every) {
		r.shed = schedule.Next(r.shed)
		r.shedChangedAt = clock.Now
		clock.WakeAt(clock.Now.Add(conf.Shed.Every))
	}
}
