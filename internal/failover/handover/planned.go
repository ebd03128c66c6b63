package handover

import (
	"time"

	"rhid/services"
)

// This file has the rules of a planned handover: how a healthy node that has lost the election gives up its route.
//
// Capability: handover.

// active handles an active node that has just lost the election, and can still serve. The node normally begins to hand over.
func (t *transition) active() {
	if t.in.Own.Hides.Node == "" && t.tookOverOnExpiredHint() {
		t.becomeBackup(Backup, "the active node's route disappeared and has not been seen since")
		return
	}
	t.handingOver()
}

// handingOver decides when a healthy node that has lost the election withdraws its route.
//
// The node keeps its route at the worst rank (AwaitingSuccessor) until the successors' routes have been exported for drain_time (2 s). The
// node then waits for proof that its route is unused (AwaitingProof), and withdraws when the proof has lasted for drain_time. If there is
// no proof after convergence_time (35 s), the node tries a guarded withdrawal. The handover does not begin while this node displaces a
// stale route, which would otherwise get the clients.
//
// Without this rule, the old route would be withdrawn before every router has the new route, and clients would have no route.
//
// Script: drain-time-after-proof.
func (t *transition) handingOver() {
	if t.in.Own.Hides.Node != "" {
		t.awaitDeadRoute()
		return
	}
	missingProof := t.observe()
	hasSuccessor := t.successors.Routes != ""
	if hasSuccessor && (t.servesNoClient() || t.isHiddenAndUnused(missingProof)) {
		t.reset(Standby)
		return
	}
	if t.in.Election == Outranked {
		t.enter(AwaitingSuccessor)
		return
	}
	t.enter(AwaitingProof)
	t.cause = missingProof
	if t.waitsForSilentSuccessor() {
		return
	}
	if t.waitsForReturningRoute() {
		t.cause = "OSPF routers may at first reject a route that returns within a minute"
		return
	}
	if t.routeUnused() || t.cannotExpectProof() {
		t.reset(Standby)
		return
	}
	if missingProof != "" && t.clock.Elapsed(t.convergedAt(), 0) {
		t.tryWithdrawal(Guarded, Blocked, false)
	}
}

// awaitDeadRoute pauses the handover while this node displaces a stale route, which would otherwise get the clients. If the stale route
// will not expire, the handover is blocked, which raises an alarm.
func (t *transition) awaitDeadRoute() {
	dead := t.in.Own.Hides
	danger := "the dead route of " + dead.Node + " would get the clients"
	if dead.Lasting && t.in.Election == Replaced {
		t.block(Blocked, danger+", and does not expire; remove it, and repeat the command")
		return
	}
	t.enter(AwaitingProof)
	t.cause = danger + " until it expires"
}

// isHiddenAndUnused decides whether this node withdraws at once because a site peer's route hides its own.
//
// Two nodes of one site, a1 and a2, may both have to hand over, for example after a partition. If probes prove that the route of a2 is
// unused, and the path probes of a2 reach a1, then a2 withdraws as soon as there is a successor. It does not wait for drain_time.
//
// Without this rule, the clients of a1 would move to a2 on their way to the successor, and be reset twice.
//
// Script: unused-route-leaves-first.
func (t *transition) isHiddenAndUnused(missingProof string) bool {
	return t.in.Evidence.Hidden && missingProof == ""
}

// waitsForSilentSuccessor decides whether a handover pauses because a successor has stopped answering path probes.
//
// Such a successor is more likely to be dead than to be behind a new firewall. This node keeps its route for up to
// SlowestDetection (15 s), in which gossip would declare the successor dead.
//
// Without this rule, the node would withdraw the last route while gossip still reports the dead successor as active.
//
// Script: successor-goes-silent.
func (t *transition) waitsForSilentSuccessor() bool {
	return t.in.Evidence.Successors.WentSilent
}

// cannotExpectProof decides whether a handover ends without proof.
//
// Where path probes could not be answered for any VIP, they can prove nothing. The node then withdraws when the
// successors' routes have been exported for drain_time (2 s).
//
// Without this rule, a firewall against path probes would make every drain wait for convergence_time (35 s).
//
// Script: handover-without-probes.
func (t *transition) cannotExpectProof() bool {
	return len(t.in.Evidence.verifiable()) == 0
}

// missingProof decides what is missing from the proof that this node's route is unused.
//
// The proof needs two things. This node's path probes of each VIP must reach other healthy nodes, and not this node. And no peer's path
// probes may reach this node, because another site may still use this node's route. The result is "" if both hold, and otherwise a
// sentence for an operator.
//
// Without this rule, a withdrawal would cut off a site whose routers filter the successor's route.
//
// Script: no-proof-while-peer-reaches.
func (e *Evidence) missingProof(self string, vips []VIP) string {
	if len(vips) == 0 {
		return "path probes give no evidence"
	}
	for _, v := range vips {
		if v.ReachesSelf {
			return "path probes of " + v.Prefix.String() + " still reach " + self
		}
		if !v.AtHealthyPeers {
			return "probes of " + v.Prefix.String() + " reach no other healthy node"
		}
	}
	// This site may have the successor's route while another site still uses this node's route.
	if len(e.Dependents) > 0 {
		return "path probes from " + e.Dependents[0] + " still reach " + self
	}
	return ""
}

// routeUnused decides whether this node's route can be withdrawn without any risk.
//
// The withdrawal is safe when no router has the route, or when the proof that the route is unused has lasted for drain_time (2 s). The
// wait starts with the proof, not with the successor's announcement, so that routers that are not on the path of any probe have time to
// converge.
//
// Without this rule, routers that converge later than this node's would be left without a route.
//
// Script: drain-time-after-proof.
func (t *transition) routeUnused() bool {
	return t.routeIsDead() || t.clock.Elapsed(t.provenAt, t.in.Settings.DrainTime)
}

// routeIsDead reports whether this node cannot export its route, no router has the route, and no path probe arrives by it. The result is
// false if the route may soon be needed in place of the successor's route; see evidence.MayFillInFor.
func (t *transition) routeIsDead() bool {
	own := &t.in.Own
	cannotExport := own.Fitness == services.Stuck && own.Reason.Code != services.CodeCutOff
	if t.State.IsBackup() { // A backup route is announced even if a fault is suspected, so only the lack of a router counts.
		cannotExport = own.Reason.Code == services.CodeNoRouter
	}
	return cannotExport && !own.InRouters && !t.in.Evidence.drawsTraffic() && !t.in.Evidence.Successors.NeedFillIn
}

// convergedAt returns when the successors' routes must have spread, so that it is pointless to wait longer for proof that this node's route
// is unused. With BGP, or with a route that the successor's own routers do not use yet, that takes convergence_time, which is longer than a
// router's advertisement interval.
func (t *transition) convergedAt() time.Time {
	if successors := &t.in.Evidence.Successors; successors.OverIGP && successors.Accepted {
		return t.convergedOverIGPAt()
	}
	return t.successorsSince.Add(t.in.Settings.ConvergenceTime)
}
