package report

import (
	"fmt"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

func redundancyAlarms(r *Service, now time.Time) []control.Alarm {
	var alarms []control.Alarm
	var failed []string
	for _, fault := range r.Redundancy.Faults {
		if !fault.Confirmed(now) {
			continue
		}
		failed = append(failed, fmt.Sprintf("%s (%s)", fault.Node, fault.Reason.Code))
		if fault.CannotServe {
			alarm := r.Alarm(control.AlarmCannotServe, fault.Since, fault.Reason.Evidence)
			alarm.What += "@" + fault.Node
			alarm.Drill = fault.Reason.Code == services.CodeDrill
			alarms = append(alarms, alarm)
		}
	}
	if lost := r.Redundancy.LostSince; failed != nil && !lost.IsZero() && now.Sub(lost) >= AlarmAfter {
		alarm := r.Alarm(control.AlarmNoStandby, lost, "no node is left to take over: "+strings.Join(failed, ", "))
		alarm.Drill = !r.Redundancy.HasRealFault()
		alarms = append(alarms, alarm)
	}
	return alarms
}
