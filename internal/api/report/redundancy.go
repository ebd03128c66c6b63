package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// Redundancy is how many nodes could take a service over, and why the others cannot.
type Redundancy struct {
	Standbys         int       // nodes that can serve and are not elected
	StandbysExpected int       // how many there would be without Faults
	LostSince        time.Time // zero unless the service is up and Faults have left it no standby
	Faults           []Fault
}

// Fault is a node that is unavailable for a service although no operator asked for that.
type Fault struct {
	Node        string
	Reason      services.Reason
	CannotServe bool // false if the node is dead or the network does not use its route
	Since       time.Time
	QuietUntil  time.Time // the end of the node's start-up
}

// Confirmed reports that the fault has outlasted its grace period.
func (f *Fault) Confirmed(now time.Time) bool {
	return now.Sub(f.Since) >= AlarmAfter && !now.Before(f.QuietUntil)
}

// HasRealFault reports whether any fault is not simulated by a drill.
func (r *Redundancy) HasRealFault() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Reason.Code != services.CodeDrill })
}

func redundancyAlarms(r *Service, now time.Time) []control.Alarm {
	var alarms []control.Alarm
	var failed []string
	for _, fault := range r.Redundancy.Faults {
		if !fault.Confirmed(now) {
			continue
		}
		failed = append(failed, fmt.Sprintf("%s (%s)", fault.Node, fault.Reason.Code))
		if fault.CannotServe {
			alarm := r.alarm(control.AlarmCannotServe, fault.Since, fault.Reason.Evidence)
			alarm.What += "@" + fault.Node
			alarm.Drill = fault.Reason.Code == services.CodeDrill
			alarms = append(alarms, alarm)
		}
	}
	if lost := r.Redundancy.LostSince; failed != nil && !lost.IsZero() && now.Sub(lost) >= AlarmAfter {
		alarm := r.alarm(control.AlarmNoStandby, lost, "no node is left to take over: "+strings.Join(failed, ", "))
		alarm.Drill = !r.Redundancy.HasRealFault()
		alarms = append(alarms, alarm)
	}
	return alarms
}
