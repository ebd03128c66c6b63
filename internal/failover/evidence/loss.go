package evidence

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file decides when lost probes count. With the default timers, the prober reports a loss 0.5 s after the last answer. This node
// gossips the loss at once, with the flag Suspect. After loss_time, 2 s, the loss is confirmed and the VIP counts as unreachable.
//
// Capability: probes.

// lossVerdict is what this node concludes from its own probes of one VIP. The method judgeVIP sets the flags of the first group, except
// that isFiltered decides the flag `filtered`.
type lossVerdict struct {
	credible     bool // The probes are lost where they are known to pass.
	confirmed    bool // The probes have been lost for loss_time, or brief losses have added up to their limit.
	silentRouter bool // This node's router forwards nothing, so the loss says nothing about any node.
	contradicted bool // A site peer has reached the VIP since this node lost it.
	soleObserver bool // Only this node has the loss: a site peer or this node's routers still reach the VIP.
	unreachable  bool // The loss has lasted without an explanation, so nodes may act on it.
	filtered     bool // The loss is lasting, and stronger evidence says that the VIP works.

	stallsBehindFilter bool      // isLostWithAllBeyondRouter held at the last evaluation.
	stallEndedAt       time.Time // when that ended

	foreign foreignVerdict
	gateway gatewayVerdict

	answeredSince  time.Time // since when the probes have not been lost
	followsClosely bool      // The latest loss began less than LinePause after the one before.

	briefLosses   timing.Gaps
	briefLossesAt []string // the announcers that the probes reached before the latest brief loss
	isFrequent    bool     // The brief losses have added up to half their limit.
	recurs        bool     // The brief losses have added up to their limit (see keepsRecurring), and the probes are lost again.

	// knownFilter says which probes some node has found to be dropped by a filter against probes, since the probes last passed. It is kept
	// when the service moves.
	knownFilter       clients.Filter
	filterIsInherited bool // That filter was known before this node began to announce.
	// lockedOut lists the ports at which clients' new connections have failed, at any node, since the probes last passed. A port is removed
	// when a connection to it completes.
	lockedOut []cluster.ServicePort
	// admitted lists the peers whose service probes have connected to this node since this node began to announce. A peer is removed when it
	// attributes a loss to a filter against probes.
	admitted []string
	// presumedServers lists the nodes that had a route when the service probes were last answered and the path probes were not.
	presumedServers []string
	// pathFilter is used only for the warning.
	pathFilter status.PathFilter

	// Each timer is the start of a condition that must last before a flag changes. It is zero while the condition is false.
	unexplainedSince     time.Time // The loss counts as evidence, and no served client explains it.
	silenceEndedAt       time.Time // This node's router forwards again.
	sitePeerReachesSince time.Time // The VIP is lost here, and a site peer reaches it.
	unroutedSince        time.Time // Only this node has lost the VIP, and its routers' replies to pings from the VIP are lost too.
	filterChangedSince   time.Time // The nodes report another filter than knownFilter, or none.
	passingSince         time.Time // The probes pass again, although lockedOut is not empty.
	refutedSince         time.Time // Other nodes show that the confirmed loss concerns no client.
}

