package report

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// pathAlarms derives a service's alarms from the path probes of all live nodes, so every node raises them.
func (s *Snapshot) pathAlarms(r *Service) []control.Alarm {
	var alarms []control.Alarm
	backedUp := false
	witnesses := s.reports(r).Live
	for i := range witnesses {
		n := &witnesses[i]
		state := &n.State
		alarms = append(alarms, failedMoveAlarms(r, n.Name, state, witnesses)...)
		for _, a := range clientAlarms(r, n, witnesses) {
			if !slices.ContainsFunc(alarms, func(other control.Alarm) bool { return other.ID() == a.ID() }) {
				alarms = append(alarms, a)
			}
		}
		switch {
		case state.Handover == cluster.HandoverBlocked:
			detail := n.Name + " keeps its route: " + state.HandoverDetail
			alarms = append(alarms, alarmAt(r, n.Name, control.AlarmHandoverBlocked, state.HandoverSince, detail))
		case state.Backup && state.Handover != cluster.HandoverColdStartBackup && !backedUp:
			backedUp = true
			alarms = append(alarms, backupAlarm(r, n.Name, state)...)
		}
	}
	return append(withPartialLoss(r, alarms), s.probeAlarms(r)...)
}

// withPathFilter keeps the warning probes-filtered raised while an outage or a move hides a known filter against path probes. Two other
// things can look like such a filter: the last moment of an outage, and a link that loses some flows, which has an alarm of its own.
func (s *Snapshot) withPathFilter(r *Service, alarms []control.Alarm) []control.Alarm {
	filter := &r.PathFilter
	if len(filter.Nodes) == 0 || s.Now.Sub(filter.Since) < timing.AlarmAfter || s.losesSomeFlows(r) {
		return alarms
	}
	isRaised := func(a control.Alarm) bool { return a.Code == control.AlarmProbesFiltered && a.Service == r.Model.Name }
	if i := slices.IndexFunc(alarms, isRaised); i >= 0 {
		alarms[i].Since = times.MinNonZero(alarms[i].Since, filter.Since)
		return alarms
	}
	detail := fmt.Sprintf("a filter drops path probes: %s from %s", filter.VIP, strings.Join(filter.Nodes, ", "))
	return append(alarms, r.Alarm(control.AlarmProbesFiltered, filter.Since, detail))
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
func failedMoveAlarms(r *Service, node string, state *cluster.ServiceState, all []delivery.Witness) (alarms []control.Alarm) {
	if state.Code == services.CodeSteppedDown {
		detail := node + " is only a last resort: " + whySteppedDown(state) + "; after the repair, run rhid failback"
		a := alarmAt(r, node, control.AlarmSteppedDown, r.SteppedDownSince, detail)
		a.Cause = stepDownCause(r, state, all)
		a.Ports = tcpPorts(state.FailedPorts)
		alarms = append(alarms, a)
	}
	if state.TakesBackFrom != "" {
		detail := node + " has taken the service back from " + state.TakesBackFrom + "; repeat the command to try the next node"
		a := alarmAt(r, node, control.AlarmMoveUndone, r.UndoneSince, detail)
		a.InvolvedNodes = []string{state.TakesBackFrom}
		alarms = append(alarms, a)
	}
	return alarms
}

// probeAlarms names, for each kind of failing probe, the first such VIP of each node.
func (s *Snapshot) probeAlarms(r *Service) []control.Alarm {
	evidence := s.portEvidence(r, s.Paths(r))
	isOverruled := delivery.ClientsOverruleProbes(evidence)
	var alarms []control.Alarm
	if !isOverruled {
		alarms = s.unreachableAlarms(r, evidence)
	}
	if s.losesSomeFlows(r) {
		return alarms
	}
	alarms = append(alarms, s.filterAlarm(r,
		"one node has lost it, but that node's router reaches it: ", func(p cluster.Path) bool { return p.Unreachable && p.SoleObserver })...)

	// Whatever makes clients fail also drops probes, and has an alarm of its own. So has a missing listener.
	// No filter is reported then.
	clients := s.clients(r)
	clientsFail := func(e control.Evidence) bool {
		return e.Basis == control.BasisClientsFail || e.Basis == control.BasisNothingArrives
	}
	if !slices.ContainsFunc(clients, control.Clients.IsOutage) && !slices.ContainsFunc(evidence, clientsFail) {
		if closed := s.missingListenerAlarms(r); closed != nil && !r.FilteredSince.IsZero() {
			return append(alarms, closed...)
		}
		detail := filterEvidence(clients, evidence)
		unheard := unheardNodes(r)
		if unheard != nil && !isOverruled {
			detail = "an unreachable node (" + strings.Join(unheard, ", ") + ") may get the probes, or: " + detail
		}
		isFiltered := func(p cluster.Path) bool { return p.Filtered }
		for _, a := range s.filterAlarm(r, detail, isFiltered) {
			a.InvolvedNodes = unheard
			a.Detail += filterConsequence(clients, evidence)
			alarms = append(alarms, a)
		}
	}
	return append(alarms, s.probeAlarm(r, control.AlarmPortRefused, r.RefusedSince, "nothing has ever listened there, or ports is wrong: ",
		func(p cluster.Path) bool { return p.Service == cluster.ServiceRefused })...)
}

// probeAlarm returns an alarm that names the nodes whose probes match after its detail, or none if there are no such nodes.
func (s *Snapshot) probeAlarm(r *Service, code string, since time.Time, detail string, matches func(cluster.Path) bool) []control.Alarm {
	var targets []string
	nodes := map[string][]string{}
	for n := range s.liveNodes {
		paths := n.Service(r.Model.Name).Paths
		if at := slices.IndexFunc(paths, func(p cluster.Path) bool { return matches(p) && !s.isDiverted(&p) }); at >= 0 {
			target := describeTarget(paths[at])
			if nodes[target] == nil {
				targets = append(targets, target)
			}
			nodes[target] = append(nodes[target], n.Name)
		}
	}
	if targets == nil {
		return nil
	}
	for i, target := range targets {
		targets[i] = target + " from " + strings.Join(nodes[target], ", ")
	}
	return []control.Alarm{r.Alarm(code, since, detail+strings.Join(targets, "; "))}
}

// filterAlarm returns probes-filtered like probeAlarm, and adds which of the matching probes are dropped.
func (s *Snapshot) filterAlarm(r *Service, detail string, matches func(cluster.Path) bool) []control.Alarm {
	alarms := s.probeAlarm(r, control.AlarmProbesFiltered, r.FilteredSince, detail, matches)
	if alarms == nil {
		return nil
	}
	ports := map[int]bool{}
	pathProbesPass := true
	for n := range s.liveNodes {
		for _, p := range n.Service(r.Model.Name).Paths {
			if !matches(p) {
				continue
			}
			pathProbesPass = pathProbesPass && len(p.Nodes) > 0
			if p.Service == cluster.ServiceLost && p.Port != 0 {
				for _, port := range slices.Concat([]uint16{p.Port}, p.Unanswered) {
					ports[int(port)] = true
				}
			}
		}
	}
	alarms[0].Ports = slices.Sorted(maps.Keys(ports))
	if pathProbesPass && len(ports) > 0 {
		alarms[0].Cause = alarm.CausePortsLost
	}
	return alarms
}

func isUnreachable(p cluster.Path) bool { return p.Unreachable && !p.SoleObserver }

// unreachableAlarms returns the alarm vip-unreachable, if probes that used to pass are lost and no client explains that.
func (s *Snapshot) unreachableAlarms(r *Service, evidence []control.Evidence) []control.Alarm {
	alarms := s.probeAlarm(r, control.AlarmUnreachable, r.Unreachable, "announced, but probes get no answer: ", isUnreachable)
	cutOff := slices.IndexFunc(evidence, func(e control.Evidence) bool { return e.Basis == control.BasisNothingArrives })
	switch {
	case alarms != nil: // The probes are lost now.
	case cutOff >= 0:
		e := &evidence[cutOff]
		a := r.Alarm(control.AlarmUnreachable, cmp.Or(r.Unreachable, r.ClientsSince), fmt.Sprintf("%s: %s", e.VIP, describe(e)))
		a.Cause = e.Cause
		return []control.Alarm{a}
	case !r.Unreachable.IsZero(): // During a search, each attempt has to confirm the loss again.
		alarms = []control.Alarm{r.Alarm(control.AlarmUnreachable, r.Unreachable, "probes got no answer, and another node is being tried")}
	default:
		return nil
	}
	node, hostFault := s.hostFaultOfOutage(r)
	switch {
	case s.failsOnlyAtPorts(r) && s.nothingArrives(r):
		alarms[0].Cause = alarm.CauseNothingArrives
	case hostFault != "":
		alarms[0].Cause = hostFault
		alarms[0].Detail += "; " + describeHostFault(node, hostFault)
	case s.failsOnlyAtPorts(r):
		alarms[0].Cause = alarm.CausePortsLost
	}
	return alarms
}

// describeHostFault says why a node has stepped down. It does not speak of clients, because probes may be the only evidence.
func describeHostFault(node string, cause alarm.Cause) string {
	if cause == alarm.CauseNoListener {
		return "nothing listens at " + node
	}
	return node + " has a listener, but new connections fail there"
}

// suspectRouterFilters adds a hint to each loss of probes for which no cause has been found.
func (s *Snapshot) suspectRouterFilters(alarms []control.Alarm) {
	for i := range alarms {
		a := &alarms[i]
		if a.Code == control.AlarmUnreachable && a.Cause == "" && s.probeAlarm(s.serviceOf(a), a.Code, a.Since, "", isUnreachable) != nil {
			a.Detail += "; if the routers have no route to it, their filter may lack it: compare it with rhid config router"
		}
	}
}

// nothingArrives reports that some node sees neither probes nor clients arrive at a port.
func (s *Snapshot) nothingArrives(r *Service) bool {
	isCutOff := func(c cluster.SpotCheck) bool { return c.Verdict == cluster.ClientsCutOff }
	return slices.ContainsFunc(s.reports(r).Live, func(w delivery.Witness) bool { return slices.ContainsFunc(w.State.SpotChecks, isCutOff) })
}

// failsOnlyAtPorts reports that the unanswered probes are all service probes. The VIP's route is then not the cause.
func (s *Snapshot) failsOnlyAtPorts(r *Service) bool {
	atPort := false
	for n := range s.liveNodes {
		for _, p := range n.Service(r.Model.Name).Paths {
			isLost := p.Unreachable || p.Suspect
			if isLost && len(p.LostPorts) == 0 {
				return false
			}
			atPort = atPort || isLost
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
	for _, a := range raised {
		current[a.Service] = current[a.Service] || a.Code == control.AlarmRouteRefused
	}
	var alarms []control.Alarm
	for i := range s.Services {
		if r := &s.Services[i]; r.Refusal.Reason != "" && !current[r.Model.Name] {
			a := r.Alarm(control.AlarmRouteRefused, r.Refusal.Since, r.Refusal.Reason)
			a.What = r.Refusal.Subject
			a.Upgrade() // the engine keeps only the subject, in its released form
			alarms = append(alarms, a)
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
				// In a failover, the probes of a VIP that they have reached before are also lost without being suspect.
				neverAnswered := slices.Contains(r.NeverReached, path.VIP)
				isUnexplained := path.Lost() && !path.Suspect && !path.Filtered && !s.isDiverted(&path)
				if neverAnswered && isUnexplained && s.Now.Sub(r.Changed) > firstReachLimit {
					unreached[r] = path.VIP
				} else if len(path.Nodes) > 0 && path.Nodes[0] != node.Name {
					answerers[probeAnswerer{node: path.Nodes[0], ipv4: path.VIP.Addr().Is4()}] = true
				}
			}
		}
	}
	return unreached, answerers
}
