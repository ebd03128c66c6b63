package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Each rule that acts on a fault first waits, because most faults are brief. This file adds up the durations of brief faults, so that an
// intermittent fault is acted on too.
//
// Capability: probes.

// These are the limits at which brief faults, added up, count as one lasting fault. They are multiples of loss_time, and well below
// timing.DowntimeBudget, so that a move comes before the page. The limit suspectLANGaps is the lowest, so that failures of the LAN's
// routers are attributed to them before any node is blamed.
const (
	suspectLANGaps   = 3
	standbyLANGaps   = 4
	announcerLANGaps = 5
	briefLosses      = 4
)

// keepsRecurring decides whether a loss is confirmed although it has lasted for less than loss_time.
//
// The loss is confirmed if the earlier losses that were shorter than loss_time add up to four times loss_time (8 s). That sum is cleared
// after GapMemory (30 s) without a loss, or when a standby finds that its own link is the cause. A gap of up to a second on the line
// between the sites is not added, because TCP bridges it, unless the line has worked for only a second before it. When the service has
// moved, the losses at the new node must add at least loss_time.
//
// Without this rule, a fault that occurs for one second in every two would never move the service, or page anybody.
//
// Scripts: brief-losses-add-up, brief-losses-of-probes-move-nothing, line-keeps-going-silent.
func (j judge) keepsRecurring(vip netip.Prefix) bool {
	verdict := j.lossVerdicts[vip]
	path := j.path(vip)
	// While gossip from the announcer is lost too, or this announcer's own link is down, lost probes do not count as evidence (the field
	// `credible` is false). Such a loss is added up anyway, because it affects the clients.
	isCutOff := j.announcesWithoutLink() || (j.view.HasUnheardCandidate() && !j.net.OwnProbesDropped(vip))
	isCutOffBehindFilter := j.view.HasUnheardCandidate() && j.lacksPathProbes(vip) && !j.net.OwnLinkDown()
	isLost := verdict.credible || (((isCutOff && path.EverAnswered) || isCutOffBehindFilter) && path.RouteLost())
	gaps := &verdict.briefLosses
	if path.IsLost() && !verdict.answeredSince.IsZero() {
		verdict.followsClosely = j.view.Now.Sub(verdict.answeredSince) < timing.LinePause
	}
	j.view.TrackSince(&verdict.answeredSince, !path.IsLost())
	if j.wasLineGap(vip) {
		gaps.Ignore()
	}
	gaps.Track(&j.view.Clock, isLost, timing.GapScale{Unnoticed: timing.LossNoticedAtRest, Longest: j.lossTime()})
	// A confirmed loss is not added, because the nodes act on it anyway, and one node's attempt must not make the next attempt start sooner.
	if verdict.confirmed || path.RouteLossConfirmed() {
		gaps.Ignore()
	}
	if j.net.OwnLinkDown() && !j.own.Act.Announcing() {
		gaps.Forget()
	}
	if !slices.Equal(verdict.briefLossesAt, path.LastReached) {
		verdict.briefLossesAt = path.LastReached
		gaps.Reduce((briefLosses - 1) * j.lossTime())
	}
	verdict.isFrequent = gaps.Reach(&j.view.Clock, briefLosses*j.lossTime()/2)
	j.recordBriefLosses(vip, isLost)
	return isLost && gaps.Reach(&j.view.Clock, briefLosses*j.lossTime())
}

func (j judge) announcesWithoutLink() bool { return j.own.Act.Announcing() && j.net.OwnLinkDown() }

// recordBriefLosses records the announcers at which a VIP keeps being lost. The nodes' sums differ, and an announcer may lose none of its
// own probes. So each node records the sign from half the limit on, also if that is a peer's sum, and all agree before the first one acts.
func (j judge) recordBriefLosses(vip netip.Prefix, isLost bool) {
	var recursElsewhere bool
	for _, report := range j.allReports(vip) {
		recursElsewhere = recursElsewhere || (report.Recurs && report.Suspect)
	}
	switch {
	case isLost && (j.lossVerdicts[vip].isFrequent || recursElsewhere):
		j.tried.Add(control.SignBriefLosses, j.path(vip).LastReached...)
	case recursElsewhere && j.own.SteppedDown && j.own.Act.Announcing():
		j.tried.Add(control.SignBriefLosses, j.self())
	}
}

// wasLineGap reports whether the latest loss of a VIP's probes has ended within a second, and has come with a silence of the whole other
// site that answers them. The briefest losses end before that silence is known, so they all count if the route there is not new, and a
// site peer of the announcer can judge them better. Behind a filter against path probes, a silence of any such length may go unnoticed.
func (s *Analyser) wasLineGap(vip netip.Prefix) bool {
	path := s.path(vip)
	if path == nil || path.IsLost() || s.view.Now.Sub(path.LostAt) > timing.LineGap || s.lossVerdicts[vip].followsClosely {
		return false
	}
	return slices.ContainsFunc(s.lastServers(vip), func(node string) bool {
		if !s.view.Node.IsRemote(node) {
			return false
		}
		line := s.net.Lines[s.view.Node.SiteOf(node)]
		// The route of a node that is heard again after the previous gap only seems to be new.
		recently := s.view.Now.Add(-s.stallTime())
		isRouteNew := !s.facts.Peer(node).ExportedSince.Before(recently) && !line.WasSilentAfter(recently)
		mayMissSilence := s.view.Now.Sub(path.LostAt) < timing.LossConfirm || s.lacksPathProbes(vip)
		return (mayMissSilence && !isRouteNew && s.hasSitePeer(node)) || line.WasSilentAfter(path.LostAt)
	})
}

