package evidence

import (
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// kernelHint tracks a peer's route in the kernel table, by VIP, where a local routing daemon
// speaks OSPF. The table does not say whose route it holds, and this node's own route hides
// all others, so it is evidence only while exactly one peer announces and this node does not.
type kernelHint map[netip.Prefix]*kernelRouteHistory

type kernelRouteHistory struct {
	seen, lost   bool
	hidden       bool // it was lost, and this node's own route has covered it since
	missingSince time.Time
	revealedAt   time.Time // when that ended
}

// soleAnnouncer returns the only peer that reports an exported route, or nil.
func (h hints) soleAnnouncer() *cluster.NodeView {
	var sole *cluster.NodeView
	for peer := range h.view.Node.Peers {
		if peer.Liveness == cluster.Left || !peer.Service(h.view.Name).IsExported() {
			continue
		}
		if sole != nil {
			return nil
		}
		sole = peer
	}
	return sole
}

// fromKernel judges the route of the sole announcer. OSPF takes 1 to 2 s to remove a dead
// host's route, longer than gossip, so a remaining route delays a takeover only by kernel.witness_hold.
// Script: kernel-hint.
func (h hints) fromKernel(peer *cluster.NodeView) services.Witness {
	current := &h.peer(peer.Name).hint
	if current.kernel == nil {
		current.kernel = kernelHint{}
	}
	verdict := services.Abstains
	for _, vip := range h.view.VIPs() {
		if current.kernel[vip] == nil {
			current.kernel[vip] = new(kernelRouteHistory)
		}
		verdict = max(verdict, h.judgeKernelRoute(vip, current.kernel[vip]))
	}
	for _, history := range current.kernel { // the loss of only some VIPs is left to the probes
		history.lost = history.lost && verdict != services.SeesRoute
	}
	holdExpired := peer.Liveness != cluster.Alive && !h.view.Within(peer.Since, h.view.Node.Config().Kernel.WitnessHold)
	if verdict == services.SeesRoute && holdExpired {
		return services.Abstains
	}
	return verdict
}

// judgeKernelRoute gives a route time to arrive after another was withdrawn, which may have been the one in the table.
// Script: new-route-is-no-kernel-hint.
func (h hints) judgeKernelRoute(vip netip.Prefix, history *kernelRouteHistory) services.Witness {
	switch table := &h.net.kernel; {
	case h.own.Act.Announcing():
		*history = kernelRouteHistory{lost: history.lost, hidden: history.lost}
	case table.VIPs[vip]:
		*history = kernelRouteHistory{seen: true}
		return services.SeesRoute
	case vip.Addr().Is4() && !table.IPv4, vip.Addr().Is6() && !table.IPv6: // the local daemon has lost its own neighbours
		*history = kernelRouteHistory{}
	default:
		if history.hidden { // the daemon needs a route calculation to install the peer's route again
			*history = kernelRouteHistory{seen: true, revealedAt: h.view.Now}
		}
		h.view.TrackSince(&history.missingSince, history.seen)
		onItsWay := h.view.Within(timing.Latest(history.revealedAt, h.lastWithdrawal()), timing.IGPPropagation)
		history.lost = h.view.Elapsed(history.missingSince, timing.SPFSettle) && !onItsWay
	}
	if history.lost {
		return services.RouteGone
	}
	return services.Abstains
}
