package report

import (
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// awaitFailover leaves out clients-failing and vip-unreachable for their first AlarmAfter (3 s), if the service has watch_exit.
// Its proxy may be stopping gracefully, which the probes can notice just before the health check does. The failover ends
// that outage, so nobody has to act. The alarm's cause cannot decide, because the missing listener is reported a moment later.
func (s *Snapshot) awaitFailover(r *Service, alarms []control.Alarm) []control.Alarm {
	isEarly := func(a control.Alarm) bool {
		isOutage := a.Code == control.AlarmClientsFailing || a.Code == control.AlarmUnreachable
		return isOutage && s.Now.Sub(a.Since) < AlarmAfter
	}
	if slices.ContainsFunc(alarms, isEarly) && slices.ContainsFunc(s.Model.Config.Leaves(r.Model.Conf), config.Leaf.WatchesExit) {
		return slices.DeleteFunc(alarms, isEarly)
	}
	return alarms
}
