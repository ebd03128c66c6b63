package evidence

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/internal/sys/times"
	"rhid/services"
)

// The nodes make one attempt at a time, without a leader. This file counts from gossip how many attempts come before
// this node's. Package search waits one Turn, 0.5 s, for each.
//
// Capability: turns.

// addTurn adds to e when this node may make its attempt: how many other nodes come first, and when the routes will have settled.
func (j judge) addTurn(e *search.Evidence, order *services.Decision) {
	pending := slices.DeleteFunc(j.view.Announcers(), func(peer *cluster.NodeView) bool { return !j.awaitsVerdict(peer) })
	vip := j.vipForBackup(len(pending) > 0)
	e.DarkHere = vip.IsValid()
	switch {
	case !j.own.Act.Announcing() && e.DarkHere:
		e.Ahead = len(pending) + j.standbysAhead(order, vip)
	case e.Fault.Reason != "":
		for _, peer := range pending {
			if j.isJudgedFirst(peer.Name) {
				e.Ahead++
			}
		}
	default:
		e.Ahead = len(pending)
	}
	e.SettledAt = j.limitSettling(j.settledAt(pending))
	e.ConvergedAt = j.convergedAt()
}

// awaitsVerdict reports whether a peer's route may be the cause of a loss, and the peer has yet to check that route.
func (j judge) awaitsVerdict(peer *cluster.NodeView) bool {
	state := peer.Service(j.view.Name)
	judged := state.Code == services.CodeSteppedDown
	if state.Handover != cluster.HandoverNone {
		attempt := state.LastAttempt()
		judged = attempt.Tried && attempt.Round >= j.view.Reported(j.self()).LastAttempt().Round
	}
	if judged || j.servesOnlyItsSite(peer) || state.Serving || state.Fitness < services.Stuck {
		return false
	}
	for _, vip := range j.view.VIPs() {
		for node, report := range j.allReports(vip) {
			// A loss that recurs is acted on at once, so the report from the peer's site may still be on its way.
			isLostThere := (mayBeDark(report) && report.Suspect) || (report.Recurs && j.lossVerdicts[vip].recurs)
			if j.view.Node.SiteOf(node) == peer.Site && isLostThere {
				return true
			}
		}
	}
	// If the active node is alone in its site, no node there can report a loss. This node waits for it anyway, because its clients' traffic
	// may be about to show a fault.
	return !state.Backup && !j.hasCompany(peer) && j.net.HasPathTo(peer)
}

// routeClass orders the routes that may cause a loss. The lowest class is checked first.
type routeClass int

const (
	backupRoute routeClass = iota
	routeInUse             // The probes followed this route when the loss began.
	activeRoute
	leavingRoute
)

// isJudgedFirst decides whether a peer's route is checked before this node's route, when either route may cause a loss.
//
// The routes are checked in four groups: first backup routes, then the route that was in use when the loss began, then the routes of active
// nodes, and last those of nodes that hand over. Within a group, the route with the worse rank comes first. If the ranks are equal, the
// later term comes first, and after that the nodes' names decide.
//
// Without this rule, a healthy node would step down for the black hole of a node that the routers prefer.
//
// Scripts: black-hole-at-preferred-scope, black-hole-at-preferred-site.
func (j judge) isJudgedFirst(peer string) bool {
	own := j.view.Reported(j.self())
	other := j.view.Reported(peer)
	return cmp.Or(
		cmp.Compare(j.classOf(peer, &other), j.classOf(j.self(), &own)),
		cmp.Compare(other.Rank, own.Rank),
		cmp.Compare(own.Term, other.Term),
		cmp.Compare(peer, j.self()),
	) < 0
}

func (j judge) classOf(node string, state *cluster.ServiceState) routeClass {
	atRestSince := j.newestRoute().Add(j.settleTime())
	wasInUse := func(p *observed.Path) bool {
		return p.LostAt.After(atRestSince) && slices.Contains(p.LastReached, node)
	}
	switch {
	case state.Backup:
		return backupRoute
	case j.facts.AnyPath(wasInUse):
		return routeInUse
	case state.Handover == cluster.HandoverNone:
		return activeRoute
	default:
		return leavingRoute
	}
}

// standbysAhead decides how many standbys may announce a backup route before this node.
//
// This node waits one turn for each standby that it counts. It considers the standbys that come before it in the takeover order and could
// announce. Such a standby counts if its probes have the same result as this node's: they are lost too, or arrive at the same nodes.
// Standbys of this site with a different result add one to the count, however many they are. They use the same routers as this node, so
// their report of the same loss is probably on its way.
//
// Without this rule, all standbys of a dark site would announce at once, and split the site's connections.
//
// Script: backup-stagger.
func (s *Analyser) standbysAhead(d *services.Decision, vip netip.Prefix) int {
	var agreeing, lagging int
	for _, candidate := range backupOrder(d) {
		if candidate.Node == s.self() {
			break
		}
		state := s.view.PeerState(candidate.Node)
		theirs, known := state.PathTo(vip)
		if !known || state.Announcing || state.LastAttempt().Tried || !MayExport(&state.State) {
			continue
		}
		if slices.Equal(theirs.Nodes, s.path(vip).Nodes) && theirs.Lost() == s.path(vip).IsLost() {
			agreeing++
		} else if !s.view.Node.IsRemote(candidate.Node) {
			lagging++
		}
	}
	return agreeing + min(lagging, 1)
}

