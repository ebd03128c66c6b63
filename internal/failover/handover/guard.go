package handover

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
)

// This file has the rules of a guarded withdrawal: when it starts, when it is undone, and when it is repeated.
//
// Several functions take a pair of states. The pair is Guarded and Blocked for a route that was active, and BackupGuarded
// and Backup for a backup route.
//
// Capability: handover.

// tryWithdrawal decides when a guarded withdrawal that is due starts.
//
// A guarded withdrawal needs fast path probes, which the prober sends for at most 100 VIPs at a time. If the service's VIPs would exceed
// that limit, the withdrawal waits, and checks again every GuardQueueRetry (200 ms). When there is room, the withdrawal starts. If
// obstacleToWithdrawal forbids it, the route stays at the worst rank instead.
//
// The argument requested says that an operator has asked again since the route was found to be needed.
//
// Without this rule, a failed withdrawal would be noticed late, and its outage would be longer.
//
// Script: guard-queue.
func (t *transition) tryWithdrawal(guarded, blocked State, requested bool) {
	vips := t.in.Evidence.verifiable()
	if len(vips) > t.in.Settings.FreeGuards {
		t.clock.WakeAt(t.clock.Now.Add(timing.GuardQueueRetry))
		return
	}
	t.neededWith = t.successors
	if len(vips) == 0 { // No VIP can be probed, so the withdrawal cannot be guarded. Only a hint could make this node announce again.
		t.reset(Standby)
		return
	}
	if obstacle := t.obstacleToWithdrawal(vips, requested); obstacle != "" {
		t.block(blocked, obstacle)
		return
	}
	t.enter(guarded)
	for _, v := range vips {
		t.guardedVIPs = append(t.guardedVIPs, v.Prefix)
	}
	t.dependents = t.in.Evidence.Dependents
}

// obstacleToWithdrawal decides why a guarded withdrawal is not even tried.
//
// The withdrawal is not tried in five cases. (1) `unverified_handover: hold` is set. (2) Traffic arrives by a route that the routers keep
// without a session, so this node cannot withdraw it. (3) The routers have no path to the successors. (4) The routers refuse a successor's
// route, and the operator has not repeated the command. (5) The probes of a VIP are lost already. The result is "" if nothing forbids the
// withdrawal.
//
// Without this rule, clients would suffer an outage that was certain beforehand, or that the operator has forbidden.
//
// Scripts: unverified-handover-hold, router-keeps-forwarding, unroutable-successor, no-guard-for-refused-route.
func (t *transition) obstacleToWithdrawal(vips []VIP, requested bool) string {
	evidence := &t.in.Evidence
	missingProof := evidence.missingProof(t.in.Own.Name, vips)
	switch {
	case t.in.Settings.HoldUnverified:
		return missingProof + ", and unverified_handover is hold"
	case !t.in.Own.InRouters && evidence.drawsTraffic():
		// No session can carry a withdrawal, so the routers would go on sending traffic to a host without the VIP.
		return "traffic still arrives by a route that its routers keep without a session"
	case evidence.Successors.Unroutable:
		return "the routers have no path to the elected node"
	case evidence.Successors.Refused && !requested:
		return "the routers do not use the route of the elected node"
	case slices.ContainsFunc(vips, VIP.reachesNoNode):
		return missingProof
	default:
		return ""
	}
}

// guarded decides when a guarded withdrawal is undone, and when it is final.
//
// The node announces again if the probes of a VIP are lost, at this node or at a peer that used this node's route. The routers first get
// GuardGrace (750 ms) from the withdrawal to switch to another route, or twice that time if a peer withdraws at about the same time. If
// a port has only just been lost, the node also waits LossConfirm (300 ms), in which the successor checks its clients. Without a loss, the
// withdrawal is final when probes prove that the route is unused, or after GuardTimeout (10 s).
//
// Without this rule, the clients for which this node had the only route would stay without a route.
//
// Scripts: guard-undone-for-peer, guard-waits-for-clients, guards-at-the-same-time.
func (t *transition) guarded(blocked State) {
	evidence := &t.in.Evidence
	watched := evidence.where(func(v VIP) bool { return slices.Contains(t.guardedVIPs, v.Prefix) })
	for _, v := range watched {
		if v.reachesNoNode() || t.isLostAtDependent(v) {
			if t.clock.Elapsed(t.Since, t.grace()) && !v.AwaitsClients {
				t.block(blocked, "without its route, probes of "+v.Prefix.String()+" reached no node")
			}
			return
		}
	}
	proven := evidence.missingProof(t.in.Own.Name, watched) == ""
	if proven || t.clock.Elapsed(t.Since, timing.GuardTimeout) {
		t.reset(Standby)
	}
}

