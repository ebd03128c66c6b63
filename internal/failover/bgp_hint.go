package failover

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// bgpHint tracks a peer's route among those that the routers advertise to this node.
type bgpHint struct {
	history      map[netip.Prefix]*receivedHistory
	excused      bool      // its absence means nothing: it is hidden, or probes reach the peer
	excusedUntil time.Time // when that was last so
	neverArrived bool      // the shared routers did not advertise the route within accept_timeout
}

// announcement is what a peer reports about its route, compared with this node's.
type announcement struct {
	exported bool
	rank     int
	hidden   bool // this node's route is at least as good, so a router that selects it does not advertise the peer's
	leaving  bool // it has the worst rank
}

// receivedHistory distinguishes a route that was withdrawn from one that is never reflected.
// It covers one rank: at another rank the routers may never select the route.
type receivedHistory struct {
	rank   int
	seenAt map[string]bool // by router address
	lost   bool            // it was withdrawn and has not been seen since
}

// evaluateBGPHint judges a peer's route, and reports whether it is still expected to arrive.
func (e *Engine) evaluateBGPHint(s *service, n *cluster.NodeView) (verdict services.Witness, pending bool) {
	peer, hint := n.Says(s.name), &s.candidate(n.Name).evidence.bgp
	// A router may prefer this node's worse rank to a longer path from another site. Probes judge that route instead.
	distant := e.routers.shared[n.Name] == nil && e.canProbe(s, n, s.Model.Conf.VIPs[0])
	claim := announcement{
		exported: peer.Out(), rank: peer.Rank,
		hidden: s.Act.Announcing() && (s.Act.Rank <= peer.Rank || distant), leaving: peer.Rank >= len(s.Model.Conf.Order),
	}
	if claim.exported && e.mayBeSitePreference(s, n.Name) {
		*hint = bgpHint{excused: true}
		return services.Abstains, false
	}
	verdict = hint.observe(n.Name, s.Model.Conf.VIPs, claim, e.routers.received)
	if pending = e.awaitArrival(s, n.Name, claim); hint.neverArrived {
		verdict = services.RouteGone
	}
	return verdict, pending
}

// observe returns SeesRoute if a router has the peer's route for any VIP, and RouteGone if one had and none has.
func (h *bgpHint) observe(node string, vips []netip.Prefix, claim announcement, byVIP map[netip.Prefix][]ReceivedRoute) services.Witness {
	if !claim.exported { // an earlier announcement says nothing about the next
		h.history = nil
		return services.Abstains
	}
	if h.history == nil {
		h.history = map[netip.Prefix]*receivedHistory{}
	}
	verdict := services.Abstains
	for _, vip := range vips {
		if old := h.history[vip]; old == nil || old.rank != claim.rank {
			stillLost := old != nil && old.lost && claim.leaving
			h.history[vip] = &receivedHistory{rank: claim.rank, seenAt: map[string]bool{}, lost: stillLost}
		}
		verdict = max(verdict, h.history[vip].observe(node, claim, byVIP[vip]))
	}
	return verdict
}

// observe compares what the routers advertise for a VIP with what they did before. A lost route
// stays lost until it is seen again, so that this node's takeover does not hide the loss.
func (h *receivedHistory) observe(node string, claim announcement, routes []ReceivedRoute) services.Witness {
	if len(routes) == 0 { // this node has no session, and its history is stale
		clear(h.seenAt)
		h.lost = false
	}
	for _, route := range routes {
		replacedByEqual := !route.Withdrawn && route.Rank >= 0 && route.Rank <= claim.rank
		switch {
		case !route.Withdrawn && route.Node == node:
			h.seenAt[route.Router], h.lost = true, false
			return services.SeesRoute
		case !h.seenAt[route.Router], replacedByEqual:
		case claim.hidden && !h.lost: // many routers send nothing to the neighbour whose path they select
			delete(h.seenAt, route.Router)
		default:
			h.lost = true
		}
	}
	if h.lost {
		return services.RouteGone
	}
	return services.Abstains
}

// awaitArrival detects a route that is filtered from the start: every router of the peer reflects other
// routes to this node, and none reflects this one. It reports whether the route still has time to arrive.
func (e *Engine) awaitArrival(s *service, node string, claim announcement) bool {
	c, shared := s.candidate(node), e.routers.shared[node]
	hint := &c.evidence.bgp
	probed := s.reaches(node)
	if excused := claim.hidden || probed; excused || hint.excused {
		hint.excused, hint.excusedUntil = excused, e.node.Now
	}
	expected := shared != nil && claim.exported && !probed
	if !expected || e.arrived(s, node, claim) {
		hint.neverArrived = false
		return false
	}
	sessionDown := func(r sharedRouter) bool {
		return r.conf.Tells(s.Model.Conf.Of()) && !e.routers.sessions[r.address].Established
	}
	hint.neverArrived = hint.neverArrived && !slices.ContainsFunc(shared, sessionDown)
	bothWorstRank := claim.hidden && s.Act.Verdict == services.Hold
	cannotTell := bothWorstRank || s.Exported.Refused != "" || c.exportedSince.IsZero()
	if hint.neverArrived || cannotTell {
		return false
	}
	since := e.expectedSince(s, shared, timing.Latest(c.exportedSince, hint.excusedUntil))
	hint.neverArrived = s.view.Elapsed(since, e.node.Config().BGP.AcceptTimeout)
	return !since.IsZero() && !hint.neverArrived
}

// arrived reports that a router advertises the peer's route, or a third node's that may hide it.
func (e *Engine) arrived(s *service, node string, claim announcement) bool {
	return e.anyReceived(s, func(route ReceivedRoute) bool {
		return !route.Withdrawn && route.Node != e.node.Self() && (route.Node == node || route.Rank <= claim.rank)
	})
}

// expectedSince returns since when the routers could have reflected a route, or zero if they cannot be expected to.
func (e *Engine) expectedSince(s *service, shared []sharedRouter, since time.Time) time.Time {
	for _, router := range shared {
		if !router.conf.Tells(s.Model.Conf.Of()) {
			continue
		}
		switch session := e.routers.sessions[router.address]; {
		case !e.routers.reflecting[router.address]:
			return time.Time{}
		case session.Established:
			since = timing.Latest(since, session.Since)
		case s.view.Elapsed(session.Since, e.node.Config().BGP.AcceptTimeout):
			return time.Time{}
		default: // the session may return in a moment
			return session.Since
		}
	}
	return since
}
