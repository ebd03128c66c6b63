package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// updateReachability decides for each VIP whether lost probes mean that clients cannot reach it.
func (e *Engine) updateReachability(s *service) {
	anyUnreachable := false
	for _, vip := range s.Model.Conf.VIPs {
		path := s.paths[vip]
		e.node.TrackSince(&path.suspectSince, path.Lost && e.lossIsCredible(s, vip))
		wait := timing.LossConfirm
		if !path.everAnswered && e.coldStarting(s) { // the network may still be starting
			wait = timing.LSAInterval
		}
		path.unreachable = s.view.Elapsed(path.suspectSince, wait) && (path.unreachable || e.routesSettled(s))
		anyUnreachable = anyUnreachable || path.unreachable
	}
	for n := range e.node.LivePeers {
		anyUnreachable = anyUnreachable || slices.ContainsFunc(n.Says(s.name).Paths, func(p cluster.Path) bool { return p.Unreachable })
	}
	e.node.TrackSince(&s.Unreachable, anyUnreachable)
}

// lossIsCredible rules out that probes are lost only because a firewall drops them or the announcer does not answer.
func (e *Engine) lossIsCredible(s *service, vip netip.Prefix) bool {
	if e.ownProbesDropped() || e.servedElsewhere(s, vip) {
		return false
	}
	announced, anyAnswers := s.Act.Announcing() && s.Exported.Places > 0, false
	for n := range e.node.Peers {
		anyAnswers = anyAnswers || e.peerProbes(n.Name).answers
		switch {
		case !n.Says(s.name).Out():
		case n.Liveness != cluster.Alive:
			if s.candidate(n.Name).evidence.verdict == services.SeesRoute { // it may serve behind a gossip partition
				return false
			}
		case !e.canProbe(s, n, vip):
			return false
		default:
			announced = true
		}
	}
	return announced && anyAnswers && (s.paths[vip].everAnswered || e.onlyOtherSitesReach(s, vip))
}

func (e *Engine) onlyOtherSitesReach(s *service, vip netip.Prefix) bool {
	reached := false
	for n := range e.node.LivePeers {
		if path, _ := n.Says(s.name).PathTo(vip); len(path.Nodes) > 0 {
			if !e.node.IsRemote(n.Name) {
				return false
			}
			reached = true
		}
	}
	return reached && !e.isReflected(vip)
}

// routesSettled reports that no node is about to change the routing of a service, and that the last new route has had time to propagate.
func (e *Engine) routesSettled(s *service) bool {
	newest := s.candidate(e.node.Self()).exportedSince
	for n := range e.node.LivePeers {
		peer, c := n.Says(s.name), s.candidate(n.Name)
		if peer.Handover == cluster.HandoverGuarded {
			return false
		}
		if newest = timing.Latest(newest, c.exportedSince); c.exportedSince.IsZero() {
			newest = timing.Latest(newest, c.announcingSince)
		}
	}
	return !s.view.Within(newest, e.propagationTime(s))
}

func (e *Engine) propagationTime(s *service) time.Duration {
	if s.view.Via(model.ViaKernel) || e.interSiteIGP() {
		return timing.IGPPropagation
	}
	return timing.BGPPropagation
}

// updateCutOff returns cutOffReason. The end of a cut-off starts a hold-down like any other
// recovery, unless it was no longer than a route takes to propagate.
func (e *Engine) updateCutOff(s *service) string {
	reason := e.cutOffReason(s)
	if e.drills.IsVictim(s.name) { // it served until the drill, and must be able to return
		reason = ""
	}
	expected := e.drills.Affects(s.name) // routes converge during a drill, which must leave no hold-down
	if reason == "" && s.view.Elapsed(s.cutOffSince, e.propagationTime(s)) && !e.coldStarting(s) && !expected {
		s.tracker.Distrust(e.node.Now)
	}
	e.node.TrackSince(&s.cutOffSince, reason != "")
	return reason
}

// cutOffReason says why this node must not be the target of a planned move or a fail-back: it has no
// route to the active node, whose own site has. It returns "" otherwise, and if the active node is
// impaired, because that node then has better evidence than a probe that the fault is on its side.
func (e *Engine) cutOffReason(s *service) string {
	standby := !s.Act.Announcing() && s.handover.state == cluster.HandoverNone
	if !standby && !s.handover.fromBackup || e.shutdown.phase != Running {
		return ""
	}
	for _, vip := range s.Model.Conf.VIPs {
		if !e.dependsOnBackup(s, vip) {
			continue
		}
		for _, n := range s.view.Announcers() {
			peer := n.Says(s.name)
			unimpaired := peer.Fitness == services.Ready || peer.Code == services.CodeStopping
			active := !peer.Backup && s.view.SameScope(n)
			if active && unimpaired && e.siteReaches(s, n, vip) {
				return fmt.Sprintf("its path probes of %s do not reach %s, which is reachable from its own site", vip, n.Name)
			}
		}
	}
	return ""
}

// dependsOnBackup reports that a VIP is unreachable from this node, or reachable only at a backup.
func (e *Engine) dependsOnBackup(s *service, vip netip.Prefix) bool {
	path := s.paths[vip]
	if path.Lost {
		// An unconfirmed loss may be the active node's failure, and would let a later standby take over first.
		alreadyCutOff := !s.cutOffSince.IsZero() && !path.suspectSince.IsZero()
		return alreadyCutOff || s.view.Elapsed(path.suspectSince, timing.LossConfirm)
	}
	regular := func(node string) bool {
		if node == e.node.Self() {
			return !s.handover.fromBackup
		}
		return !s.view.PeerState(node).Backup
	}
	return len(path.Nodes) > 0 && !slices.ContainsFunc(path.Nodes, regular)
}

// siteReaches reports that a node in the site of an announcer reaches a VIP there.
func (e *Engine) siteReaches(s *service, announcer *cluster.NodeView, vip netip.Prefix) bool {
	for n := range e.node.LivePeers {
		if path, _ := n.Says(s.name).PathTo(vip); n.Site == announcer.Site && slices.Contains(path.Nodes, announcer.Name) {
			return true
		}
	}
	return false
}
