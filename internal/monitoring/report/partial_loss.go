package report

import (
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/flowloss"
)

// withPartialLoss adds the alarm clients-failing while a share of the new connections has failed for long, unless it is raised anyway.
func withPartialLoss(r *Service, alarms []control.Alarm) []control.Alarm {
	loss := &r.PartialLoss
	if !loss.Lasts || slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmClientsFailing }) {
		return alarms
	}
	a := r.Alarm(control.AlarmClientsFailing, loss.Since, loss.String())
	if loss.Place.SinglesOutServer() {
		a = alarmAt(r, loss.Node, a.Code, a.Since, a.Detail)
	}
	a.Cause = delivery.CauseOf(loss.Place)
	a.Ports = []int{int(loss.Port)}
	return append(alarms, a)
}

// losesSomeFlows reports whether a survey explains the service's lost probes, so that no filter need be suspected.
func (s *Snapshot) losesSomeFlows(r *Service) bool {
	for n := range s.liveNodes {
		for _, path := range n.Service(r.Model.Name).Paths {
			if path.Survey.IsLossy() && path.Survey.LostPercent < 100 {
				return true
			}
		}
	}
	return r.PartialLoss.Place != flowloss.Nowhere
}

// blameConntrack names the conntrack table as the cause, where clients or health checks fail at a node whose table is full.
func (s *Snapshot) blameConntrack(alarms []control.Alarm) {
	codes := []string{control.AlarmClientsFailing, control.AlarmUnreachable, control.AlarmSteppedDown, control.AlarmCannotServe}
	for i := range alarms {
		a := &alarms[i]
		if !slices.Contains(codes, a.Code) || a.Cause == alarm.CauseConntrackFull || a.Cause == alarm.CauseProxyDown {
			continue
		}
		for n := range s.liveNodes {
			state := n.Service(a.Service)
			if state.ConntrackFull && (n.Name == a.AffectedNode || (a.AffectedNode == "" && state.Announcing)) {
				a.Cause = alarm.CauseConntrackFull
				a.Detail += "; the conntrack table of " + n.Name + " is full now"
				break
			}
		}
	}
}
