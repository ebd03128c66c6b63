package handover

import (
	"slices"
	"time"

	"rhid/internal/failover/rank"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file has the rules of a backup route: when a standby announces it, and with which rank. The function `needed` in guard.go decides
// when a backup route is withdrawn.
//
// Capability: backup routes.

// standby decides when a standby announces a backup route.
//
// In an outage, the standby announces at the worst rank as soon as search.offerBackupRoute asks for a backup route, because that rule has
// already waited for this node's turn. If a backup route is needed for a rarer reason, such as a cold start, the standby first waits one
// Turn (500 ms) for each standby that comes before it. The first backup route normally ends the loss, so the other standbys never announce.
//
// Without this rule, all standbys of a site would announce together, and split its connections among them.
//
// Script: backup-stagger.
func (t *transition) standby() {
	loss := t.in.Evidence.Loss
	t.clock.TrackSince(&t.backupNeededSince, loss.VIP.IsValid() && t.in.Own.MayBackUp)
	if !t.clock.Elapsed(t.backupNeededSince, time.Duration(loss.Position)*timing.Turn) {
		return
	}
	state := Backup
	t.backupVIP = loss.VIP
	if loss.ColdStart {
		state = ColdStartBackup
	}
	t.becomeBackup(state, "the active node does not answer the probes of "+loss.VIP.String())
}

// becomeBackup decides whether a new backup route may later be tested by a guarded withdrawal.
//
// Suppose that b1 announces a backup route because site b lacks the route of the active node a1. Normally b1 tests whether its own route is
// still needed only when the route of a1 has changed (see trackImprovement). But the route of a1 may merely be late, for example behind a
// delayed LSA, and then arrives without a change. If that is possible when b1 begins, b1 makes one guarded withdrawal after the route of
// a1 has had time to spread.
//
// Without this rule, routers that prefer their own site would keep that site's clients on the backup for ever.
//
// Script: late-route-after-takeover.
func (t *transition) becomeBackup(state State, cause string) {
	successors := &t.in.Evidence.Successors
	t.neededWith = Fingerprint{Routes: successors.Routes, Accepted: successors.Accepted && !successors.MayBeLate}
	if state == Backup {
		t.routeLostAt = t.clock.Now
	}
	t.block(state, cause)
}

// keepsRouteBetweenCutOffs decides whether this node keeps its route although the successors are heard again.
//
// While the successors' site keeps being cut off, a route that this node has announced stays as a backup route. It has the rank of
// outrankStaleRoute, so that this site's routers prefer it between the cut-offs too, and the other routers do not. An operator's command
// that moves the service off this node ends that.
//
// Without this rule, this site's terminals would return to the successor after each cut-off, and be reset at the next.
//
// Script: uplink-keeps-failing.
func (t *transition) keepsRouteBetweenCutOffs() bool {
	since := t.in.Evidence.KeepsBeingCutOffSince
	own := &t.in.Own
	isWanted := !since.IsZero() && !t.in.Requests.Move.After(since)
	isAble := own.MayBackUp && !own.Drained && !own.Useless && own.Hides.Node == ""
	if !isWanted || !isAble || t.State.Verdict() == services.Withdraw {
		return false
	}
	t.observe()
	t.neededWith = Fingerprint{} // The route is tested again once the line is steady.
	t.againstStale = true
	t.block(Backup, "the active node's site keeps being cut off from this one")
	return true
}

// trackStaleRoute decides whether a backup route has to compete with a stale route.
//
// After a silent failure of the uplink, the routers keep the active node's route until their hold time ends, and prefer that stale route
// to a route of the worst rank. The backup assumes a stale route if there is no path to the successors, and the backup's own path probes
// are unanswered one Turn (500 ms) after it announced. The conclusion lasts until the path returns.
//
// Without this rule, the clients of the cut-off site would have no service for the routers' hold time, which may be
// minutes.
//
// Script: silent-uplink.
func (t *transition) trackStaleRoute() {
	evidence := &t.in.Evidence
	// When the backup route changes its rank, the successor advertises its route again, and seems to have no route for a moment. That must not
	// change the backup route's rank back.
	hasSuccessor := evidence.Successors.Routes != "" || t.againstStale
	cutOff := t.State == Backup && hasSuccessor && evidence.Successors.Unroutable
	if !cutOff {
		t.againstStale = false
		return
	}
	answered := slices.ContainsFunc(evidence.VIPs, func(v VIP) bool { return v.Answered || v.ReachesSelf })
	if !t.againstStale && !answered && t.clock.Elapsed(t.Since, timing.Turn) {
		t.againstStale = true
	}
}

// outrankStaleRoute decides which attributes a backup route has while it competes with a stale route.
//
// Suppose that b1 is the backup, and the routers of site b keep a stale route of a1 at rank 0. If the sites are in different ASes, b1 takes
// rank 1. That is enough in site b, because the stale route has come from another AS, which has lengthened its AS path. Rank 1 also lets
// the route of a1 win at the other routers as soon as the path returns. Within one AS the routers compare MEDs, and rank 1 would lose, so
// b1 takes rank 0. Its route then ties with the stale route, and each router prefers its own hosts. The backup route carries no
// GRACEFUL_SHUTDOWN, even if b1 is drained. The exception is a drained b1 that the standby b2 is about to replace: b1 keeps the worst rank,
// so that the route of b2 can win.
//
// The result reports whether the rule has changed the action.
//
// Without this rule, the routers would prefer the stale route, and the backup would attract no client.
//
// Scripts: silent-uplink, silent-uplink-of-drained-site, drain-behind-silent-uplink, silent-uplink-in-one-as,
// silent-uplink-backup-in-one-as.
func (t *transition) outrankStaleRoute(a *Action) bool {
	givesWay := a.Draining && t.awaitsReplacement()
	if !t.againstStale || t.State != Backup || givesWay {
		return false
	}
	a.Rank = rank.AboveStaleRoute
	if t.in.Evidence.Successors.SameAS {
		a.Rank = rank.TiedWithStaleRoute
	}
	a.Draining = false
	return true
}
