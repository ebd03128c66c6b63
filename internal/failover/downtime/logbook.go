package downtime

import (
	"log/slog"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
)

// This file writes the account's outages to the journal, from which the availability report has them.
//
// Capability: reporting.

const (
	// A service may have recordBurst records at once, and then one in each recordCost. Its outages then share a record.
	recordBurst = 120
	recordCost  = 2 * time.Minute
	// settleTime is how long such a service must keep working, or failing, to get a record sooner.
	settleTime = 20 * time.Second
	// maxPerRecord limits the size of such a record.
	maxPerRecord = 256

	// An open outage is recorded again after a quarter of its length, within these limits. That shows how long it has lasted at least,
	// if no node survives it.
	shortestReminder = 30 * time.Second
	longestReminder  = time.Hour
)

// logbook has the outages that this node has seen and that the journal still lacks. The zero value has none.
type logbook struct {
	pending  periods
	recorded periods // the recent ones that the journal has

	why       string // the first sign that has words of its own
	diagnosis diagnosis
	hadRoute  bool // This node has announced during the pending outages, or just before.

	openSince  time.Time     // the start of the open outage, as the journal has it; zero if it has none
	openBlame  control.Blame // its cause, as the journal has it
	remindedAt time.Time     // when that outage was last recorded
	resumedAt  time.Time     // when this node's process last resumed after a pause
	paidAt     time.Time     // when the records so far will no longer count against recordBurst
}

// note adds an outage, or a part of one.
func (b *logbook) note(p period) {
	b.pending = b.pending.with(p, 0)
	if len(b.pending) > maxPerRecord { // The second outage is moved to the end of the first, which keeps their sum.
		b.pending[0].to = b.pending[0].to.Add(b.pending[1].length())
		b.pending = slices.Delete(b.pending, 1, 2)
	}
}

// write journals the outages that have ended, and the one that is open. The argument isOpen says that clients still fail. The argument
// mayGrow says that a sign is still being measured, which may extend the last outage.
func (b *logbook) write(v *view.Service, isOpen, mayGrow bool) {
	b.recorded = slices.DeleteFunc(b.recorded, func(p period) bool { return v.Now.Sub(p.to) > timing.DowntimeWindow })
	if due := b.nextRecordAt(isOpen); v.Now.Before(due) {
		v.WakeAt(due)
		return
	}
	switch last := len(b.pending) - 1; {
	case isOpen:
		b.writeEnded(v, last)
		b.writeOpen(v, b.pending[0])
	case !mayGrow:
		b.writeEnded(v, last+1)
	}
}

// forgetSigns ends the diagnosis, so that the next outage gets its own.
func (b *logbook) forgetSigns() {
	*b = logbook{recorded: b.recorded, resumedAt: b.resumedAt, paidAt: b.paidAt}
}

// nextRecordAt returns when the pending outages may be recorded. An outage that the journal has as open must get its end at once.
func (b *logbook) nextRecordAt(isOpen bool) time.Time {
	if len(b.pending) == 0 || !b.openSince.IsZero() {
		return time.Time{}
	}
	last := b.pending[len(b.pending)-1]
	changedAt := last.to
	if isOpen {
		changedAt = last.from
	}
	return times.Min(b.paidAt.Add(-recordBurst*recordCost), changedAt.Add(settleTime))
}

// writeEnded writes one record for the first few of the pending outages.
func (b *logbook) writeEnded(v *view.Service, count int) {
	ended := slices.DeleteFunc(slices.Clone(b.pending[:count]), b.needsNoRecord)
	b.pending = slices.Delete(b.pending, 0, count)
	if len(ended) == 0 {
		return
	}
	last := ended[len(ended)-1]
	event := control.Event{What: control.Outage, Onset: last.from, Time: last.to}
	if len(ended) > 1 {
		event.Earlier = &control.EarlierOutages{}
		for _, p := range ended[:len(ended)-1] {
			event.Earlier.Add(last.from, p.from, p.to)
		}
	}
	for _, p := range ended {
		b.recorded = b.recorded.with(p, 0)
	}
	if !last.to.Before(b.remindedAt) {
		b.openSince = time.Time{}
	}
	b.record(v, event)
}

// needsNoRecord reports whether an outage that has ended is in the journal already, or may be an effect of gossip. A node may hear of a
// withdrawal a moment before it hears of the route that has replaced it. The nodes that had those routes know better. So do the peers of
// a node that has just resumed, and has not heard them yet.
func (b *logbook) needsNoRecord(p period) bool {
	if !b.openSince.IsZero() && !p.to.Before(b.remindedAt) {
		return false
	}
	followsPause := p.from.Sub(b.resumedAt).Abs() < timing.LossConfirm
	mayBeHearsay := (!b.hadRoute || followsPause) && p.length() < timing.LossNoticed
	return mayBeHearsay || p.length()-b.recorded.sumWithin(p) < time.Millisecond
}

// writeOpen records an outage that goes on, unless it is so young that its end may follow at once.
// It records the outage again as soon as it has a better cause, because operators read the cause while the outage lasts.
func (b *logbook) writeOpen(v *view.Service, open period) {
	var due time.Time
	switch isRecorded := !b.openSince.IsZero(); {
	case !isRecorded && b.hasRecordsLeft(v):
		due = open.from.Add(timing.LossNoticed)
	case !isRecorded:
		due = open.from.Add(settleTime)
	case b.diagnosis.result() != b.openBlame && b.hasRecordsLeft(v):
		due = v.Now
	default:
		due = b.remindedAt.Add(min(max(b.remindedAt.Sub(open.from)/4, shortestReminder), longestReminder))
	}
	if v.Now.Before(due) {
		v.WakeAt(due)
		return
	}
	b.openSince = open.from
	b.openBlame = b.diagnosis.result()
	b.remindedAt = v.Now
	b.record(v, control.Event{What: control.OpenOutage, Onset: open.from})
	v.WakeAt(v.Now.Add(shortestReminder))
}

func (b *logbook) hasRecordsLeft(v *view.Service) bool {
	return b.paidAt.Sub(v.Now) <= (recordBurst-1)*recordCost
}

func (b *logbook) record(v *view.Service, event control.Event) {
	b.paidAt = times.Min(times.Max(b.paidAt, v.Now), v.Now.Add(recordBurst*recordCost)).Add(recordCost)
	event.Detail = b.why
	event.Blame = b.diagnosis.result()
	recordEvent(v, event)
}

// record journals a period that ends now.
func record(v *view.Service, what string, began time.Time, why string) {
	recordEvent(v, control.Event{What: what, Onset: began, Detail: why})
}

func recordEvent(v *view.Service, event control.Event) {
	event.Kind = "service"
	event.Subject = v.Name
	event.Service = v.Name
	v.Node.Record(slog.LevelInfo, event)
}
