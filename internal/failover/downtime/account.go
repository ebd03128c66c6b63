package downtime

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// This file adds up the outages.
//
// Capability: reporting.

// period is a time in which clients were not served.
type period struct{ from, to time.Time }

func (p period) length() time.Duration { return max(0, p.to.Sub(p.from)) }

// periods are in order, and neither overlap nor touch.
type periods []period

// with returns the periods with one more. It joins those that are at most a gap apart, and reuses the receiver's memory.
func (all periods) with(p period, gap time.Duration) periods {
	end := len(all)
	for end > 0 && all[end-1].from.After(p.to.Add(gap)) {
		end--
	}
	start := end
	for start > 0 && !all[start-1].to.Add(gap).Before(p.from) {
		start--
		p = period{times.MinNonZero(p.from, all[start].from), times.Max(p.to, all[start].to)}
	}
	return slices.Replace(all, start, end, p)
}

// sumWithin returns how much of the periods lies within another one.
func (all periods) sumWithin(outer period) (sum time.Duration) {
	for _, p := range all {
		sum += period{times.Max(p.from, outer.from), times.MinNonZero(p.to, outer.to)}.length()
	}
	return sum
}

// account has a service's outages. The zero value has none.
type account struct {
	total     time.Duration // of all outages since the daemon's start
	counted   periods       // the recent ones among them
	certain   periods       // those among the recent ones that count towards the budget too
	suspected periods       // These count only towards the budget.
	unseen    period        // the latest time in which this node was paused or cut off, and so could not see the clients
	logbook   logbook

	// budgetBegan is when clients were last served during a brief loss of probes. Nothing before it counts towards the budget.
	budgetBegan time.Time
}

// add records an outage that this node has seen, and that counts towards the budget. It may overlap the earlier ones.
func (a *account) add(p period) {
	a.count(p)
	a.charge(p)
}

// addHeard is like add, for an outage that a peer has seen. The peer journals it, with its exact times.
func (a *account) addHeard(p period) {
	a.addToTotal(p)
	a.charge(p)
}

// count is like add, for an outage that does not count towards the budget.
func (a *account) count(p period) {
	before := period{p.from, times.Min(p.to, a.unseen.from)}
	after := period{times.Max(p.from, a.unseen.to), p.to}
	for _, seen := range []period{before, after} {
		if !seen.to.Before(seen.from) {
			a.addToTotal(seen)
			a.logbook.note(seen)
		}
	}
}

func (a *account) addToTotal(p period) {
	a.total += p.length() - a.counted.sumWithin(p)
	a.counted = a.counted.with(p, 0)
}

// charge counts an outage towards the budget. It replaces a suspicion of the same time, which is less exact.
func (a *account) charge(p period) {
	a.certain = a.certain.with(p, 0)
	a.suspected = slices.DeleteFunc(a.suspected, func(s period) bool { return p.from.Sub(s.to) < timing.VerdictLag })
}

// suspect records a time in which clients have probably failed.
func (a *account) suspect(p period) {
	if p.from.Sub(a.lastEnd()) >= timing.LossNoticed {
		a.suspected = a.suspected.with(p, 0)
	}
}

// lastEnd returns when the latest certain outage ended, or zero.
func (a *account) lastEnd() time.Time {
	if len(a.certain) == 0 {
		return time.Time{}
	}
	return a.certain[len(a.certain)-1].to
}

// forBudget returns the outages that count towards the budget, with one that is still open. One outage whose signs take turns must not
// look like several, so pauses that no probe could measure are left out.
func (a *account) forBudget(open period) (outages periods) {
	for _, list := range []periods{a.certain, a.suspected, {open}} {
		for _, p := range list {
			if !p.from.IsZero() && !p.to.Before(a.budgetBegan) {
				outages = outages.with(period{times.Max(p.from, a.budgetBegan), p.to}, timing.LossConfirm)
			}
		}
	}
	return outages
}

// forgetBefore drops the periods that are too old for the budget.
func (a *account) forgetBefore(start time.Time) {
	isOld := func(p period) bool { return p.to.Before(start) }
	a.counted = slices.DeleteFunc(a.counted, isOld)
	a.certain = slices.DeleteFunc(a.certain, isOld)
	a.suspected = slices.DeleteFunc(a.suspected, isOld)
}
