package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/takeover"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// A silent announcer is a peer whose heartbeat was lost while the routers had its route. It may be dead, paused, or only cut off from
// gossip, and the routers may keep its route for their hold time. This file decides whether the peer still serves.
//
// Capability: silent host.

// silentVerdict is what this node concludes about a silent announcer. It is zero for any other peer.
type silentVerdict struct {
	superseded bool // A live node's regular route has taken the place of the peer's.
	running    bool // The peer's host has answered since its heartbeat was lost, so its routing sessions may stay up.
	lost       bool // Probes have confirmed that the peer serves nobody.
	displaced  bool // Another peer has announced with takeover attributes against the peer's route.

	siteSilent     bool      // Nothing in the peer's site shows a sign of life.
	siteReturnedAt time.Time // when siteSilent last ended
}

func (s *Analyser) isSilentAnnouncer(peer *cluster.NodeView) bool {
	return peer.Liveness == cluster.Dead && peer.Service(s.view.Name).IsExported()
}

func (s *Analyser) isSilentAndUnreplaced(peer *cluster.NodeView) bool {
	return s.isSilentAnnouncer(peer) && !s.verdictOn(peer.Name).silent.superseded
}

// judgeSilentPeer updates the conclusions about a peer, and corrects the hint about the peer's route by what the probes show.
func (j judge) judgeSilentPeer(peer *cluster.NodeView) {
	verdict := j.verdictOn(peer.Name)
	silent := &verdict.silent
	if !j.isSilentAnnouncer(peer) {
		*silent = silentVerdict{}
		return
	}
	silent.superseded = silent.superseded || j.hasRegularRoute()
	silent.displaced = silent.displaced || j.isDisplacedByPeer(peer)
	silent.running = silent.running || j.hostStillAnswers(peer)

	siteAlive := j.siteAlive(peer)
	if silent.siteSilent && siteAlive {
		silent.siteReturnedAt = j.view.Now
	}
	silent.siteSilent = !siteAlive

	// Once a live node announces, the answers come from that node, and do not show that the silent node is back.
	silent.lost = j.lossConfirmedAt(peer) || (silent.lost && j.anyLiveNodeAnnounces())
	verdict.hint.verdict = j.witnessForSilentPeer(peer, verdict.hint.verdict)
}

// isDisplacedByPeer reports whether a live peer's takeover attributes hide the route of a silent peer.
func (s *Analyser) isDisplacedByPeer(silent *cluster.NodeView) bool {
	level := silent.Service(s.view.Name).Takeover
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		return s.view.SameScope(peer) && peer.Service(s.view.Name).Takeover > level
	})
}

// witnessForSilentPeer decides whether the election waits for a silent announcer.
//
// Suppose that a1 is the silent announcer. The first of four cases that applies decides. First, the election waits (the result SeesRoute)
// if a1 reports in its routed answers that it can serve, or if a LAN that has lost its OSPF routes explains the silence. The second and
// third cases apply only if no hint shows that the route of a1 is gone. Second, with BGP the election does not wait if that route is
// obsolete (see isObsolete). Third, a standby b1 in another site waits until the loss is confirmed, if the probes of b1 can test a1 and no
// live node announces. Fourth, the election waits while a hint shows that the routers still have the route of a1.
//
// Without this rule, b1 would announce a tentative route at once. Routers that prefer their own site's route would follow it despite its
// worse rank, and move clients for a brief fault.
//
// Scripts: silent-link-between-sites, blip-with-remote-successor, line-keeps-going-silent.
func (j judge) witnessForSilentPeer(peer *cluster.NodeView, hinted services.Witness) services.Witness {
	switch {
	case j.servesUnheard(peer), j.isSilencedByLANRoutes(peer, hinted):
		return services.SeesRoute
	case hinted == services.RouteGone:
		return hinted
	case j.usesBGP() && j.isObsolete(peer):
		return services.Abstains
	}
	replaced := j.verdictOn(peer.Name).silent.superseded || len(j.view.Exporters()) > 0
	if !replaced && !j.isObsolete(peer) && !j.countsAsSitePeer(peer.Name) && j.hasProbed(peer) {
		return services.SeesRoute
	}
	return hinted
}

// isObsolete decides whether a silent peer's route stops delaying a takeover, although the routers still have it.
//
// The route stops delaying the takeover once probes have confirmed that the peer serves nobody, once this node is elected in the peer's
// place, or if the peer has lowered the route to the worst rank.
//
// Without this rule, clients would wait for the routers' hold time, or the successor would give way to a stale route.
//
// Scripts: silent-host, replaced-route-defers-nothing.
func (j judge) isObsolete(peer *cluster.NodeView) bool {
	silent := &j.verdictOn(peer.Name).silent
	replacedHere := silent.superseded && j.own.Act.Verdict == services.Announce
	return silent.lost || replacedHere || j.hasDemotedRoute(peer)
}

