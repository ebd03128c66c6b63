package evidence

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// A lost probe does not say where it went. This file infers which route the routers have selected for a lost VIP.

// mayBeAtFault reports that the routers may send a lost VIP here. rival names a peer whose route they may use instead.
// Only a step-down can then tell, which is worth trying if this node's route may hide a healthy one.
// Scripts: takeover-cannot-win, black-hole-in-partition.
func (b blame) mayBeAtFault(vip netip.Prefix) (rival string, suspected bool) {
	path, self := b.paths[vip], b.view.Node.Self()
	if path.leadsTo(self, self) {
		return "", true
	}
	if node := b.routeThatBroughtLoss(vip); node != "" {
		return "", node == self
	}
	for peer := range b.view.Node.Peers {
		switch competes, likely := b.competingRoute(peer, vip); {
		case likely:
			return "", false
		case competes:
			rival = cmp.Or(rival, peer.Name)
		}
	}
	return rival, len(path.Nodes) == 0 && !path.responds() && (rival == "" || b.mayHidePeer(vip))
}

// routeThatBroughtLoss names the node with whose new route a VIP was lost, which until then had reached a node of another
// site that is still active. A policy must prefer the new route, whatever its rank. Script: new-route-is-black-hole.
func (b blame) routeThatBroughtLoss(vip netip.Prefix) string {
	path, node := b.paths[vip], b.view.Node
	if !path.routeLost() || len(path.lastReached) != 1 || !b.isActiveAndRoutable(path.lastReached[0]) {
		return ""
	}
	for _, name := range b.view.Exporters() {
		since := b.own.ActiveSince
		if name != node.Self() {
			if since = b.peer(name).announcingSince; b.siteReaches(node.Peer(name), vip) { // the timing was chance
				continue
			}
		}
		otherSite := node.SiteOf(name) != node.SiteOf(path.lastReached[0])
		if otherSite && b.followsRoute(path.suspectSince, since) && (b.isActiveAndRoutable(name) || b.mayBeHarmfulBackup(name, path)) {
			return name
		}
	}
	return ""
}

// followsRoute reports that a loss was noticed just when a new route would have caused it.
func (b blame) followsRoute(lostAt, announcedAt time.Time) bool {
	delay := lostAt.Sub(announcedAt)
	return delay > timing.LossConfirm && delay <= b.propagationTime()
}

// mayBeHarmfulBackup gives a peer the time to withdraw its backup route; see judgeBackupEffect.
func (b blame) mayBeHarmfulBackup(name string, path *vipPath) bool {
	routable := b.view.PeerState(name).Backup && b.net.probes.byNode[name].routed()
	return routable && b.view.Within(path.suspectSince, b.settleTime())
}

func (b blame) isActiveAndRoutable(name string) bool {
	if name == b.view.Node.Self() {
		return !b.own.ActiveSince.IsZero()
	}
	return slices.ContainsFunc(b.view.Announcers(), func(peer *cluster.NodeView) bool {
		return peer.Name == name && peer.Service(b.view.Name).Handover == cluster.HandoverNone && b.net.hasPathTo(peer)
	})
}

// competingRoute reports that the routers may prefer a peer's dead route to this node's. That is likely
// unless the path to its site is down, or this node's takeover attributes should have won at its own router.
func (b blame) competingRoute(peer *cluster.NodeView, vip netip.Prefix) (competes, likely bool) {
	if !b.view.SameScope(peer) {
		preferred := b.prefersDeadSite(peer, vip)
		return preferred, preferred
	}
	state, remote := peer.Service(b.view.Name), b.view.Node.IsRemote(peer.Name)
	if stale, found := b.staleRoute(peer, &state); found && b.mayAttractTraffic(peer, stale) {
		outranked := b.view.Reported(b.view.Node.Self()).Takeover > stale.Level // Script: crash-onto-black-hole.
		// A policy may prefer another site, so the trial must end before that route can expire. Script: takeover-loses-to-preference.
		inTime := !remote || b.view.Within(peer.Since, stale.Lifetime/3)
		return true, stale.SiteAlive && (!outranked || !inTime)
	}
	if peer.Liveness != cluster.Alive || !state.IsExported() {
		return false, false
	}
	if state.Rank >= b.own.Act.Rank {
		return b.competingWorseRoute(peer, &state, vip)
	}
	if !b.net.hasPathTo(peer) {
		return true, !remote
	}
	// If the better route works and can be reached, the routers must be using this one. Script: black-hole-beside-announcer.
	dead := !b.siteReaches(peer, vip)
	return dead, dead
}

// competingWorseRoute is about a peer that hands over, and whose site a policy may prefer. If that
// has been seen, the peer gets the time to step down first. Script: black-hole-at-preferred-site.
func (b blame) competingWorseRoute(peer *cluster.NodeView, state *cluster.ServiceState, vip netip.Prefix) (competes, likely bool) {
	if !b.view.Node.IsRemote(peer.Name) || !state.HandsOver || !b.net.hasPathTo(peer) || b.siteReaches(peer, vip) {
		return false, false
	}
	likely = b.keptTrafficUntilLoss(peer.Name, vip) && b.view.Within(b.paths[vip].suspectSince, b.settleTime())
	return likely || state.Reaches(peer.Name), likely
}

// prefersDeadSite reports that the routers sent a VIP to another site in spite of this node's
// route, and that it has failed there. Script: black-hole-at-preferred-scope.
func (b blame) prefersDeadSite(peer *cluster.NodeView, vip netip.Prefix) bool {
	inItsSite := func(node string) bool { return b.view.Node.SiteOf(node) == peer.Site }
	routed := peer.Liveness == cluster.Alive && peer.Service(b.view.Name).IsExported() && b.net.hasPathTo(peer)
	return routed && slices.ContainsFunc(b.paths[vip].lastReached, inItsSite) && !b.siteReaches(peer, vip)
}

// mayHidePeer reports that a healthy peer has exported a route, and still reaches no node.
func (b blame) mayHidePeer(vip netip.Prefix) bool {
	return slices.ContainsFunc(b.view.Announcers(), func(peer *cluster.NodeView) bool {
		state := peer.Service(b.view.Name)
		theirs, _ := state.PathTo(vip)
		return theirs.Unreachable && mayServe(&state)
	})
}

// keptTrafficUntilLoss reports that a lost VIP still led to a node when all routes had had time to propagate.
func (b blame) keptTrafficUntilLoss(node string, vip netip.Prefix) bool {
	path := b.paths[vip]
	settledAt := b.newestRoute().Add(b.propagationTime() + timing.LossNoticed)
	return path.routeLost() && slices.Contains(path.lastReached, node) && path.suspectSince.After(settledAt)
}
