package report

import (
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
)

func shiftAlarms(r *Service) []control.Alarm {
	if r.Plan.Shift == nil || r.Plan.Shift.Unshared == "" {
		return nil
	}
	detail := r.Plan.Shift.Unshared + "; they need both routes, weighted multipath and a hash that includes ports"
	return []control.Alarm{r.Alarm(control.AlarmNotShared, r.Unshared, detail)}
}

// addSchedule copies the goal and pace of a shift.
func addSchedule(to *control.Intent, from cluster.Intent) {
	if s := from.Schedule; from.Kind == control.KindShift {
		to.Percent, to.Step, to.Every = &s.Percent, s.Step, checks.Millis(s.Every)
	}
}
