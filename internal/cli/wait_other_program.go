package cli

import (
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// This file finds out whether keepalived or the like obstructs a command. The routes do not show that: they are settled while a fail-back
// waits for that program, and a host that has the VIP as an address gets clients without any route.

// otherPrograms describes each affected service whose VIP another program has. Those for which the command cannot have its effect are in
// obstructed too.
func (w *waiter) otherPrograms() (all, obstructed []string) {
	for i := range w.affected {
		s := &w.affected[i]
		found := slices.IndexFunc(w.status.Alarms, func(a control.Alarm) bool {
			return a.Cause == alarm.CauseOtherProgram && a.Service == s.Name
		})
		if found < 0 {
			continue
		}
		a := &w.status.Alarms[found]
		all = append(all, s.Name+": "+a.Detail)
		if w.isObstructed(s, a.AffectedNode) {
			obstructed = append(obstructed, s.Name+": "+a.Detail)
		}
	}
	return all, obstructed
}

// isObstructed reports whether the command cannot have its effect on a service whose VIP another program has. The owner is the node on
// that program's host, or "".
func (w *waiter) isObstructed(s *control.Service, owner string) bool {
	subject := newScope(&w.status, w.subject)
	if w.drain {
		return subject.hasService(s.Name) && subject.hasNode(owner)
	}
	place := slices.Index(s.Election.Candidates, owner)
	if (!w.undrain && !w.failback) || place < 0 || !slices.Contains(s.Election.Elected, owner) {
		return false
	}
	return slices.ContainsFunc(s.Election.Candidates[:place], func(node string) bool {
		_, returns := s.Election.Returning[node]
		return subject.hasNode(node) && s.Roles[node] != control.RoleDrained && !returns && !slices.Contains(s.Election.Elected, node)
	})
}
