package web

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/times"
)

// startRecords is how long before Status.Started a daemon may write its first records.
const startRecords = time.Second

// blindTime returns the time before this node's start for which it may lack some node's records, and whether there is one.
// A node that starts gets each running peer's own records. So it lacks those of a node that is not running, and its own if it
// has lost its journal.
func (v *view) blindTime(recorded []control.Event) (blind journal.Period, exists bool) {
	blind.To = v.Started.Add(-startRecords)
	for i := range recorded {
		if e := &recorded[i]; e.Node == v.Node && e.Time.Before(blind.To) {
			blind.From = times.Max(blind.From, e.Time)
		}
	}
	isAbsent := func(h column) bool { return h.Liveness != string(cluster.Alive) }
	return blind, blind.From.IsZero() || slices.ContainsFunc(v.Hosts, isAbsent)
}

// distrustBlindTime removes the outages of the blind time from the summary, and marks that time as unknown. Without the records of
// the node that took a service over, a handover would look like an outage that lasts until the service returns.
// An outage whose cause a node has recorded is certain, and stays.
func (v *view) distrustBlindTime(recorded []control.Event) {
	blind, exists := v.blindTime(recorded)
	if !exists || len(recorded) == 0 {
		return
	}
	var outages []journal.Outage
	for _, o := range v.summary.Outages {
		end := outageRow{Outage: &o}.period().To
		switch {
		case o.Blame.Cause != "" || !o.LastGood.After(blind.From) || o.LastGood.After(blind.To):
			outages = append(outages, o)
		case end.After(v.Started): // Only the rest of it is known, so it has lasted at least that long.
			o.LastGood = v.Started
			o.Seconds = end.Sub(v.Started).Seconds()
			o.Restored = time.Time{}
			outages = append(outages, o)
		}
	}
	v.summary.Outages = outages
	beginsInBlind := func(gap journal.Period) bool { return gap.From.After(blind.From) && gap.From.Before(blind.To) }
	v.summary.Unobserved = append(slices.DeleteFunc(v.summary.Unobserved, beginsInBlind), blind)
	slices.SortFunc(v.summary.Unobserved, func(a, b journal.Period) int { return a.From.Compare(b.From) })
}
