package evidence

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// ForHandover summarises the evidence for a node that is not elected. For a standby that
// has nothing to step in for, which is the usual case, the summary is empty.
func (s *Service) ForHandover(own *Own, d *services.Decision, backUp bool, exportTimeout func() time.Duration) (e handover.Evidence) {
	if own.Handover == handover.Standby {
		e.Loss = losses{reachability{&s.sources, own}, d}.find(backUp, exportTimeout)
		if !e.Loss.VIP.IsValid() && d.Verdict != services.Hold {
			return e
		}
	}
	elected := successors{&s.sources, slices.DeleteFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		return !d.Candidate(peer.Name).Chosen
	})}
	e.Replacement, e.Hidden = s.replacement(own, d), s.isHiddenByUnelected(d)
	e.Successors, e.Propagation = elected.summarise(), s.propagationTime()
	for _, vip := range s.view.VIPs() {
		v := elected.describe(vip)
		// A backup that leaves for a drained one would be asked to replace it, although it has failed to.
		if own.Handover.IsBackup() && mayReplace(d.Candidate(s.view.Node.Self())) && s.reachesLeavingBackup(d, vip) {
			v.AtHealthyPeers = false
		}
		e.VIPs = append(e.VIPs, v)
	}
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if s.net.probes.byNode[peer.Name].answers && state.Reaches(s.view.Node.Self()) {
			e.Dependents = append(e.Dependents, peer.Name)
		}
		if MayExport(&state.State) && !state.Undelivered { // Script: kept-route-awaits-delivery.
			e.HealthyRouteSince = timing.Earliest(e.HealthyRouteSince, s.peer(peer.Name).announcingSince)
		}
	}
	return e
}

func (s *sources) isHiddenByUnelected(d *services.Decision) bool {
	return !s.anyPath(func(p *vipPath) bool {
		return len(p.Nodes) != 1 || s.view.Node.IsRemote(p.Nodes[0]) || d.Candidate(p.Nodes[0]).Chosen
	})
}

// MayExport reports that a node can serve and knows of no certain obstacle to announcing.
// A refusal or an export timeout is only a suspicion.
func MayExport(state *services.State) bool {
	obstacles := []services.Code{
		services.CodeNoRouter, services.CodeNoQuorum, services.CodeRefused, services.CodeStopping, services.CodeNoListener,
	}
	return state.Fitness >= services.Stuck && !slices.Contains(obstacles, state.Code)
}

// successors are the live peers that are elected and have exported their routes.
type successors struct {
	*sources

	nodes []*cluster.NodeView
}

func (s successors) describe(vip netip.Prefix) handover.VIP {
	path := s.paths[vip]
	self := s.view.Node.Self()
	unprobed := slices.ContainsFunc(s.nodes, func(peer *cluster.NodeView) bool { return !s.canProbe(peer, vip) })
	v := handover.VIP{
		Prefix: vip, Answered: len(path.Nodes) > 0 || path.responds(), ReachesSelf: path.leadsTo(self, self),
		Lost: path.lost(), AtHealthyPeers: s.leadsToHealthyPeers(vip), Verifiable: (path.everAnswered && !unprobed) || path.knownPorts != 0,
	}
	v.AwaitsClients = len(path.Nodes) > 0 && s.view.Within(path.lostAt, timing.LossConfirm)
	for peer := range s.view.Node.LivePeers {
		theirs, known := peer.Service(s.view.Name).PathTo(vip)
		// A filter against probes is no reason to undo a withdrawal. Script: guard-beside-filter.
		served := theirs.SoleObserver || slices.ContainsFunc(theirs.Nodes, func(node string) bool { return s.view.PeerState(node).Serving })
		if known && theirs.Lost() && !served && (!theirs.Reflected || theirs.Port != 0) {
			v.LostAt = append(v.LostAt, peer.Name)
		}
	}
	return v
}

func (s successors) summarise() handover.Successors {
	out := handover.Successors{Unroutable: true, OverIGP: s.bgp() == nil}
	out.Accepted = len(s.nodes) > 0
	for _, peer := range s.nodes {
		state := peer.Service(s.view.Name)
		probes := s.net.probes.byNode[peer.Name]
		out.Routes += fmt.Sprintln(peer.Name, state.Term, probes.uplinkRecoveredAt.UnixMilli())
		hidden := s.isHidden(peer)
		out.Accepted = out.Accepted && (hidden || s.probesArrive(peer, peer))
		// A node that has just stopped answering is more likely dead than behind a new firewall.
		silent := peer.State.Has(cluster.CapabilityPathProbes) && s.view.Within(probes.silentSince, timing.SlowestDetection)
		out.WentSilent = out.WentSilent || silent
		out.Unroutable = out.Unroutable && probes.unroutable()
		out.Refused = out.Refused || state.Refused || s.isPassedOver(peer, &state)
		out.HintExpired = out.HintExpired || s.peer(peer.Name).hint.expired
		out.MayBeLate = out.MayBeLate || (!hidden && s.routeMayBeLate(peer.Name))
		out.OverIGP = out.OverIGP || (s.view.Node.IsRemote(peer.Name) && s.net.interSiteIGP())
		out.SameAS = out.SameAS || (s.bgp() != nil && s.view.Node.Config().RoutersShareAS(s.view.Node.Self(), peer.Name))
		out.LSADueAt = timing.Latest(out.LSADueAt, s.lsaDueAt(peer))
	}
	return out
}

