package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// With OSPF on the hosts, a standby has the active node's route in its kernel table. The table does not say whose route it holds, and this
// node's own route hides all others. So the table is evidence only while exactly one peer announces.
//
// Capability: OSPF.

// kernelHint tracks a peer's route in the kernel table, by VIP.
type kernelHint map[netip.Prefix]*kernelRouteHistory

type kernelRouteHistory struct {
	seen, lost   bool
	hidden       bool // The peer's route was lost, and this node's own route now hides whether it is back.
	missingSince time.Time
	revealedAt   time.Time // when this node's own route stopped hiding the peer's route
}

// soleAnnouncer returns the only peer that reports an exported route, or nil. It always returns nil if the service is not announced through
// the kernel backend.
func (s *Analyser) soleAnnouncer() *cluster.NodeView {
	if !s.view.Via(model.ViaKernel) {
		return nil
	}
	var sole *cluster.NodeView
	for peer := range s.view.Node.Peers {
		if peer.Liveness == cluster.Left || !peer.Service(s.view.Name).IsExported() {
			continue
		}
		if sole != nil {
			return nil
		}
		sole = peer
	}
	return sole
}

// hintFromKernel decides what this host's kernel routing table says about a peer's OSPF route.
//
// The table does not say whose route it holds, so it can show a loss only if the peer is the only announcer. The peer's route is gone if
// the table has no route to any of the VIPs. The route still counts as gone after this node has taken over and become a second announcer.
// If gossip still reaches the peer, there is one exception: the route does not count as gone while the probes still arrive at the peer, or
// while this node or the peer has lost the OSPF routes of its LAN. If gossip has lost the peer but the route remains, the route delays a
// takeover only by kernel.witness_hold. A remaining route is weak evidence, because OSPF takes 1 to 2 s longer than gossip to notice a dead
// host.
//
// Without this rule, a standby would have to wait for gossip or for loss_time before it took over. Without the exception, the election of a
// new designated router, which briefly empties the hosts' tables, would make each of two hosts take over the other's services.
//
// Scripts: kernel-hint, only-the-host-lacks-the-route, lan-without-routes, lan-loses-route-and-probes-briefly.
func (j judge) hintFromKernel(peer *cluster.NodeView, sole bool) services.Witness {
	current := &j.verdictOn(peer.Name).hint
	tookOver := current.kernel != nil && j.view.Via(model.ViaKernel) && j.own.Act.Announcing() && peer.Service(j.view.Name).IsExported()
	if !sole && !tookOver {
		// Forget the history, because it says nothing about the route that the peer announces next.
		current.kernel = nil
		return j.hintAmongAnnouncers(peer)
	}
	if current.kernel == nil {
		current.kernel = kernelHint{}
	}
	verdict := services.Abstains
	for _, vip := range j.view.VIPs() {
		if current.kernel[vip] == nil {
			current.kernel[vip] = new(kernelRouteHistory)
		}
		if j.isContradictedByProbes(vip, current.kernel[vip], peer.Name) {
			*current.kernel[vip] = kernelRouteHistory{}
		}
		verdict = max(verdict, j.judgeKernelRoute(vip, current.kernel[vip]))
	}
	if verdict == services.SeesRoute {
		// The table still has the route of at least one VIP, so no route counts as lost. The probes detect the loss of the other VIPs.
		for _, history := range current.kernel {
			history.lost = false
		}
	}
	holdExpired := peer.Liveness != cluster.Alive && !j.view.Within(peer.Since, j.view.Node.Config().Kernel.WitnessHold)
	if verdict == services.SeesRoute && holdExpired {
		return services.Abstains
	}
	if verdict == services.RouteGone && !tookOver && j.isOnlyMissingHere(peer) {
		return services.Abstains
	}
	return verdict
}

