package evidence

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file merges the reports of all nodes for package search: is a site dark, and may this node's route be the cause?
//
// Capability: step-down.

// ForSearch returns the evidence for package search, and the VIPs whose loss this node's route may cause. The argument `order` is the
// result of the last election.
func (s *Analyser) ForSearch(own *Own, order *services.Decision) (e search.Evidence, suspected []netip.Prefix) {
	j := judge{s, own}
	anyMayBeDark := false
	e.Reached = true
	e.Delivered = true
	for _, vip := range s.view.VIPs() {
		found := j.mergeReports(vip)
		anyMayBeDark = anyMayBeDark || found.mayBeDark
		e.ProbesLost = e.ProbesLost || found.lost
		e.Dark = e.Dark || found.dark
		e.Reached = e.Reached && found.worksHere
		e.Recurs = e.Recurs || s.lossVerdicts[vip].isFrequent
		e.Delivered = e.Delivered && !s.path(vip).ReturningSince.IsZero()
		if found.worksHere && found.unreachedFrom != "" && own.Act.Rank == 0 {
			e.Unreached = fmt.Sprintf("%s was unreachable from %s, although the routers had a path there", vip, found.unreachedFrom)
		}
		if !found.worksHere && found.suspected && own.Act.Announcing() {
			suspected = append(suspected, vip)
			e.Fault = cmp.Or(e.Fault, j.fault(vip, &found))
		}
	}
	if backup := s.FailingBackup(); backup != "" && own.Act.Announcing() && own.Act.Rank == 0 && suspected == nil {
		anyMayBeDark = true
		e.Dark = true
		e.Unreached = fmt.Sprintf("the site of %s had only that node's backup route, at which clients failed", backup)
	}
	e.Works = !anyMayBeDark && s.facts.UnheardLossSince.IsZero()
	e.Replaces = s.sitePeerIsLeavingBackup(order)
	j.addTurn(&e, order)
	s.addPeers(&e)
	return e, suspected
}

// findings is what all nodes report about one VIP, as far as it concerns this node.
type findings struct {
	lost          bool     // Some node has a loss, even if a filter against probes explains it.
	mayBeDark     bool     // Some node has a loss that nothing has contradicted.
	dark          bool     // Some node finds the VIP unreachable.
	worksHere     bool     // A peer reaches the service at this node, or may do so.
	suspected     bool     // Some node has a loss, and its probes may be routed to this node.
	observers     []string // the nodes with such a loss that find the VIP unreachable
	lostPort      uint16   // a port that such a node has lost, although its path probes arrive here
	unreachedFrom string   // a node in another site that cannot reach the VIP, but might reach another active node
}

// mergeReports decides which nodes' losses count against this node's route.
//
// Suppose that a1 announces, and a2 reports a loss. The loss counts against the route of a1 if the path probes of a2 arrive at a1. If they
// arrive nowhere, the loss counts if a2 is a site peer of a1, or if a1 has lost its own path probes too. Any other loss only shows that the
// site of a2 is dark, and is ignored if the routers have no path to that site. The lost path probes of a1 do not count if a known filter
// drops them, and the routers have lost their path to every peer: that explains the peers' losses.
//
// Without this rule, an active node would step down because another site is cut off, and its own site would lose the service too.
//
// Scripts: lone-node-keeps-its-site, filtered-lone-node-keeps-its-site, host-firewalls-hide-no-black-hole.
func (j judge) mergeReports(vip netip.Prefix) (found findings) {
	for node, report := range j.allReports(vip) {
		if !isLoss(report) || report.SoleObserver {
			found.worksHere = found.worksHere || j.mayBeServedHere(node, &report)
			continue
		}
		aboutThisRoute := report.Suspect && j.mayBeRoutedHere(node, &report)
		withinReach := aboutThisRoute || j.countsAsSitePeer(node) || j.net.ProbesOf(node).Routed()
		if !withinReach || !j.routerHasRoutes(node, &report) {
			continue
		}
		found.lost = true
		found.mayBeDark = found.mayBeDark || mayBeDark(report)
		found.dark = found.dark || report.Unreachable
		found.suspected = found.suspected || aboutThisRoute

		// A node whose own router forwards nothing sets the flag Unreachable but not the flag Suspect. Its loss then counts against no node.
		blames := report.Unreachable && report.Suspect && !j.isStepDownFutile(node, vip)
		switch {
		case blames && aboutThisRoute:
			found.observers = append(found.observers, node)
			if slices.Contains(report.Nodes, j.self()) {
				found.lostPort = report.Port
			}
		case blames && j.needsAnotherActiveNode(node, &report):
			found.unreachedFrom = node
		}
	}
	return found
}