// hostStillAnswers decides whether a silent peer's host still runs, so that its route will not expire.
//
// The host still runs if a port of a VIP accepts or resets a service probe at least RecoveryNoticed (0.75 s) after the peer's heartbeat was
// lost. The answer counts only until another node has replaced the peer, because that node could then be the one that answers. A host that
// runs may keep its session with the router, so the hold time does not remove its route.
//
// Without this rule, the successor would assume after the hold time that the peer's route has expired, and would drop its takeover
// attributes. The failed peer's route would then win again, and get the clients back.
//
// Script: takeover-of-a-running-host.
func (s *Analyser) hostStillAnswers(peer *cluster.NodeView) bool {
	silent := &s.verdictOn(peer.Name).silent
	answers := s.facts.AnyPath(func(p *observed.Path) bool { return !p.Service.Answered.With(p.Service.Refused).IsEmpty() })
	return !silent.lost && !silent.superseded && answers && s.view.Elapsed(peer.Since, timing.RecoveryNoticed)
}

// siteAlive reports whether there is a sign of life from the site of a silent node: from another node, or from the silent node's router.
// Without such a sign, the silence may be a partition.
func (s *Analyser) siteAlive(silent *cluster.NodeView) bool {
	if s.net.OwnLinkDown() {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		if peer.Site == silent.Site && peer != silent {
			return true
		}
	}
	return silent.Site == s.view.Node.Model.Self.Site || s.net.ProbesOf(silent.Name).RouterAnswers()
}

// anyLiveNodeAnnounces reports whether any live node announces. That includes a route whose export has not been reported yet, because the
// route may carry traffic already.
func (s *Analyser) anyLiveNodeAnnounces() bool {
	for peer := range s.view.Node.LivePeers {
		if peer.Service(s.view.Name).Announcing {
			return true
		}
	}
	return s.view.Reported(s.self()).Announcing
}

// hasRegularRoute decides whether a live node has replaced a silent node.
//
// A live node in the same election has replaced the silent node once it has exported a route at rank 0 with ordinary attributes. A backup
// route does not count, nor does a route with the takeover attributes, nor a route that no router has selected yet. A silent node that has
// been replaced must give way when it is heard again.
//
// Without this rule, any route of a standby would count as a replacement, even one that has attracted no client. The silent node would give
// way on its return, and its clients would move for nothing.
//
// Script: ospf-short-silence.
func (s *Analyser) hasRegularRoute() bool {
	return slices.ContainsFunc(s.view.Exporters(), func(node string) bool {
		state := s.view.Reported(node)
		sameScope := node == s.self() || s.view.SameScope(s.view.Node.Peer(node))
		return sameScope && state.Rank == 0 && state.Takeover == 0 && !state.Tentative && !state.Backup
	})
}

// hasProbed reports whether this node's probes can tell whether a peer serves: the path probes have reached the peer before, or some port
// has accepted a service probe before.
func (s *Analyser) hasProbed(peer *cluster.NodeView) bool {
	return !s.facts.Peer(peer.Name).ReachedAt.IsZero() || s.facts.AnyPath(func(p *observed.Path) bool { return !p.KnownPorts.IsEmpty() })
}

// lossConfirmedAt decides whether a silent peer has stopped serving.
//
// The peer has stopped serving if the service probes of a port have been lost for loss_time (2 s). The same holds for path probes that the
// peer used to answer. The loss does not count if this node's own link or router is at fault, or if a site peer reaches the VIP. Nor does
// it count while the peer's routed answers may yet show that it serves (see mayServeUnheard).
//
// Without this rule, a lost heartbeat alone would move the clients of a node that works.
//
// Scripts: silent-host, short-blip.
func (s *Analyser) lossConfirmedAt(peer *cluster.NodeView) bool {
	if s.mayServeUnheard(peer) || s.net.OwnLinkDown() {
		return false
	}
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		if s.isAskingItsClients(peer, vip) || s.mayAwaitItsGateway(peer, vip) || s.hasJustStalledBehindFilter(vip) {
			return false
		}
		path := s.path(vip)
		portLost := path.PortLossConfirmed() && !s.hasSilentRouter(vip)
		answeredPathProbes := !s.facts.Peer(peer.Name).ReachedAt.IsZero() && !s.net.OwnProbesDropped(vip)
		routeLost := (answeredPathProbes || path.EchoPassed) && path.RouteLossConfirmed()
		return (portLost || routeLost) && !s.sitePeerReaches(vip)
	})
}

// ForTakeover decides which stale route an elected node must win against.
//
// If there are several stale routes, the node stays with the route that it already displaces. Otherwise it chooses the route with the
// latest term.
//
// Without this rule, a second silent node would end the takeover, and the first silent node's route would win again.
//
// Script: partition-during-takeover.
func (s *Analyser) ForTakeover(displaced string) (e takeover.Evidence) {
	for peer := range s.view.Node.Peers {
		if !s.view.SameScope(peer) || peer.Liveness == cluster.Left {
			continue
		}
		state := peer.Service(s.view.Name)
		if peer.Liveness == cluster.Dead && state.Fitness != services.Unknown {
			e.PeerMissing = true
		}
		active := peer.Liveness == cluster.Alive && state.IsExported() && !state.Backup && !state.Tentative
		if active && state.Code != services.CodeSteppedDown {
			e.PeerAnnounces = true
		}
		stale, found := s.staleRoute(peer, &state, peer.Name == displaced)
		later := e.Stale.Node != displaced && stale.Term > e.Stale.Term
		if found && (e.Stale.Node == "" || stale.Node == displaced || later) {
			e.Stale = stale
		}
	}
	s.addProbeResults(&e)
	return e
}

