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
	if now.Sub(r.StillNeededSince) < timing.AlarmAfter {
		return nil
	}
	for i := range r.StillNeeded {
		detail := r.StillNeeded[i] + " is drained, and keeps its route: no other node is known to serve its clients"
		alarms = append(alarms, alarmAt(r, r.StillNeeded[i], control.AlarmHandoverBlocked, r.StillNeededSince, detail))
	}
	return alarms
}

// failedMoveAlarms returns the alarms for a node that has stepped down, or has taken the service back from its successor.
func failedMoveAlarms(r *Service, node string, state *cluster.ServiceState) (alarms []control.Alarm) {
	if state.Code == services.CodeSteppedDown {
		detail := node + " is only a last resort: " + whySteppedDown(state) + "; after the repair, run rhid failback"
		alarms = append(alarms, alarmAt(r, node, control.AlarmSteppedDown, r.SteppedDownSince, detail))
	}
	if state.TakesBackFrom != "" {
		detail := node + " has taken the service back from " + state.TakesBackFrom + "; repeat the command to try the next node"
		alarm := alarmAt(r, node, control.AlarmMoveUndone, r.UndoneSince, detail)
		alarm.InvolvedNodes = []string{state.TakesBackFrom}
		alarms = append(alarms, alarm)
	}
	return alarms
}

// probeAlarms names, for each kind of failing probe, the first such VIP of each node.
func (s *Snapshot) probeAlarms(r *Service) (alarms []control.Alarm) {
	add := func(code string, since time.Time, detail string, matches func(cluster.Path) bool, involved ...string) {
		var found []string
		for n := range s.liveNodes {
			paths := n.Service(r.Model.Name).Paths
			if at := slices.IndexFunc(paths, matches); at >= 0 {
				found = append(found, describeTarget(paths[at])+" from "+n.Name)
			}
		}
		if found != nil {
			alarm := r.Alarm(code, since, detail+strings.Join(found, ", "))
			alarm.InvolvedNodes = involved
			alarms = append(alarms, alarm)
		}
	}
	add(control.AlarmUnreachable, r.Unreachable, "announced, but probes get no answer: ",
		func(p cluster.Path) bool { return p.Unreachable && !p.SoleObserver })
	if alarms == nil && !r.Unreachable.IsZero() { // during a recovery, each attempt has to confirm the loss again
		alarms = append(alarms, r.Alarm(control.AlarmUnreachable, r.Unreachable, "probes got no answer, and another node is being tried"))
	}
	if alarms != nil && !s.failsOnlyAtPorts(r) {
		alarms[0].Detail += "; if the routers have no route to it, their filter may lack it: compare it with rhid config router"
	}
	add(control.AlarmProbesFiltered, r.FilteredSince, "one node has lost it, but that node's router reaches it: ",
		func(p cluster.Path) bool { return p.Unreachable && p.SoleObserver })
	// A full accept queue also drops probes. Failing clients have their own alarms, so no filter is reported then.
	if clients := s.clients(r); !slices.ContainsFunc(clients, control.Clients.IsOutage) {
		evidence := filterEvidence(clients)
		unheard := unheardNodes(r)
		if unheard != nil {
			evidence = "a silent node (" + strings.Join(unheard, ", ") + ") may get the probes, or: " + evidence
		}
		add(control.AlarmProbesFiltered, r.FilteredSince, evidence, func(p cluster.Path) bool { return p.Filtered }, unheard...)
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

// backupAlarm returns an alarm about the active node when another node announces a backup route: the active node's
// route does not reach that node's part of the network.
func backupAlarm(r *Service, backup string, state *cluster.ServiceState) []control.Alarm {
	active := slices.IndexFunc(r.Plan.Candidates, func(c services.Candidate) bool { return c.Chosen })
	mayBeFiltered := func(p cluster.Path) bool { return p.SoleObserver || (p.Filtered && p.Suspect) } // probes-filtered covers this case
	if active < 0 || r.Remote || len(lostRoutes(r)) > 0 || slices.ContainsFunc(state.Paths, mayBeFiltered) {
		return nil
	}
	detail := backup + " announces a backup route: " + state.HandoverDetail
	return []control.Alarm{alarmAt(r, r.Plan.Candidates[active].Node, control.AlarmRouteGone, state.HandoverSince, detail)}
}

// refusalAlarms keeps the alarm route-refused raised after the refused route was withdrawn.
// raised holds the alarms of the current routes, which are not repeated.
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
			alarm.Upgrade() // the engine keeps only the subject, in its released form
			alarms = append(alarms, alarm)
		}
	}
	return alarms
}

// firstReachLimit is how long a new VIP may stay unreached without an alarm. It allows for the first route to spread,
// and for the path probes to visit every VIP.
const firstReachLimit = 45 * time.Second

// probeAnswerer is a node that answers path probes of one address family.
type probeAnswerer struct {
	node string
	ipv4 bool
}

// neverReachedAlarms returns an alarm for each new VIP that a router seems to filter. Path probes that were never
// answered prove nothing by themselves, so the active node must also answer the probes to another VIP.
func (s *Snapshot) neverReachedAlarms() (alarms []control.Alarm) {
	unreached, answerers := s.ownProbeResults()
	if len(unreached) == 0 || s.Now.Sub(s.Loaded) <= firstReachLimit {
		return nil
	}
	for i := range s.Services {
		r := &s.Services[i]
		vip, lost := unreached[r]
		if !lost {
			continue
		}
		holders := s.holders(r)
		hasSingleRoute := len(holders) == 1 && holders[0].Exported > 0
		if hasSingleRoute && answerers[probeAnswerer{node: holders[0].Node, ipv4: vip.Addr().Is4()}] {
			detail := fmt.Sprintf("probes reach %s at other VIPs, but have never reached %s: "+
				"a router's filter probably lacks it; compare it with rhid config router", holders[0].Node, vip)
			alarms = append(alarms, alarmAt(r, holders[0].Node, control.AlarmRouteRefused, r.Changed, detail))
		}
	}
	return alarms
}

// ownProbeResults summarises this node's path probes: for each service a VIP that they have never reached,
// and the other nodes that answer them.
func (s *Snapshot) ownProbeResults() (unreached map[*Service]netip.Prefix, answerers map[probeAnswerer]bool) {
	unreached = map[*Service]netip.Prefix{}
	answerers = map[probeAnswerer]bool{}
	for node := range s.liveNodes {
		if node.Name != s.Model.Self.Name {
			continue
		}
		for i := range s.Services {
			r := &s.Services[i]
			for _, path := range node.Service(r.Model.Name).Paths {
				neverAnswered := path.Lost() && !path.Suspect && !path.Filtered
				if neverAnswered && s.Now.Sub(r.Changed) > firstReachLimit {
					unreached[r] = path.VIP
				} else if len(path.Nodes) > 0 && path.Nodes[0] != node.Name {
					answerers[probeAnswerer{node: path.Nodes[0], ipv4: path.VIP.Addr().Is4()}] = true
				}
			}
		}
	}
	return unreached, answerers
}