// judgeVIP decides whether this node finds a VIP unreachable.
//
// The VIP is unreachable if four things hold. The loss of its probes counts as evidence and is confirmed (see judgeLoss). For LossConfirm
// (0.3 s), nothing has shown that clients are served or that the traffic goes to a healthy peer. No site peer reaches the VIP. And the
// routes have settled. The VIP then stays unreachable while the loss lasts.
//
// During a cold start, the 0.3 s become LSAInterval (7 s) for a VIP that has never answered, because the routers may be starting too.
//
// Without this rule, one lost probe or a route that is still spreading would move the service.
//
// Scripts: short-blip, restart-while-cut-off.
func (j judge) judgeVIP(vip netip.Prefix) {
	verdict := j.lossVerdicts[vip]
	verdict.foreign.isDiverted = j.isDiverted(vip)
	verdict.credible, verdict.confirmed = j.judgeLoss(vip)
	verdict.recurs = j.keepsRecurring(vip) && j.mayMoveForRecurrence(vip)
	// Repeated brief losses make the VIP unreachable only if the whole route is lost. If just a port is lost, the announcer's client traffic
	// decides, and the present loss is too new for that traffic to have contradicted it.
	routeKeepsFailing := verdict.recurs && j.path(vip).RouteLost()
	// An announcer whose link keeps failing cannot hear the other nodes' reports in time, so it relies on its own probes.
	linkKeepsFailing := routeKeepsFailing && j.announcesWithoutLink()
	verdict.credible = verdict.credible || linkKeepsFailing
	mayBeUnreachable := verdict.confirmed || routeKeepsFailing
	verdict.confirmed = verdict.confirmed || (verdict.credible && verdict.recurs)
	unexplained := verdict.credible && !j.own.Serving && !j.leadsToHealthyPeers(vip)
	j.view.TrackSince(&verdict.unexplainedSince, unexplained)
	verdict.silentRouter = verdict.credible && j.isBehindSilentRouter(vip)
	j.trackStallBehindFilter(vip)

	wait := j.timeToExplain(vip, routeKeepsFailing)
	lasting := j.view.Elapsed(verdict.unexplainedSince, wait) && mayBeUnreachable && (linkKeepsFailing || !j.sitePeerReaches(vip))

	verdict.contradicted = j.isContradicted(vip)
	verdict.soleObserver = !linkKeepsFailing && (verdict.contradicted || j.isSoleObserver(vip))
	verdict.unreachable = lasting && (verdict.unreachable || j.routesSettled())
}

// timeToExplain returns how long judgeVIP waits for something that explains a loss.
func (j judge) timeToExplain(vip netip.Prefix, routeKeepsFailing bool) time.Duration {
	switch {
	case !j.path(vip).EverAnswered && j.coldStarting():
		return timing.LSAInterval
	case routeKeepsFailing && !j.sitePeerReachesItself(vip):
		// The losses have gone on for long enough, so act at once. The usual wait remains if an announcer among the site peers still gets its own
		// probes back, because that announcer's client traffic may yet contradict the loss.
		return 0
	default:
		return timing.LossConfirm
	}
}

// judgeLoss decides whether lost probes count as evidence, and whether the loss is confirmed.
//
// A loss counts as evidence if four things hold: this node's own link works, the answers have a route back to this node, some node should
// have a route to the VIP, and the lost probe is known to pass when the service works. The lost probe may be a path probe, or the service
// probe of a port. For a service without ports, it may be an echo request that has passed a filter against path probes. The loss is
// confirmed once it has lasted for loss_time (2 s). The two results are named `credible` and `confirmed`.
//
// Without this rule, a firewall against probes, or a fault of a second, would move a service whose clients are served.
//
// Scripts: new-firewall, short-blip, access-list-before-service-without-ports.
func (j judge) judgeLoss(vip netip.Prefix) (credible, confirmed bool) {
	path := j.path(vip)
	if !path.IsLost() || j.lossVerdicts[vip].foreign.isDiverted {
		return false, false
	}
	isolated := j.net.OwnLinkDown() || (j.own.Disconnected && j.net.RouterSilent()) || j.lacksWayBack(vip)
	if isolated || !j.expectsRoute() {
		return false, false
	}
	routeLost := path.RouteLost() && (path.EchoPassed || j.pathProbesPass(vip))
	credible = routeLost || path.PortLost()
	confirmed = (routeLost && path.RouteLossConfirmed()) || path.PortLossConfirmed()
	return credible, confirmed
}

// expectsRoute decides whether the routers should have a route of the service now.
//
// Lost probes count as evidence only while a route is expected. A route is expected if a live node has exported one, or if a live node
// announces but has lost its route or failed to export it. An unheard node's route is expected too if probes reach that node, or if a live
// node is delaying its takeover because that route seems to exist. One case overrides the others: no route is expected while a hint still
// shows the route of a silent node that the probes do not reach, because that node may still serve.
//
// Without this rule, the time before the first announcement would count as a loss. Or, if only exported routes were expected, a node whose
// BGP speaker hangs and loses the route would not be replaced.
//
// Scripts: active-speaker-hangs, backup-behind-deferring-peer, gossip-partition.
func (j judge) expectsRoute() bool {
	expected := j.own.Act.Announcing() && j.own.Export.Places > 0
	for peer := range j.view.Node.Peers {
		state := peer.Service(j.view.Name)
		switch {
		case peer.Liveness == cluster.Alive:
			vanished := state.Code != services.CodeNoRouter && j.facts.Peer(peer.Name).WasExported
			missing := vanished || state.Code == services.CodeNotExported
			if state.IsExported() || state.Defers || (state.Announcing && missing) {
				expected = true
			}
		case j.facts.Reaches(peer.Name):
			expected = true
		case state.IsExported() && j.verdictOn(peer.Name).hint.verdict == services.SeesRoute:
			return false
		}
	}
	return expected
}

