package journal

import (
	"cmp"
	"maps"
	"slices"
	"time"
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
// The outages are those that the nodes have recorded. Only for a time in which no node has done so are they inferred from the other
// records. The sampled states say which of the remaining time is available: that in which a node has found the clients served.
func (s *serviceLedger) account(whole periods, c coverage) Availability {
	accounted := union(s.found.accounted)
	inferred := s.infer(whole[0].To, c)
	recorded := s.mergeRecords().within(accounted)
	outages := union(inferred.outages.without(accounted), recorded).within(c.observed)
	s.explain(outages)
	s.blame(outages)

	possible := union(s.possible)
	served := union(inferred.served.without(accounted), s.servedAround(recorded).within(accounted)).without(possible)
	unknown := whole.without(served).without(outages)
	unobserved := periods{{From: whole[0].From, To: whole[0].To, Cause: "no node is known to have run"}}.without(c.observed)
	unconfirmed := unionByCause(s.found.failing).within(accounted)
	for i := range unconfirmed {
		unconfirmed[i].Cause = withDetail("clients may have failed", unconfirmed[i].Cause)
	}

	a := Availability{
		Outages: outages.within(whole),
		Unknown: explainUnknown(unknown, union(inferred.doubtful, unobserved), unionByCause(s.found.unknown), possible, unconfirmed),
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
