package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// This file makes one warning of a failover and the alarm about the node that has failed. The new active node sends the failover
// with that alarm's advice. The alarm itself is sent only if it outlasts the failover's alert.

const (
	// diagnosisTime is how long a failover waits for the alarm that says what has failed.
	diagnosisTime = 7 * time.Second
	// sameFaultTime is how far apart a failover and an alarm may begin, and still be taken for one fault.
	sameFaultTime = 30 * time.Second
)

// trackFailover remembers a failover of any node, if this receiver gets it. It ignores one that names no failed node.
func (n *Notifier) trackFailover(e *control.Event) {
	if failover := n.newAlert(e); failover.AffectedNode != "" && n.matchesFilters(&failover) {
		n.failovers = append(n.failovers, failover)
	}
}

// isCausedBy reports whether an alarm names the fault for which this failover has left a node.
func (a *Alert) isCausedBy(fault *trackedAlarm) bool {
	sameNode := cmp.Or(fault.AffectedNode, fault.Host) == a.AffectedNode
	sameSite := fault.Cause == alarm.CauseSiteLost && slices.Contains(fault.InvolvedNodes, a.AffectedNode)
	sameService := fault.Service == "" || fault.Service == a.Service || fault.Cause == alarm.CauseProxyDown
	sameTime := a.Began.Sub(fault.Began).Abs() <= sameFaultTime
	return alarm.CausesFailover(fault.Name) && (sameNode || sameSite) && sameService && sameTime && a.Drill == fault.Drill
}

// isToldByFailover reports whether the alert of a recent failover stands for an alarm.
func (n *Notifier) isToldByFailover(fault *trackedAlarm) bool {
	return slices.ContainsFunc(n.failovers, func(failover Alert) bool { return failover.isCausedBy(fault) })
}

// pendingEvents returns the queued events that are due. A failover gets the cause and the advice of its alarm.
func (n *Notifier) pendingEvents(now time.Time) []Alert {
	var pending []Alert
	var leaders map[string]string
	for _, a := range n.queue {
		if a.Name == control.EventFailover && a.AffectedNode != "" {
			if now.Sub(a.Began) < diagnosisTime && !a.Began.After(now) {
				continue
			}
			if leaders == nil {
				leaders = n.leadingAlarms()
			}
			n.explainFailover(&a, leaders)
		}
		pending = append(pending, a)
	}
	return pending
}

// explainFailover adds what the alarms know about the node that has failed. It prefers an alarm that follows from no other.
func (n *Notifier) explainFailover(failover *Alert, leaders map[string]string) {
	var best *trackedAlarm
	for _, id := range slices.Sorted(maps.Keys(n.alarms)) {
		fault := n.alarms[id]
		if fault.isFiring() && failover.isCausedBy(fault) && (best == nil || (leaders[best.ID] != "" && leaders[id] == "")) {
			best = fault
		}
	}
	if best == nil {
		return
	}
	failover.Cause = best.Cause
	failover.Advice = best.Advice
	if best.Service == "" { // The failover has the evidence about its own service already.
		failover.Detail += "; " + best.Name + " " + best.Subject + ": " + best.Detail
	}
}