// pathProbesPass decides whether this node's path probes of a VIP would be answered if the route worked.
//
// Four things must hold. First, this node's path probes of the VIP have been answered before. If they never have, a missing route must
// explain that: only peers in other sites get answers, and this site's routers advertise no route to the VIP. Second, the routers have not
// stopped returning this node's probes of its own address. Third, path probes can reach every live announcer. Fourth, no firewall drops all
// path probes. That is shown by any peer that answers the probes of the peer's own address. If no peer answers, an announcer relies on the
// probes that it sends to itself through the routers.
//
// Without this rule, a firewall or a peer without path probes would look like an outage, or the last node would not notice that its route
// is refused.
//
// Script: last-node-is-filtered.
func (j judge) pathProbesPass(vip netip.Prefix) bool {
	path := j.path(vip)
	anyNodeAnswers := j.own.Act.Announcing() && path.PassedInSite && j.net.OwnProbes(vip).UplinkAnswers()
	for peer := range j.view.Node.Peers {
		if j.net.ProbesOf(peer.Name).Answers {
			anyNodeAnswers = true
		}
		if peer.Liveness == cluster.Alive && peer.Service(j.view.Name).IsExported() && !j.canProbe(peer, vip) {
			return false
		}
	}
	return anyNodeAnswers && !j.net.OwnProbesDropped(vip) && (path.EverAnswered || j.onlyOtherSitesReach(vip))
}

// canProbe reports whether a path probe of a VIP would be answered if the routers sent it to the given peer. Once any node has answered
// this node's probes of the VIP, no firewall is assumed to be in the way to any peer in this site. With several announcers the same is
// assumed for the peers in other sites, because the probes may always go to this site's announcer, and so never test another site.
func (s *Analyser) canProbe(peer *cluster.NodeView, vip netip.Prefix) bool {
	if s.net.OwnProbesDropped(vip) || !peer.State.Has(cluster.CapabilityPathProbes) || !s.net.ProbesOf(peer.Name).Answers {
		return false
	}
	assumedOpen := s.path(vip).EverAnswered && (s.hasSeveralAnnouncers() || !s.view.Node.IsRemote(peer.Name))
	return assumedOpen || s.net.IsPathOpen(peer.Name, vip)
}

// restartSuspicionIfRouteReturns decides what happens to lost ports when the lost route of a VIP returns.
//
// The service probes of the ports were lost only because the route was lost, and the next service probes are still on the way. So the ports
// must stay lost for another LossConfirm (0.3 s), at the fast probe rate, before their loss counts.
//
// Without this rule, the old results would count against the node that has just restored the route.
//
// Script: boot-beside-dead-peer.
func (s *Analyser) restartSuspicionIfRouteReturns(vip netip.Prefix, result pathprobe.Result) {
	path := s.path(vip)
	newlyAnswered := !path.Raw.Service.Answered.Covers(result.Service.Answered)
	if path.RouteLost() && path.PortLost() && (len(result.Nodes) > 0 || newlyAnswered) {
		s.lossVerdicts[vip].unexplainedSince = time.Time{}
		s.RoutesChanged()
	}
}

// routesSettled reports whether no node is about to change its route, and the newest route has had time to spread.
func (j judge) routesSettled() bool {
	for peer := range j.view.Node.LivePeers {
		state := peer.Service(j.view.Name)
		route := j.facts.Peer(peer.Name)
		takingOver := state.Tentative && j.view.Within(route.AnnouncingSince, j.lossTime()+timing.Rejoin)
		// A peer whose path probes are off never answers them. So lost probes mean nothing until that peer's withdrawal has had time to
		// spread.
		leaving := !peer.State.Has(cluster.CapabilityPathProbes) && j.view.Within(route.WithdrawnAt, j.propagationTime())
		if state.Handover == cluster.HandoverGuarded || takingOver || leaving {
			return false
		}
	}
	return !j.view.Within(j.newestRoute(), j.propagationTime())
}

