package evidence

import (
	"fmt"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// When a site cannot reach the active node, one of its standbys announces a backup route at the worst rank. This file finds such a site. It
// also counts how many ports work, so that an attempt can be undone if fewer ports work than before.
//
// Capability: backup routes.

// vipForBackup returns an unreachable VIP whose traffic a route of this node could attract, or the zero value. The argument othersFirst is
// true if some announcer has yet to check whether its own route causes the loss. Only a confirmed loss counts then.
func (s *Analyser) vipForBackup(othersFirst bool) netip.Prefix {
	activeInThisSite := func(node string) bool {
		return !s.view.Node.IsRemote(node) && s.view.PeerState(node).Handover == cluster.HandoverNone
	}
	for _, vip := range s.view.VIPs() {
		verdict := s.lossVerdicts[vip]
		lost := verdict.unreachable || (!othersFirst && s.aboutToBeConfirmed(vip))
		// A backup route is useless if only a port fails at an active node of this site, because it could not outrank that node's route.
		outranked := slices.ContainsFunc(s.path(vip).Nodes, activeInThisSite)
		if lost && !verdict.soleObserver && !verdict.silentRouter && !outranked && !s.reachesNodeThatStays(vip) &&
			!s.awaitsRoutersOfAnnouncer(vip) {
			return vip
		}
	}
	return netip.Prefix{}
}

// onlyOtherSitesReach reports whether the path probes of a VIP are answered only for peers in other sites, and this site's routers
// advertise no route to the VIP. This node's loss then counts as evidence, although its own probes of the VIP have never been answered.
func (s *Analyser) onlyOtherSitesReach(vip netip.Prefix) bool {
	reached := false
	for peer := range s.view.Node.LivePeers {
		if theirs, _ := s.ReportOf(peer, vip); len(theirs.Nodes) > 0 {
			if !s.view.Node.IsRemote(peer.Name) {
				return false
			}
			reached = true
		}
	}
	return reached && !s.facts.IsReflected(vip)
}

// backupHidesLoss decides whether an active node must check its clients' traffic although no node reports a loss.
//
// The active node checks its clients if three things hold: a peer is a backup, no peer's probes arrive at the active node, and the active
// node's own probes come back to it. The backup route shows that a loss was confirmed earlier. It now attracts the probes that would test
// the active node, so those probes prove nothing.
//
// Without this rule, the active node could remain a black hole for its own site, with nobody left to notice.
//
// Script: black-hole-without-observer.
func (s *Analyser) backupHidesLoss(vip netip.Prefix) bool {
	peerIsBackup := false
	for peer := range s.view.Node.LivePeers {
		theirs, known := s.ReportOf(peer, vip)
		if slices.Contains(theirs.Nodes, s.self()) {
			return false
		}
		if known && peer.Service(s.view.Name).Backup {
			peerIsBackup = true
		}
	}
	return peerIsBackup && !s.path(vip).ReturningSince.IsZero()
}

// FailingBackup decides whether a site counts as dark although its probes are answered.
//
// The site is dark if the probes arrive at the site's own backup, the backup has stepped down, the backup's clients fail, and the routers
// have a path to the backup. The result is the backup's name, or "".
//
// Without this rule, the backup would hide for ever that its site cannot reach the active node, and no other node would be tried.
//
// Script: failing-backup-hides-no-dark-site.
func (s *Analyser) FailingBackup() string {
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if !state.Backup || state.Code != services.CodeSteppedDown || s.countsAsSitePeer(peer.Name) || !s.view.SameScope(peer) {
			continue
		}
		clientsFail := slices.ContainsFunc(state.SpotChecks, cluster.SpotCheck.IsFailure)
		if clientsFail && state.Reaches(peer.Name) && s.net.HasPathTo(peer) {
			return peer.Name
		}
	}
	return ""
}

// cutOff decides whether this node is cut off, and so no target for a fail-back.
//
// A standby or backup is cut off if its probes of a VIP are lost or reach only a backup, although a healthy active node is reached from the
// active node's own site. A node that is cut off may still be elected in two cases: an operator asks for a move, or the node is a backup
// and the service has fewer announcers than configured. The result mayTry is then true.
//
// Without this rule, a fail-back would move the service into a site that the other branches cannot reach.
//
// Scripts: cut-off-is-no-target, cut-off-node-fills-vacancy.
func (j judge) cutOff() (reason string, mayTry bool) {
	standbyOrBackup := j.own.Handover == handover.Standby || j.own.Handover.IsBackup()
	if !standbyOrBackup || j.view.Node.Stopping {
		return "", false
	}
	for _, vip := range j.view.VIPs() {
		if !j.dependsOnBackup(vip) {
			continue
		}
		for _, peer := range j.view.Announcers() {
			if j.isSoundActiveNode(peer) && j.siteReaches(peer, vip) {
				reason = fmt.Sprintf("its probes of %s do not reach %s, which is reachable from its own site", vip, peer.Name)
				return reason, j.view.AskedToMoveFrom(peer) || (j.own.Handover.IsBackup() && j.hasVacancy())
			}
		}
	}
	return "", false
}

