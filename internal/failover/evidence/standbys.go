package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/tried"
	"rhid/services"
)

// This file tells package clients whether another node would serve a port that fails here. It reads the
// listeners and the standby probes that the peers gossip.
//
// Capability: clients.

// describeStandbys reports, for each port, whether the nodes that could take over would accept its clients.
func (s *Analyser) describeStandbys() (known clients.Standbys) {
	successors, areFit := s.possibleSuccessors()
	if s.ConntrackIsFull() && s.tried.HasRunOutOfPlaces(control.SignConntrackFull) {
		// The load would fill the next node's table too. The standby probes cannot show that, because a standby has no load.
		return clients.Standbys{NoneAccepts: readiness.PortsOf(s.view.Model.Conf)}
	}
	if len(successors) == 0 {
		return known
	}
	for _, port := range readiness.PortsOf(s.view.Model.Conf) {
		var closed, dropping int
		for i := range successors {
			state := &successors[i]
			finding := state.Readiness.Of(port).Finding
			switch {
			case !port.UDP && slices.Contains(state.NoListener, port.Port):
				closed++
			case finding == cluster.StandbyDrops, finding == cluster.StandbyNoListener:
				dropping++
			case finding == cluster.StandbyAccepts && tried.IsFit(&state.State):
				known.OneAccepts = append(known.OneAccepts, port)
			}
		}
		if closed == len(successors) && areFit {
			known.NoneListens = append(known.NoneListens, port.Port)
		}
		if closed+dropping == len(successors) {
			known.NoneAccepts = append(known.NoneAccepts, port)
		}
	}
	return known
}

// possibleSuccessors returns the states of the peers that would be tried if this node stepped down: the fit peers, or if there are none,
// the peers that have stepped down themselves. A peer whose only fault is a missing listening socket counts as fit here.
func (s *Analyser) possibleSuccessors() (states []cluster.ServiceState, areFit bool) {
	var fit, steppedDown []cluster.ServiceState
	for peer := range s.view.Node.LivePeers {
		switch state := peer.Service(s.view.Name); {
		case tried.IsFit(&state.State), state.Code == services.CodeNoListener:
			fit = append(fit, state)
		case state.Code == services.CodeSteppedDown:
			steppedDown = append(steppedDown, state)
		}
	}
	if fit == nil {
		return steppedDown, false
	}
	return fit, true
}

// reachesNodeThatStays decides whether a standby lets the active node deal with a failing port, and offers no backup route.
//
// The standby offers no backup route if its path probes arrive at an announcer that listens on the port, has failing clients, and has not
// stepped down. Such an announcer has found that a move would not help. It will step down by itself as soon as a move would help.
//
// Without this rule, a backup route would reset the connections of its site's terminals, although the backup drops new connections too.
//
// Script: dropped-everywhere.
func (s *Analyser) reachesNodeThatStays(vip netip.Prefix) bool {
	return slices.ContainsFunc(s.path(vip).Nodes, func(node string) bool {
		state := s.view.PeerState(node)
		isUnjudged := state.Handover == cluster.HandoverNone && tried.IsFit(&state.State) && !state.LastAttempt().Tried
		return isUnjudged && len(state.NoListener) == 0 && countPorts(state.Clients, vip, cluster.ClientsFailing) > 0
	})
}
