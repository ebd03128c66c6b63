package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/services"
)

const (
	// lossConfirmTime lets the results of the peer probes and of the other nodes arrive before a loss counts.
	lossConfirmTime = 300 * time.Millisecond
	// bgpPropagationTime and igpPropagationTime are how long a new route may take to carry traffic.
	bgpPropagationTime = 1200 * time.Millisecond
	igpPropagationTime = 2200 * time.Millisecond
	// lsaInterval is OSPF's MinLSInterval of 5 s (RFC 2328, appendix B) plus a route calculation at each end.
	lsaInterval = 7 * time.Second
)

// announcers returns the live peers that report an exported route.
func (e *Engine) announcers(s *service) []*cluster.NodeView {
	var nodes []*cluster.NodeView
	for n := range e.livePeers {
		if n.Says(s.name).Out() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// updateReachability decides for each VIP whether lost probes mean that clients cannot reach it.
func (e *Engine) updateReachability(s *service) {
	anyUnreachable := false
	for _, vip := range s.Model.Conf.VIPs {
		path := s.paths[vip]
		e.trackSince(&path.suspectSince, path.Lost && e.lossIsCredible(s, vip))
		wait := lossConfirmTime
		if !path.everAnswered && e.coldStarting(s) { // the network may still be starting
			wait = lsaInterval
		}
		path.unreachable = e.elapsed(s, path.suspectSince, wait) && (path.unreachable || e.routesSettled(s))
		anyUnreachable = anyUnreachable || path.unreachable
	}
	for n := range e.livePeers {
		anyUnreachable = anyUnreachable || slices.ContainsFunc(n.Says(s.name).Paths, func(p cluster.Path) bool { return p.Unreachable })
	}
	e.trackSince(&s.Unreachable, anyUnreachable)
}

// lossIsCredible rules out that probes are lost only because a firewall drops them or the announcer does not answer.
func (e *Engine) lossIsCredible(s *service, vip netip.Prefix) bool {
	if e.ownProbesDropped() || e.servedElsewhere(s, vip) {
		return false
	}
	announced, anyAnswers := s.Act.Announcing() && s.Exported.Places > 0, false
	for n := range e.peers {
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
	for n := range e.livePeers {
		if path, _ := n.Says(s.name).PathTo(vip); len(path.Nodes) > 0 {
			if !e.isRemote(n.Name) {
				return false
			}
			reached = true
		}
	}
	return reached && !e.isReflected(vip)
}

// routesSettled reports that no node is about to change the routing of a service, and that the last new route has had time to propagate.
func (e *Engine) routesSettled(s *service) bool {
	newest := s.candidate(e.self()).exportedSince
	for n := range e.livePeers {
		peer, c := n.Says(s.name), s.candidate(n.Name)
		if peer.Handover == cluster.HandoverGuarded {
			return false
		}
		if newest = latest(newest, c.exportedSince); c.exportedSince.IsZero() {
			newest = latest(newest, c.announcingSince)
		}
	}
	return !e.within(s, newest, e.propagationTime(s))
}

func (e *Engine) propagationTime(s *service) time.Duration {
	if s.via(model.ViaKernel) || e.interSiteIGP() {
		return igpPropagationTime
	}
	return bgpPropagationTime
}

// updateCutOff returns cutOffReason. The end of a cut-off starts a hold-down like any other
// recovery, unless it was no longer than a route takes to propagate.
func (e *Engine) updateCutOff(s *service) string {
	reason := e.cutOffReason(s)
	if e.isDrillVictim(s) { // it served until the drill, and must be able to return
		reason = ""
	}
	expected := e.drilled(s) != nil // routes converge during a drill, which must leave no hold-down
	if reason == "" && e.elapsed(s, s.cutOffSince, e.propagationTime(s)) && !e.coldStarting(s) && !expected {
		s.tracker.Distrust(e.now)
	}
	e.trackSince(&s.cutOffSince, reason != "")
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
		for _, n := range e.announcers(s) {
			peer := n.Says(s.name)
			unimpaired := peer.Fitness == services.Ready || peer.Code == services.CodeStopping
			active := !peer.Backup && e.sameScope(s, n)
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
		return alreadyCutOff || e.elapsed(s, path.suspectSince, lossConfirmTime)
	}
	regular := func(node string) bool {
		if node == e.self() {
			return !s.handover.fromBackup
		}
		return !e.peerState(s, node).Backup
	}
	return len(path.Nodes) > 0 && !slices.ContainsFunc(path.Nodes, regular)
}

// siteReaches reports that a node in the site of an announcer reaches a VIP there.
func (e *Engine) siteReaches(s *service, announcer *cluster.NodeView, vip netip.Prefix) bool {
	for n := range e.livePeers {
		if path, _ := n.Says(s.name).PathTo(vip); n.Site == announcer.Site && slices.Contains(path.Nodes, announcer.Name) {
			return true
		}
	}
	return false
}

// peerState returns what a live peer reports about a service, or the zero value.
func (e *Engine) peerState(s *service, node string) cluster.ServiceState {
	for n := range e.livePeers {
		if n.Name == node {
			return n.Says(s.name)
		}
	}
	return cluster.ServiceState{}
}
