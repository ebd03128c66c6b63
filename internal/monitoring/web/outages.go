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

type outageRow struct{ *journal.Outage }

// Length returns for how long clients have failed.
func (o outageRow) Length() time.Duration { return time.Duration(o.Seconds * float64(time.Second)) }

// period returns the outage as a period of the timeline, which has no node.
func (o outageRow) period() control.Held {
	return control.Held{Service: o.Service, From: o.LastGood, To: o.LastGood.Add(o.Length())}
}

// Detail returns the daemon's English words for the cause, unless they only repeat Blame.
func (o outageRow) Detail() string {
	if o.Cause == o.Blame.Describe() {
		return ""
	}
	return o.Cause
}

// describeBlame puts the cause of an outage into words, or returns "". English has the words of the commands. Another language has
// the key outage.CAUSE, and outage.CAUSE.node or outage.CAUSE.site for a text that names the place.
func (c catalogue) describeBlame(b control.Blame) string {
	key := "outage." + string(b.Cause)
	switch {
	case c[key] == "":
		return b.Describe()
	case b.Site != "" && c[key+".site"] != "" && (b.Node == "" || b.Cause != control.OutageOfDrain):
		return c.format(key+".site", b.Site)
	case b.Node != "" && c[key+".node"] != "":
		return c.format(key+".node", b.Node)
	default:
		return c[key]
	}
}

// listOutages lists the outages of the services that the page shows.
func (v *view) listOutages() {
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
	v.Outages = outageList{Listed: rows[:listed], Omitted: len(rows) - listed}
}

// ongoingOutage returns for how long a service's clients have been failing, or zero, and why. It takes both from the account of
// outages. That account lags by a moment, and a node without a journal has none, so the state may have to give the length.
func (v *view) ongoingOutage(s *control.Service) (time.Duration, control.Blame) {
	if !s.Delivered().Fails() {
		return 0, control.Blame{}
	}
	for i := range v.summary.Outages {
		if o := (outageRow{Outage: &v.summary.Outages[i]}); o.Ongoing && o.Service == s.Name {
			return o.Length(), o.Blame
		}
	}
	if s.FailingSince.IsZero() {
		return 0, control.Blame{}
	}
	return v.Now.Sub(s.FailingSince), control.Blame{}
}

// outageEvents returns an event for the end of each outage. Its Onset is the outage's beginning.
func (v *view) outageEvents() (events []control.Event) {
	for _, o := range v.summary.Outages {
		if !o.Restored.IsZero() {
			events = append(events, control.Event{
				Time: o.Restored, Kind: eventOutage, What: "ended", Subject: o.Service, Onset: o.LastGood, Blame: o.Blame,
			})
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