// isSoundActiveNode decides whether the fault lies between this node and an announcer, and not at the announcer.
//
// This node cannot reach the announcer. The fault lies in the network between them, so that this node counts as cut off, if the announcer
// is active in the same election, and reports no fault of its own or of its LAN. The announcer's reports must be current, so they do not
// count if it has just stopped answering probes. They also do not count until the announcer has been heard for `timing.Rejoin` (3 s),
// unless this node is cut off already.
//
// Without this rule, a site that reconnects would move its clients once too often. Suppose that b1 has served that site, and hears the
// active node a1 again before its site peer b2 does. b1 would count as cut off at once, so b2 would take over for a moment.
//
// Script: site-rejoins.
func (j judge) isSoundActiveNode(peer *cluster.NodeView) bool {
	state := peer.Service(j.view.Name)
	active := !state.Backup && j.view.SameScope(peer)
	justWentSilent := j.view.Within(j.net.ProbesOf(peer.Name).SilentSince, timing.SlowestDetection)
	justReturned := !j.own.CutOff && j.view.Within(peer.Since, timing.Rejoin)
	return active && state.Unimpaired() && state.LANFault == "" && !justWentSilent && !justReturned
}

// dependsOnBackup reports whether a VIP is unreachable from this node, or reachable only at a backup.
func (j judge) dependsOnBackup(vip netip.Prefix) bool {
	path := j.path(vip)
	if path.IsLost() {
		unexplainedSince := j.lossVerdicts[vip].unexplainedSince
		if j.own.CutOff && !unexplainedSince.IsZero() {
			return true
		}
		// An unconfirmed loss may be the active node's failure. Counting it would let a later standby take over first.
		return j.view.Elapsed(unexplainedSince, timing.LossConfirm) && (path.RouteLossConfirmed() || path.PortLossConfirmed())
	}
	isNoBackup := func(node string) bool {
		if node == j.self() {
			return !j.own.Handover.IsBackup()
		}
		return !j.view.PeerState(node).Backup
	}
	return len(path.Nodes) > 0 && !slices.ContainsFunc(path.Nodes, isNoBackup)
}

// siteReaches reports whether the probes of a node in an announcer's site reach a VIP at that announcer. The announcer's own probes bypass
// its firewall, so they count only while no other node of its site reports a loss.
func (s *Analyser) siteReaches(announcer *cluster.NodeView, vip netip.Prefix) bool {
	reachesItself := false
	// The caller has found that this node's probes do not reach the announcer. In the announcer's site, that contradicts the announcer's own
	// probes.
	contradicted := !s.view.Node.IsRemote(announcer.Name)
	for peer := range s.view.Node.LivePeers {
		if peer.Site != announcer.Site {
			continue
		}
		theirs, known := s.ReportOf(peer, vip)
		reaches := slices.Contains(theirs.Nodes, announcer.Name) && !theirs.Lost()
		switch {
		case peer == announcer:
			reachesItself = reaches
		case reaches:
			return true
		case known && theirs.Lost():
			contradicted = true
		}
	}
	return reachesItself && !contradicted
}

// CountServed adds to e the number of ports that work in each site. The argument `own` is what this node sees of its clients' traffic.
func (s *Analyser) CountServed(e *search.Evidence, own []cluster.ClientEvidence) {
	for _, vip := range s.view.VIPs() {
		s.countServed(vip, e, own)
	}
	e.Works = e.Works && e.Served > 0
}

// countServed decides how many ports of a VIP work and fail, for comparing attempts.
//
// A node compares the counts before and after it announces, to see whether its route has helped or done harm. The ports are counted for
// each site, and a service without ports counts as one port. The number of working ports in a site is the lowest number that any node of
// the site reports. If the site's probes reach a node that serves clients on more ports, that higher number counts instead. Failing ports
// show harm to other sites, so they are counted only there. A site that the routers have no path to is left out, because this node's route
// cannot have caused its failures.
//
// Without this rule, a backup route that works would be undone because an unrelated site was cut off at the same time.
//
// Script: backup-beside-unrelated-cut.
func (s *Analyser) countServed(vip netip.Prefix, e *search.Evidence, own []cluster.ClientEvidence) {
	all := max(1, len(s.view.Model.Conf.Ports))
	bySite := map[string]int{}
	for node, report := range s.allReports(vip) {
		served := all
		switch {
		case mayBeDark(report) && len(report.LostPorts) == 0:
			served = 0
		case mayBeDark(report):
			served -= len(report.LostPorts)
		case report.Lost() && !report.Suspect:
			// The reporting node does not count its own loss as evidence, so its report says nothing about the ports.
			continue
		case node == s.self():
			// A node's own probes do not test its ports, so the clients' traffic shows which ports fail.
			served -= countPorts(own, vip, cluster.ClientsFailing)
		default:
			served -= countPorts(s.view.PeerState(node).Clients, vip, cluster.ClientsFailing)
		}
		served = max(served, min(all, s.portsServedAt(report.Nodes, vip, own)))
		site := s.view.Node.SiteOf(node)
		if earlier, found := bySite[site]; found {
			served = min(served, earlier)
		}
		bySite[site] = max(0, served)
	}
	ownSite := s.view.Node.Model.Self.Site
	bySite[ownSite] = max(bySite[ownSite], min(all, countPorts(own, vip, cluster.ClientsServed)))
	for site, served := range bySite {
		e.Served += served
		if site != ownSite && s.net.HasPathToSite(site) {
			e.Failing += all - served
		}
	}
	e.SiteServed += bySite[ownSite]
}

// portsServedAt returns the number of ports of a VIP on which the answering node serves clients. It returns 0 unless exactly one node
// answers the path probes.
func (s *Analyser) portsServedAt(answering []string, vip netip.Prefix, own []cluster.ClientEvidence) int {
	switch {
	case len(answering) != 1:
		return 0
	case answering[0] == s.self():
		return countPorts(own, vip, cluster.ClientsServed)
	default:
		return countPorts(s.view.PeerState(answering[0]).Clients, vip, cluster.ClientsServed)
	}
}
