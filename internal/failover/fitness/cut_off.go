package fitness

import (
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file has the fitness of a node that is cut off: it cannot reach the active node, although that node is healthy.
//
// Capability: backup routes.

// CutOff reports whether this node could not reach the active node at the last Update.
func (s *Rater) CutOff() bool { return !s.cutOffSince.IsZero() }

// CutOffJustEnded reports whether this node became able to reach the active node again less than timing.LossConfirm (300 ms) ago. The other
// nodes of this site may still be reporting that they cannot reach it.
func (s *Rater) CutOffJustEnded(clock *timing.Clock) bool {
	return clock.Within(s.cutOffUntil, timing.LossConfirm)
}

// limitIfCutOff decides how fit a node is that cannot reach the active node.
//
// The node is Stuck, so a fail-back does not move the service to it. The node is Trial instead, and can be elected, if an operator has
// asked for the move, or if an announcer's place would otherwise stay empty.
//
// Without this rule, a fail-back would move the service to a node that most clients may be unable to reach.
//
// Script: cut-off-is-no-target.
func limitIfCutOff(state *services.State, in *Input) {
	most := services.Stuck
	if in.Network.MayTry {
		most = services.Trial
	}
	if in.Network.CutOff != "" {
		limit(state, most, services.CodeCutOff, in.Network.CutOff)
	}
}

// trackCutOff decides whether the end of a cut-off starts a hold-down.
//
// A hold-down starts, as after any other recovery, unless the cut-off was shorter than a route's propagation time, or happened in a cold
// start or a drill. The whole site was cut off, so its nodes' hold-downs end in the takeover order, HoldDownStagger (300 ms) apart.
//
// Without this rule, the second node of the site could take the service for a moment, and clients would move twice.
//
// Script: site-returns-in-order.
func (s *Rater) trackCutOff(in *Input) {
	cutOff := in.Network.CutOff != ""
	expected := in.Network.ColdStarting || in.InDrill
	if !cutOff && !expected && s.view.Elapsed(s.cutOffSince, in.Network.Propagation) {
		s.StartHoldDown(CutOffEnded)
	}
	if !cutOff && s.CutOff() {
		s.cutOffUntil = s.view.Now
	}
	s.view.TrackSince(&s.cutOffSince, cutOff)
}

// joinsBackup decides whether a peer that announces is too new to cause a hold-down at this backup.
//
// A node that recovers from a fault normally starts a hold-down if a peer is active. Suppose that b1 is cut off from the active nodes of
// site a, and serves the clients of site b with a backup route. Site a then fails, which ends the cut-off, and b2 in site b begins to
// announce too. Then b1 starts no hold-down because of b2, since b1 had the clients before b2 announced.
//
// Without this rule, the hold-down would make b1 less fit than b2, and the site's clients would move from b1 to b2 without need.
//
// Script: backup-becomes-first-announcer.
func (s *Rater) joinsBackup(in *Input, peer string, state *services.State) bool {
	return in.Plan.Reason.Code == services.CodeBackup && state.Term > in.Term && !s.view.Node.IsRemote(peer)
}
