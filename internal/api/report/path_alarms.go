package report

import (
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// pathAlarms derives a service's alarms from the path probes of all live nodes, so every node raises them.
func (s *Snapshot) pathAlarms(r *Service) []control.Alarm {
	if s.View == nil {
		return nil
	}
	var alarms []control.Alarm
	var unreachable []string
	backedUp := false
	for i := range s.View.Nodes {
		n := &s.View.Nodes[i]
		if n.Liveness != cluster.Alive {
			continue
		}
		state := n.Says(r.Model.Name)
		if at := slices.IndexFunc(state.Paths, func(p cluster.Path) bool { return p.Unreachable }); at >= 0 {
			unreachable = append(unreachable, fmt.Sprintf("%s from %s", state.Paths[at].VIP, n.Name))
		}
		switch {
		case state.Handover == cluster.HandoverBlocked:
			alarm := r.Alarm(control.AlarmHandoverBlocked, state.HandoverSince, n.Name+" keeps its route: "+state.HandoverDetail)
			alarm.What += "@" + n.Name
			alarms = append(alarms, alarm)
		case state.Backup && state.Handover != cluster.HandoverColdStartBackup && !backedUp:
			backedUp = true
			alarms = append(alarms, backupAlarm(r, n.Name, &state)...)
		}
	}
	if unreachable != nil {
		detail := "announced, but path probes reach no node: " + strings.Join(unreachable, ", ")
		alarms = append(alarms, r.Alarm(control.AlarmUnreachable, r.Unreachable, detail))
	}
	return alarms
}

// backupAlarm names the active node, whose route does not reach the backup's side of the network.
func backupAlarm(r *Service, backup string, state *cluster.ServiceState) []control.Alarm {
	active := slices.IndexFunc(r.Plan.Candidates, func(c services.Candidate) bool { return c.Chosen })
	if active < 0 || r.Remote || len(lostRoutes(r)) > 0 {
		return nil
	}
	alarm := r.Alarm(control.AlarmRouteGone, state.HandoverSince, backup+" announces a backup route: "+state.HandoverDetail)
	alarm.What += "@" + r.Plan.Candidates[active].Node
	return []control.Alarm{alarm}
}

// refusalAlarms keep a refusal visible after the refused route was withdrawn. raised are the alarms of the current routes.
func (s *Snapshot) refusalAlarms(raised []control.Alarm) []control.Alarm {
	current := map[string]bool{}
	for _, alarm := range raised {
		current[alarm.Service] = current[alarm.Service] || alarm.Code == control.AlarmRouteRefused
	}
	var alarms []control.Alarm
	for i := range s.Services {
		if r := &s.Services[i]; r.Refusal.Reason != "" && !current[r.Model.Name] {
			alarm := r.Alarm(control.AlarmRouteRefused, r.Refusal.Since, r.Refusal.Reason)
			alarm.What = r.Refusal.Subject
			alarms = append(alarms, alarm)
		}
	}
	return alarms
}
