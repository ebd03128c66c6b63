package journal

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rhid/internal/sys/times"
)

const (
	// stateLag is how long after a recovery a node may still record that clients fail. It needs the gossip of its
	// peers, and samples the state once a second.
	stateLag = 4 * time.Second
	// stateInterval is how often a node samples the state, and so the precision of a recorded one.
	stateInterval = time.Second
	// routeSpreads is how long a new route may take to reach every site.
	routeSpreads = 5 * time.Second
)

// Availability is the account of one service for a period. An outage is a time in which any of its clients failed.
type Availability struct {
	Service        string   `json:"service"`
	Percent        *float64 `json:"percent"` // share of the known time without an outage; nil if no time is known
	OutageSeconds  float64  `json:"outage_seconds"`
	UnknownSeconds float64  `json:"unknown_seconds"`
	Outages        []Period `json:"outages"`
	Unknown        []Period `json:"unknown"`
	Moves          []Move   `json:"moves"`                     // the planned ones
	UnplannedMoves []Move   `json:"unplanned_moves,omitempty"` // a fault has forced them, but no client has failed
}

// AvailabilityOf returns the availability of each service from since until now. It assumes that the node which
// holds the records is still running. It sorts the records.
func AvailabilityOf(records []Record, since, now time.Time) []Availability {
	sortByTime(records)
	l := newLedger(since)
	for i := range records {
		l.take(&records[i])
	}
	return l.account(since, now, now)
}

// Availability returns the availability of each service in the period of the query, which must set History, From
// and To. A node writes few records while all is well, so knownUntil says until when the journal's node is known to
// have run. Zero means until the last record. The configured services are listed even if no record names them.
// A service that was retired before the period is left out, unless the query names it.
func (r *Reader) Availability(knownUntil time.Time, configured ...string) ([]Availability, error) {
	l := newLedger(r.query.From)
	for _, name := range configured {
		l.service(name)
	}
	if err := r.replay(l.take, time.Time{}); err != nil {
		return nil, err
	}
	all := l.account(r.query.From, r.query.To, cmp.Or(knownUntil, l.latest))
	isLeftOut := func(a Availability) bool {
		if r.query.Service != "" {
			return !r.query.namesService(a.Service)
		}
		retiredAt := l.services[a.Service].retiredAt
		return !retiredAt.IsZero() && retiredAt.Before(r.query.From) && !slices.Contains(configured, a.Service)
	}
	return slices.DeleteFunc(all, isLeftOut), nil
}

func (l *ledger) account(from, to, knownUntil time.Time) (all []Availability) {
	coverage := l.close(to, knownUntil)
	whole := periods{{From: from, To: to}}
	for _, name := range slices.Sorted(maps.Keys(l.services)) {
		a := l.services[name].account(whole, coverage)
		a.Service = name
		all = append(all, a)
	}
	return all
}

// account divides a period into outages, available time and unknown time.
//
// Outages come from two sources: the records of routes, health checks and probes, which have exact times, and the states
// that the nodes have recorded. Time is available only if a node has recorded that clients were served. Releases before
// 0.6.0 recorded no states, so while only those ran, a route without a known failure counts as served.
func (s *serviceLedger) account(whole periods, c coverage) Availability {
	routeless := s.routeless(whole[0].To)
	served := union(s.found.served)
	// Probes are also lost while a service's first route spreads. No client was served before, so none has failed.
	precedesFirstRoute := func(loss Period) bool {
		wasServed := served.includes(loss.From.Add(-stateInterval))
		return !wasServed && len(routeless.overlapping(Period{From: loss.To.Add(-routeSpreads), To: loss.To})) > 0
	}
	losses := union(slices.DeleteFunc(s.certainLosses, precedesFirstRoute))
	// A route that was kept serves again as soon as its proxy is back. The probes show that before any health check has risen.
	isBrief := func(loss Period) bool { return loss.To.Sub(loss.From) < 2*stateInterval }
	failed, _ := splitAtRecovery(s.failed, slices.DeleteFunc(slices.Clone(losses), isBrief))
	measured := union(failed, losses).without(routeless)
	reported, outdated := splitAtRecovery(union(s.found.failing), measured)
	_, outdatedDoubts := splitAtRecovery(s.found.unknown, measured)
	outages := union(measured, reported).within(c.observed)
	s.explain(outages)

	doubtful := union(routeless, s.unverifiedLosses).within(c.stateless)
	// The time by which a state has lagged behind a recovery is available, if the next state confirms that recovery.
	confirmed := slices.DeleteFunc(append(outdated, outdatedDoubts...), func(p Period) bool { return !served.includes(p.To) })
	possible := union(s.possible)
	served = union(served, confirmed, c.stateless.without(doubtful)).without(possible)
	unknown := whole.without(served).without(outages)
	unobserved := periods{{From: whole[0].From, To: whole[0].To, Cause: "no node is known to have run"}}.without(c.observed)

	a := Availability{
		Outages: outages.within(whole),
		Unknown: explainUnknown(unknown, union(doubtful, unobserved), unionByCause(s.found.unknown), possible),
		Moves:   s.handovers.plannedMoves(whole[0], outages),

		UnplannedMoves: s.handovers.unplannedMoves(whole[0], outages),
	}
	a.OutageSeconds = periods(a.Outages).seconds()
	a.UnknownSeconds = periods(a.Unknown).seconds()
	if known := whole.seconds() - a.UnknownSeconds; known > 0.001 {
		a.Percent = new(max(0, 100*(1-a.OutageSeconds/known)))
	}
	return a
}

// routeless returns the times in which the service had no route, and none was due.
func (s *serviceLedger) routeless(end time.Time) periods {
	beforeFirst := Period{To: end, Cause: "the journal has no record of its route"}
	if len(s.held) > 0 {
		beforeFirst.To = s.held[0].From
		beforeFirst.Cause = "before its first route in the journal"
	}
	return union([]Period{beforeFirst}, s.unconfigured)
}

// splitAtRecovery ends each recorded state at the measured recovery that it has lagged behind, if there is one. It
// returns the shortened periods, and the parts that it has cut off.
func splitAtRecovery(recorded []Period, measured periods) (shortened, outdated []Period) {
	for _, p := range recorded {
		if recent := measured.overlapping(Period{From: p.To.Add(-stateLag), To: p.To}); len(recent) > 0 {
			recovery := times.Min(p.To, times.Max(p.From, recent[len(recent)-1].To))
			outdated = append(outdated, Period{From: recovery, To: p.To})
			p.To = recovery
		}
		shortened = append(shortened, p)
	}
	return shortened, outdated
}

// explainUnknown splits the unknown time by its causes. An earlier list of causes has precedence over a later one.
func explainUnknown(unknown periods, causes ...periods) []Period {
	explained := []Period{}
	for _, list := range causes {
		explained = append(explained, list.within(unknown)...)
		unknown = unknown.without(list)
	}
	for _, p := range unknown {
		p.Cause = "no node has recorded its state"
		explained = append(explained, p)
	}
	slices.SortFunc(explained, func(a, b Period) int { return a.From.Compare(b.From) })
	return explained
}
