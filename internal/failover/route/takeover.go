package route

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/rank"
	"rhid/internal/failover/takeover"
	"rhid/internal/failover/term"
	"rhid/services"
)

// This file connects package takeover to the engine. That package chooses the attributes of an elected node's route
// while the route of a silent node may still be in the routers.
//
// Capability: silent host.

// takeoverState is the state of the takeover stage.
type takeoverState struct {
	takeover.Machine

	activeSince time.Time // since when this node is elected, unless it is a standby with a tentative route; otherwise zero
}

// isActive reports whether this node announces as the elected node, and not as a standby that has only a tentative route.
func (s *Controller) isActive() bool {
	return s.act.Verdict == services.Announce && !s.takeover.IsTentativeStandby()
}

// advanceTakeover runs after the handover, and chooses the takeover mode. In the mode Tentative, it sets route.Reason and route.Previous,
// from which the rank follows. Without path probes nothing could end that mode, so the mode is then always Regular.
func (s *Controller) advanceTakeover(route *rank.Situation, pathProbes bool) {
	t := &s.takeover
	plan := &s.plan
	if plan.Verdict == services.Undecided {
		return
	}
	if plan.Verdict == services.Hold && t.Mode == takeover.Displacing { // See keepDisplacing.
		t.activeSince = time.Time{}
		return
	}
	old := t.Machine
	elected := plan.Verdict == services.Announce && !plan.Degraded
	t.Machine = takeover.Machine{}
	silent := ""
	if elected && pathProbes && !s.view.DNSOnly() {
		silent = s.chooseTakeoverMode(old, &takeover.Input{Rank: route.Elected})
	}
	switch t.Mode {
	case takeover.Tentative:
		route.Reason = s.tentativeRank(silent)
		route.Previous = t.LastRank
		plan.Reason.Evidence = "at a worse rank until probes show whether an unreachable node still serves; " + plan.Reason.Evidence
	case takeover.Displacing:
		plan.Reason.Evidence = "with the takeover attributes, against the route of " + t.Displaced() + "; " + plan.Reason.Evidence
	case takeover.Regular: // the plan stays as the election made it
	}
	s.view.TrackSince(&t.activeSince, elected && !t.IsTentativeStandby())
}

// keepDisplacing runs before the handover, for a node that displaces a stale route and is no longer elected. It either keeps or drops the
// takeover attributes. It returns the stale route that this node still displaces, if any.
func (s *Controller) keepDisplacing(d *services.Decision, election handover.Election) handover.DeadRoute {
	t := &s.takeover
	if t.Mode != takeover.Displacing || election == handover.Elected || election == handover.Undecided {
		return handover.DeadRoute{}
	}
	canServe := (election == handover.Outranked || election == handover.Replaced) && s.state.Fitness >= services.Drained
	if canServe {
		operatorInsists := s.handover.State == handover.Blocked && s.requests.Move.After(s.handover.Since)
		s.chooseTakeoverMode(t.Machine, &takeover.Input{HandsOver: true, Relieved: operatorInsists || s.successorDisplaces(d)})
	}
	if !canServe || t.Mode != takeover.Displacing {
		t.Machine = takeover.Machine{}
	}
	return handover.DeadRoute{Node: t.Displaced(), Lasting: t.Lasting}
}

// successorDisplaces reports whether an elected peer has exported a route with the takeover attributes, which can displace the stale route
// in place of this node's route.
func (s *Controller) successorDisplaces(d *services.Decision) bool {
	node := s.view.Node
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		hasTakenOver := s.view.SameScope(peer) && d.Candidate(peer.Name).Chosen && peer.Service(s.view.Name).Takeover > 0
		return hasTakenOver && (!node.IsRemote(peer.Name) || node.Config().CanDisplace(s.view.Model.Conf, s.takeover.Displaced(), peer.Name))
	})
}

