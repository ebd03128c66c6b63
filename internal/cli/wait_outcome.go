package cli

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// This file finds out whether a command has had its effect. Settled routes do not show that: after a move that was
// undone, they are settled too.

// failbackGrace lets a fail-back reach the other nodes. Until then, a service looks as if it had nowhere to return to.
const failbackGrace = time.Second

// earlier returns a service as it was before the command, or nil for a new one.
func (w *waiter) earlier(name string) *control.Service {
	if w.beforeByName == nil {
		w.beforeByName = make(map[string]*control.Service, len(w.before.Services))
		for i := range w.before.Services {
			w.beforeByName[w.before.Services[i].Name] = &w.before.Services[i]
		}
	}
	return w.beforeByName[name]
}

func (w *waiter) hasMoved(s *control.Service) bool {
	before := w.earlier(s.Name)
	return before == nil || holderNames(before.Holders) != holderNames(s.Holders)
}

// failingServices lists the failures that the command answers for. An outage that it has nothing to do with must not
// hold up maintenance: a drain answers only for the services that it has moved, and no command answers for an earlier
// failure of a service that it neither names nor moves.
func (w *waiter) failingServices() (failing []string) {
	named := w.target != "" || services.ParseSubject(w.subject).NamesServices()
	for i := range w.affected {
		s := &w.affected[i]
		failure := describeFailure(s)
		if failure == "" {
			continue
		}
		if w.hasMoved(s) || (!w.drain && (named || w.earlier(s.Name).Failures() == nil)) {
			failing = append(failing, failure)
		}
	}
	return failing
}

// stepDowns returns the alarms about the nodes that have stepped down, by their IDs.
func stepDowns(s *control.Status) map[string]*control.Alarm {
	byID := map[string]*control.Alarm{}
	for i := range s.Alarms {
		if a := &s.Alarms[i]; a.Code == control.AlarmSteppedDown {
			byID[a.ID()] = a
		}
	}
	return byID
}

// followStepDowns compares the nodes that have stepped down with those before the command. A node that has stepped down
// since then was given a service and has failed, which goes into w.undone. The result lists the earlier step-downs that
// a fail-back has yet to end.
func (w *waiter) followStepDowns() (pending []string) {
	if w.oldStepDowns == nil {
		w.oldStepDowns = stepDowns(w.before)
	}
	current := stepDowns(&w.status)
	for id := range w.oldStepDowns {
		if current[id] == nil {
			delete(w.oldStepDowns, id) // if it appears again, it is new
		}
	}
	w.undone = nil
	steppedDownBefore := stepDowns(w.before)
	subject := newScope(&w.status, w.subject)
	for id, a := range current {
		i := slices.IndexFunc(w.affected, func(s control.Service) bool { return s.Name == a.Service })
		if i < 0 || !subject.hasNode(a.AffectedNode) {
			continue
		}
		isNew := w.oldStepDowns[id] == nil
		wasActive := steppedDownBefore[id] == nil && w.wasKeeping(a.Service, a.AffectedNode)
		switch {
		case isNew && !wasActive && w.target == "": // a switch has targetRefusal, which accepts any node of a site
			w.undone = append(w.undone, fmt.Sprintf("%s: the move to %s has failed: %s", a.Service, a.AffectedNode, a.Detail))
		case !isNew && w.failback && w.affected[i].Roles[a.AffectedNode] != control.RoleDrained:
			pending = append(pending, a.Service+": "+a.Detail)
		}
	}
	slices.Sort(w.undone)
	slices.Sort(pending)
	return pending
}

// wasKeeping reports whether a node announced a service before the command, and was not handing it over.
func (w *waiter) wasKeeping(service, node string) bool {
	before := w.earlier(service)
	handsOver := func(h control.Handover) bool { return h.Node == node }
	return before != nil && announces(before, node) && !slices.ContainsFunc(before.Handovers, handsOver)
}

// grace returns how long to wait, once the routes have settled, for news that would change the result.
func (w *waiter) grace() (longest time.Duration) {
	for i := range w.affected {
		s := &w.affected[i]
		longest = max(longest, evidenceGrace(s, w.earlier(s.Name), &w.status))
	}
	return longest
}
