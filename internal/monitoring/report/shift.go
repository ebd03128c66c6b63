package report

import "rhid/internal/api/control"

func shiftAlarms(r *Service) []control.Alarm {
	if r.Plan.Shift == nil || r.Plan.Shift.Unshared == "" {
		return nil
	}
	detail := r.Plan.Shift.Unshared + "; they need both routes, weighted multipath and a hash that includes ports"
	return []control.Alarm{r.Alarm(control.AlarmNotShared, r.Unshared, detail)}
}
