package journal

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// Availability is the account of one service for a period. An outage is a time in which any of its clients failed.
type Availability struct {
	Service        string   `json:"service"`
	Percent        *float64 `json:"percent"` // share of the known time without an outage; nil if no time is known
	OutageSeconds  float64  `json:"outage_seconds"`
	UnknownSeconds float64  `json:"unknown_seconds"`
	Outages        []Period `json:"outages"`
	Unknown        []Period `json:"unknown"`
	Moves          []Move   `json:"moves"`
}

// Move is a planned handover.
type Move struct {
	Time   time.Time `json:"time,omitzero"`
	From   string    `json:"from"`
	To     []string  `json:"to"`
	Reason string    `json:"reason"`
}

// run is the time for which one daemon is known to have been running.
type run struct {
	Period
	ended bool
}

// ledger extends a Timeline with what the availability report needs: when each daemon ran, when path or service
// probes were lost, and why routes were withdrawn.
type ledger struct {
	*Timeline
	latest  time.Time
	runs    []*run
	running map[string]*run // the latest run of each node

	losses      map[string][]*Period // periods of lost probes, by service
	lost        map[serviceAtNode]*Period
	unverified  map[*Period]bool            // the losses that may not have affected clients
	withdrawals map[string][]Period         // when a route was withdrawn, and why
	handsOver   map[serviceAtNode]time.Time // when a healthy node began to hand a service over
	moves       map[string][]Move
}

