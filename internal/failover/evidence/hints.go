package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// hint is what BGP and the kernel's table say about a peer's route.
type hint struct {
	verdict   services.Witness // the conclusion, for the election
	pending   bool             // a shared router should advertise the route, and still has time to
	goneSince time.Time        // since when they say that it is gone
	expired   bool             // they still do, but no longer count

	bgp    bgpHint
	kernel kernelHint
}

// hints judges the peers' routes by what the routers pass on.
type hints struct {
	*sources

	own *Own
}

// update reports that some route has just disappeared.
func (h hints) update() (newlyGone bool) {
	h.trackOwnRank()
	var sole *cluster.NodeView
	if h.view.Via(model.ViaKernel) {
		sole = h.soleAnnouncer()
	}
	for peer := range h.view.Node.Peers {
		current := &h.peer(peer.Name).hint
		current.verdict = services.Abstains
		current.pending = false
		if bgp := h.bgp(); bgp != nil {
			current.verdict, current.pending = h.fromBGP(bgp, peer)
		} else {
			current.bgp = bgpHint{}
		}
		tookOver := current.kernel != nil && h.view.Via(model.ViaKernel) && h.own.Act.Announcing() && peer.Service(h.view.Name).IsExported()
		if tookOver || peer == sole {
			current.verdict = max(current.verdict, h.fromKernel(peer))
		} else {
			current.kernel = nil // its next announcement is another route
		}
		gone := current.verdict == services.RouteGone
		newlyGone = newlyGone || (gone && current.goneSince.IsZero())
		h.view.TrackSince(&current.goneSince, gone)
		current.expired = false
		if gone && peer.Liveness == cluster.Alive {
			h.weigh(peer, current)
		}
		h.judgeSilentPeer(peer)
	}
	return newlyGone
}

// weigh lets probes overrule the hint that a live peer's route is gone. A hint is faster than a probe, so it
// counts at first. Scripts: probe-overrules-hint, hint-expires.
func (h hints) weigh(peer *cluster.NodeView, current *hint) {
	switch {
	case h.reaches(peer.Name) && h.view.Elapsed(current.goneSince, timing.HintRefute):
		*current = hint{}
	case h.isBypassed(peer):
	case h.view.Elapsed(current.goneSince, timing.HintLifetime):
		// Without probes a BGP hint must last, and the routers end it. The kernel cannot while this node announces.
		probed := func(vip netip.Prefix) bool { return h.paths[vip].everAnswered && h.canProbe(peer, vip) }
		if slices.ContainsFunc(h.view.VIPs(), probed) || (current.kernel != nil && h.own.Act.Announcing()) {
			current.verdict = services.Abstains
			current.expired = true
		}
	}
}

// isBypassed reports that a peer's own probes confirm the hint: they arrive at a third node, whose rank is worse.
// Such a hint need not expire, because those probes will show when the route is back. Script: confirmed-hint-lasts.
func (h hints) isBypassed(peer *cluster.NodeView) bool {
	state := peer.Service(h.view.Name)
	return !state.Reaches(peer.Name) && slices.ContainsFunc(h.view.Announcers(), func(other *cluster.NodeView) bool {
		return state.Reaches(other.Name) && other.Service(h.view.Name).Rank > state.Rank
	})
}