// livePeersAnswer reports whether every peer that gossip reaches also answers path probes. If one does not, a firewall on the hosts may be
// why the routers seem to have no path to it.
func (s *Analyser) livePeersAnswer() bool {
	for peer := range s.view.Node.LivePeers {
		if !s.net.ProbesOf(peer.Name).Answers {
			return false
		}
	}
	return true
}

// mayBeRoutedHere reports whether a node's path probes arrive at this node, or are lost on a path that may lead here. See
// mergeReports.
func (s *Analyser) mayBeRoutedHere(node string, report *cluster.Path) bool {
	if len(report.Nodes) > 0 {
		return slices.Contains(report.Nodes, s.self())
	}
	if s.lossVerdicts[report.VIP].knownFilter.WholeVIP && s.net.IsCutOffFromPeers() && s.livePeersAnswer() {
		return false
	}
	return s.countsAsSitePeer(node) || s.path(report.VIP).RouteLost()
}

// mayBeServedHere decides whether a peer's report shows that the service works at this node.
//
// The peer must have lost no probes, and its path probes must arrive at this node. If this node knows the service's ports to answer, the
// peer's service probes must have verified them too. If path probes are filtered, no answer names the node that was reached. The peer must
// then be a standby in the same election, because a standby's service probes can be answered only by an announcer such as this node.
//
// Without this rule, a black hole would be hidden by another site's own active node, or by a peer that has not tested the ports yet.
//
// Scripts: other-site-vouches-for-nobody, new-observer-clears-no-step-down.
func (s *Analyser) mayBeServedHere(node string, report *cluster.Path) bool {
	peer := s.view.Node.Peer(node)
	if peer == nil || report.Lost() {
		return false
	}
	portsTested := report.Service == cluster.ServiceVerified || !s.path(report.VIP).KnowsAllPorts()
	hostUnnamed := len(report.Nodes) == 0 && !s.view.PeerState(node).Announcing && s.view.SameScope(peer)
	return portsTested && (hostUnnamed || slices.Contains(report.Nodes, s.self()))
}

// routerHasRoutes decides whether the loss of a peer without a BGP session counts.
//
// The router of such a peer may have no routes at all, so the peer's loss normally does not count. It counts if this node uses the same
// router, and so knows that the router has routes. It also counts if the peer's probes get through that router to an announcer's own
// address.
//
// Without this rule, a restarting router would move a service of another site, or a pair's only observer would be ignored.
//
// Script: observer-without-session.
func (s *Analyser) routerHasRoutes(node string, report *cluster.Path) bool {
	return s.view.PeerState(node).Code != services.CodeNoRouter || s.sharesRouters(node) || report.SiteReached
}

// fault describes the loss that the probing nodes attribute to this node's route. The fault is certain if the packets get to this host, or
// if this node's link is down, because no other node's route can then explain the loss.
func (j judge) fault(vip netip.Prefix, found *findings) (f search.Fault) {
	observers := found.observers
	if len(observers) > 1 {
		observers = slices.DeleteFunc(observers, func(node string) bool { return node == j.self() })
	}
	if len(observers) == 0 {
		return f
	}
	subject := vip.String()
	if found.lostPort != 0 {
		subject = fmt.Sprintf("port %d of %s", found.lostPort, vip)
	}
	returningSince := j.path(vip).ReturningSince
	f.VIP = vip
	f.Reason = fmt.Sprintf("%s was unreachable here from %s", subject, strings.Join(observers, ", "))
	f.Arrived = found.lostPort != 0 || !returningSince.IsZero()
	if f.Arrived || j.net.OwnLinkDown() {
		f.CertainAt = times.Max(j.ownRouteSince().Add(j.settleTime()), returningSince.Add(timing.RecoveryNoticed))
	}
	return f
}

