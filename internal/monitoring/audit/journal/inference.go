package journal

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
)

// This file infers outages for a time in which no node has recorded them: from releases before 0.12.0, and for a service that has only
// DNS names. failures.go and late_records.go belong to it. The reports of stored journals depend on every detail, so do not improve it.

// inference is what the records of routes, health checks, probes and states suggest about a service.
type inference struct{ outages, served, doubtful periods }

// infer reads two sources: the records of routes, health checks and probes, which have exact times, and the states that the nodes have
// recorded. Releases before 0.6.0 recorded no states, so while only those ran, a route without a known failure counts as served.
func (s *serviceLedger) infer(end time.Time, c coverage) inference {
	routeless := s.routeless(end)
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

	doubtful := union(routeless, s.unverifiedLosses).within(c.stateless)
	// The time by which a state has lagged behind a recovery is available, if the next state confirms that recovery.
	confirmed := slices.DeleteFunc(append(outdated, outdatedDoubts...), func(p Period) bool { return !served.includes(p.To) })
	return inference{outages: union(measured, reported), served: union(served, confirmed, c.stateless.without(doubtful)), doubtful: doubtful}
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

// closeInference gives each service the periods that infer reads, and the faults that explain them. end is the end of the report.
func (l *ledger) closeInference(end time.Time) {
	withGaps(l.all, func(h control.Held) {
		if h.Node == "" {
			l.service(h.Service).addGap(h.From, cmp.Or(h.To, end))
		}
	})
	for _, failure := range l.failures {
		if l.isDisproved(failure) {
			continue
		}
		s := l.service(failure.service)
		from := times.Max(failure.lastGood, failure.onset)
		s.failed = append(s.failed, Period{From: from, To: cmp.Or(failure.replaced, end)})
		s.faults = append(s.faults, cause{at: from, node: failure.node, text: failure.cause})
	}
	for _, s := range l.services {
		s.found.endAtFirstRecovery()
		for _, loss := range s.losses {
			if loss.To.IsZero() {
				loss.To = end
			} else {
				loss.To = s.found.firstRecovery(&loss.sighting)
			}
			if loss.unverified {
				s.unverifiedLosses = append(s.unverifiedLosses, loss.Period)
			} else {
				s.certainLosses = append(s.certainLosses, loss.Period)
			}
		}
	}
}

// addGap adds a time without any route. It is an outage if a node's decision, death or restart explains it. If none
// is recorded, a reload has removed the service.
func (s *serviceLedger) addGap(from, to time.Time) {
	near := causesBetween(s.withdrawals, from.Add(-causeDelay), from.Add(causeDelay))
	if len(near) == 0 {
		s.unconfigured = append(s.unconfigured, Period{From: from, To: to, Cause: notConfigured})
		return
	}
	c := slices.MinFunc(near, func(a, b cause) int { return cmp.Compare(a.at.Sub(from).Abs(), b.at.Sub(from).Abs()) })
	s.failed = append(s.failed, Period{From: from, To: to})
	s.faults = append(s.faults, c)
}
