package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

const (
	firingLifetime = 365 * 24 * time.Hour // an outage must not resolve because every node is down
	resendInterval = time.Minute          // Alertmanager forgets its alerts when it restarts

	// Alertmanager ignores an end time that lies in the future by its own clock, and keeps the earlier end time,
	// which is a year ahead. So a resolved alert is repeated, for as long as Prometheus repeats its resolved
	// alerts.
	resolvedRetention = 15 * time.Minute

	// followerLag is how much later another node's journal may show the end of the same fault.
	followerLag = 5 * time.Second
)

// trackedAlarm merges the reports of one alarm by several nodes.
type trackedAlarm struct {
	Alert
	raisedBy  map[string]*control.Event // each node's latest report
	changedAt time.Time                 // when this node saw the alarm begin, end or change its cause
	dueAt     time.Time                 // when its beginning may be sent
	lastSent  time.Time                 // by this node

	notifiedCause alarm.Cause // whose advice the receiver has
	updatedAt     time.Time   // when this node last sent new advice
}

func (a *trackedAlarm) clear(node string, at time.Time) {
	if a.raisedBy[node] == nil {
		return
	}
	if at.After(a.Ends) { // never before Began, whatever the nodes' clocks say
		a.Ends = at
	}
	a.changedAt = time.Now()
	delete(a.raisedBy, node)
}

// trackAlarms applies a journal event of any node.
func (n *Notifier) trackAlarms(e *control.Event) {
	nodeLost := e.Kind == "node" && (e.What == "dead" || e.What == "left")
	switch {
	case nodeLost && e.Subject != n.Self:
		n.forgetNode(e.Subject, e.Time)
	case e.Kind == "daemon" && e.What == control.Started:
		n.forgetNode(e.Node, e.Time)
	case e.Kind == "alarm":
		n.updateAlarm(e)
	case e.Kind == "notice" && e.Subject == n.conf.Name:
		n.setNotified(e.Detail, e.What, e.Time)
		if a := n.alarms[e.Detail]; a != nil && e.Alarm != nil {
			a.notifiedCause = e.Alarm.Cause
		}
	case e.Kind == "service":
		n.updateAnnouncers(e)
	case e.Kind == control.EventFailover:
		n.trackFailover(e)
	}
}

func (n *Notifier) updateAlarm(e *control.Event) {
	id := alertID(e)
	a := n.alarms[id]
	if a == nil {
		a = &trackedAlarm{Alert: n.newAlert(e), raisedBy: map[string]*control.Event{}}
		n.alarms[id] = a
	}
	if e.What != stateFiring {
		a.clear(e.Node, e.Time)
		a.ServiceStateAtEnd = e.ServiceState
		return
	}
	if len(a.raisedBy) == 0 {
		a.Alert = n.newAlert(e)
		a.changedAt = time.Now()
		a.dueAt = settledAt(e)
	}
	if a.event.Alarm == nil { // the first report is a stored record of an older release
		a.event.Alarm = e.Alarm
	}
	a.raisedBy[e.Node] = new(*e)
	n.followCause(a)
}

func (n *Notifier) updateAnnouncers(e *control.Event) {
	switch {
	case e.What == "announce" && e.Rank == 0:
		if n.announcers[e.Service] == nil {
			n.announcers[e.Service] = map[string]bool{}
		}
		n.announcers[e.Service][e.Node] = true
	case e.What == "announce", e.What == "hold", e.What == "withdraw":
		delete(n.announcers[e.Service], e.Node)
	}
}

// forgetNode clears a lost node's reports of cluster-wide alarms, and removes it from the announcers. The node
// raises those alarms again when it returns. It may not have sent its failovers, so these stand for no alarm any more.
func (n *Notifier) forgetNode(node string, at time.Time) {
	for _, a := range n.alarms {
		if isSameOnAllNodes(&a.event) {
			a.clear(node, at)
		}
	}
	for _, nodes := range n.announcers {
		delete(nodes, node)
	}
	n.failovers = slices.DeleteFunc(n.failovers, func(a Alert) bool { return a.Host == node })
}

// resendsAlarms reports whether the receiver needs the state of each alarm every resendInterval.
func (n *Notifier) resendsAlarms() bool {
	return n.conf.Webhook != nil && n.conf.Webhook.Format == "alertmanager"
}

// pruneAlarms discards resolved alarms that need no further delivery.
func (n *Notifier) pruneAlarms() {
	n.failovers = slices.DeleteFunc(n.failovers, func(a Alert) bool { return !time.Now().Before(a.Ends) })
	maps.DeleteFunc(n.resolvedAt, func(_ string, at time.Time) bool { return !n.resendsAlarms() || time.Since(at) >= resolvedRetention })
	maps.DeleteFunc(n.alarms, func(id string, a *trackedAlarm) bool {
		return len(a.raisedBy) == 0 && !n.notified[id] && n.resolvedAt[id].IsZero()
	})
}

