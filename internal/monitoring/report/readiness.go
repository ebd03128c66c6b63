package report

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/readiness"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// configuredStandbys counts the nodes of the takeover order beyond those that announce while all is well.
func configuredStandbys(r *Service) (standbys int) {
	conf := r.Model.Conf
	announcers := conf.AnnouncersN()
	if announcers == 0 { // Every node announces.
		return 0
	}
	nodes := map[string]int{} // by site, or under "" if the cluster has one election
	for i := range r.Plan.Candidates {
		c := &r.Plan.Candidates[i]
		if c.Place >= len(conf.Order) {
			continue
		}
		site := ""
		if conf.Scope == "site" {
			site = c.Site
		}
		nodes[site]++
		if nodes[site] > announcers {
			standbys++
		}
	}
	return standbys
}

func (s *Snapshot) probesStandbys(r *Service) bool {
	return s.Model.Config != nil && s.Model.Config.ProbesStandbysOf(r.Model.Conf)
}

// readiness returns what the standby probes show about each running node of a service that does not announce it.
func (s *Snapshot) readiness(r *Service) (all []control.Readiness) {
	isOn := s.probesStandbys(r)
	for n := range s.liveNodes {
		state := n.Service(r.Model.Name)
		if (isOn || state.Readiness != nil) && !state.Announcing && slices.Contains(r.Model.Conf.Order, n.Name) {
			all = append(all, readinessOf(n.Name, state.Readiness, readiness.PortsOf(r.Model.Conf)))
		}
	}
	return all
}

func readinessOf(node string, gossiped *cluster.Readiness, ports []cluster.ServicePort) control.Readiness {
	bestFirst := []control.ReadinessState{control.StandbyReady, control.StandbyUntested, control.StandbyBlocked}
	out := control.Readiness{Node: node, State: control.StandbyUntested, Reason: string(readiness.NoPorts)}
	worst := cluster.PortTest{Finding: readiness.NoPorts}
	for i, id := range ports {
		test := gossiped.Of(id)
		test.Finding = cmp.Or(test.Finding, readiness.Off)
		port := control.PortReadiness{VIP: id.VIP, Port: int(id.Port), UDP: id.UDP}
		port.State, port.Reason = stateOfTest(test)
		out.Ports = append(out.Ports, port)
		if i == 0 || slices.Index(bestFirst, port.State) > slices.Index(bestFirst, out.State) {
			worst = test
			out.State, out.Reason = port.State, port.Reason
		}
	}
	out.Detail = readiness.Describe(worst)
	if out.State == control.StandbyReady {
		return out
	}
	var names []string
	for i := range out.Ports {
		if port := &out.Ports[i]; port.State == out.State && port.Reason == out.Reason {
			names = append(names, port.Name())
		}
	}
	isOfWholeHost := worst.Finding == cluster.StandbyLossyLink || worst.Finding == cluster.StandbyConntrackFull
	if (worst.Blocked && !isOfWholeHost) || len(names) < len(ports) {
		out.Detail = prose.List(names, 3) + ": " + out.Detail
	}
	return out
}

func stateOfTest(test cluster.PortTest) (state control.ReadinessState, reason string) {
	switch {
	case test.Blocked:
		return control.StandbyBlocked, string(test.Finding)
	case test.Finding == cluster.StandbyAccepts:
		return control.StandbyReady, ""
	default:
		return control.StandbyUntested, string(test.Finding)
	}
}

// standsBy reports that the election counts on a node to take over.
func standsBy(c services.Candidate) bool { return c.Alive && !c.Chosen && c.Fitness >= services.Trial }

// heldDown lists the standbys that take over only if no other can. It leaves out a hold-down that soon ends by itself, and a
// blocked standby, which is an obstacle.
func heldDown(r *Service) (all []control.Obstacle) {
	for i := range r.Plan.Candidates {
		c := &r.Plan.Candidates[i]
		if !standsBy(*c) || c.Fitness != services.Trial || c.Reason.Code == services.CodeBlocked {
			continue
		}
		replacesIt := func(other services.Candidate) bool { return other.Chosen && other.Place > c.Place }
		isPreferred := slices.ContainsFunc(r.Plan.Candidates, replacesIt)
		awaitsOperator := isPreferred && r.Model.Rules.Failback == services.FailbackManual
		if c.Reason.Code != services.CodeFailback || awaitsOperator {
			why := services.Reason{Code: c.Reason.Code, Evidence: c.Reason.Briefly()}
			all = append(all, control.Obstacle{Service: r.Model.Name, Node: c.Node, Reason: why, Preferred: isPreferred})
		}
	}
	return all
}

// hasOnlyBlockedStandbys reports that a service has standbys, and that each of them is blocked.
func (s *Snapshot) hasOnlyBlockedStandbys(r *Service) (found bool) {
	for n := range s.liveNodes {
		if standsBy(r.Plan.Candidate(n.Name)) {
			if !n.Service(r.Model.Name).Readiness.IsBlocked() {
				return false
			}
			found = true
		}
	}
	return found
}

// blockedStandbyAlarms leaves out a node that is drained or whose health checks fail, because nobody counts on it.
func (s *Snapshot) blockedStandbyAlarms(r *Service) (alarms []control.Alarm) {
	for n := range s.liveNodes {
		state := n.Service(r.Model.Name)
		if !state.Readiness.IsBlocked() || !(standsBy(r.Plan.Candidate(n.Name)) || state.Code == services.CodeSteppedDown) {
			continue
		}
		if found := readinessOf(n.Name, state.Readiness, readiness.PortsOf(r.Model.Conf)); found.State == control.StandbyBlocked {
			a := alarmAt(r, n.Name, control.AlarmStandbyBlocked, state.Readiness.BlockedSince, found.Detail)
			a.Cause = alarm.Cause(found.Reason)
			alarms = append(alarms, a)
		}
	}
	return alarms
}
