package report

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/failover/delivery"
	"rhid/services"
)

// awaitFailover leaves out the critical alarms of the first AlarmAfter (3 s) after a proxy has closed its listener, if another node
// can serve. A graceful stop looks like that, and the probes may notice it just before the health check does. The failover
// ends such an outage, so nobody has to act. Only watch_exit shows that the listener belongs to a proxy which a health check follows.
func (s *Snapshot) awaitFailover(r *Service, alarms []control.Alarm) []control.Alarm {
	if len(alarms) == 0 || !slices.ContainsFunc(s.Model.Config.Leaves(r.Model.Conf), config.Leaf.WatchesExit) {
		return alarms
	}
	all := s.reports(r).Live
	canServe := func(w delivery.Witness) bool { return w.State.Fitness >= services.Trial && !hasClosedListener(w) }
	if !slices.ContainsFunc(all, canServe) {
		return alarms
	}
	isClosed := slices.ContainsFunc(all, hasClosedListener)
	// After the move, vip-unreachable has no cause, and lasts only until the next node's probes have passed.
	hasMoved := !slices.ContainsFunc(all, func(w delivery.Witness) bool { return slices.ContainsFunc(w.State.Paths, isUnreachable) })
	return slices.DeleteFunc(alarms, func(a control.Alarm) bool {
		switch {
		case s.Now.Sub(a.Since) >= AlarmAfter:
			return false
		case a.Code == control.AlarmUnreachable:
			return a.Cause == alarm.CauseNoListener || isClosed || (hasMoved && a.Cause == "")
		default:
			return a.Code == control.AlarmClientsFailing && a.Cause == alarm.CauseNoListener
		}
	})
}

func hasClosedListener(w delivery.Witness) bool {
	isClosed := func(check cluster.SpotCheck) bool { return check.Symptom == cluster.SymptomNoListener }
	return len(w.State.NoListener) > 0 || slices.ContainsFunc(w.State.SpotChecks, isClosed)
}
