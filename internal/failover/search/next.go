package search

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file has the order in which the rules apply. The rules themselves are in the other files of this package, one file for each topic.

// Next returns the new state of the machine, and what the engine must do. It also returns the time at which it must be called again even if
// the input is unchanged, or zero if there is no such time. It draws its conclusions in the order below, and each of them may use the
// earlier ones.
func Next(m Machine, in *Input, now time.Time) (Machine, Action, time.Time) {
	t := transition{Machine: m, in: in, clock: timing.At(now), lastStep: m.Attempt.Next}
	t.clock.TrackSince(&t.seen.worksSince, in.Works && !m.Idle())

	// 1. Has this node's failure followed the service to another node?
	t.trackLoss()
	t.trackFollower()
	t.trackPartialFailure()
	t.trackFailbackBehindFilter()

	// 2. What becomes of this node's attempt and its step-down? Attempt.Next, the step that this node is waiting to take, is cleared here. A
	// rule that is still waiting sets it again.
	t.Attempt.Next = ""
	t.Attempt.NextAt = time.Time{}
	t.advance()

	// 3. If no node is fit, does any node announce, and is it this node?
	if t.mayUncover() {
		t.beginUncovering()
	}
	t.Uncovering = t.electionUncovers()
	t.Yields = t.Uncovering || t.yieldsLastResort()

	return t.Machine, t.action, t.clock.Deadline()
}

// transition holds the machine, the input, the clock and the resulting action during one call of Next.
type transition struct {
	Machine

	in       *Input
	clock    timing.Clock
	lastStep cluster.AttemptStep // The previous transition was waiting for this step.
	action   Action
}

// advance updates this node's attempt and step-down. It applies the first case that holds, and no other.
func (t *transition) advance() {
	// A node whose backup route has failed is tested again if it is elected.
	activeAndUnjudged := t.in.Role == Active && !t.SteppedDown()
	switch {
	case t.in.Retry:
		t.startOver()
	case t.causeHasEnded():
		t.forgetFailure()
	case t.Attempt.Uncovers:
		t.continueUncovering()
	case t.clock.Elapsed(t.seen.worksSince, t.in.LossTime):
		t.endOutage()
	case t.mayRetry():
		t.retry()
	case !t.Attempt.Tried, activeAndUnjudged:
		t.makeAttempt()
	case t.in.Dark:
		t.followFailedAttempt()
	}
}

// makeAttempt tests the route of a node that has not failed in this round, or lets that node announce a backup route or hand the service
// over.
func (t *transition) makeAttempt() {
	in := t.in
	if t.awaitsFreshEvidence() || (t.partial.isEverywhere && t.isKnownFailure()) {
		return
	}
	switch {
	case in.Role.hasRoute() && (in.Fault.isCertain() || in.Fault.exists()):
		t.judgeOwnRoute()
	case in.Role == Standby && in.DarkHere:
		t.offerBackupRoute(0)
	case in.Role == Active && in.Unreached != "":
		t.handOverForDarkSite()
	}
}

// followFailedAttempt handles a node that has failed in this round, for as long as some site is dark. It updates the attempt's result, and
// may begin a new round or announce the node's backup route again.
func (t *transition) followFailedAttempt() {
	in := t.in
	if in.Role.hasRoute() && t.clock.Elapsed(in.SettledAt, 0) {
		t.updateResult()
	}
	if t.allowsAnotherRound() && t.joinOrBeginRound() {
		t.enterRound()
		return
	}
	if in.Role == Standby && in.DarkHere && t.isLastResortBackup() {
		t.offerBackupRoute(t.waitBeforeBackupReturns())
	}
}

func (t *transition) anyPeer(match func(Peer) bool) bool {
	return slices.ContainsFunc(t.in.Peers, match)
}