// hasSitePeer reports whether another candidate runs in a peer's site.
func (s *Analyser) hasSitePeer(node string) bool {
	return slices.ContainsFunc(s.view.Model.Conf.Order, func(name string) bool {
		other := s.view.Node.Peer(name)
		if other == nil || name == node || other.Site != s.view.Node.SiteOf(node) {
			return false
		}
		return other.Liveness == cluster.Alive || s.view.Now.Sub(other.Since) < s.lossTime()
	})
}

// mayMoveForRecurrence applies tried.MayMoveFor to a loss that recurs. No move helps while this LAN's routers keep failing; LANKeepsFailing
// decides then.
func (s *Analyser) mayMoveForRecurrence(vip netip.Prefix) bool {
	announcers := s.path(vip).LastReached
	blamesLAN := s.lanGaps.Reach(&s.view.Clock, suspectLANGaps*s.lossTime())
	return !blamesLAN && s.tried.MayMoveFor(control.SignBriefLosses, announcers, s.tried.SuccessorsOf(announcers...))
}

// hasFrequentLANGaps reports whether the failures of this LAN's routers have added up to a standby's limit.
func (s *Analyser) hasFrequentLANGaps() bool {
	return s.lanGaps.Reach(&s.view.Clock, standbyLANGaps*s.lossTime())
}

// sitePeerReachesItself reports whether the routers of this site return an announcer's path probes of a VIP to that announcer.
func (s *Analyser) sitePeerReachesItself(vip netip.Prefix) bool {
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		theirs, _ := s.ReportOf(peer, vip)
		return peer.Liveness == cluster.Alive && s.countsAsSitePeer(peer.Name) && slices.Contains(theirs.Nodes, peer.Name)
	})
}

// hasFrequentLosses reports whether the brief losses of some VIP add up to half of loss_time. The caller then probes at the fast rate. At
// the steady rate, a brief loss is missed or measured too short, and may be over before the announcer has examined its clients' traffic.
func (s *Analyser) hasFrequentLosses() bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		gaps := &s.lossVerdicts[vip].briefLosses
		return gaps.HasAny() && gaps.Reach(&s.view.Clock, s.lossTime()/2)
	})
}

// LANKeepsFailing decides when a node treats its routers as lost because they fail repeatedly, each time too briefly for RouterStalled.
//
// The node adds up the durations of the routers' failures. An announcer treats its routers as lost when the sum reaches five times
// loss_time (10 s), for as long as tried.MayMoveFor allows a move to another site. A standby does so one loss_time earlier, so that it is
// not elected in the announcer's place. The sum is cleared after GapMemory (30 s) without a failure, and when clients connect during a
// failure, which shows that only probes are dropped. Routers that work part of the time are better than no service, so a standby uses its
// routers again in two cases: the service has stayed unreachable for twice loss_time, or the standby has no path to any announcer even
// between the failures. The other site has then been tried, so this rule does not make that standby give way again when it announces.
//
// Without this rule, each failure would restart the wait of RouterStalled, and the clients would be without service most of the time,
// although another site is healthy.
//
// Scripts: gateway-flaps, gateway-gaps-are-forgotten, lan-routes-flap, router-stalls-repeatedly, gateway-filter-flaps,
// flapping-filter-keeps-no-standby-out.
func (s *Analyser) LANKeepsFailing(givenUp bool) bool {
	isBackup := s.view.Reported(s.self()).Backup
	return s.lanGapsReachLimit(givenUp) && !isBackup && s.tried.MayLeaveSiteFor(control.SignUnsteadyRouters)
}

// TrackLANGaps adds up the failures of this LAN's routers. The argument givenUp says that this node treats its routers as lost already.
func (s *Analyser) TrackLANGaps(givenUp bool, own *clients.Decision) {
	isOut := slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return s.isInLANGap(vip, givenUp, own) })
	s.isInLANGapNow = isOut
	hadGaps := s.lanGaps.HasAny()
	s.lanGaps.Track(&s.view.Clock, isOut, timing.GapScale{Unnoticed: timing.LossNoticedAtRest, Longest: s.stallTime()})
	if s.lanGaps.HasAny() != hadGaps {
		// The result of isInLANGap depends on lanGaps.HasAny, which has just changed, so evaluate the service again.
		s.view.Recheck()
	}
	s.view.TrackSince(&s.servedInGapSince, isOut && own.Proven)
	if s.view.Elapsed(s.servedInGapSince, timing.RecoveryNoticed) {
		s.lanGaps.Forget()
	}
	if s.lanGapsReachLimit(givenUp) {
		s.tried.Add(control.SignUnsteadyRouters, s.announcersThatFailThisLAN()...)
	}
}