// backupOrder is the takeover order, except that drained, blocked and stepped-down nodes come last. It ignores fitness, because the nodes
// of a site that is cut off lower their fitness at different moments.
func backupOrder(d *services.Decision) []services.Candidate {
	place := func(c *services.Candidate) int {
		if c.IsDrained() || c.IsBlocked() || c.Reason.Code == services.CodeSteppedDown {
			return len(d.Candidates) + c.Place
		}
		return c.Place
	}
	return slices.SortedFunc(slices.Values(d.Candidates), func(a, b services.Candidate) int { return place(&a) - place(&b) })
}

// settledAt returns the time from which the probe results describe the present routes, or zero while a route is changing. The argument
// `pending` has the peers that have yet to check their own routes.
func (j judge) settledAt(pending []*cluster.NodeView) time.Time {
	if !j.routesSettled() {
		return time.Time{}
	}
	announcing := j.own.Act.Announcing()
	wait := j.propagationTime()
	if announcing || len(pending) > 0 {
		wait = j.settleTime()
	}
	settledAt := times.Max(j.newestRoute(), j.facts.LastWithdrawal()).Add(wait)
	// If one node's loss has ended, wait for the other nodes, whose probes may be about to pass again too.
	settledAt = times.Max(settledAt, j.losses.lastEndedAt.Add(timing.RecoveryNoticed))
	if announcing || slices.ContainsFunc(pending, j.mayBeHiddenByStaleRoute) {
		settledAt = times.Max(settledAt, j.staleRoutesExpire())
	}
	if announcing && j.own.ExportedSince.IsZero() { // A routing daemon may hold a route back for seconds.
		settledAt = times.Max(settledAt, j.facts.AnnouncingSince.Add(j.view.Node.Config().Cluster.HandoverTimeout))
	}
	return settledAt
}

// limitSettling decides how long an announcer that has not changed its route in an outage waits for the other routes to settle.
//
// The announcer waits at most for the routers' hold time plus five times loss_time (10 s), counted from the start of the outage.
//
// Without this rule, a standby that announces and withdraws again and again would keep the active node from ever stepping down for a black
// hole.
//
// Script: restless-standby-delays-no-step-down.
func (j judge) limitSettling(settledAt time.Time) time.Time {
	began := j.UnreachableSince
	if began.IsZero() || j.own.ActiveSince.IsZero() || j.ownRouteSince().After(began) {
		return settledAt
	}
	var longestHold time.Duration
	for peer := range j.view.Node.Peers {
		longestHold = max(longestHold, j.staleRouteTime(peer.Name))
	}
	return times.MinNonZero(settledAt, began.Add(longestHold+announcerLANGaps*j.lossTime()))
}

// mayBeHiddenByStaleRoute reports whether an announcer's own probes do not all come back to it. The routers may then prefer a stale route
// to the announcer's route.
func (s *Analyser) mayBeHiddenByStaleRoute(peer *cluster.NodeView) bool {
	reports := peer.Service(s.view.Name).Paths
	return len(reports) == 0 || slices.ContainsFunc(reports, func(p cluster.Path) bool { return !slices.Contains(p.Nodes, peer.Name) })
}

// staleRoutesExpire decides when a loss can no longer be caused by a stale route.
//
// If a node goes silent, or no path leads to it any more, the routers keep its route for their hold time. So no other node's attempt counts
// as failed until the hold time plus StaleRouteMargin (1 s) has passed. The exception is an attempt at which packets are seen to arrive,
// because the stale route then does not attract them.
//
// Without this rule, each healthy successor would step down in turn for a loss that the stale route causes.
//
// Scripts: takeover-cannot-win, stale-route-in-partition.
func (s *Analyser) staleRoutesExpire() (at time.Time) {
	for peer := range s.view.Node.Peers {
		if since := s.routeStaleSince(peer); !since.IsZero() {
			at = times.Max(at, since.Add(s.staleRouteTime(peer.Name)+timing.StaleRouteMargin))
		}
	}
	return at
}

// StaleRouteHidesFitNode reports whether a stale route may remain, and whether the routers have a path to a fit announcer that the stale
// route hides.
func (s *Analyser) StaleRouteHidesFitNode() bool {
	mayServe := func(peer *cluster.NodeView) bool {
		return tried.IsFit(new(peer.Service(s.view.Name).State)) && s.net.HasPathTo(peer)
	}
	return s.view.Within(s.staleRoutesExpire(), 0) && slices.ContainsFunc(s.view.Announcers(), mayServe)
}

// routeStaleSince returns the time since which a peer has been unable to withdraw a route that the routers may have, or zero.
func (s *Analyser) routeStaleSince(peer *cluster.NodeView) time.Time {
	if s.isSilentAnnouncer(peer) && s.verdictOn(peer.Name).hint.verdict != services.RouteGone {
		return peer.Since
	}
	route := s.facts.Peer(peer.Name)
	lostAt := s.net.ProbesOf(peer.Name).UplinkLostAt
	withdrewInTime := route.AnnouncingSince.IsZero() && route.WithdrawnAt.Before(lostAt)
	if peer.Liveness != cluster.Alive || withdrewInTime {
		return time.Time{}
	}
	return lostAt
}

// convergedAt returns by when this node's route must have reached every site. Routers may delay an update for their minimum advertisement
// interval. That wait counts from the route's last change or from the last return of the path to some peer, whichever is later.
func (j judge) convergedAt() time.Time {
	wait := j.view.Node.Config().Cluster.ConvergenceTime
	if !j.usesBGP() || j.net.InterSiteIGP() {
		wait = min(wait, timing.LSAInterval)
	}
	return times.Max(j.ownRouteSince(), j.net.LastUplinkRecovery()).Add(wait)
}
