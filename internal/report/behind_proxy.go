package report

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// withFailuresBehindProxy adds the alarm clients-failing while a proxy has failed to connect its clients for long. If that alarm is raised
// for the whole service anyway, it gets this cause, which names what to repair.
func withFailuresBehindProxy(r *Service, alarms []control.Alarm) []control.Alarm {
	behind := &r.BehindProxy
	if len(behind.Failures) == 0 {
		return alarms
	}
	a := r.Alarm(control.AlarmClientsFailing, behind.Since, "")
	var details []string
	for _, failure := range behind.Failures {
		details = append(details, failure.String())
	}
	a.Detail = "at " + behind.Node + ", " + strings.Join(details, "; and ")
	a.Cause = alarm.Cause(behind.Failures[0].Cause)
	if at := slices.IndexFunc(alarms, func(other control.Alarm) bool { return other.Code == a.Code && other.What == a.What }); at >= 0 {
		alarms[at].Cause = a.Cause
		alarms[at].Detail = a.Detail + "; " + alarms[at].Detail
		return alarms
	}
	if !behind.Lasts {
		return alarms
	}
	return append(alarms, a)
}

// failsBehindProxySince returns when the first of the clients that now fail behind a proxy did so, or zero.
func (s *Snapshot) failsBehindProxySince(r *Service) (earliest time.Time) {
	if !r.BehindProxy.GoesOn() {
		return earliest
	}
	for _, w := range s.reports(r).Live {
		if since, fails := w.State.FailsBehindProxy(); fails {
			earliest = timing.Earliest(earliest, since)
		}
	}
	return timing.Earliest(earliest, r.BehindProxy.Since) // The sender's clock may be ahead.
}