// pendingAlarms returns the alarms that are due, oldest first.
func (n *Notifier) pendingAlarms(now time.Time) []Alert {
	if !n.IsSender() {
		return nil
	}
	var pending []Alert
	leaders := n.leadingAlarms()
	pagedAs := n.pagedAs(leaders)
	for id, a := range n.alarms {
		firing := a.isFiring()
		isToldOtherwise := leaders[id] != "" || pagedAs[id] != ""
		if firing && !n.notified[id] && (isToldOtherwise || now.Before(n.dueAt(a)) || n.isToldByFailover(a)) {
			continue
		}
		if n.awaitsEndOfOutage(a) {
			continue
		}
		if pagedAs[leaders[id]] == id {
			a = a.withAdviceOf(n.alarms[leaders[id]])
		}
		changed := firing != n.notified[id]
		resendDue := n.resendsAlarms() && now.Sub(a.lastSent) >= resendInterval
		updated := firing && !changed && a.isUpdateDue(now)
		due := changed || resendDue || updated
		if !due || !n.matchesFilters(&a.Alert) {
			continue
		}
		alert := a.Alert
		if firing {
			alert.State = stateFiring
			alert.Updated = updated
			alert.ServiceStateAtEnd = ""
			alert.Ends = now.Add(firingLifetime)
		} else {
			alert.State = stateResolved
			alert.Active = slices.Sorted(maps.Keys(n.announcers[a.Service]))
		}
		pending = append(pending, alert)
	}
	slices.SortFunc(pending, func(a, b Alert) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID)) })
	return n.withoutEarlyWarnings(n.withOnePageForLostSite(pending), now)
}

// holdFollowers keeps the warnings that follow from another alarm back for followerLag more. When a fault is repaired,
// the end of its alarm may arrive before the ends of its consequences, which would otherwise be sent as new faults.
func (n *Notifier) holdFollowers(now time.Time) {
	for id := range n.leadingAlarms() {
		if a := n.alarms[id]; !a.isOutage() && a.dueAt.Before(now.Add(followerLag)) {
			a.dueAt = now.Add(followerLag)
		}
	}
}

// withoutEarlyWarnings holds back a node's warning for one batch interval, so that the same warning of other nodes,
// whose journals arrive a little later, shares its line. A critical alarm does not wait for that.
func (n *Notifier) withoutEarlyWarnings(pending []Alert, now time.Time) []Alert {
	if !n.readsLines() || len(n.Sites) < 2 {
		return pending
	}
	dueCodes := map[string]bool{}
	for i := range pending {
		a := &pending[i]
		if a.Severity == control.Critical || a.Host == "" || now.Sub(n.alarms[a.ID].changedAt) >= n.conf.Every {
			dueCodes[a.Name] = true
		}
	}
	return slices.DeleteFunc(pending, func(a Alert) bool { return !dueCodes[a.Name] })
}

// leadingAlarms maps the ID of each firing alarm that is only a consequence of another to the ID of that other alarm.
// Only the alarms that this receiver gets count.
func (n *Notifier) leadingAlarms() map[string]string {
	var ids []string
	var firing []control.Alarm
	for _, id := range slices.Sorted(maps.Keys(n.alarms)) {
		if a := n.alarms[id]; len(a.raisedBy) > 0 && n.matchesFilters(&a.Alert) {
			ids = append(ids, id)
			firing = append(firing, n.restoreAlarm(a))
		}
	}
	control.LinkAlarms(firing, n.Self)
	alertIDs := map[string]string{}
	for i := range firing {
		if firing[i].Follows == "" {
			alertIDs[firing[i].ID()] = ids[i]
		}
	}
	leaders := map[string]string{}
	for i := range firing {
		if leader := alertIDs[firing[i].Follows]; leader != "" {
			leaders[ids[i]] = leader
		}
	}
	return leaders
}

// restoreAlarm returns an alarm as its event records it.
//
// A stored record of an older release does not say which nodes a service lacks, so any dead node may explain its shortage.
// That holds only until a node reports the same alarm again.
func (n *Notifier) restoreAlarm(a *trackedAlarm) control.Alarm {
	restored := a.event.AsAlarm()
	restored.Node = a.Host
	isShortage := restored.Code == control.AlarmNoStandby || restored.Code == control.AlarmFewHolders
	if isShortage && a.event.Alarm == nil {
		restored.InvolvedNodes = slices.Collect(maps.Keys(n.Sites))
	}
	return restored
}

// recordNotified journals a delivered change of state or of advice, for the next elected sender.
func (n *Notifier) recordNotified(a *Alert) {
	tracked := n.alarms[a.ID]
	tracked.lastSent = time.Now()
	if a.Updated {
		tracked.updatedAt = time.Now()
	} else if repeated := (a.State == stateFiring) == n.notified[a.ID]; repeated {
		return
	}
	tracked.notifiedCause = a.Cause
	n.setNotified(a.ID, a.State, time.Now())
	n.Journal.Add(control.Event{
		Time: time.Now(), Kind: "notice", Subject: n.conf.Name, Service: a.Service, What: a.State, Code: a.Name, Detail: a.ID,
		Alarm: &control.AlarmFields{Cause: tracked.notifiedCause},
	})
}

func (n *Notifier) setNotified(id, state string, at time.Time) {
	if state == stateFiring {
		n.notified[id] = true
		delete(n.resolvedAt, id)
	} else {
		delete(n.notified, id)
		n.resolvedAt[id] = at
	}
}