// isHidden reports that a successor's routers use the route of another successor in its site, whose rank is no worse.
// Only that route spreads, so there is nothing to wait for. Scripts: hidden-successor, hidden-successor-is-not-late.
func (s successors) isHidden(peer *cluster.NodeView) bool {
	return !s.probesArrive(peer, peer) && slices.ContainsFunc(s.nodes, func(other *cluster.NodeView) bool {
		noWorse := other.Service(s.view.Name).Rank <= peer.Service(s.view.Name).Rank
		return noWorse && other.Site == peer.Site && s.probesArrive(peer, other) && s.probesArrive(other, other)
	})
}

// probesArrive reports that one node's path probes arrive at another, for every VIP that is known to answer them.
func (s successors) probesArrive(from, at *cluster.NodeView) bool {
	state := from.Service(s.view.Name)
	return !slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		theirs, _ := state.PathTo(vip)
		return s.paths[vip].everAnswered && !slices.Contains(theirs.Nodes, at.Name)
	})
}

// isPassedOver reports that the routers that a successor shares with this node still use this node's route,
// although that has the worst rank: they have refused the successor's. Script: no-guard-for-refused-route.
func (s successors) isPassedOver(peer *cluster.NodeView, state *cluster.ServiceState) bool {
	bgp := s.bgp()
	shared := bgp != nil && bgp.shared[peer.Name] != nil && s.view.Model.Conf.Metric.Step > 0
	return shared && state.Reaches(s.view.Node.Self()) && !state.Reaches(peer.Name)
}

// replacement describes the exchange of a backup that must leave, or does not help, for another. Script: drain-of-a-backup.
func (s *sources) replacement(own *Own, d *services.Decision) (r handover.Replacement) {
	self := s.view.Node.Self()
	leaving := d.Candidate(self).IsDrained() || s.view.Node.Stopping
	term := s.view.Node.Published.Services[s.view.Name].Term
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		// A node that hands over has the worst rank too. Script: black-hole-during-handover.
		worstRank := state.Backup || state.Handover != cluster.HandoverNone
		earlier := worstRank && state.Announcing && (!own.Act.Announcing() || state.Term < term)
		switch {
		case earlier && (!s.view.Node.IsRemote(peer.Name) || (!leaving && isLeavingBackup(d, peer.Name, &state))):
			r.Outranks++
		case !leaving, !own.Handover.IsBackup(), !MayExport(&state.State), !mayReplace(d.Candidate(peer.Name)):
		case state.Backup && state.IsExported() && state.Reaches(peer.Name), state.Reaches(self) && !state.Announcing:
			r.Awaited = true
		case state.Backup && state.Announcing:
			r.Awaited = r.Awaited || s.view.Within(s.peer(peer.Name).announcingSince, s.view.Node.Config().Cluster.HandoverTimeout)
		}
	}
	return r
}

func (s *sources) reachesLeavingBackup(d *services.Decision, vip netip.Prefix) bool {
	nodes := s.paths[vip].Nodes
	return len(nodes) == 1 && isLeavingBackup(d, nodes[0], new(s.view.PeerState(nodes[0])))
}

func mayReplace(c services.Candidate) bool {
	return !c.IsDrained() && c.Reason.Code != services.CodeSteppedDown
}

func isLeavingBackup(d *services.Decision, node string, state *cluster.ServiceState) bool {
	return state.Backup && state.Announcing && (d.Candidate(node).IsDrained() || state.Code == services.CodeStopping)
}

// lsaDueAt is when a successor's LSA must be out. If a node of its site withdrew before it announced,
// their router has flushed the VIP's LSA, and delays the next one. Script: wait-for-delayed-lsa.
func (s successors) lsaDueAt(successor *cluster.NodeView) (due time.Time) {
	for peer := range s.view.Node.Peers {
		flushed := s.peer(peer.Name).withdrawnAt
		if peer.Site == successor.Site && !flushed.After(s.peer(successor.Name).announcingSince) {
			due = timing.Latest(due, flushed.Add(timing.LSAInterval))
		}
	}
	return due
}

// routeMayBeLate reports that probes do not show that a peer's new route has ever arrived here. After a crash in
// another site, probes follow the old LSA to the standby there until it is flushed, and the new LSA comes 5 s later.
// That early success proves nothing. Script: late-route-after-takeover.
func (s successors) routeMayBeLate(node string) bool {
	route := s.peer(node)
	tookOver := route.announcingSince.After(s.coldStart.announcedAt)
	if route.reachedAt.Before(route.announcingSince) {
		return tookOver || s.coldStart.observed
	}
	lostEarly := route.probesLostAt.After(route.reachedAt) && route.probesLostAt.Sub(route.announcingSince) < timing.LSAInterval
	return tookOver && lostEarly && s.view.Node.IsRemote(node)
}