// addPeers adds to e the state of the other candidates and of their routes.
func (s *Analyser) addPeers(e *search.Evidence) {
	order := s.view.Model.Conf.Order
	for peer := range s.view.Node.Peers {
		state := peer.Service(s.view.Name)
		steppedDown := state.Code == services.CodeSteppedDown
		failed := steppedDown || state.LastAttempt().Tried
		routeMayWork := peer.Liveness == cluster.Alive && state.IsExported() && !failed && s.net.HasPathTo(peer)
		if routeMayWork {
			e.OtherRouteAt = times.Max(e.OtherRouteAt, s.facts.Peer(peer.Name).AnnouncingSince)
			e.OtherBackup = e.OtherBackup || state.Backup
		}
		place := slices.Index(order, peer.Name)
		if place < 0 {
			continue
		}
		switch {
		case peer.Liveness != cluster.Alive:
			e.Unheard = e.Unheard || peer.Liveness != cluster.Left
			e.UnheardRuns = e.UnheardRuns || s.net.ProbesOf(peer.Name).RunsUnheard()
		case !s.view.SameScope(peer):
			e.OtherScope = e.OtherScope || routeMayWork
		default:
			lostPorts, servesLostPorts := s.portsLostAt(peer)
			e.Peers = append(e.Peers, search.Peer{
				Name:        peer.Name,
				Attempt:     state.LastAttempt(),
				Fit:         tried.IsFit(&state.State),
				SteppedDown: steppedDown,
				Announces:   state.IsExported(),
				ActiveHere:  state.IsExported() && state.Handover == cluster.HandoverNone && !s.view.Node.IsRemote(peer.Name),
				MayBackUp:   s.countsAsSitePeer(peer.Name) && MayExport(&state.State) && slices.ContainsFunc(state.Paths, mayBeDark),
				Earlier:     place < slices.Index(order, s.self()),

				FailedPorts:     state.FailedPorts,
				FailingPorts:    cluster.FailingPorts(state.Clients),
				LostPorts:       lostPorts,
				ServesLostPorts: servesLostPorts,
				FailsSome:       slices.ContainsFunc(state.Clients, failsBesideConnections),
				DropsStrangers:  slices.ContainsFunc(state.Clients, dropsStrangers),
			})
		}
	}
}

// portsLostAt returns the ports whose service probes this node has lost although its path probes arrive at a peer,
// and whether that peer's clients are served at all those ports.
func (s *Analyser) portsLostAt(peer *cluster.NodeView) (lost []cluster.ServicePort, served bool) {
	served = true
	for _, vip := range s.view.VIPs() {
		report := s.path(vip).Report(vip)
		if !slices.Equal(report.Nodes, []string{peer.Name}) {
			continue
		}
		for _, port := range report.LostPorts {
			isServed := func(e cluster.ClientEvidence) bool {
				return e.VIP == vip && e.Port == port && !e.UDP && e.Verdict == cluster.ClientsServed
			}
			lost = append(lost, cluster.ServicePort{VIP: vip, Port: port})
			served = served && slices.ContainsFunc(peer.Service(s.view.Name).Clients, isServed)
		}
	}
	return lost, len(lost) > 0 && served
}

func failsBesideConnections(e cluster.ClientEvidence) bool {
	return e.Verdict == cluster.ClientsFailing && e.Working > 0
}

// dropsStrangers reports whether some connection attempts have failed at a port whose other clients are served, as when an allow list drops
// unknown sources.
func dropsStrangers(e cluster.ClientEvidence) bool {
	return e.Verdict == cluster.ClientsServed && e.SomeFailed
}

// MayExport reports whether a node can serve, and knows of no certain obstacle to announcing. A suspicion that a router rejects the route
// is no certain obstacle, and neither is an export that has timed out.
func MayExport(state *services.State) bool {
	obstacles := []services.Code{
		services.CodeNoRouter, services.CodeNoQuorum, services.CodeRefused, services.CodeStopping, services.CodeNoListener,
	}
	return state.Fitness >= services.Stuck && !slices.Contains(obstacles, state.Code)
}