// hintAmongAnnouncers decides whether a takeover waits for a silent peer that is one of several announcers, as with `scope: site`.
//
// The kernel's routing table does not say whose route it holds. Any route to the VIP may be the silent peer's, and therefore delays the
// takeover by kernel.witness_hold. If that route is another announcer's, that announcer serves the clients meanwhile.
//
// Without this rule, the standby would announce too early, before BFD reports the dead host. After that report, an FRR router keeps the
// dead route for another second, unless a new route arrives during that second.
//
// Script: witness-hold-with-site-scope.
func (s *Analyser) hintAmongAnnouncers(peer *cluster.NodeView) services.Witness {
	isSilent := peer.Liveness != cluster.Alive && peer.Liveness != cluster.Left
	if !isSilent || !s.view.Via(model.ViaKernel) || !peer.Service(s.view.Name).IsExported() {
		return services.Abstains
	}
	isInTable := func(vip netip.Prefix) bool { return s.net.Kernel.VIPs[vip] }
	if slices.ContainsFunc(s.view.VIPs(), isInTable) && s.view.Within(peer.Since, s.view.Node.Config().Kernel.WitnessHold) {
		return services.SeesRoute
	}
	return services.Abstains
}

// isContradictedByProbes decides when the loss of a VIP's kernel route is forgotten.
//
// Suppose that the route of the active node a1 disappears from the kernel's table of the standby a2. a2 forgets that loss if its probes
// still arrive at a1 HintRefute (1 s) later. The routers then have the route and only the host of a2 lacks it, so the table says nothing
// about a1 until it has the route again.
//
// Without this rule, the old loss would make a2 take over as soon as a later fault of a1 stops the probes. The lost probes would then count
// against the new route of a2, and the wrong node would step down.
//
// Script: hidden-route-takes-no-blame.
func (j judge) isContradictedByProbes(vip netip.Prefix, history *kernelRouteHistory, peer string) bool {
	return slices.Contains(j.path(vip).Nodes, peer) && j.view.Elapsed(history.missingSince, timing.HintRefute)
}

// isOnlyMissingHere reports whether the absence of a live peer's route from this host's table is no evidence against that peer.
func (s *Analyser) isOnlyMissingHere(peer *cluster.NodeView) bool {
	lanLacksRoutes := peer.Service(s.view.Name).LANFault == cluster.RoutesLost && s.view.Node.IsRemote(peer.Name)
	explained := s.facts.Reaches(peer.Name) || lanLacksRoutes || slices.ContainsFunc(s.view.VIPs(), s.isLostWithLANRoutes)
	return peer.Liveness == cluster.Alive && explained
}

// judgeKernelRoute decides when a VIP's missing kernel route counts as lost.
//
// The route must have been in the table, and then be missing for SPFSettle (0.15 s) while the table has other routes. After any node's
// withdrawal the wait is IGPPropagation (2.2 s), because the withdrawn route may have been the one in the table.
//
// Without this rule, the gap between the old route and the new route would make a standby take over from the new active node.
//
// Script: new-route-is-no-kernel-hint.
func (j judge) judgeKernelRoute(vip netip.Prefix, history *kernelRouteHistory) services.Witness {
	table := &j.net.Kernel
	hasOtherRoutes := table.IPv6
	if vip.Addr().Is4() {
		hasOtherRoutes = table.IPv4
	}
	switch {
	case j.own.Act.Announcing():
		*history = kernelRouteHistory{lost: history.lost, hidden: history.lost}
	case j.lossVerdicts[vip].foreign.isDiverted:
		// The route in the table comes from outside the cluster. When it goes, FRR needs a second to install the peer's route instead, which must
		// not count as a loss.
		*history = kernelRouteHistory{}
	case table.VIPs[vip]:
		*history = kernelRouteHistory{seen: true}
		return services.SeesRoute
	case !hasOtherRoutes:
		// The local routing daemon has lost its own OSPF neighbours, so the missing route says nothing about the peer.
		*history = kernelRouteHistory{}
	default:
		if history.hidden { // The daemon needs a route calculation to install the peer's route again.
			*history = kernelRouteHistory{seen: true, revealedAt: j.view.Now}
		}
		j.view.TrackSince(&history.missingSince, history.seen)
		onItsWay := j.view.Within(times.Max(history.revealedAt, j.facts.LastWithdrawal()), timing.IGPPropagation)
		history.lost = j.view.Elapsed(history.missingSince, timing.SPFSettle) && !onItsWay
	}
	if history.lost {
		return services.RouteGone
	}
	return services.Abstains
}
