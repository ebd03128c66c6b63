package evidence

import (
	"math"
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

// rankHistory is the last change in this node's rank.
type rankHistory struct {
	current, previous int
	changedAt         time.Time
}

// unannounced is the rank of a node that does not announce.
const unannounced = math.MaxInt

func (h hints) trackOwnRank() {
	rank := unannounced
	if h.own.Act.Announcing() {
		rank = h.own.Act.Rank
	}
	if r := &h.ownRank; rank != r.current {
		*r = rankHistory{rank, r.current, h.view.Now}
	}
}

// rankInRouters is the best rank that the routers' updates may still be answering. Otherwise one of several announcers
// would take its own earlier route for the loss of another's, and change its route for ever.
func (h hints) rankInRouters() int {
	if r := h.ownRank; r.previous < r.current && h.view.Within(r.changedAt, timing.LossConfirm) {
		return r.previous
	}
	return h.ownRank.current
}

// fromBGP judges a peer's route, and reports whether it is still expected to arrive.
func (h hints) fromBGP(bgp *bgpTables, peer *cluster.NodeView) (verdict services.Witness, pending bool) {
	state := peer.Service(h.view.Name)
	current := &h.peer(peer.Name).hint.bgp
	// The peer's own report that no router has its route confirms the hint, and must not end it.
	if state.Announcing && state.Undelivered && !h.peer(peer.Name).hint.goneSince.IsZero() {
		return services.RouteGone, false
	}
	// A router may prefer this node's worse rank to a longer path from another site. Probes judge that route instead.
	distant := bgp.shared[peer.Name] == nil && h.canProbe(peer, h.view.VIPs()[0])
	ownRank := h.rankInRouters()
	worst := len(h.view.Model.Conf.Order)
	equalMetric := h.view.Model.SpreadsFlows() && ownRank != unannounced
	claim := announcement{
		exported: state.IsExported(), rank: state.Rank, leaving: state.Rank >= worst,
		hidden: ownRank <= state.Rank || equalMetric || (h.own.Act.Announcing() && distant),
	}
	// The route that the routers fall back to does not undo a takeover within this site. Script: crash-with-site-scope.
	tookOver := !h.peer(peer.Name).hint.goneSince.IsZero() && h.own.Act.Verdict == services.Announce && !h.view.Node.IsRemote(peer.Name)
	if claim.exported && !tookOver && h.mayBeSitePreference(peer.Name) {
		*current = bgpHint{excused: true}
		return services.Abstains, false
	}
	verdict = current.observe(peer.Name, h.view.VIPs(), claim, bgp.received)
	pending = h.awaitArrival(bgp, peer.Name, claim)
	if current.neverArrived {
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
			h.seenAt[route.Router] = true
			h.lost = false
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
// Script: filtered-from-start.
func (h hints) awaitArrival(bgp *bgpTables, node string, claim announcement) bool {
	c := h.peer(node)
	shared := bgp.shared[node]
	current := &c.hint.bgp
	// The peer's own probes go through the same routers. Script: late-first-reflection.
	probed := h.reaches(node) || h.view.PeerState(node).Reaches(node)
	if excused := (claim.hidden && h.own.Act.Announcing()) || probed; excused || current.excused {
		current.excused = excused
		current.excusedUntil = h.view.Now
	}
	expected := shared != nil && claim.exported && !probed
	if !expected || h.arrived(node, claim) {
		current.neverArrived = false
		return false
	}
	sessionDown := func(r sharedRouter) bool {
		return r.conf.Tells(h.view.Model.Conf.Of()) && !bgp.sessions[r.address].Established
	}
	current.neverArrived = current.neverArrived && !slices.ContainsFunc(shared, sessionDown)
	bothWorstRank := claim.hidden && h.own.Act.Verdict == services.Hold
	cannotTell := bothWorstRank || h.own.Export.Refused != "" || c.exportedSince.IsZero()
	if current.neverArrived || cannotTell {
		return false
	}
	since := h.expectedSince(bgp, shared, timing.Latest(c.exportedSince, current.excusedUntil))
	current.neverArrived = h.view.Elapsed(since, h.view.Node.Config().BGP.AcceptTimeout)
	return !since.IsZero() && !current.neverArrived
}

// arrived reports that a router advertises the peer's route, or a third node's that may hide it.
func (h hints) arrived(node string, claim announcement) bool {
	return h.anyReceived(func(route ReceivedRoute) bool {
		return !route.Withdrawn && route.Node != h.view.Node.Self() && (route.Node == node || route.Rank <= claim.rank)
	})
}

// expectedSince returns since when the routers could have reflected a route, or zero if they cannot be expected to.
func (h hints) expectedSince(bgp *bgpTables, shared []sharedRouter, since time.Time) time.Time {
	for _, router := range shared {
		if !router.conf.Tells(h.view.Model.Conf.Of()) {
			continue
		}
		switch session := bgp.sessions[router.address]; {
		case !bgp.reflecting[router.address]:
			return time.Time{}
		case session.Established:
			since = timing.Latest(since, session.Since)
		case h.view.Elapsed(session.Since, h.view.Node.Config().BGP.AcceptTimeout):
			return time.Time{}
		default: // the session may return in a moment
			return session.Since
		}
	}
	return since
}
