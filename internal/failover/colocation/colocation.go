// Package colocation keeps a fault of one service from moving the other members of its colocated group unnecessarily. The members of such
// a group must run in the same site.
package colocation

import (
	"slices"
	"time"

	"rhid/internal/failover/export"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/health"
	"rhid/internal/failover/last"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Capability: fitness.

// Member holds the facts about one service of a colocated group, which is a set of services that must run in the same site.
type Member struct {
	view    *view.Service
	last    *last.Result
	health  *health.Evaluator
	export  *export.Verifier
	fitness *fitness.Rater

	exportFailed     bool      // this node's last attempt to advertise the service has failed
	downEverywhere   bool      // the service was down on every node at the last evaluation
	downEverywhereAt time.Time // when the service was last down on every node

	// wasFit is true once this node has been able to serve. From then on, a low fitness is a fault, and not part of the start-up.
	wasFit      bool
	faulty      bool      // this node had a fault at the last evaluation
	failedAt    time.Time // when a fault last began while this node was active
	recoveredAt time.Time // when this node's last fault ended

	groupCheckFailsSince time.Time // since when the group's failing health check has lowered the fitness; otherwise zero
}

// NewMember returns the state of a service that has had no fault. It has no effect on a service outside a colocated group.
func NewMember(v *view.Service, previous *last.Result, h *health.Evaluator, x *export.Verifier, f *fitness.Rater) Member {
	return Member{view: v, last: previous, health: h, export: x, fitness: f}
}

// ForgetFaults discards the faults that have ended, so that the service's colocated group follows an operator's command at once.
func (s *Member) ForgetFaults() {
	s.downEverywhere = false
	s.downEverywhereAt = time.Time{}
	s.faulty = false
	s.recoveredAt = time.Time{}
}

// Update decides when the healthy services of a colocated group follow a service that has failed, and when they return.
//
// The services of a colocated group, its members, run in the same site. When one member fails at its active node, the healthy members
// follow that member FaultSpread (5 s) later. The healthy members do not follow to a site in which some member is under flap damping, or
// has had a fault within `failback.delay`. The group returns when the fail-back of every member is due. Suppose that the group's own health
// check fails at the active node a1, and still passes at a2 in the same site. Then a1 keeps its members for up to SitePeerCheck (2 s),
// because the check of a2 may be about to find the same fault.
//
// Without this rule, a fault that affects a whole site or all sites, or that keeps returning, would reset the connections of healthy
// members again and again.
//
// Scripts: group-member-fails-everywhere, group-member-keeps-failing, group-moves-once, group-check-flaps.
func (s *Member) Update(state *services.State, exportOverdue bool) {
	if s.last.Plan.Placement == nil {
		return
	}
	if s.awaitsSitePeerCheck(state) {
		state.Fitness = services.Ready
	}
	state.Unproven = s.isUnproven(exportOverdue)
	s.trackMemberFaults(state)
}

// trackMemberFaults records when this node's faults begin and end, and sets state.JustFailed and state.Recovering.
func (s *Member) trackMemberFaults(state *services.State) {
	s.wasFit = s.wasFit || state.Fitness >= services.Trial
	faulty := s.wasFit && hasFault(state)
	if faulty && !s.faulty && s.last.Act.Verdict == services.Announce {
		s.failedAt = s.view.Now
	}
	if s.faulty && !faulty {
		s.recoveredAt = s.view.Now
	}
	s.faulty = faulty
	state.JustFailed = s.view.Within(s.failedAt, timing.FaultSpread)
	failedRecently := s.view.Within(s.recoveredAt, s.view.Model.Rules.Delay) || state.Code == services.CodeDamped
	state.Recovering = failedRecently && !faulty
}

// hasFault reports whether a fault lowers the fitness, as opposed to a hold-down or an operator.
func hasFault(state *services.State) bool {
	if state.Fitness == services.Trial {
		return state.Code == services.CodeDegraded || state.Code == services.CodeGroupCheck
	}
	return state.Fitness <= services.Stuck && state.Code != services.CodeStopping
}

// awaitsSitePeerCheck reports whether this active node stays Ready for a moment although its group's check fails. Otherwise a site peer
// would take over, although the site peer's check may be about to find the same fault.
func (s *Member) awaitsSitePeerCheck(state *services.State) bool {
	since := &s.groupCheckFailsSince
	s.view.TrackSince(since, state.Fitness == services.Trial && state.Code == services.CodeGroupCheck)
	activeAndReady := s.last.Act.Verdict == services.Announce && s.last.State.Fitness == services.Ready
	if !activeAndReady || !s.view.Within(*since, timing.SitePeerCheck) {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		theirs := peer.Service(s.view.Name)
		passes := theirs.Fitness == services.Ready && theirs.Code != services.CodeGroupCheck
		if passes && !s.view.Node.IsRemote(peer.Name) {
			return true
		}
	}
	return false
}

func (s *Member) groupIsElsewhere() bool {
	placement := s.last.Plan.Placement
	return placement != nil && placement.Site != "" && placement.Site != s.view.Node.Model.Self.Site
}

// GroupHasLeft reports whether the colocated group of this standby's service is active in another site, and this site cannot serve one of
// the group's services. The standby then has at most the fitness Trial, and starts a hold-down when the failed service recovers. The
// group's healthy services therefore cannot bring the group back before the fail-back is due.
func (s *Member) GroupHasLeft(memberDown map[string]bool) bool {
	incomplete := s.last.Plan.Placement != nil && memberDown[s.last.Plan.Placement.Group]
	return incomplete && s.last.Act.Verdict != services.Announce && (s.groupIsElsewhere() || s.preferredPeerSawGroupLeave())
}

// preferredPeerSawGroupLeave reports whether a peer of this site that is earlier in the takeover order has already lowered its fitness
// because the service's colocated group has left the site. This node learns where the group is one election later, and would meanwhile look
// fitter than that peer. Only earlier peers count, so that two nodes cannot keep each other's fitness low.
func (s *Member) preferredPeerSawGroupLeave() bool {
	node := s.view.Node
	preferred := s.view.EarlierNodes()
	for peer := range node.LivePeers {
		preferredInSite := slices.Contains(preferred, peer.Name) && !node.IsRemote(peer.Name)
		if preferredInSite && peer.Service(s.view.Name).Code == services.CodeColocated {
			return true
		}
	}
	return false
}

// isUnproven reports whether this node may serve this service, but must not attract the service's colocated group to this site. That is so
// in two cases. Either this node has failed to advertise the service. Or the service has just recovered here from a fault that affected all
// sites, and may recover in the group's present site in a moment.
func (s *Member) isUnproven(overdue bool) bool {
	s.exportFailed = overdue || (s.exportFailed && !s.export.Accepted())
	down := s.last.Plan.Everywhere && !s.fitness.HasNeverFailed()
	if down || s.downEverywhere {
		s.downEverywhereAt = s.view.Now
	}
	s.downEverywhere = down
	return s.exportFailed || (s.groupIsElsewhere() && s.view.Within(s.downEverywhereAt, s.view.Model.Rules.Delay))
}

// IsDownInSite reports whether neither this node nor a live peer in its site can serve.
func (s *Member) IsDownInSite() bool {
	if s.health.Counted() != services.HealthDown {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		if !s.view.Node.IsRemote(peer.Name) && peer.Service(s.view.Name).Fitness > services.Out {
			return false
		}
	}
	return true
}