// losses finds the VIP that a standby should announce a backup route for.
type losses struct {
	reachability

	decision *services.Decision
}

// find takes the recovery's word that it is this node's turn. The other reasons for a backup route are no outage yet.
func (l losses) find(itsTurn bool, exportTimeout func() time.Duration) (loss handover.Loss) {
	if itsTurn {
		return handover.Loss{VIP: observations{l.reachability}.vipForBackup(false)}
	}
	for _, vip := range l.view.VIPs() {
		leaving := l.aboutToBeLost(vip, exportTimeout) || l.needsReplacement(vip)
		if (leaving || l.silentSinceColdStart(vip)) && l.routesSettled() {
			return handover.Loss{VIP: vip, ColdStart: !leaving, Position: l.position(l.decision, vip)}
		}
	}
	return loss
}

// needsReplacement reports that a VIP is reached only at a backup that is drained or stopping, and that no other has stepped in.
func (l losses) needsReplacement(vip netip.Prefix) bool {
	if !l.reachesLeavingBackup(l.decision, vip) || !mayReplace(l.decision.Candidate(l.view.Node.Self())) {
		return false
	}
	return !slices.ContainsFunc(l.view.Announcers(), func(peer *cluster.NodeView) bool {
		state := peer.Service(l.view.Name)
		return state.Backup && state.Reaches(peer.Name) && !isLeavingBackup(l.decision, peer.Name, &state)
	})
}

// aboutToBeLost reports that a VIP is reached only at a stopping node, although a successor in the same site has had
// time to take the traffic. The stopping node cannot wait for proof. Script: backup-for-stopping-node.
func (l losses) aboutToBeLost(vip netip.Prefix, exportTimeout func() time.Duration) bool {
	nodes := l.paths[vip].Nodes
	if len(nodes) != 1 || l.view.PeerState(nodes[0]).Code != services.CodeStopping {
		return false
	}
	ineffective := false
	for _, peer := range l.view.Announcers() {
		if peer.Service(l.view.Name).Backup {
			return false
		}
		if l.decision.Candidate(peer.Name).Chosen && peer.Name != nodes[0] && peer.Site == l.view.Node.SiteOf(nodes[0]) {
			ineffective = l.view.Elapsed(l.peer(peer.Name).exportedSince, exportTimeout()) || ineffective
		}
	}
	return ineffective
}

// silentSinceColdStart reports that no node has any sign of a route since the VIP was first announced. The cause is a
// route filter or a firewall that drops probes, and only another node's route can tell which. Script: cold-start-backup.
func (l losses) silentSinceColdStart(vip netip.Prefix) bool {
	path := l.paths[vip]
	silent := path.routeLost() && !path.everAnswered && path.knownPorts == 0 && !l.isReflected(vip)
	if !silent || l.coldStart.tried || !l.coldStarting() {
		return false
	}
	announced := false
	for peer := range l.view.Node.LivePeers {
		state := peer.Service(l.view.Name)
		theirs, _ := state.PathTo(vip)
		mute := state.Announcing && !l.net.probes.byNode[peer.Name].answers
		if len(theirs.Nodes) > 0 || theirs.Service.Answered() || theirs.Reflected || mute {
			return false
		}
		announced = announced || state.IsExported()
	}
	return announced
}

// position counts the standbys before this node that have the same probe result and could step in.
// Those of its own site with another result share one position: they use the same routers, so their
// report of the loss is probably on its way. Script: backup-stagger.
func (s *sources) position(d *services.Decision, vip netip.Prefix) int {
	agreeing := 0
	lagging := 0
	for _, c := range backupOrder(d) {
		if c.Node == s.view.Node.Self() {
			break
		}
		state := s.view.PeerState(c.Node)
		theirs, known := state.PathTo(vip)
		switch {
		case !known || state.Announcing || state.LastAttempt().Tried || !MayExport(&state.State):
		case slices.Equal(theirs.Nodes, s.paths[vip].Nodes) && theirs.Lost() == s.paths[vip].lost():
			agreeing++
		case !s.view.Node.IsRemote(c.Node):
			lagging++
		}
	}
	return agreeing + min(lagging, 1)
}

// backupOrder is the takeover order with the nodes last that are drained or have stepped down. It ignores fitness, which the
// nodes that have just been cut off lower at different moments.
func backupOrder(d *services.Decision) []services.Candidate {
	key := func(c *services.Candidate) int {
		if c.IsDrained() || c.Reason.Code == services.CodeSteppedDown {
			return len(d.Candidates) + c.Place
		}
		return c.Place
	}
	return slices.SortedFunc(slices.Values(d.Candidates), func(a, b services.Candidate) int { return key(&a) - key(&b) })
}