func newLedger(since time.Time) *ledger {
	return &ledger{
		Timeline: newTimeline(since), running: map[string]*run{}, losses: map[string][]*Period{}, lost: map[serviceAtNode]*Period{},
		withdrawals: map[string][]Period{}, handsOver: map[serviceAtNode]time.Time{}, moves: map[string][]Move{},
		unverified: map[*Period]bool{},
	}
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
// and To. A node writes no records while all is well, so knownUntil says until when the journal's node is known to
// have run. Zero means until the last record.
func (r *Reader) Availability(knownUntil time.Time) ([]Availability, error) {
	l := newLedger(r.query.From)
	if err := r.replay(l.take); err != nil {
		return nil, err
	}
	return l.account(r.query.From, r.query.To, cmp.Or(knownUntil, l.latest)), nil
}

func (l *ledger) take(r *Record) {
	if r.Kind == "journal" || r.Node == "" {
		return
	}
	l.trackRuns(r)
	at := serviceAtNode{r.Service, r.Node}
	switch {
	case r.Kind != "service":
	case r.What == control.ProbesLost:
		if unverified := l.lost[at]; unverified != nil {
			unverified.To = r.LastGood
		}
		l.lost[at] = &Period{From: r.LastGood, Cause: r.Detail + " at " + r.Node}
		l.losses[r.Service] = append(l.losses[r.Service], l.lost[at])
	case r.What == control.ProbesAnswered && !r.LastGood.IsZero():
		l.losses[r.Service] = append(l.losses[r.Service], &Period{From: r.LastGood, To: r.Time, Cause: r.Detail + " at " + r.Node})
	case r.What == control.ProbesUnverified && l.lost[at] != nil:
		l.unverified[l.lost[at]] = true
	case r.What == control.ProbesAnswered && l.lost[at] != nil:
		l.lost[at].To = r.Time
		delete(l.lost, at)
	case r.What == control.ProbesFiltered && l.lost[at] != nil:
		l.lost[at].To = l.lost[at].From
		delete(l.lost, at)
	case r.What == "hold" && r.Code == string(services.CodeHandover) && r.LastGood.IsZero():
		l.handsOver[at] = cmp.Or(l.handsOver[at], r.Time)
	case r.What == "hold", r.What == "announce":
		delete(l.handsOver, at)
	case r.What == "withdraw" && l.open[at] != nil:
		l.trackWithdrawal(at, r)
	}
	l.Timeline.take(r)
}

func (l *ledger) trackRuns(r *Record) {
	l.latest = r.Time
	own := l.running[r.Node]
	if own == nil || (r.Kind == "daemon" && r.What == control.Started) {
		l.endRun(r.Node, time.Time{})
		own = &run{Period: Period{From: r.Time}}
		l.runs = append(l.runs, own)
		l.running[r.Node] = own
	}
	own.To = r.Time
	own.ended = false
	switch {
	case r.Kind == "daemon" && r.What == "stopping":
		l.endRun(r.Node, r.Time)
	case r.Kind == "node" && r.What == "alive" && l.running[r.Subject] != nil:
		l.running[r.Subject].ended = false
	case r.Kind == "node" && (r.What == "dead" || r.What == "left"):
		l.endRun(r.Subject, r.LastGood)
		l.withdrawals[""] = append(l.withdrawals[""], Period{From: r.Time, Cause: r.Subject + " " + r.Detail})
	}
}

// endRun records that a node's daemon has ended. It also ends the probe losses that the node has reported, because
// the node can no longer report their end.
func (l *ledger) endRun(node string, at time.Time) {
	last := l.running[node]
	if last == nil {
		return
	}
	last.ended = true
	if at.After(last.To) {
		last.To = at
	}
	for key, loss := range l.lost {
		if key.node == node {
			loss.To = last.To
			delete(l.lost, key)
		}
	}
}

func (l *ledger) trackWithdrawal(at serviceAtNode, r *Record) {
	l.withdrawals[r.Service] = append(l.withdrawals[r.Service], Period{From: r.Time, Cause: r.Node + ": " + r.Detail})
	var successors []string
	for other := range l.open {
		if other.service == at.service && other != at {
			successors = append(successors, other.node)
		}
	}
	if since := l.handsOver[at]; !since.IsZero() && successors != nil {
		slices.Sort(successors)
		reason, _, _ := strings.Cut(r.Detail, "; ")
		l.moves[r.Service] = append(l.moves[r.Service], Move{Time: since, From: r.Node, To: successors, Reason: reason})
	}
	delete(l.handsOver, at)
}

func (l *ledger) account(from, to, knownUntil time.Time) (all []Availability) {
	l.finish(nil)
	var covered []Period
	for _, r := range l.runs {
		if !r.ended && knownUntil.After(r.To) {
			r.To = knownUntil
		}
		covered = append(covered, r.Period)
	}
	whole := periods{{From: from, To: to, Cause: "no node is known to have run"}}
	unobserved := whole.without(union(covered))
	failed, unknown := l.findOutages(from, to)
	for _, service := range slices.Sorted(maps.Keys(unknown)) {
		a := Availability{Service: service, Moves: []Move{}}
		outside := periods{{To: from}, {From: to, To: to.AddDate(1000, 0, 0)}}
		a.Unknown = union(append(unknown[service], unobserved...)).without(outside)
		a.Outages = union(failed[service]).without(outside).without(a.Unknown)
		a.OutageSeconds = periods(a.Outages).seconds()
		a.UnknownSeconds = periods(a.Unknown).seconds()
		if known := whole.seconds() - a.UnknownSeconds; known > 0.001 {
			a.Percent = new(100 * (1 - a.OutageSeconds/known))
		}
		for _, move := range l.moves[service] {
			forced := slices.ContainsFunc(a.Outages, func(o Period) bool { return !move.Time.Before(o.From) && !move.Time.After(o.To) })
			if !forced && !move.Time.Before(from) && move.Time.Before(to) {
				a.Moves = append(a.Moves, move)
			}
		}
		all = append(all, a)
	}
	return all
}

// findOutages returns, by service, the periods in which clients failed and the periods about which nothing is
// known. unknown has an entry for each service that has ever had a route.
func (l *ledger) findOutages(from, to time.Time) (failed, unknown map[string][]Period) {
	failed = map[string][]Period{}
	unknown = map[string][]Period{}
	withGaps(l.all, func(h control.Held) {
		if unknown[h.Service] == nil {
			unknown[h.Service] = []Period{{From: from, To: h.From, Cause: "before its first route in the journal"}}
		}
		if h.Node != "" {
			return
		}
		gap := Period{From: h.From, To: cmp.Or(h.To, to), Cause: l.whyWithdrawn(h.Service, h.From)}
		if gap.Cause == "" {
			gap.Cause = "not configured"
			unknown[h.Service] = append(unknown[h.Service], gap)
		} else {
			failed[h.Service] = append(failed[h.Service], gap)
		}
	})
	for o := range l.Outages() {
		failed[o.Service] = append(failed[o.Service], Period{From: later(o.LastGood, o.Onset), To: cmp.Or(o.Restored, to), Cause: o.Cause})
	}
	for service, losses := range l.losses {
		var unverified []Period
		for _, loss := range losses {
			p := Period{From: loss.From, To: cmp.Or(loss.To, to), Cause: loss.Cause}
			if l.unverified[loss] {
				unverified = append(unverified, p)
			} else {
				failed[service] = append(failed[service], p)
			}
		}
		if unknown[service] != nil {
			unknown[service] = append(unknown[service], union(unverified).without(union(failed[service]))...)
		}
	}
	return failed, unknown
}

// whyWithdrawn returns why a service lost its route at the given time: a node's decision, its death or its
// restart. It returns "" if none is recorded, which means that a reload removed the service.
func (l *ledger) whyWithdrawn(service string, at time.Time) string {
	const nearby = 5 * time.Second
	for _, w := range slices.Concat(l.withdrawals[service], l.withdrawals[""]) {
		if w.From.Sub(at).Abs() <= nearby {
			return w.Cause
		}
	}
	for _, r := range l.runs { // a restart that no peer noticed
		if r.From.Equal(at) {
			return "the daemon restarted"
		}
	}
	return ""
}
