package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// Many routers advertise their best route back to the nodes. This file concludes from those advertisements whether the routers have a
// peer's route. A router advertises only its best route, so an absent route may merely be hidden by a better one.
//
// Capability: BGP hints.

// bgpHint tracks a peer's route among those that the routers advertise to this node.
type bgpHint struct {
	history map[netip.Prefix]*receivedHistory
	// excused is true if the route's absence is no evidence: this node's own route hides it, or probes reach the peer.
	excused      bool
	excusedUntil time.Time // when the field `excused` was last true
	neverArrived bool      // The routers that both nodes use did not advertise the route within accept_timeout.
}

// announcement is what a peer reports about its route, compared with this node's route.
type announcement struct {
	exported bool
	rank     int
	hidden   bool // This node's route is at least as good, so a router that selects it does not advertise the peer's.
	leaving  bool // The route has the worst rank.
}

// receivedHistory records which routers have advertised a peer's route to this node. That distinguishes a route that was withdrawn from one
// that the routers never advertise. The record is valid for one rank of the route, because at another rank the routers may never select it.
type receivedHistory struct {
	rank   int
	seenAt map[string]bool // by router address
	lost   bool            // The route was withdrawn, and has not been seen since.
}

// hintFromBGP returns what BGP shows about a peer's route, and whether the route is still expected to arrive.
func (j judge) hintFromBGP(peer *cluster.NodeView) (verdict services.Witness, pending bool) {
	current := &j.verdictOn(peer.Name).hint
	if !j.usesBGP() {
		current.bgp = bgpHint{}
		return services.Abstains, false
	}
	// If the hint already says that the route is gone, and the peer itself reports that no router has received the route, keep the hint. The
	// code below would discard the hint, because the route is no longer exported.
	state := peer.Service(j.view.Name)
	if state.Announcing && state.Undelivered && !current.goneSince.IsZero() {
		return services.RouteGone, false
	}
	claim := j.announcementOf(peer, &state)
	if claim.exported && !j.tookOverWithinSite(peer) && j.mayBeSitePreference(peer.Name) {
		current.bgp = bgpHint{excused: true}
		return services.Abstains, false
	}
	verdict = current.bgp.observe(peer.Name, j.view.VIPs(), claim, j.net.BGP.Received)
	pending = j.awaitArrival(peer.Name, claim)
	if current.bgp.neverArrived {
		verdict = services.RouteGone
	}
	return verdict, pending
}

func (j judge) announcementOf(peer *cluster.NodeView, state *cluster.ServiceState) announcement {
	ownRank := j.rankInRouters()
	equalMetric := j.view.Model.SpreadsFlows() && ownRank != observed.Unannounced
	// A router may prefer this node's route, even at a worse rank, to the peer's route with a longer AS path from another site. The absence of
	// the peer's route then means nothing, and path probes test that route instead.
	nearer := j.own.Act.Announcing() && !j.sharesRouters(peer.Name) && j.canProbe(peer, j.view.VIPs()[0])
	return announcement{
		exported: state.IsExported(),
		rank:     state.Rank,
		leaving:  state.Rank >= len(j.view.Model.Conf.Order),
		hidden:   ownRank <= state.Rank || equalMetric || nearer,
	}
}

// rankInRouters returns the best rank of this node's route that the routers may still be using. For [timing.LossConfirm] after the rank has
// become worse, that is the previous rank. Otherwise, with several announcers, this node would conclude that a peer's route is lost when
// this node's earlier route merely hides it. This node would then change its route again and again.
func (s *Analyser) rankInRouters() int {
	rank := s.facts.OwnRank
	if rank.Previous < rank.Current && s.view.Within(rank.ChangedAt, timing.LossConfirm) {
		return rank.Previous
	}
	return rank.Current
}

// tookOverWithinSite decides whether a hint stays valid when the routers fall back to another site's route.
//
// Suppose that a hint has shown the route of a1 to be gone, and a2 in the same site has been elected in its place. The routers may use
// another site's route until they have that of a2. The hint about a1 then stays valid at a2.
//
// Without this rule, a2 would conclude that the routers merely prefer the other site and would undo its takeover, and the clients would
// move twice.
//
// Script: crash-with-site-scope.
func (j judge) tookOverWithinSite(peer *cluster.NodeView) bool {
	routeGone := !j.verdictOn(peer.Name).hint.goneSince.IsZero()
	return routeGone && j.own.Act.Verdict == services.Announce && !j.view.Node.IsRemote(peer.Name)
}

// mayBeSitePreference decides whether a node's route is absent only because the routers prefer another site.
//
// Suppose that the routers do not advertise the route of a1, but advertise that of b1 in another site. The cause may be a local preference
// for the site of b1, or a filter against the route of a1. Only a withdrawal by b1 can tell which, because the routers then use the route
// of a1 unless it is filtered. A preference is assumed if b1 can make that test with a guarded withdrawal, as long as no such withdrawal
// has failed. It is also assumed if b1 is unheard, because lost gossip is no sign of a filter.
//
// Without this rule, the route of a1 would count as refused, so an operator could never switch the service to a1 while the routers prefer
// the site of b1.
//
// Scripts: site-preference, site-preference-unheard.
func (s *Analyser) mayBeSitePreference(node string) bool {
	vip := s.view.VIPs()[0]
	for peer := range s.view.Node.Peers {
		fromPeer := func(r observed.ReceivedRoute) bool { return r.Node == peer.Name }
		if peer.Site == s.view.Node.SiteOf(node) || !s.facts.AnyReceived(fromPeer) {
			continue
		}
		unheard := peer.Liveness != cluster.Alive && peer.Liveness != cluster.Left
		disproved := peer.Service(s.view.Name).Handover == cluster.HandoverBlocked && !s.view.Node.HoldsUnverified()
		verifiable := s.canProbe(peer, vip) || !s.path(vip).KnownPorts.IsEmpty()
		if unheard || (peer.Liveness == cluster.Alive && !disproved && verifiable) {
			return true
		}
	}
	return false
}

