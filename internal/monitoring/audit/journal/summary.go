package journal

import (
	"maps"
	"slices"
	"time"
)

// Summary is what the status page shows of the account of outages and moves.
type Summary struct {
	Outages    []Outage   // by service and time; each is whole, even if it began before the summary's period
	Handovers  []Handover // by service and time
	Unobserved []Period   // No node is known to have run in these times, which include the time before the first record.
}

// Handover is a node's withdrawal of a service that it has handed to a node with a better rank.
type Handover struct {
	Service, Node string
	Withdrawn     time.Time // the time of the node's record
	Motive        Motive
}

// Summarise returns the summary from since until now. It assumes that the node which holds the records is still running.
// It sorts the records.
func Summarise(records []Record, since, now time.Time) Summary {
	sortByTime(records)
	l := newLedger(since)
	for i := range records {
		l.take(&records[i])
	}
	covered := l.close(now, now)
	summary := Summary{Unobserved: periods{{From: since, To: now}}.without(covered.observed)}
	for _, name := range slices.Sorted(maps.Keys(l.services)) {
		s := l.services[name]
		for _, p := range s.account(periods{{To: now}}, covered).Outages {
			if p.To.After(since) {
				summary.Outages = append(summary.Outages, covered.outageOf(name, p, now))
			}
		}
		summary.Handovers = append(summary.Handovers, s.handovers.outranked...)
	}
	return summary
}
