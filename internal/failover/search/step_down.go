package search

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file says when a node steps down. The file repairs.go says what ends a step-down.
//
// Capability: step-down.

// judgeOwnRoute decides when a loss counts as the failure of this node's attempt.
//
// The rule applies to a confirmed loss that this node's route may cause. If the packets arrive here or this node's link is down, no other
// route can explain the loss. The attempt then fails without waiting for the other nodes, once this node's route has had time to work
// (Fault.CertainAt): normally loss_time after the route last changed. Otherwise the attempt fails at this node's turn, after the routes
// have settled and the attempts before it have their results.
//
// Without this rule, a healthy node that receives no packets would keep the service, and no client would be served.
//
// Script: black-hole.
func (t *transition) judgeOwnRoute() {
	fault := t.in.Fault
	var due bool
	if fault.isCertain() {
		due = t.isStepDue(cluster.StepDown, fault.CertainAt)
	} else {
		due = t.isTurn(cluster.StepDown, 0, time.Time{})
	}
	if due {
		t.failAttempt(fault)
	}
}

// failAttempt records that this node's attempt has failed in the current round.
func (t *transition) failAttempt(fault Fault) {
	in := t.in
	now := t.clock.Now
	t.seen.roundAt = now
	t.seen.uncoveredAt = time.Time{}
	t.seen.repairsAtFailure = in.Repairs
	t.seen.linkWorkedAtFailure = in.LinkWorks
	t.seen.lackedListener = !in.Listens && !in.Dropped
	t.seen.lossHasEnded = false
	t.seen.lossWasRefuted = false
	t.follower = follower{}
	t.partial = partialFailure{}
	if in.Connections {
		t.partial = partialFailure{ports: in.FailedPorts, seenAt: now}
	}

	t.Attempt = cluster.Attempt{
		Tried: true, Round: t.latestRound(), Served: in.Served, Backup: in.Role != Active, Result: fault.Reason, FailedAt: now,
		OnlyNewConnections: in.OnlyNewConnections,
	}
	t.FailedPorts = in.FailedPorts
	t.Serves = false
	t.action.Failed = true
	if t.mustStepDown(&fault) || t.failsAsReplacement() {
		t.StepDown = StepDown{Reason: fault.Reason, At: now, Arrived: fault.Arrived, VIP: fault.VIP}
	}
	t.updateResult()
}

// mustStepDown decides whether a failed attempt makes this node step down.
//
// The active node always steps down. A node whose route has the worst rank steps down only if the fault is certainly its own. Otherwise
// that node stays fit, because its route may have attracted no traffic merely because the routers prefer another route.
//
// Without this rule, the election would choose the failed node again, and its clients would stay unserved.
//
// Script: black-hole.
func (t *transition) mustStepDown(fault *Fault) bool {
	return t.in.Role == Active || fault.isCertain()
}

// updateResult keeps the result of a failed attempt, which is the number of ports that work, up to date while the attempt's route remains,
// and decides whether a route of the worst rank stays.
func (t *transition) updateResult() {
	in := t.in
	handoverWithdrawsRoute := in.Role == Leaving && t.SteppedDown() && !t.Serves
	if handoverWithdrawsRoute {
		return
	}
	t.Attempt.Served = in.Served
	if in.Role != Active {
		t.judgeFailedBackup()
	}
}

// endOutage applies once the service has worked everywhere for loss_time. A step-down outlasts the outage unless its cause
// is seen to have ended. Only the round is forgotten, so that a new outage can try this node at once.
func (t *transition) endOutage() {
	switch {
	case !t.SteppedDown():
		t.forgetFailure()
	case t.follower.steppedDown:
		// The peer that took over has stepped down too, and is about to be fit again. Until then, this node keeps its result, so that the peer
		// stays the last resort.
	default:
		t.Attempt.Tried = false
		t.Attempt.Round = 0
		t.backupDidHarm = false
		if !t.in.Role.hasRoute() {
			t.seen.uncoveredAt = time.Time{}
		}
	}
}

// forgetFailure ends this node's part in the search. If that ends a step-down, a hold-down follows.
func (t *transition) forgetFailure() {
	t.action.HoldDown = t.SteppedDown()
	partial := t.partial
	t.Machine = Machine{AwaitsProbes: t.AwaitsProbes || t.failedForFilter()}
	if partial.isEverywhere {
		t.partial = partial
	}
}

// startOver forgets this node's attempt and step-down at an operator's command, without a hold-down.
func (t *transition) startOver() {
	if t.SteppedDown() && t.in.Role.hasRoute() {
		t.seen.retriedAt = t.clock.Now
	}
	t.Machine = Machine{seen: history{retriedAt: t.seen.retriedAt}}
}

// awaitsFreshEvidence reports whether the evidence about this node's route may still date from before a repair. That is the case for
// loss_time after an operator's retry if this node had kept its route, and for a moment after a listener is back.
func (t *transition) awaitsFreshEvidence() bool {
	return t.clock.Within(t.seen.retriedAt, t.in.LossTime) || t.clock.Within(t.in.ListenerReturnedAt, timing.RecoveryNoticed)
}
