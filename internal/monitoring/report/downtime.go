package report

import (
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// keepsFailing describes brief outages that have added up.
const keepsFailing = "it fails for a few seconds again and again"

// withDowntime adds clients-failing for each service whose downtime exceeds its budget. It must come after everything that leaves an alarm
// out, so that nothing can silence this page.
//
// An outage that lasts needs no second alarm, if it has one. The alarms of brief outages come and go, so they never replace this one.
func (s *Snapshot) withDowntime(alarms []control.Alarm) []control.Alarm {
	for i := range s.Services {
		r := &s.Services[i]
		if r.Downtime.OverBudgetSince.IsZero() || s.isCutOff() || s.Shadow != nil {
			continue
		}
		a := r.Alarm(control.AlarmClientsFailing, r.Downtime.OverBudgetSince, keepsFailing)
		isOutage := func(other control.Alarm) bool { return other.Service == a.Service && alarm.IsOutage(other.Code) }
		isSame := func(other control.Alarm) bool { return other.ID() == a.ID() }
		switch {
		case r.Downtime.Recurs() && !slices.ContainsFunc(alarms, isSame):
			a.Cause = alarm.CauseFlapping
		case slices.ContainsFunc(alarms, isOutage):
			continue
		default:
			state := s.Assess(r)
			if !state.Delivery.Fails() {
				state.Summary = "clients have not been served for several seconds"
			}
			a.Detail = state.Summary
		}
		alarms = append(alarms, a)
	}
	return alarms
}
