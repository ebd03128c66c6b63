package journal

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"rhid/internal/api/control"
)

// This file merges the outages that the nodes have recorded. Package downtime measures them.

// shortestRecovery is how long clients must be served between two outages. While the nodes try one route after another, their signs of
// one outage have shorter pauses.
const shortestRecovery = 150 * time.Millisecond

// outageRecord is an outage as one node has seen it.
type outageRecord struct {
	Period
	recorder string
}

// trackOutages applies a record about a service, if it is that of an outage.
func (n *run) trackOutages(r *Record, s *serviceLedger) {
	switch r.What {
	case control.OpenOutage:
		if r.Onset.After(n.open[r.Service].From) { // Otherwise it is about the same outage, and replaces the earlier record.
			n.endOpenOutage(r.Service, s, r.Time)
		}
		n.open[r.Service] = outageRecord{Period{From: r.Onset, Cause: r.Detail, Blame: r.Blame}, n.node}
	case control.Outage:
		delete(n.open, r.Service)
		for from, to := range r.Outages {
			s.records = append(s.records, outageRecord{Period{From: from, To: to, Cause: r.Detail, Blame: r.Blame}, n.node})
		}
	}
}

// endOpenOutage ends the outage whose end the run has not recorded, if there is one.
func (n *run) endOpenOutage(service string, s *serviceLedger, end time.Time) {
	if open, exists := n.open[service]; exists {
		open.To = end
		s.records = append(s.records, open)
		delete(n.open, service)
	}
}

// addAccounted adds the times for which a run's states say that it records the outages. It does so before its first state too.
func (f *foundStates) addAccounted(n *run, states []finding) {
	wasServed := false
	for i, s := range states {
		wasServed = wasServed || s.found == control.FoundServed
		if !s.isAccounted {
			continue
		}
		p := Period{From: s.from, To: n.To}
		if i == 0 {
			p.From = n.From
		}
		if i+1 < len(states) {
			p.To = states[i+1].from
		}
		f.accounted = append(f.accounted, p)
		if wasServed && s.found == control.FoundUnstable {
			f.unstable = append(f.unstable, p)
		}
	}
}

// mergeRecords returns the times in which any node has recorded an outage. One without words of its own gets those of a state.
func (s *serviceLedger) mergeRecords() periods {
	slices.SortStableFunc(s.records, func(a, b outageRecord) int {
		return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.recorder, b.recorder))
	})
	all := make([]Period, len(s.records))
	for i, r := range s.records {
		all[i] = Period{From: r.From, To: r.To, Cause: r.Cause}
	}
	var merged periods
	for _, p := range union(all) {
		if last := len(merged) - 1; last >= 0 && p.From.Sub(merged[last].To) < shortestRecovery {
			merged[last].To = p.To
		} else {
			merged = append(merged, p)
		}
	}
	failing := unionByCause(s.found.failing)
	for i := range merged {
		if states := failing.overlapping(merged[i]); merged[i].Cause == "" && len(states) > 0 {
			merged[i].Cause = states[0].Cause
		}
	}
	return merged
}

// servedAround returns when the clients were served, unless one of the recorded outages covers that time. The states are sampled, so
// they may fail a little earlier than an outage begins, and recover later than it ends.
func (s *serviceLedger) servedAround(outages periods) periods {
	served := union(s.found.served, s.found.unstable)
	known := union(served, outages)
	for i := 1; i < len(known); i++ {
		gap := Period{From: known[i-1].To, To: known[i].From}
		if gap.To.Sub(gap.From) <= stateLag && (outages.includes(gap.From) || outages.includes(gap.To)) {
			served = append(served, gap)
		}
	}
	return union(served)
}

// blame gives each outage the cause on which the nodes' records of its beginning agree best. mergeRecords must precede it.
func (s *serviceLedger) blame(outages periods) {
	for i := range outages {
		o := &outages[i]
		records := s.records[sort.Search(len(s.records), func(i int) bool { return !s.records[i].From.Before(o.From) }):]
		records = records[:sort.Search(len(records), func(i int) bool { return !records[i].From.Before(o.To) })]
		o.Blame = chooseBlame(records)
		if o.Blame.Cause == control.OutageOfSite { // The other records show only the loss of its active node.
			o.Cause = o.Blame.Describe()
		}
	}
}

// chooseBlame chooses among the records of one outage, which are sorted by their start.
//
// A node knows its own proxy, servers, firewall and routers best, and a drain is known to all. Otherwise the majority is right, because a
// node that is cut off blames the others. A record that begins much later than the first one with a cause is about a later fault.
func chooseBlame(records []outageRecord) control.Blame {
	records = slices.DeleteFunc(slices.Clone(records), func(r outageRecord) bool { return r.Blame.Cause == "" })
	if len(records) == 0 {
		return control.Blame{}
	}
	latest := records[0].From.Add(causeDelay)
	records = slices.DeleteFunc(records, func(r outageRecord) bool { return r.From.After(latest) })
	// Where as many nodes name two causes, the earlier one in this list explains the later one.
	precedence := []control.OutageCause{
		control.OutageOfDrain, control.OutageOfServers, control.OutageOfProxy, control.OutageOfFirewall,
		control.OutageOfSite, control.OutageOfNode, control.OutageOfRouters,
	}
	voters := map[control.Blame]map[string]bool{}
	for _, r := range records {
		if voters[r.Blame] == nil {
			voters[r.Blame] = map[string]bool{}
		}
		voters[r.Blame][r.recorder] = true
	}
	// Until the nodes have measured a loss of some flows, each lost probe looks like a firewall, even to the active node.
	losesFlows := voters[control.Blame{Cause: control.OutageOfRouters}] != nil
	weight := func(b control.Blame) int {
		mayBeMistaken := b.Cause == control.OutageOfNode || (b.Cause == control.OutageOfFirewall && losesFlows)
		if b.Cause == control.OutageOfDrain || (!mayBeMistaken && voters[b][b.Node]) {
			return len(records) + 1
		}
		return len(voters[b])
	}
	return slices.MinFunc(records, func(a, b outageRecord) int {
		return cmp.Or(weight(b.Blame)-weight(a.Blame), slices.Index(precedence, a.Blame.Cause)-slices.Index(precedence, b.Blame.Cause))
	}).Blame
}
