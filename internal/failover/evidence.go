package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// routeEvidence is everything that this node has observed of one peer's route for a service.
type routeEvidence struct {
	verdict   services.Witness // the conclusion, for the election
	pending   bool             // a shared router should advertise the route, and still has time to
	goneSince time.Time        // since when the hints say that it is gone
	expired   bool             // they still do, but no longer count
	reachedAt time.Time        // when this node's probes last began to reach the peer

	bgp    bgpHint
	kernel kernelHint
}

// updateEvidence draws the conclusions about each peer's route.
func (e *Engine) updateEvidence(s *service) {
	sole := e.soleAnnouncer(s)
	for n := range e.node.Peers {
		evidence := &s.candidate(n.Name).evidence
		if s.view.DNSOnly() { // a reload may have removed its VIPs
			*evidence = routeEvidence{}
			continue
		}
		evidence.verdict, evidence.pending = services.Abstains, false
		if s.view.Via(model.ViaBGP) {
			evidence.verdict, evidence.pending = e.evaluateBGPHint(s, n)
		} else {
			evidence.bgp = bgpHint{}
		}
		tookOver := evidence.kernel != nil && s.Act.Announcing() && n.Says(s.name).Out()
		if tookOver || n == sole && s.view.Via(model.ViaKernel) {
			evidence.verdict = max(evidence.verdict, e.evaluateKernelHint(s, n))
		} else {
			evidence.kernel = nil // its next announcement is another route
		}
		e.weighHints(s, n, evidence)
	}
}

// weighHints lets probes overrule the hints. A hint is faster than a probe, so it counts at first.
func (e *Engine) weighHints(s *service, n *cluster.NodeView, evidence *routeEvidence) {
	gone := evidence.verdict == services.RouteGone
	if gone && evidence.goneSince.IsZero() {
		s.probing.changedAt = e.node.Now
	}
	e.node.TrackSince(&evidence.goneSince, gone)
	evidence.expired = false
	switch {
	case !gone || n.Liveness != cluster.Alive:
	case s.reaches(n.Name) && s.view.Elapsed(evidence.goneSince, timing.HintRefute):
		*evidence = routeEvidence{reachedAt: evidence.reachedAt}
	case s.view.Elapsed(evidence.goneSince, timing.HintLifetime):
		// Without probes a BGP hint must last, and the routers end it. The kernel cannot while this node announces.
		probed := func(vip netip.Prefix) bool { return s.paths[vip].everAnswered && e.canProbe(s, n, vip) }
		if slices.ContainsFunc(s.Model.Conf.VIPs, probed) || evidence.kernel != nil && s.Act.Announcing() {
			evidence.verdict, evidence.expired = services.Abstains, true
		}
	}
}

// missingRoutes lists the peers whose route has been absent from all their routers for accept_timeout.
func (e *Engine) missingRoutes(s *service) []string {
	if !s.view.Via(model.ViaBGP) {
		return nil
	}
	var nodes []string
	for n := range e.node.Peers {
		if e.routers.shared[n.Name] != nil && s.view.Elapsed(s.candidate(n.Name).evidence.goneSince, e.node.Config().BGP.AcceptTimeout) {
			nodes = append(nodes, n.Name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// refusalSeenByPeer explains that a peer finds this node's route at none of their shared routers.
// It counts only while that peer's own routes arrive here: if neither sees the other's
// routes, either may be the one that is filtered, and neither may withdraw.
func (e *Engine) refusalSeenByPeer(s *service) string {
	if s.view.DNSOnly() || s.reaches(e.node.Self()) {
		return ""
	}
	for n := range e.node.LivePeers {
		if slices.Contains(n.Says(s.name).Misses, e.node.Self()) && e.routers.routesFrom[n.Name] > 0 {
			return fmt.Sprintf("no router sends its route to %s: an import filter, no policy (RFC 8212), dampening%s",
				n.Name, e.nextHopCause(s.Model.Conf))
		}
	}
	return ""
}

// nextHopCause names a configured next hop, which a router may be unable to resolve.
func (e *Engine) nextHopCause(conf *config.Service) string {
	for _, router := range e.node.Config().RoutersOf(e.node.Self()) {
		hop := router.NextHop6
		if conf.VIPs[0].Addr().Is4() {
			hop = router.NextHop
		}
		if hop.IsValid() && router.Tells(conf.Of()) {
			return ", or no route to the next hop " + hop.String()
		}
	}
	return ""
}