// grace returns how long the routers have to switch to another route. If two nodes withdraw together, the router of each may
// first switch to the other's route. The packets then loop until the next route calculation, which BIRD makes once a second.
//
// The peer's guarded withdrawal may have ended just before this one began, because the peer's probes arrived at this node.
func (t *transition) grace() time.Duration {
	endedEarlier := !t.peerGuardEndedAt.IsZero() && t.Since.Sub(t.peerGuardEndedAt) > timing.GuardGrace
	if t.peerWasGuarded && !endedEarlier {
		return 2 * timing.GuardGrace
	}
	return timing.GuardGrace
}

// trackPeerGuard records the peers' guarded withdrawals.
func (t *transition) trackPeerGuard() {
	t.peerWasGuarded = t.peerWasGuarded || t.in.PeerIsGuarded
	t.clock.TrackSince(&t.peerGuardEndedAt, t.peerWasGuarded && !t.in.PeerIsGuarded)
}

// isLostAtDependent reports whether the VIP is lost at a peer whose path probes reached this node before the withdrawal. That peer's site
// may have had no other route.
func (t *transition) isLostAtDependent(v VIP) bool {
	return slices.ContainsFunc(t.dependents, func(peer string) bool { return slices.Contains(v.LostAt, peer) })
}

// needed decides when a route that clients were found to need (the states Blocked and Backup) is withdrawn after all.
//
// The route is withdrawn when probes have proved for drain_time (2 s) that it is unused. Without that proof, the node makes another guarded
// withdrawal in two cases. First, an operator asks for it. Second, the successors' routes are new or newly in use (see trackImprovement),
// and have had convergence_time (35 s) to spread. No timer repeats the withdrawal, except once after a fault of the IGP; see
// repeatsEarlyTest.
//
// The argument requestedAt is the time of the operator's last command that concerns this route.
//
// Without this rule, every repetition would be another short outage for the clients that depend on the route.
//
// Script: failed-guard-not-repeated.
func (t *transition) needed(requestedAt time.Time, guarded, blocked State) {
	missingProof := t.observe()
	t.trackStaleRoute()
	improved := t.trackImprovement()
	if t.in.Election == Outranked || t.in.Own.Hides.Node != "" || t.waitsForSilentSuccessor() || t.waitsForReturningRoute() {
		return
	}
	hasNoVIPs := len(t.in.Evidence.VIPs) == 0 // A reload may have removed all VIPs, so that clients find the service by DNS alone.
	if t.routeUnused() || hasNoVIPs {
		t.reset(Standby)
		return
	}
	if missingProof == "" || t.awaitsReplacement() {
		return
	}
	requested := requestedAt.After(t.testedAt)
	if requested || (improved && t.clock.Elapsed(t.convergedAt(), 0)) || t.repeatsEarlyTest() {
		t.tryWithdrawal(guarded, blocked, requested)
	}
}

// trackImprovement decides whether the successors' routes have improved since clients were found to need this node's route.
//
// Suppose that clients were found to need the route of b1, whose successor is a2. The route of a2 has improved if it is new, or if the
// routers of a2 have begun to use it, for the first time or after a gap. An improvement allows b1 another guarded withdrawal.
// A route that came and went is no improvement. An example is a brief retry by a1, whose route the routers refuse.
//
// Without this rule, each failed retry of a refused route would cost the clients of a backup another short outage.
//
// Script: no-guard-after-failed-retry.
func (t *transition) trackImprovement() bool {
	if t.successors.Routes == t.neededWith.Routes {
		t.neededWith.Accepted = t.neededWith.Accepted && t.successors.Accepted
	}
	newRoutes := t.successors.Routes != t.neededWith.Routes
	newlyAccepted := t.successors.Accepted && !t.neededWith.Accepted
	return newRoutes || newlyAccepted
}
