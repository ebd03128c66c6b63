package report

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// pathAlarms derives a service's alarms from the path probes of all live nodes, so every node raises them.
func (s *Snapshot) pathAlarms(r *Service) []control.Alarm {
	var alarms []control.Alarm
	backedUp := false
	for n := range s.liveNodes {
		state := n.Service(r.Model.Name)
		alarms = append(alarms, failedMoveAlarms(r, n.Name, &state)...)
		alarms = append(alarms, clientAlarms(r, n.Name, state.Clients)...)
		switch {
		case state.Handover == cluster.HandoverBlocked:
			detail := n.Name + " keeps its route: " + state.HandoverDetail
			alarms = append(alarms, alarmAt(r, n.Name, control.AlarmHandoverBlocked, state.HandoverSince, detail))
		case state.Backup && state.Handover != cluster.HandoverColdStartBackup && !backedUp:
			backedUp = true
			alarms = append(alarms, backupAlarm(r, n.Name, &state)...)
		}
	}
	return append(alarms, s.probeAlarms(r)...)
}

// drainAlarms names the drained nodes that clients still depend on.
func drainAlarms(r *Service, now time.Time) (alarms []control.Alarm) {
	for i := 0; i < len(r.StillNeeded) && now.Sub(r.StillNeededSince) >= timing.AlarmAfter; i++ {
		detail := r.StillNeeded[i] + " is drained, and keeps its route: no other node is known to serve its clients"
		alarms = append(alarms, alarmAt(r, r.StillNeeded[i], control.AlarmHandoverBlocked, r.StillNeededSince, detail))
	}
	return alarms
}

func failedMoveAlarms(r *Service, node string, state *cluster.ServiceState) (alarms []control.Alarm) {
	if state.Code == services.CodeSteppedDown {
		detail := node + " is only a last resort: " + firstClause(state.Evidence) + "; after the repair, run rhid failback"
		alarms = append(alarms, alarmAt(r, node, control.AlarmSteppedDown, r.SteppedDownSince, detail))
	}
	if state.TakesBackFrom != "" {
		detail := node + " has taken the service back from " + state.TakesBackFrom + "; repeat the command to try the next node"
		alarms = append(alarms, alarmAt(r, node, control.AlarmMoveUndone, r.UndoneSince, detail))
	}
	return alarms
}

// firstClause cuts a reason at its first semicolon outside parentheses.
func firstClause(text string) string {
	depth := 0
	for i, c := range text {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ';' && depth == 0:
			return text[:i]
		}
	}
	return text
}

// probeAlarms names, for each kind of failing probe, the first such VIP of each node.
func (s *Snapshot) probeAlarms(r *Service) (alarms []control.Alarm) {
	add := func(code string, since time.Time, detail string, matches func(cluster.Path) bool) {
		var found []string
		for n := range s.liveNodes {
			paths := n.Service(r.Model.Name).Paths
			if at := slices.IndexFunc(paths, matches); at >= 0 {
				found = append(found, describeTarget(paths[at])+" from "+n.Name)
			}
		}
		if found != nil {
			alarms = append(alarms, r.Alarm(code, since, detail+strings.Join(found, ", ")))
		}
	}
	add(control.AlarmUnreachable, r.Unreachable, "announced, but probes get no answer: ",
		func(p cluster.Path) bool { return p.Unreachable && !p.SoleObserver })
	if alarms == nil && !r.Unreachable.IsZero() { // each attempt must confirm the loss anew
		alarms = append(alarms, r.Alarm(control.AlarmUnreachable, r.Unreachable, "probes got no answer, and another node is being tried"))
	}
	if alarms != nil && !s.failsOnlyAtPorts(r) {
		alarms[0].Detail += "; if the routers have no route to it, their filter may lack it: compare it with rhid config router"
	}
	add(control.AlarmProbesFiltered, r.FilteredSince, "one node has lost it, but that node's router reaches it: ",
		func(p cluster.Path) bool { return p.Unreachable && p.SoleObserver })
	// A full queue drops probes too, and has its own alarm.
	if clients := s.clients(r); !slices.ContainsFunc(clients, isOutage) {
		evidence := filterEvidence(clients)
		if unheard := unheardNodes(r); unheard != nil {
			evidence = "a silent node (" + strings.Join(unheard, ", ") + ") may get the probes, or: " + evidence
		}
		add(control.AlarmProbesFiltered, r.FilteredSince, evidence, func(p cluster.Path) bool { return p.Filtered })
	}
	add(control.AlarmPortRefused, r.RefusedSince, "nothing has ever listened there, or ports is wrong: ",
		func(p cluster.Path) bool { return p.Service == cluster.ServiceRefused })
	return alarms
}