// observe returns SeesRoute if a router has the peer's route for any VIP, and RouteGone if some router had the route and none has it now.
func (h *bgpHint) observe(
	node string, vips []netip.Prefix, claim announcement, byVIP map[netip.Prefix][]observed.ReceivedRoute,
) services.Witness {
	if !claim.exported {
		// The peer has no route now. What was seen of its last route says nothing about its next route.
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

// observe compares what the routers advertise for a VIP with what they advertised before. A peer's lost route counts as lost until a router
// advertises it again. Otherwise, once this node has taken over, the route would seem to be merely hidden by this node's route.
func (h *receivedHistory) observe(node string, claim announcement, routes []observed.ReceivedRoute) services.Witness {
	if len(routes) == 0 { // This node has no session, so its history is stale.
		clear(h.seenAt)
		h.lost = false
	}
	for _, route := range routes {
		if !route.Withdrawn && route.Node == node {
			h.seenAt[route.Router] = true
			h.lost = false
			return services.SeesRoute
		}
		replacedByEqual := route.OfCluster() && route.Rank <= claim.rank
		if !h.seenAt[route.Router] || replacedByEqual {
			continue
		}
		if claim.hidden && !h.lost {
			// The router may have selected this node's route, and many routers then advertise nothing to this node. That is no loss.
			delete(h.seenAt, route.Router)
		} else {
			h.lost = true
		}
	}
	if h.lost {
		return services.RouteGone
	}
	return services.Abstains
}

// awaitArrival decides whether a peer's route has been filtered from the start.
//
// The route counts as filtered if all of the peer's routers advertise other routes to this node, but none advertises the peer's route
// within accept_timeout (3 s). The route does not count as filtered if any node's probe reaches the peer, even the peer's own probe,
// because the routers then have the route.
//
// The result reports whether the route still has time to arrive.
//
// Without this rule, a route that was never seen could not be detected as missing, and a slowly reflected route would count as filtered.
//
// Scripts: filtered-from-start, late-first-reflection.
func (j judge) awaitArrival(node string, claim announcement) (pending bool) {
	current := &j.verdictOn(node).hint.bgp
	shared := j.net.BGP.Shared[node]
	probed := j.facts.Reaches(node) || j.view.PeerState(node).Reaches(node)
	if excused := (claim.hidden && j.own.Act.Announcing()) || probed; excused || current.excused {
		current.excused = excused
		current.excusedUntil = j.view.Now
	}
	expected := shared != nil && claim.exported && !probed
	if !expected || j.arrived(node, claim) {
		current.neverArrived = false
		return false
	}
	sessionDown := func(r observed.SharedRouter) bool {
		return r.Conf.Tells(j.view.Model.Conf.Of()) && !j.net.BGP.Sessions[r.Address].Established
	}
	if slices.ContainsFunc(shared, sessionDown) {
		current.neverArrived = false
	}
	exportedSince := j.facts.Peer(node).ExportedSince
	bothWorstRank := claim.hidden && j.own.Act.Verdict == services.Hold
	cannotTell := bothWorstRank || j.own.Export.Refused != "" || exportedSince.IsZero()
	if current.neverArrived || cannotTell {
		return false
	}
	since := j.expectedSince(shared, times.Max(exportedSince, current.excusedUntil))
	current.neverArrived = j.view.Elapsed(since, j.view.Node.Config().BGP.AcceptTimeout)
	return !since.IsZero() && !current.neverArrived
}

// arrived reports whether a router advertises the peer's route, or a third node's route that may hide it.
func (s *Analyser) arrived(node string, claim announcement) bool {
	return s.facts.AnyReceived(func(route observed.ReceivedRoute) bool {
		return !route.Withdrawn && route.Node != s.self() && (route.Node == node || route.Rank <= claim.rank)
	})
}

// expectedSince returns the time from which the routers could have advertised a peer's route to this node. It returns zero if they cannot
// be expected to: some router has never advertised a peer's route, or its session has been down for accept_timeout.
func (s *Analyser) expectedSince(shared []observed.SharedRouter, since time.Time) time.Time {
	for _, router := range shared {
		if !router.Conf.Tells(s.view.Model.Conf.Of()) {
			continue
		}
		session := s.net.BGP.Sessions[router.Address]
		switch {
		case !s.net.BGP.Reflecting[router.Address]:
			return time.Time{}
		case session.Established:
			since = times.Max(since, session.Since)
		case s.view.Elapsed(session.Since, s.view.Node.Config().BGP.AcceptTimeout):
			return time.Time{}
		default: // The session may return in a moment.
			return session.Since
		}
	}
	return since
}
