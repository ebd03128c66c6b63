package failover

import (
	"maps"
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

func (e *Engine) applyKernelRoutes(routes KernelRoutesObserved) {
	old := e.routers.kernel
	e.routers.kernel = routes
	if old.IPv4 != routes.IPv4 || old.IPv6 != routes.IPv6 {
		e.markAllDirty()
	}
	if maps.Equal(old.VIPs, routes.VIPs) {
		return
	}
	for vip, s := range e.byVIP {
		if old.VIPs[vip] != routes.VIPs[vip] {
			e.markDirty(s)
		}
	}
}

// soleAnnouncer returns the only peer that reports an exported route, or nil.
func (e *Engine) soleAnnouncer(s *service) *cluster.NodeView {
	var sole *cluster.NodeView
	for n := range e.node.Peers {
		if n.Liveness == cluster.Left || !n.Says(s.name).Out() {
			continue
		}
		if sole != nil {
			return nil
		}
		sole = n
	}
	return sole
}

// evaluateKernelHint judges the route of the sole announcer. OSPF takes 1 to 2 s to remove a dead
// host's route, longer than gossip, so a remaining route delays a takeover only by kernel.witness_hold.
func (e *Engine) evaluateKernelHint(s *service, n *cluster.NodeView) services.Witness {
	evidence := &s.candidate(n.Name).evidence
	if evidence.kernel == nil {
		evidence.kernel = kernelHint{}
	}
	verdict := services.Abstains
	for _, vip := range s.Model.Conf.VIPs {
		if evidence.kernel[vip] == nil {
			evidence.kernel[vip] = new(kernelRouteHistory)
		}
		verdict = max(verdict, e.evaluateKernelRoute(s, vip, evidence.kernel[vip]))
	}
	for _, h := range evidence.kernel { // the loss of only some VIPs is left to the probes
		h.lost = h.lost && verdict != services.SeesRoute
	}
	holdExpired := n.Liveness != cluster.Alive && !s.view.Within(n.Since, e.node.Config().Kernel.WitnessHold)
	if verdict == services.SeesRoute && holdExpired {
		return services.Abstains
	}
	return verdict
}

func (e *Engine) evaluateKernelRoute(s *service, vip netip.Prefix, h *kernelRouteHistory) services.Witness {
	switch table := &e.routers.kernel; {
	case s.Act.Announcing():
		*h = kernelRouteHistory{lost: h.lost, hidden: h.lost}
	case table.VIPs[vip]:
		*h = kernelRouteHistory{seen: true}
		return services.SeesRoute
	case !inFamilies(vip, table.IPv4, table.IPv6): // the local daemon has lost its own neighbours
		*h = kernelRouteHistory{}
	default:
		if h.hidden { // the daemon needs a route calculation to install the peer's route again
			*h = kernelRouteHistory{seen: true, revealedAt: e.node.Now}
		}
		e.node.TrackSince(&h.missingSince, h.seen)
		h.lost = s.view.Elapsed(h.missingSince, timing.SPFSettle) && !s.view.Within(h.revealedAt, timing.IGPPropagation)
	}
	if h.lost {
		return services.RouteGone
	}
	return services.Abstains
}
