package web

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
)

const (
	maxOutages  = 10
	eventOutage = "outage" // the kind of the events that the page makes of the outages
)

// outageList is the outages of the listed services in the time of the timeline.
type outageList struct {
	Listed  []outageRow // Those that last come first, and then the newest.
	Omitted int
}

type outageRow struct {
	*journal.Outage

	Fault string // the code of the failover that has ended it, if there is one; Cause has it in English
}

// Length returns for how long clients have failed.
func (o outageRow) Length() time.Duration { return time.Duration(o.Seconds * float64(time.Second)) }

// period returns the outage as a period of the timeline, which has no node.
func (o outageRow) period() control.Held {
	return control.Held{Service: o.Service, From: o.LastGood, To: o.LastGood.Add(o.Length())}
}

// faultOf returns the code of a failover that was recorded during the outage, or soon after it.
func (o outageRow) faultOf(recorded []control.Event) string {
	until := o.period().To.Add(sameHappening)
	for i := range recorded {
		e := &recorded[i]
		isOfOutage := e.Subject == o.Service && e.Time.After(o.LastGood) && e.Time.Before(until)
		if e.Kind == control.EventFailover && isOfOutage && e.Alarm != nil && e.Alarm.AffectedNode == o.Node {
			return e.Code
		}
	}
	return ""
}

// listOutages lists the outages of the services that the page shows.
func (v *view) listOutages(recorded []control.Event) {
	var rows []outageRow
	for i := range v.summary.Outages {
		o := &v.summary.Outages[i]
		if slices.ContainsFunc(v.Services, func(r row) bool { return r.Service.Name == o.Service }) {
			rows = append(rows, outageRow{Outage: o})
		}
	}
	slices.SortStableFunc(rows, func(a, b outageRow) int {
		switch {
		case a.Ongoing == b.Ongoing:
			return b.LastGood.Compare(a.LastGood)
		case a.Ongoing:
			return -1
		default:
			return 1
		}
	})
	listed := min(len(rows), maxOutages)
	for i := range listed {
		rows[i].Fault = rows[i].faultOf(recorded)
	}
	v.Outages = outageList{Listed: rows[:listed], Omitted: len(rows) - listed}
}

// failsFor returns for how long a service's clients have been failing, or zero. It prefers the account of outages, which
// the list of outages shows too. That account lags by a moment, and a node without a journal has none.
func (v *view) failsFor(s *control.Service) time.Duration {
	if !s.Delivered().Fails() {
		return 0
	}
	for i := range v.summary.Outages {
		if o := (outageRow{Outage: &v.summary.Outages[i]}); o.Ongoing && o.Service == s.Name {
			return o.Length()
		}
	}
	if s.FailingSince.IsZero() {
		return 0
	}
	return v.Now.Sub(s.FailingSince)
}

// outageEvents returns an event for the end of each outage. Its Onset is the outage's beginning.
func (v *view) outageEvents() (events []control.Event) {
	for _, o := range v.summary.Outages {
		if !o.Restored.IsZero() {
			events = append(events, control.Event{Time: o.Restored, Kind: eventOutage, What: "ended", Subject: o.Service, Onset: o.LastGood})
		}
	}
	return events
}

// formatLength writes the length of an outage, with the precision that its size deserves. No outage has the length zero.
func formatLength(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.2fs", max(d.Seconds(), 0.01))
	case d < time.Minute:
		return fmt.Sprintf("%.1fs", d.Seconds())
	default:
		start := time.Unix(0, 0)
		return report.Age(start, start.Add(d))
	}
}