// newestRoute returns when a route was last exported or improved.
func (j judge) newestRoute() time.Time {
	newest := j.ownRouteSince()
	for peer := range j.view.Node.LivePeers {
		if j.servesOnlyItsSite(peer) {
			continue
		}
		route := j.facts.Peer(peer.Name)
		newest = times.Max(newest, cmp.Or(route.ExportedSince, route.AnnouncingSince))
		newest = times.Max(newest, route.ImprovedAt)
	}
	return newest
}

// ownRouteSince returns when this node's route last changed.
func (j judge) ownRouteSince() time.Time {
	return times.Max(j.facts.AnnouncingSince, times.Max(j.own.ExportedSince, j.own.ActiveSince))
}

// propagationTime is how long a new route may take to carry traffic: 1.2 s with BGP, and 2.2 s if OSPF carries it.
func (s *Analyser) propagationTime() time.Duration {
	if s.view.Via(model.ViaKernel) || s.net.InterSiteIGP() {
		return timing.IGPPropagation
	}
	return timing.BGPPropagation
}

// settleTime is how long a route must have been in use before a loss counts against it.
func (s *Analyser) settleTime() time.Duration { return max(s.lossTime(), s.propagationTime()) }

// lossTally sums up the reports of all nodes.
type lossTally struct {
	count       int       // how many reports are losses
	lastBeganAt time.Time // when that number last rose
	lastEndedAt time.Time // when it last fell
	filtered    bool      // Some report attributes its loss to a filter.
	filteredAt  time.Time // when that was last true
}

// countLosses counts the losses in all nodes' reports, and reports whether the service counts as unreachable. After a failed attempt, the
// service still counts as unreachable while the next node makes its attempt, although the loss of that node's route is not confirmed yet.
func (s *Analyser) countLosses() (unreachable bool) {
	var count int
	var corroborated, filtered bool
	for _, vip := range s.view.VIPs() {
		for _, report := range s.allReports(vip) {
			filtered = filtered || report.Filtered || report.SoleObserver
			if !isLoss(report) {
				continue
			}
			count++
			if !report.SoleObserver {
				corroborated = true
				unreachable = unreachable || report.Unreachable
			}
		}
	}
	if count > s.losses.count {
		s.losses.lastBeganAt = s.view.Now
	}
	if count < s.losses.count {
		s.losses.lastEndedAt = s.view.Now
	}
	if filtered || s.losses.filtered {
		s.losses.filteredAt = s.view.Now
	}
	s.losses.count = count
	s.losses.filtered = filtered
	if unreachable {
		return true
	}
	wasUnreachable := !s.UnreachableSince.IsZero()
	mayGoOn := corroborated || (wasUnreachable && s.view.Within(s.losses.lastEndedAt, timing.RecoveryNoticed))
	return mayGoOn && s.anyAttemptFailed()
}

func (s *Analyser) anyAttemptFailed() bool {
	return slices.ContainsFunc(s.view.Node.Model.Nodes, func(n services.Node) bool { return s.view.Reported(n.Name).LastAttempt().Tried })
}

// HasLoss reports whether some node gets no answer to probes that no firewall blocked before.
func (s *Analyser) HasLoss() bool { return s.losses.count > 0 }

// HasUnheardLoss reports whether an unheard node gets no answer to probes that no firewall blocked before.
func (s *Analyser) HasUnheardLoss() bool { return !s.facts.UnheardLossSince.IsZero() }

// HasNewLoss reports whether some node has lost probes within the last loss_time, so that a step-down may be about to follow.
func (s *Analyser) HasNewLoss() bool {
	return s.HasLoss() && s.view.Now.Sub(s.losses.lastBeganAt) < s.lossTime()
}

// RouteIsLost reports whether this node's probes of every VIP have stopped being answered.
func (s *Analyser) RouteIsLost() bool {
	return s.facts.AllPaths(func(p *observed.Path) bool { return p.EverAnswered && p.RouteLost() })
}

// LastSuspicion returns the start of this node's newest unexplained loss, among the VIPs at which a peer in this site has no loss. It
// returns zero if there is no such loss.
func (s *Analyser) LastSuspicion() (since time.Time) {
	for vip, verdict := range s.lossVerdicts {
		if verdict.unexplainedSince.After(since) && s.anySitePeerReports(vip, isAnswered) {
			since = verdict.unexplainedSince
		}
	}
	return since
}
