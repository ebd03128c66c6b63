package evidence

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// reachability judges lost path probes.
type reachability struct {
	*sources

	own *Own
}

func (r reachability) trackColdStart() {
	cold := &r.coldStart
	if !cold.announcedAt.IsZero() || !r.view.Node.Settled() {
		return
	}
	announcers := r.view.Announcers()
	established := func(peer *cluster.NodeView) bool { return !peer.Says(r.view.Name).Young }
	cold.observed = cold.observed || !slices.ContainsFunc(announcers, established)
	r.view.TrackSince(&cold.announcedAt, len(announcers) > 0 || r.own.Export.All)
}

// update decides for each VIP whether lost probes mean that clients cannot reach it.
// It reports whether this or another node has found that of any VIP.
func (r reachability) update() (unreachable bool) {
	for _, vip := range r.view.VIPs() {
		path := r.paths[vip]
		r.view.TrackSince(&path.suspectSince, path.Lost && r.lossIsCredible(vip))
		wait := timing.LossConfirm
		if !path.everAnswered && r.coldStarting() { // the network may still be starting
			wait = timing.LSAInterval
		}
		path.unreachable = r.view.Elapsed(path.suspectSince, wait) && (path.unreachable || r.routesSettled())
		unreachable = unreachable || path.unreachable
	}
	for peer := range r.view.Node.LivePeers {
		unreachable = unreachable || slices.ContainsFunc(peer.Says(r.view.Name).Paths, func(p cluster.Path) bool { return p.Unreachable })
	}
	return unreachable
}

// lossIsCredible rules out that probes are lost only because a firewall drops them or the announcer does not answer.
// Script: new-firewall.
func (r reachability) lossIsCredible(vip netip.Prefix) bool {
	if r.net.ownProbesDropped() || r.servedElsewhere(vip) {
		return false
	}
	announced, anyAnswers := r.own.Act.Announcing() && r.own.Export.Places > 0, false
	for peer := range r.view.Node.Peers {
		anyAnswers = anyAnswers || r.net.probes.byNode[peer.Name].answers
		switch {
		case !peer.Says(r.view.Name).Out():
		case peer.Liveness != cluster.Alive:
			if r.peer(peer.Name).hint.verdict == services.SeesRoute { // it may still serve. Script: gossip-partition.
				return false
			}
		case !r.canProbe(peer, vip):
			return false
		default:
			announced = true
		}
	}
	return announced && anyAnswers && (r.paths[vip].everAnswered || r.onlyOtherSitesReach(vip))
}

// onlyOtherSitesReach makes the loss of a VIP that has never been answered here credible.
func (r reachability) onlyOtherSitesReach(vip netip.Prefix) bool {
	reached := false
	for peer := range r.view.Node.LivePeers {
		if theirs, _ := peer.Says(r.view.Name).PathTo(vip); len(theirs.Nodes) > 0 {
			if !r.view.Node.IsRemote(peer.Name) {
				return false
			}
			reached = true
		}
	}
	return reached && !r.isReflected(vip)
}

// routesSettled reports that no node is about to change the routing of the service,
// and that the last new route has had time to propagate.
func (r reachability) routesSettled() bool {
	newest := r.own.ExportedSince
	for peer := range r.view.Node.LivePeers {
		if peer.Says(r.view.Name).Handover == cluster.HandoverGuarded {
			return false
		}
		route := r.peer(peer.Name)
		newest = timing.Latest(newest, cmp.Or(route.exportedSince, route.announcingSince))
	}
	return !r.view.Within(newest, r.propagationTime())
}

// cutOffReason says why this node must not be the target of a planned move or a fail-back: it has no
// route to the active node, whose own site has. It returns "" otherwise, and if the active node is
// impaired, because that node then has better evidence than a probe that the fault is on its side.
// Script: cut-off-is-no-target.
func (r reachability) cutOffReason() string {
	if state := r.own.Handover; state != handover.Standby && !state.IsBackup() || r.view.Node.Stopping {
		return ""
	}
	for _, vip := range r.view.VIPs() {
		if !r.dependsOnBackup(vip) {
			continue
		}
		for _, peer := range r.view.Announcers() {
			state := peer.Says(r.view.Name)
			active := !state.Backup && r.view.SameScope(peer)
			if active && state.Unimpaired() && r.siteReaches(peer, vip) {
				return fmt.Sprintf("its path probes of %s do not reach %s, which is reachable from its own site", vip, peer.Name)
			}
		}
	}
	return ""
}

// dependsOnBackup reports that a VIP is unreachable from this node, or reachable only at a backup.
func (r reachability) dependsOnBackup(vip netip.Prefix) bool {
	path := r.paths[vip]
	if path.Lost {
		// An unconfirmed loss may be the active node's failure, and would let a later standby take over first.
		return r.own.CutOff && !path.suspectSince.IsZero() || r.view.Elapsed(path.suspectSince, timing.LossConfirm)
	}
	regular := func(node string) bool {
		if node == r.view.Node.Self() {
			return !r.own.Handover.IsBackup()
		}
		return !r.view.PeerState(node).Backup
	}
	return len(path.Nodes) > 0 && !slices.ContainsFunc(path.Nodes, regular)
}

// siteReaches reports that a node in the site of an announcer reaches a VIP there.
func (r reachability) siteReaches(announcer *cluster.NodeView, vip netip.Prefix) bool {
	for peer := range r.view.Node.LivePeers {
		if theirs, _ := peer.Says(r.view.Name).PathTo(vip); peer.Site == announcer.Site && slices.Contains(theirs.Nodes, announcer.Name) {
			return true
		}
	}
	return false
}