func (s *Analyser) addProbeResults(e *takeover.Evidence) {
	e.Selected = s.DrawsTraffic()
	for vip, path := range s.facts.Paths {
		e.Answered = e.Answered || path.Responds() || len(path.Nodes) > 0 || s.sitePeerReaches(vip)
		for _, node := range path.Nodes {
			e.PeerAnnounces = e.PeerAnnounces || s.view.PeerState(node).Announcing
		}
	}
	// With several announcers, an idle announcer may be heard again before the silent announcer that has the traffic.
	if e.Stale.Silent && s.facts.Reaches(e.Stale.Node) {
		e.PeerAnnounces = false
	}
}

// staleRoute describes the route of a peer that is a silent announcer, or that cannot withdraw its route. The argument `displacing` is true
// if this node displaces that route.
func (s *Analyser) staleRoute(peer *cluster.NodeView, state *cluster.ServiceState, displacing bool) (stale takeover.Stale, found bool) {
	verdict := s.verdictOn(peer.Name)
	silent := s.isSilentAnnouncer(peer) && verdict.hint.verdict != services.RouteGone
	if !silent && !s.cannotWithdraw(peer, state, displacing) {
		return stale, false
	}
	stale = takeover.Stale{
		Node: peer.Name, Term: state.Term, Level: state.Takeover, Lifetime: s.staleRouteTime(peer.Name) + timing.StaleRouteMargin,
	}
	if !silent { // The peer has said itself that it does not serve.
		stale.Confirmed = true
		stale.SiteAlive = true
		return stale, true
	}
	stale.Silent = true
	stale.Permanent = verdict.silent.running || s.net.ProbesOf(peer.Name).RunsUnheard() || (s.usesBGP() && s.net.BGP.LacksHoldTimer())
	// Once a peer has displaced the stale route, no probe follows that route any more, so this node cannot confirm the loss itself. It relies
	// on the conclusion of that peer.
	remainsDisplaced := s.isDisplacedByPeer(peer) || (verdict.silent.displaced && s.view.Within(peer.Since, stale.Lifetime))
	stale.Confirmed = remainsDisplaced || s.lossConfirmedAt(peer)
	// When a partition ends, the site's router answers before its VIPs and its gossip do. That must not be mistaken for a silent host in a
	// live site.
	stale.SiteAlive = s.siteAlive(peer) && !s.view.Within(verdict.silent.siteReturnedAt, timing.Rejoin)
	stale.Probed = s.hasProbed(peer)
	stale.Superseded = verdict.silent.superseded
	stale.Yields = s.willYield(peer)
	return stale, true
}

// cannotWithdraw decides whether the route of a peer that gossip still reaches is stale.
//
// The route is stale if three things hold: the peer has failed or stepped down, its route is still in the routers, and its uplink answers
// no probes. The peer's withdrawal then cannot reach the peer's router. If this node already displaces the route, the route stays stale
// even when `rhid failback` ends the peer's step-down.
//
// Without this rule, the successor would not displace that route, and clients would wait for the hold time.
//
// Script: failure-behind-silent-link.
func (s *Analyser) cannotWithdraw(peer *cluster.NodeView, state *cluster.ServiceState, displacing bool) bool {
	probes := s.net.ProbesOf(peer.Name)
	failed := state.Code == services.CodeSteppedDown || (state.Fitness == services.Out && probes.UplinkSeen)
	stillDisplaced := displacing && probes.UplinkSeen
	routeRemains := state.Announcing || state.Left != ""
	return peer.Liveness == cluster.Alive && (failed || stillDisplaced) && routeRemains && !probes.UplinkAnswers()
}

// MayBePaused reports whether a silent peer's route may still be in its routers, so that the peer's connections can continue if the peer
// resumes.
func (s *Analyser) MayBePaused(peer *cluster.NodeView) bool {
	verdict := s.verdictOn(peer.Name)
	if !s.isSilentAnnouncer(peer) || verdict.hint.verdict == services.RouteGone {
		return false
	}
	if s.usesBGP() {
		return !verdict.silent.superseded && s.view.Within(peer.Since, s.staleRouteTime(peer.Name))
	}
	// With OSPF, a successor that announces at rank 0 does not always show that the stale route has gone. It shows that only if the successor
	// attracted the traffic before a loss was confirmed.
	mayRemain := !verdict.silent.superseded || verdict.silent.lost
	return mayRemain && s.view.Within(peer.Since, s.staleRouteTime(peer.Name)+timing.Rejoin)
}
