package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/takeover"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// isSilentAnnouncer reports that a peer's heartbeat was lost while the routers had its route.
func (s *sources) isSilentAnnouncer(peer *cluster.NodeView) bool {
	return peer.Liveness == cluster.Dead && peer.Service(s.view.Name).IsExported()
}

// judgeSilentPeer corrects the hint about a silent peer's BGP route by what the probes show.
func (h hints) judgeSilentPeer(peer *cluster.NodeView) {
	route := h.peer(peer.Name)
	if !h.isSilentAnnouncer(peer) {
		route.superseded = false
		route.lost = false
		route.running = false
		route.site = siteContact{}
		return
	}
	route.superseded = route.superseded || h.hasRegularRoute()
	answers := !route.lost && !route.superseded && h.anyPath(func(p *vipPath) bool { return p.Service.Answered|p.Service.Refused != 0 })
	route.running = route.running || (answers && h.view.Elapsed(peer.Since, timing.RecoveryNoticed))
	route.site.observe(h.net.siteAlive(peer), h.view.Now)
	route.lost = h.lossConfirmedAt(peer) || (route.lost && h.anyLiveNodeAnnounces()) // whose route now answers the probes
	switch current := &route.hint; {
	case h.servesUnheard(peer):
		current.verdict = services.SeesRoute
	case h.bgp() == nil, current.verdict == services.RouteGone:
	case h.isObsolete(peer):
		current.verdict = services.Abstains
	case route.superseded, h.isNeighbour(peer.Name), !h.hasProbed(peer), len(h.view.Exporters()) > 0:
	default:
		// Routers may prefer their own site's route whatever its rank, so even a tentative one would move clients.
		// Scripts: silent-link-between-sites, blip-with-remote-successor.
		current.verdict = services.SeesRoute
	}
}

// isObsolete reports that a silent peer's route defers nothing, although the routers keep it until their hold time ends.
// Scripts: silent-host, replaced-route-defers-nothing.
func (h hints) isObsolete(peer *cluster.NodeView) bool {
	route := h.peer(peer.Name)
	return route.lost || (route.superseded && h.own.Act.Verdict == services.Announce) || h.hasDemotedRoute(peer)
}

// hasDemotedRoute reports that the routers advertise a silent peer's route at the worst rank, which it did not
// have when it was last heard: the peer runs, and wants to be replaced. Script: kept-route-seen-in-partition.
func (h hints) hasDemotedRoute(peer *cluster.NodeView) bool {
	worst := len(h.view.Model.Conf.Order)
	demoted := func(r ReceivedRoute) bool { return !r.Withdrawn && r.Node == peer.Name && r.Rank >= worst }
	return peer.Service(h.view.Name).Rank < worst && h.anyReceived(demoted)
}

// siteContact is the history of the signs of life from a silent peer's site. When a partition ends, its router
// answers before its VIPs and its gossip do, which must not be taken for a silent host.
type siteContact struct {
	lost       bool
	returnedAt time.Time
}

func (c *siteContact) observe(alive bool, now time.Time) {
	if c.lost && alive {
		c.returnedAt = now
	}
	c.lost = !alive
}

// anyLiveNodeAnnounces includes a route that may carry traffic before its export has been reported.
func (h hints) anyLiveNodeAnnounces() bool {
	announces := h.view.Reported(h.view.Node.Self()).Announcing
	for peer := range h.view.Node.LivePeers {
		announces = announces || peer.Service(h.view.Name).Announcing
	}
	return announces
}

// hasRegularRoute reports that a live node announces with the ordinary attributes of an active one. A route
// that no router has selected yet replaces nobody. Script: ospf-short-silence.
func (s *sources) hasRegularRoute() bool {
	return slices.ContainsFunc(s.view.Exporters(), func(node string) bool {
		state := s.view.Reported(node)
		sameScope := node == s.view.Node.Self() || s.view.SameScope(s.view.Node.Peer(node))
		return sameScope && state.Rank == 0 && state.Takeover == 0 && !state.Tentative && !state.Backup
	})
}

func (s *sources) anyPath(match func(*vipPath) bool) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return match(s.paths[vip]) })
}

// hasProbed reports that this node's probes can tell whether a peer serves.
func (s *sources) hasProbed(peer *cluster.NodeView) bool {
	return !s.peer(peer.Name).reachedAt.IsZero() || s.anyPath(func(p *vipPath) bool { return p.knownPorts != 0 })
}

// lossConfirmedAt reports that a VIP has been lost for loss_time, by probes that a silent peer would have answered.
func (s *sources) lossConfirmedAt(peer *cluster.NodeView) bool {
	route := s.peer(peer.Name)
	// Behind a filter only the service probes have been answered lately, and an echo request proves no loss.
	mayServe := s.servesUnheard(peer) || (s.wasFiltered() && s.view.Within(peer.Since, timing.Listen)) // Script: filter-before-partition.
	return !s.net.OwnLinkDown() && !mayServe && slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		if s.SaysAble(peer.Name) && s.view.Within(s.paths[vip].lostAt, s.view.Node.Config().Cluster.LossTime+timing.ClientVerdict) {
			return false // it is asking its clients. Script: unheard-node-asks-its-clients.
		}
		answeredPathProbes := !route.reachedAt.IsZero() && !s.net.ownProbesDropped(vip)
		portLost := s.paths[vip].portLossConfirmed() && !s.hasSilentRouter(vip)
		return (portLost || (answeredPathProbes && s.paths[vip].routeLossConfirmed())) && !s.neighbourReaches(vip)
	})
}