// chooseTakeoverMode runs the state machine of package takeover. The caller has set this node's role in the input, and the function adds
// the other fields. The argument `old` is the machine's state after the last evaluation. The result is the node whose route may be stale,
// or "".
func (s *Controller) chooseTakeoverMode(old takeover.Machine, in *takeover.Input) string {
	contender := s.view.PeerState(old.Displaced())
	in.Evidence = s.evidence.ForTakeover(old.Displaced())
	in.LossTime = s.view.Node.Config().Cluster.LossTime
	in.RankOnly = s.hasOnlyRanks()
	in.Contending = contender.Announcing && contender.Rank == 0
	in.SharesAS = len(otherSitesInAS(s.view)) > 0
	in.TakeoverCost = in.RankOnly && s.hasTakeoverCost(&in.Stale)
	in.Earlier = s.act.Verdict == services.Announce && s.term.Number() < in.Stale.Term
	next, deadline := takeover.Next(old, in, s.view.Now)
	s.takeover.Machine = next
	s.view.WakeAt(deadline)
	s.outlastDisplacedTerm(&in.Stale)
	return in.Stale.Node
}

// outlastDisplacedTerm decides whether a node that announces already takes a new term for the route that it displaces.
//
// Suppose that a1 and a2 both announce, and a2 now displaces the route of a1. When a1 returns, a higher term at a2 tells a1 that it has
// been replaced. A node normally takes a new term only when it begins to announce, which a2 does not do here. So a2 takes a term above that
// of a1 when it displaces the route. It does so only if a1 is silent, because a1 could otherwise raise its own term in reply.
//
// Without this rule, a1 would return without a hold-down, and take the clients back. If a1 did not have to be silent, two last resorts
// would raise their terms in turn for ever.
//
// Scripts: second-announcer-takes-over, last-resorts-come-to-rest.
func (s *Controller) outlastDisplacedTerm(stale *takeover.Stale) {
	if s.takeover.Mode == takeover.Displacing && stale.Silent && s.act.Announcing() {
		s.term.Advance(term.Displaced, stale.Term)
	}
}

// tentativeRank decides which rank a route has while probes have not shown whether an unreachable node still serves.
//
// A standby takes the worst rank, which attracts clients only if the silent node's route has gone. With OSPF the standby takes the rank
// just below its elected rank instead. At the worst rank its route would tie with a backup route or a failed node's route, and OSPF has no
// MED to win that tie. A node that already announced keeps its rank. With `scope: site` in one AS, a standby keeps its elected rank and
// only gets a worse MED (see canLoseByMED).
//
// Without this rule, a fault that ends within `loss_time` would move the clients to the standby and back.
//
// Scripts: short-blip, ospf-kept-route, ospf-blip.
func (s *Controller) tentativeRank(silent string) rank.Reason {
	switch {
	case s.takeover.LastRank > 0:
		return rank.TentativeAnnouncer
	case canLoseByMED(s.view, silent):
		return rank.TentativeByMED
	case s.hasOnlyRanks():
		return rank.TentativeWithOSPF
	default:
		return rank.Tentative
	}
}

// isTentative reports whether this node's route is tentative, or was tentative and has not been selected by the routers since.
func (t *takeoverState) isTentative() bool { return t.Mode == takeover.Tentative || t.Unselected }

// isTentative decides whether this node tells its peers that its route does not replace an active node yet.
//
// A route is reported as tentative in three cases. First, it is a backup route at a better rank than the worst, and this node's probes do
// not come back to this node yet. Second, this node is taking over from a silent node, and probes have not yet shown whether the silent
// node still serves. Third, the routers still select the silent node's route.
//
// Without this rule, an active node that returns would give way to a backup route that no router has selected, and
// its clients would move for nothing.
//
// Script: backup-replaces-nobody.
func (s *Controller) isTentative() bool {
	if s.handover.State.IsBackup() && s.act.Rank < s.view.WorstRank() {
		return !s.evidence.DrawsTraffic()
	}
	return s.takeover.isTentative()
}

// mustWinTie decides whether a tentative BGP route must beat another route of the worst rank.
//
// With `all_down: keep` or `max_withdrawals`, an unheard peer may have failed and still keep its route at the worst rank. A standby's
// tentative route has that rank too, so the tentative route gets a slightly better MED, if the metric's step leaves room for such a MED.
//
// Without this rule, the routers could keep sending the clients to the failed node.
//
// Script: kept-route-in-partition.
func (s *Controller) mustWinTie(reason rank.Reason) bool {
	failedPeerMayKeepRoute := s.view.KeepsWhenAllDown() || s.view.Node.Config().Cluster.MaxWithdrawals != 0
	return reason == rank.Tentative && failedPeerMayKeepRoute && s.view.Model.Conf.Metric.Step > 1
}
