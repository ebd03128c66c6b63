package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/services"
)

func redundancyAlarms(r *Service, now time.Time) []control.Alarm {
	var alarms []control.Alarm
	var failed, failedNodes []string
	for _, fault := range r.Redundancy.Faults {
		if !fault.Confirmed(now) {
			continue
		}
		failed = append(failed, fmt.Sprintf("%s (%s)", fault.Node, fault.Reason.Code))
		failedNodes = append(failedNodes, fault.Node)
		if fault.CannotServe {
			alarm := alarmAt(r, fault.Node, control.AlarmCannotServe, fault.Since, fault.Reason.Evidence)
			alarm.Drill = fault.Reason.Code == services.CodeDrill
			alarms = append(alarms, alarm)
		}
	}
	if failed != nil && keepsFailedRoute(r) && !mayBeServedByUnheardNode(r) {
		alarm := r.Alarm(control.AlarmAllDown, lastFault(r), "its route is kept, but no node can serve it: "+strings.Join(failed, ", "))
		alarm.Drill = !r.Redundancy.HasRealFault()
		alarms = append(alarms, alarm)
	}
	if lost := r.Redundancy.LostSince; failed != nil && !lost.IsZero() && now.Sub(lost) >= AlarmAfter {
		alarm := r.Alarm(control.AlarmNoStandby, lost, "no node is left to take over: "+strings.Join(failed, ", "))
		alarm.InvolvedNodes = failedNodes
		alarm.Drill = !r.Redundancy.HasRealFault()
		alarms = append(alarms, alarm)
	}
	return alarms
}

// keepsFailedRoute reports whether no node can serve the service while one still announces it, because of
// all_down: keep or max_withdrawals. The alarm no-holder misses such an outage.
func keepsFailedRoute(r *Service) bool {
	mayServe := func(c services.Candidate) bool { return c.Usable() && c.Reason.Code != services.CodeNoRouter }
	keeps := func(c services.Candidate) bool { return c.Holds && !c.Usable() }
	return r.Plan.Wanted > 0 && !slices.ContainsFunc(r.Plan.Candidates, mayServe) && slices.ContainsFunc(r.Plan.Candidates, keeps)
}

// mayBeServedByUnheardNode reports whether the service seems to answer from a node that gossip does not reach,
// as in a partition. The simulator's script kept-route-in-partition shows the case.
func mayBeServedByUnheardNode(r *Service) bool {
	return !r.FilteredSince.IsZero() && unheardNodes(r) != nil
}

func unheardNodes(r *Service) (names []string) {
	for i := range r.Plan.Candidates {
		if c := &r.Plan.Candidates[i]; !c.Alive {
			names = append(names, c.Node)
		}
	}
	return names
}

func lastFault(r *Service) time.Time {
	return slices.MaxFunc(r.Redundancy.Faults, func(a, b status.Fault) int { return a.Since.Compare(b.Since) }).Since
}