// failsOnlyAtPorts reports that the unanswered probes are all service probes. The VIP's route is then not the cause.
func (s *Snapshot) failsOnlyAtPorts(r *Service) bool {
	atPort := false
	for n := range s.liveNodes {
		for _, p := range n.Service(r.Model.Name).Paths {
			if p.Unreachable && p.Port == 0 {
				return false
			}
			atPort = atPort || p.Unreachable
		}
	}
	return atPort
}

func describeTarget(p cluster.Path) string {
	if p.Port != 0 {
		return fmt.Sprintf("port %d of %s", p.Port, p.VIP)
	}
	return p.VIP.String()
}

// backupAlarm names the active node, whose route does not reach the backup's side of the network.
func backupAlarm(r *Service, backup string, state *cluster.ServiceState) []control.Alarm {
	active := slices.IndexFunc(r.Plan.Candidates, func(c services.Candidate) bool { return c.Chosen })
	mayBeFiltered := func(p cluster.Path) bool { return p.SoleObserver || (p.Filtered && p.Suspect) } // which has its own alarm
	if active < 0 || r.Remote || len(lostRoutes(r)) > 0 || slices.ContainsFunc(state.Paths, mayBeFiltered) {
		return nil
	}
	detail := backup + " announces a backup route: " + state.HandoverDetail
	return []control.Alarm{alarmAt(r, r.Plan.Candidates[active].Node, control.AlarmRouteGone, state.HandoverSince, detail)}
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

// firstReachLimit is longer than a first route takes to spread, and a sweep of the probes over all VIPs.
const firstReachLimit = 45 * time.Second

// neverReachedAlarms finds a new VIP that a router filters. Lost probes that never passed are no
// evidence by themselves, but here the same node answers them at another VIP.
func (s *Snapshot) neverReachedAlarms() (alarms []control.Alarm) {
	type answerer struct {
		node string
		ipv4 bool
	}
	answers := map[answerer]bool{}
	silent := map[*Service]netip.Prefix{}
	for self := range s.liveNodes {
		for i := 0; self.Name == s.Model.Self.Name && i < len(s.Services); i++ {
			r := &s.Services[i]
			for _, path := range self.Service(r.Model.Name).Paths {
				if path.Lost() && !path.Suspect && !path.Filtered && s.Now.Sub(r.Changed) > firstReachLimit {
					silent[r] = path.VIP
				} else if len(path.Nodes) > 0 && path.Nodes[0] != self.Name {
					answers[answerer{path.Nodes[0], path.VIP.Addr().Is4()}] = true
				}
			}
		}
	}
	for i := 0; len(silent) > 0 && s.Now.Sub(s.Loaded) > firstReachLimit && i < len(s.Services); i++ {
		r := &s.Services[i]
		vip, lost := silent[r]
		if holders := s.holders(r); lost && len(holders) == 1 && holders[0].Exported > 0 && answers[answerer{holders[0].Node, vip.Addr().Is4()}] {
			detail := fmt.Sprintf("probes reach %s at other VIPs, but have never reached %s: "+
				"a router's filter probably lacks it; compare it with rhid config router", holders[0].Node, vip)
			alarms = append(alarms, alarmAt(r, holders[0].Node, control.AlarmRouteRefused, r.Changed, detail))
		}
	}
	return alarms
}