func (s *Analyser) lanGapsReachLimit(givenUp bool) bool {
	limit := announcerLANGaps * s.lossTime()
	if isStandby := s.facts.AnnouncingSince.IsZero(); isStandby || givenUp {
		limit = standbyLANGaps * s.lossTime()
	}
	return s.lanGaps.Reach(&s.view.Clock, limit)
}

// IsNeededBetweenGaps reports whether this LAN keeps failing, every candidate is heard, and the other site's announcers have given up.
// The pauses between the gaps may then be too short for this node to wait for gossip in them.
func (s *Analyser) IsNeededBetweenGaps() bool {
	mayServe := func(peer *cluster.NodeView) bool {
		return !s.view.Node.IsRemote(peer.Name) || peer.Service(s.view.Name).Fitness > services.Stuck
	}
	if !s.hasFrequentLANGaps() || s.UnreachableSince.IsZero() || s.view.HasUnheardCandidate() {
		return false
	}
	return !slices.ContainsFunc(s.view.Announcers(), mayServe)
}

// announcersThatFailThisLAN returns the announcers at which the clients behind this LAN's unsteady routers are known to fail: this node, or
// those of the other sites if the move there has not helped.
func (s *Analyser) announcersThatFailThisLAN() (nodes []string) {
	if !s.facts.AnnouncingSince.IsZero() {
		return []string{s.self()}
	}
	isCutOff := s.isCutOffFromAnnouncers()
	isUnreachable := s.view.Elapsed(s.UnreachableSince, s.stallTime())
	for _, peer := range s.view.Announcers() {
		hasHadItsTurn := s.view.Elapsed(s.facts.Peer(peer.Name).ExportedSince, s.stallTime())
		if s.view.Node.IsRemote(peer.Name) && (isCutOff || (isUnreachable && hasHadItsTurn)) {
			nodes = append(nodes, peer.Name)
		}
	}
	return nodes
}

// LANFails reports whether this LAN's routers seemed to fail at the last call of TrackLANGaps.
func (s *Analyser) LANFails() bool { return s.isInLANGapNow }

// isInLANGap reports whether a VIP fails now because of this LAN: the gateway forwards nothing, the OSPF routes are missing, or the router
// forwards nothing.
func (s *Analyser) isInLANGap(vip netip.Prefix, givenUp bool, own *clients.Decision) bool {
	gatewayFails := !s.gatewayFailsSince(vip).IsZero() && !s.otherSiteConnectsHere(vip)
	routesAreLost := s.routeGap(vip).Lasts() && (givenUp || len(own.Failed) > 0 || s.isLostWithLANRoutes(vip))
	// The lost probes of the VIP are noticed sooner than the router's failure that causes them. So once the routers have failed before, a new
	// loss counts as their failure from its start. It counts only for stallTime, or one lasting loss would merge all later failures into one.
	path := s.path(vip)
	isNewLoss := path.EverAnswered && path.RouteLost() && s.view.Within(path.LostAt, s.stallTime())
	stallsAgain := s.lanGaps.HasAny() && isNewLoss && !s.net.OwnLinkDown()
	return gatewayFails || routesAreLost || ((s.hasStalled(vip) || stallsAgain) && !s.peerServesClients(vip))
}

// isCutOffFromAnnouncers reports whether there are announcers, all of them are in other sites, and none of their uplinks has answered this
// node's probes for longer than a brief failure of the routers would explain.
func (s *Analyser) isCutOffFromAnnouncers() bool {
	mayBeReached := func(peer *cluster.NodeView) bool {
		return !s.view.Node.IsRemote(peer.Name) || !s.view.Elapsed(s.net.ProbesOf(peer.Name).UplinkLostAt, s.longestGap())
	}
	announcers := s.view.Announcers()
	return len(announcers) > 0 && !slices.ContainsFunc(announcers, mayBeReached)
}

// longestGap is how long gossip or probes may stay away because of one brief failure of the routers.
func (s *Analyser) longestGap() time.Duration { return s.stallTime() + timing.Rejoin }

// ForgetCutOffs takes an operator's word that the line between the sites is steady.
func (s *Analyser) ForgetCutOffs() { s.cutOffs = cutOffs{} }

// LANWasUnsteady reports whether this LAN's routers have failed lately, or its routes have changed.
func (s *Analyser) LANWasUnsteady() bool {
	return s.lanGaps.HasAny() || slices.ContainsFunc(s.view.VIPs(), s.lanRoutesChangedLately)
}

// LineWasUnsteady reports whether the line to a node's site has been silent within GapMemory.
func (s *Analyser) LineWasUnsteady(node string) bool {
	line := s.net.Lines[s.view.Node.SiteOf(node)]
	return line.WasSilentAfter(s.view.Now.Add(-timing.GapMemory))
}
