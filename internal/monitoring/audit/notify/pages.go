package notify

import (
	"maps"
	"slices"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
)

// This file decides when an outage pages. A page means that a person must act now, so rhid first gets time to end the outage
// itself, and one fault pages once.

const (
	// settleTime is how long after its onset a fault is left to a failover. It covers the move, and the time in which the end of
	// the alarms reaches the sender through the journals. An outage that lasts still pages within 15 s.
	settleTime = 8 * time.Second
	// outageGap is the longest pause between the alarms of one outage. They change while one node after another is tried.
	outageGap = 3 * time.Second
	// maxNamedServices limits the list of services in one page.
	maxNamedServices = 20
)

// outage is a time in which a service has had some critical alarm.
type outage struct {
	dueAt  time.Time // when it pages
	seenAt time.Time // when one of its alarms was last firing
}

// settledAt returns when the fault of an alarm's event has had its settleTime, by this node's clock.
// An event without an onset does not wait.
func settledAt(e *control.Event) time.Time {
	if e.Onset.IsZero() {
		return time.Now()
	}
	age := min(max(e.Time.Sub(e.Onset), 0), settleTime)
	return time.Now().Add(settleTime - age)
}

func (a *trackedAlarm) isFiring() bool { return len(a.raisedBy) > 0 }

func (a *trackedAlarm) isOutage() bool { return alarm.IsOutage(a.Name) && !a.Drill }

// trackOutages gives the critical alarms of a service one common time at which they are due.
func (n *Notifier) trackOutages(now time.Time) {
	maps.DeleteFunc(n.outages, func(_ string, o outage) bool { return now.Sub(o.seenAt) > outageGap })
	for _, a := range n.alarms {
		if !a.isFiring() || !a.isOutage() {
			continue
		}
		o, known := n.outages[a.Service]
		if !known || a.dueAt.Before(o.dueAt) {
			o.dueAt = a.dueAt
		}
		o.seenAt = now
		n.outages[a.Service] = o
	}
	n.endAlarmsTogether()
}

// awaitsEndOfOutage reports that an alarm has ended, while its outage may go on under another alarm. The receiver must not
// hear of the end yet.
func (n *Notifier) awaitsEndOfOutage(a *trackedAlarm) bool {
	_, lasts := n.outages[a.Service]
	return lasts && a.isOutage() && !a.isFiring()
}

// endAlarmsTogether gives the ended alarms of an outage the time and the service's state of the one that has ended last.
func (n *Notifier) endAlarmsTogether() {
	if len(n.outages) == 0 {
		return
	}
	last := map[string]*trackedAlarm{}
	for _, a := range n.alarms {
		if n.awaitsEndOfOutage(a) && (last[a.Service] == nil || a.Ends.After(last[a.Service].Ends)) {
			last[a.Service] = a
		}
	}
	for id, a := range n.alarms {
		if n.awaitsEndOfOutage(a) && n.notified[id] {
			a.Ends = last[a.Service].Ends
			a.ServiceStateAtEnd = last[a.Service].ServiceStateAtEnd
		}
	}
}

// dueAt returns when the beginning of an alarm may be sent.
func (n *Notifier) dueAt(a *trackedAlarm) time.Time {
	if o, known := n.outages[a.Service]; known && a.isOutage() {
		return o.dueAt
	}
	return a.dueAt
}

// mustYieldToPage reports that a batch without a page has to wait, because the pause after it would delay a page that is about to
// be due. No batch waits for longer than settleTime.
func (n *Notifier) mustYieldToPage(batch []Alert, now time.Time) bool {
	isPage := func(a Alert) bool {
		return a.Severity == control.Critical && a.State == stateFiring && !n.notified[a.ID]
	}
	isComing := false
	for _, a := range n.alarms {
		wait := n.dueAt(a).Sub(now)
		if a.isFiring() && a.isOutage() && wait > 0 && wait < n.conf.Every && n.matchesFilters(&a.Alert) {
			isComing = true
		}
	}
	if len(batch) == 0 || !isComing || slices.ContainsFunc(batch, isPage) {
		n.yieldingSince = time.Time{}
		return false
	}
	if n.yieldingSince.IsZero() {
		n.yieldingSince = now
	}
	return now.Sub(n.yieldingSince) < settleTime
}

// pagedAs maps each outage alarm that needs no page of its own to the alarm under which its fault has paged. That is so if a
// symptom has paged before its cause was known, and the service is no worse off than it was then.
func (n *Notifier) pagedAs(leaders map[string]string) map[string]string {
	paged := map[string]string{}
	for id, leaderID := range leaders {
		symptom := n.alarms[id]
		leader := n.alarms[leaderID]
		isWorse := leader.ServiceState == control.StateDown && symptom.ServiceState != control.StateDown
		if symptom.isOutage() && n.notified[id] && !n.notified[leaderID] && !isWorse {
			paged[leaderID] = id
		}
	}
	return paged
}

// withAdviceOf returns an alarm with the evidence and the advice of its cause, which is not sent itself.
func (a *trackedAlarm) withAdviceOf(leader *trackedAlarm) *trackedAlarm {
	merged := *a
	merged.Cause = leader.Cause
	merged.Detail = leader.Detail
	merged.Advice = leader.Advice
	merged.changedAt = leader.changedAt
	return &merged
}

func (a *Alert) isOutageOfLostSite() bool {
	return a.Severity == control.Critical && a.Cause == alarm.CauseSiteLost
}

// withOnePageForLostSite keeps one of the new pages that a lost site has caused, and names the services of the others in it.
// It keeps none while the receiver has such a page.
func (n *Notifier) withOnePageForLostSite(pending []Alert) []Alert {
	var services []string
	hasPaged := false
	for id, a := range n.alarms {
		if a.isFiring() && a.isOutageOfLostSite() && n.matchesFilters(&a.Alert) {
			services = append(services, a.Service)
			hasPaged = hasPaged || n.notified[id]
		}
	}
	slices.Sort(services)
	services = slices.Compact(services)
	var kept []Alert
	for _, a := range pending {
		if a.State == stateFiring && a.isOutageOfLostSite() && len(services) > 1 {
			if hasPaged && !n.notified[a.ID] {
				continue
			}
			hasPaged = true
			a.Detail = "the outage concerns " + prose.List(services, maxNamedServices) + "; " + a.Detail
		}
		kept = append(kept, a)
	}
	return kept
}
