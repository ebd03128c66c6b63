package report

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/sys/times"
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

// withNoActiveServers adds the alarm clients-failing while no node has an active server, unless the service has that alarm already.
func withNoActiveServers(r *Service, alarms []control.Alarm) []control.Alarm {
	const detail = "no node has an active server, so every client goes to a backup server"
	if r.NoActiveServersSince.IsZero() {
		return alarms
	}
	a := r.Alarm(control.AlarmClientsFailing, r.NoActiveServersSince, detail)
	a.Cause = alarm.CauseNoActiveServers
	if slices.ContainsFunc(alarms, func(other control.Alarm) bool { return other.Code == a.Code && other.What == a.What }) {
		return alarms
	}
	return append(alarms, a)
}

// lostClientsAlarm returns the warning that a service's proxy has given clients up, if it has.
func (s *Snapshot) lostClientsAlarm(r *Service) (a control.Alarm, found bool) {
	for _, id := range r.Model.Members {
		if servers := s.Servers[id]; servers != nil && servers.Warning != "" && len(r.BehindProxy.Failures) == 0 {
			a = r.Alarm(control.AlarmDegraded, servers.WarningSince, "check "+id+": "+servers.Warning)
			a.Cause = alarm.CauseClientsLost
			return a, true
		}
	}
	return a, false
}

// failsBehindProxySince returns when the first of the clients that now fail behind a proxy did so, or zero.
func (s *Snapshot) failsBehindProxySince(r *Service) (earliest time.Time) {
	if !r.BehindProxy.GoesOn() {
		return earliest
	}
	for _, w := range s.reports(r).Live {
		if since, fails := w.State.FailsBehindProxy(); fails {
			earliest = times.MinNonZero(earliest, since)
		}
	}
	return times.MinNonZero(earliest, r.BehindProxy.Since) // The sender's clock may be ahead.
}
