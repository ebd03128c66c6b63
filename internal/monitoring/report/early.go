package report

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// Early returns an alarm for each lost or failed node of the status that has none yet. An alarm waits, so that a brief fault
// notifies nobody. The status page shows such a node at once, and so must its headline.
func Early(s *Snapshot, st *control.Status) (alarms []control.Alarm) {
	for i := 0; s.View != nil && i < len(s.View.Nodes); i++ {
		if n := &s.View.Nodes[i]; n.Liveness == cluster.Dead && s.mayBeLineGap(n) {
			alarms = append(alarms, s.deadNodeAlarm(n))
		}
	}
	hasAlarm := map[[2]string]bool{}
	for i := range st.Alarms {
		a := &st.Alarms[i]
		hasAlarm[[2]string{a.Service, a.AffectedNode}] = true
	}
	for i := range s.Services {
		r := &s.Services[i]
		for j := range r.Plan.Candidates {
			c := &r.Plan.Candidates[j]
			isFailed := c.Alive && st.Services[i].Roles[c.Node] == control.RoleFailed
			if isFailed && !failsByPlan(r, c) && !hasAlarm[[2]string{r.Model.Name, c.Node}] {
				alarms = append(alarms, s.earlyFailure(r, c))
			}
		}
	}
	s.blameProxies(alarms)
	return alarms
}

// failsByPlan reports whether an operator or the configuration wants a node to be unable to serve.
func failsByPlan(r *Service, c *services.Candidate) bool {
	planned := []services.Code{services.CodeMaintenance, services.CodeStopping, services.CodeNotInOrder, services.CodeColocated}
	passes := func(other services.Candidate) bool { return other.Alive && other.Fitness > services.Out }
	isReplica := r.Model.Conf.Exclusive && c.Reason.Code == services.CodeCheckDown && slices.ContainsFunc(r.Plan.Candidates, passes)
	return isReplica || c.IsDrained() || slices.Contains(planned, c.Reason.Code)
}

func (s *Snapshot) earlyFailure(r *Service, c *services.Candidate) control.Alarm {
	a := alarmAt(r, c.Node, control.AlarmCannotServe, s.Now, c.Reason.Evidence)
	a.Drill = c.Reason.Code == services.CodeDrill
	for _, fault := range r.Redundancy.Faults {
		if fault.Node == c.Node {
			a.Since = fault.Since
		}
	}
	return a
}