// ForTakeover summarises the evidence for a node that is elected. Of several stale routes it describes the one that
// this node displaces already, or else the latest. Script: partition-during-takeover.
func (s *Service) ForTakeover(displaced string) (e takeover.Evidence) {
	for peer := range s.view.Node.Peers {
		if !s.view.SameScope(peer) || peer.Liveness == cluster.Left {
			continue
		}
		state := peer.Service(s.view.Name)
		e.PeerMissing = e.PeerMissing || (peer.Liveness == cluster.Dead && state.Fitness != services.Unknown)
		active := peer.Liveness == cluster.Alive && state.IsExported() && !state.Backup && !state.Tentative
		e.PeerAnnounces = e.PeerAnnounces || (active && state.Code != services.CodeSteppedDown)
		stale, found := s.staleRoute(peer, &state)
		if found && (e.Stale.Node == "" || stale.Node == displaced || (e.Stale.Node != displaced && stale.Term > e.Stale.Term)) {
			e.Stale = stale
		}
	}
	s.addProbeResults(&e)
	return e
}

func (s *sources) addProbeResults(e *takeover.Evidence) {
	self := s.view.Node.Self()
	for vip, path := range s.paths {
		e.Selected = e.Selected || path.leadsTo(self, self)
		e.Answered = e.Answered || path.responds() || len(path.Nodes) > 0 || s.neighbourReaches(vip)
		for _, node := range path.Nodes {
			e.PeerAnnounces = e.PeerAnnounces || s.view.PeerState(node).Announcing
		}
	}
	// Of several announcers, one may be heard again before the one that serves.
	e.PeerAnnounces = e.PeerAnnounces && (!e.Stale.Silent || !s.reaches(e.Stale.Node))
}

// staleRoute describes the route of a peer that is silent, or that has failed and may be unable to tell its routers.
// Script: failure-behind-silent-link.
func (s *sources) staleRoute(peer *cluster.NodeView, state *cluster.ServiceState) (stale takeover.Stale, found bool) {
	route := s.peer(peer.Name)
	probes := s.net.probes.byNode[peer.Name]
	withdrawing := state.Announcing || state.Left != ""
	failed := state.Code == services.CodeSteppedDown || (state.Fitness == services.Out && probes.uplinkSeen)
	cannotWithdraw := peer.Liveness == cluster.Alive && failed && withdrawing && !probes.uplinkAnswers()
	if !cannotWithdraw && (!s.isSilentAnnouncer(peer) || route.hint.verdict == services.RouteGone) {
		return stale, false
	}
	stale = takeover.Stale{
		Node: peer.Name, Term: state.Term, Level: state.Takeover, Silent: !cannotWithdraw, Confirmed: true, SiteAlive: true,
		Lifetime: s.staleRouteTime(peer.Name) + timing.StaleRouteMargin,
	}
	if stale.Silent {
		stale.Permanent = route.running || probes.runsUnheard() || (s.bgp() != nil && s.bgp().lacksHoldTimer())
		stale.Confirmed, stale.SiteAlive = s.lossConfirmedAt(peer), s.net.siteAlive(peer) && !s.view.Within(route.site.returnedAt, timing.Rejoin)
		stale.Probed = s.hasProbed(peer)
		stale.Superseded = route.superseded
		// One that says it is able keeps the clients that reach it. Script: able-node-is-not-superseded.
		stale.Yields = peer.State.Has(cluster.CapabilityServiceProbes) && !s.SaysAble(peer.Name)
	}
	return stale, true
}

// staleRouteTime is how long the routers keep the route of a peer that has gone silent. Script: ospf-silent-host.
func (s *sources) staleRouteTime(node string) time.Duration {
	if s.bgp() == nil {
		return timing.OSPFDeadInterval
	}
	return s.view.Node.Config().StaleRouteTime(node)
}

// MayBePaused reports that a silent peer's route may still be in its routers, so that its connections can go on if it wakes.
func (s *Service) MayBePaused(peer *cluster.NodeView) bool {
	route := s.peer(peer.Name)
	if !s.isSilentAnnouncer(peer) || route.hint.verdict == services.RouteGone {
		return false
	}
	if s.bgp() != nil {
		return !route.superseded && s.view.Within(peer.Since, s.staleRouteTime(peer.Name))
	}
	// With OSPF, rank 0 shows the end of the stale route only if the tentative route drew the traffic before a loss was confirmed.
	return (!route.superseded || route.lost) && s.view.Within(peer.Since, s.staleRouteTime(peer.Name)+timing.Rejoin)
}
