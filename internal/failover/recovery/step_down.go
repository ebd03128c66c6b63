package recovery

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file says when a node steps down, and what ends a step-down.
//
// Capability: step-down.

// judgeOwnRoute decides when a loss counts as the failure of this node's attempt.
//
// A confirmed loss may be due to this node's route. If no other route can explain it, because the packets arrive here
// or this node's link is down, the attempt fails at Fault.CertainAt. Otherwise it fails at this node's turn, after the
// routes have settled and the attempts ahead have been judged.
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

	t.Attempt = cluster.Attempt{
		Tried: true, Round: t.latestRound(), Served: in.Served, Backup: in.Role != Active, Result: fault.Reason, FailedAt: now,
	}
	t.Serves = false
	t.action.Failed = true
	if t.mustStepDown(&fault) || t.failsAsReplacement() {
		t.StepDown = StepDown{Reason: fault.Reason, At: now, Arrived: fault.Arrived, VIP: fault.VIP}
	}
	t.updateResult()
}

// mustStepDown decides whether a failed attempt counts against this node.
//
// The active node always steps down. A node whose route has the worst rank steps down only if the fault is certainly
// its own. Such a route may draw nothing merely because the routers prefer another route, so its node stays fit.
//
// Without this rule, the election would choose the failed node again, and its clients would stay unserved.
//
// Script: black-hole.
func (t *transition) mustStepDown(fault *Fault) bool {
	return t.in.Role == Active || fault.isCertain()
}

// updateResult keeps the result of a failed attempt up to date while its route remains, and judges a route of the worst rank.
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

// endOutage decides whether a step-down ends once the service has worked everywhere for loss_time.
//
// The step-down ends if the service is seen to work at this node, or if every node had the same fault. Otherwise it
// outlasts the outage, and no timer ends it. Only the round is forgotten, so that a new outage can try this node at once.
//
// Without this rule, the service would fail back to a node that is still broken, and each return would be an outage.
//
// Script: failed-move-not-repeated.
func (t *transition) endOutage() {
	switch {
	case !t.SteppedDown(), t.worksHere():
		t.forgetFailure()
	case t.faultIsCommon:
		if t.mayLeaveCommonFault() {
			t.forgetFailure()
		}
	default:
		t.Attempt.Tried = false
		t.Attempt.Round = 0
		t.backupDidHarm = false
		if !t.in.Role.hasRoute() {
			t.seen.uncoveredAt = time.Time{}
		}
	}
}

// worksHere reports whether this node's own route is seen to work. Its own probes prove only that
// packets arrive, which says nothing if they arrived during the fault too.
func (t *transition) worksHere() bool {
	networkRepaired := t.in.Delivered && !t.StepDown.Arrived
	return t.in.Role.hasRoute() && (t.in.Reached || networkRepaired)
}

// hasCommonFault decides whether the fault that made this node fail is one that every node has.
//
// The fault is common if no peer is fit, and a peer announces as the last resort without having served more ports than
// this node did. The answer stays true while the probes of a repaired service return, which they do one by one.
//
// Without this rule, the repair of one node would also clear a node with a different fault, which would get the service back.
//
// Script: different-faults-count-apart.
func (t *transition) hasCommonFault() bool {
	failsAlike := func(p Peer) bool { return p.Announces && p.Served <= t.Attempt.Served }
	peerIsLastResort := t.in.Role != Active && t.anyPeer(announces) && !t.anyPeer(isFit)
	failsAlikeNow := t.in.Dark && t.anyPeer(failsAlike)
	return peerIsLastResort && (t.faultIsCommon || failsAlikeNow)
}

// mayLeaveCommonFault decides when this node becomes a candidate again after a fault that every node had.
//
// The last resort comes first, so this node waits until some peer is fit. It also waits until the service has worked
// for loss_time, plus HoldDownStagger (0.3 s) for each place that it has in the takeover order.
//
// Without this rule, another node could be elected in place of the last resort, or several at once, and working clients would move.
//
// Script: common-fault-ends-in-order.
func (t *transition) mayLeaveCommonFault() bool {
	wait := t.in.LossTime + time.Duration(t.in.Place)*timing.HoldDownStagger
	return t.anyPeer(isFit) && t.clock.Elapsed(t.seen.worksSince, wait)
}

// isRepaired decides whether this node has seen a repair of what may have made it fail.
//
// If the packets got to the host, only a recovery of the service's health counts. Otherwise the fault was in the network,
// and a returning BGP session counts. A returning link counts only if the link did not work when the attempt failed.
//
// Without this rule, a repaired node would remain a last resort, or any flap would send the clients back into a black hole.
//
// Scripts: silent-link-with-gossip, flap-repairs-no-black-hole.
func (t *transition) isRepaired() bool {
	current := t.in.Repairs
	atFailure := t.seen.repairsAtFailure
	if t.StepDown.Arrived {
		return current.Service != atFailure.Service
	}
	hasFailed := t.SteppedDown() || t.Attempt.Tried
	sessionReturned := current.Session != atFailure.Session
	linkReturned := current.Link != atFailure.Link && !t.seen.linkWorkedAtFailure
	return hasFailed && (sessionReturned || linkReturned)
}

// forgetFailure makes the machine idle. If that ends a step-down, a hold-down follows.
func (t *transition) forgetFailure() {
	t.action.HoldDown = t.SteppedDown()
	t.Machine = Machine{}
}

// startOver makes the machine idle at an operator's command, without a hold-down.
func (t *transition) startOver() {
	if t.SteppedDown() && t.in.Role.hasRoute() {
		t.seen.retriedAt = t.clock.Now
	}
	t.Machine = Machine{seen: history{retriedAt: t.seen.retriedAt}}
}

// awaitsFreshEvidence reports whether an operator's retry is less than loss_time ago, and this node had kept its route.
// The evidence about a route that was never withdrawn still dates from before the operator's repair.
func (t *transition) awaitsFreshEvidence() bool {
	return t.clock.Within(t.seen.retriedAt, t.in.LossTime)
}
