package notify

import (
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// An alarm is sent again if new evidence changes its advice. These limits keep a wavering cause from flooding the receiver.
const (
	adviceSettleTime = 5 * time.Second // for which the new cause must have lasted
	updateInterval   = 5 * time.Minute // between two updates of one alarm
)

// followCause gives the alert the cause that the nodes report now, with its evidence and advice.
// The latest report that names a cause counts, because some nodes may lack the evidence.
// If the affected node reports the same cause, its evidence is used, because only it has the results of its health checks.
func (n *Notifier) followCause(a *trackedAlarm) {
	var best *control.Event
	for _, report := range a.raisedBy {
		if report.Alarm != nil && (best == nil || isBetterReport(report, best)) {
			best = report
		}
	}
	if best == nil {
		return
	}
	own := a.raisedBy[best.Alarm.AffectedNode]
	isConfirmed := own != nil && own.Alarm != nil && own.Alarm.Cause == best.Alarm.Cause
	if isConfirmed {
		best = own
	}
	switch {
	case best.Alarm.Cause != a.Cause:
		a.changedAt = time.Now()
	case !isConfirmed || a.event.Node == own.Node:
		return
	}
	began := a.Began
	a.Alert = n.newAlert(best)
	a.Began = began
}

func isBetterReport(report, other *control.Event) bool {
	if namesCause := report.Alarm.Cause != ""; namesCause != (other.Alarm.Cause != "") {
		return namesCause
	}
	if report.Time.Equal(other.Time) {
		return report.Node < other.Node
	}
	return report.Time.After(other.Time)
}

// hasNewAdvice reports whether the receiver was last given other advice than applies now.
func (a *trackedAlarm) hasNewAdvice() bool {
	if a.Cause == a.notifiedCause {
		return false
	}
	return alarm.Plain(alarm.Lookup(a.Name).For(a.notifiedCause).English.Advice) != a.Advice
}

// isUpdateDue reports whether a firing alarm that the receiver knows must be sent again, with new advice.
func (a *trackedAlarm) isUpdateDue(now time.Time) bool {
	return a.hasNewAdvice() && now.Sub(a.changedAt) >= adviceSettleTime && now.Sub(a.updatedAt) >= updateInterval
}
