package handover

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/services"
)

// Next returns the next machine, the action on the route, and when time alone may cause a transition (zero for never).
func Next(m Machine, in *Input, now time.Time) (Machine, Action, time.Time) {
	t := transition{Machine: m, in: in, clock: timing.At(now)}
	switch in.Election {
	case Undecided:
		return m, in.Proposed, time.Time{}
	case Elected:
		t.reset(Active)
	case Failed:
		t.reset(Standby)
	case Failing:
		t.failing()
	case Outranked, Replaced:
		t.notElected()
	}
	t.clock.TrackSince(&t.DemotedAt, t.State.Verdict() == services.Hold)
	return t.Machine, t.action(), t.clock.Deadline()
}

// transition is a machine on its way to the next state.
type transition struct {
	Machine

	in    *Input
	clock timing.Clock
}

func (t *transition) notElected() {
	switch t.State {
	case Standby:
		t.standby()
	case Active:
		t.active()
	case AwaitingSuccessor, AwaitingProof:
		t.handingOver()
	case Guarded:
		t.guarded(Blocked)
	case Blocked:
		t.needed(t.in.Requests.Move, Guarded, Blocked)
	case Backup:
		t.needed(t.in.Requests.Withdrawal, BackupGuarded, Backup)
	case BackupGuarded:
		t.guarded(Backup)
	case ColdStartBackup:
		t.coldStartBackup()
	}
}

// standby announces a backup route if the clients on its side cannot reach the service. Standbys wait
// by their position, so that one route appears and not all at once. Script: backup-stagger.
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

// active has just lost the election. If it had taken over on a hint that nothing has confirmed, it becomes
// a backup, whose worst rank lets probes see whether the other route is back. Script: hint-expires.
func (t *transition) active() {
	if t.in.Evidence.Successors.HintExpired {
		t.becomeBackup(Backup, "the active node's route disappeared and has not been seen since")
	} else {
		t.handingOver()
	}
}

// handingOver is AwaitingSuccessor and AwaitingProof. The route ends on proof, or else by a guarded withdrawal.
func (t *transition) handingOver() {
	missing := t.observe()
	// No client is served here, and routers may prefer its route whatever the rank. Scripts: black-hole, long-pause.
	useless := t.in.Own.Useless || (t.in.Own.Reason.Code == services.CodeNoRouter && t.routeIsDead())
	unused := t.in.Evidence.Hidden && missing == "" // Script: unused-route-leaves-first.
	if (useless || unused) && t.successors.Routes != "" {
		t.reset(Standby)
		return
	}
	if t.in.Election == Outranked {
		t.enter(AwaitingSuccessor)
		return
	}
	t.enter(AwaitingProof)
	t.cause = missing
	switch {
	case t.in.Evidence.Successors.WentSilent: // its silence must not waive the proof. Script: successor-goes-silent.
	case t.routeUnused(), len(t.in.Evidence.verifiable()) == 0: // Script: handover-without-probes.
		t.reset(Standby)
	case missing != "" && t.clock.Elapsed(t.convergedAt(), 0):
		t.tryWithdrawal(Guarded, Blocked, false)
	}
}

// needed is Blocked and Backup. A failed guarded withdrawal is a short outage, so another one is made only
// on better evidence or at an operator's request. Script: failed-guard-not-repeated.
func (t *transition) needed(requestedAt time.Time, guarded, blocked State) {
	missing := t.observe()
	t.trackStaleRoute()
	if t.successors.Routes == t.neededWith.Routes { // Script: no-guard-after-failed-retry.
		t.neededWith.Accepted = t.neededWith.Accepted && t.successors.Accepted
	}
	improved := t.successors.Routes != t.neededWith.Routes || (t.successors.Accepted && !t.neededWith.Accepted)
	switch {
	case t.in.Election == Outranked, t.in.Evidence.Successors.WentSilent:
	case t.routeUnused(), len(t.in.Evidence.VIPs) == 0: // a reload may have left only DNS
		t.reset(Standby)
	case missing == "", t.in.Evidence.Replacement.Awaited: // Script: drain-of-a-backup.
	case requestedAt.After(t.testedAt), improved && t.clock.Elapsed(t.convergedAt(), 0):
		t.tryWithdrawal(guarded, blocked, requestedAt.After(t.testedAt))
	}
}

// trackStaleRoute finds that the routers prefer the route of an active node that they have no path to. They may keep it
// for minutes, so a backup takes the best rank that still loses to that node when the path returns. Script: silent-uplink.
func (t *transition) trackStaleRoute() {
	evidence := &t.in.Evidence
	cutOff := t.State == Backup && evidence.Successors.Routes != "" && evidence.Successors.Unroutable
	unanswered := !slices.ContainsFunc(evidence.VIPs, func(v VIP) bool { return v.Answered || v.ReachesSelf })
	t.againstStale = cutOff && (t.againstStale || (unanswered && t.clock.Elapsed(t.Since, timing.Turn)))
}

// guarded ends as soon as the outcome of the withdrawal is known. A loss that only a peer sees counts too:
// its site may have had no other route. Scripts: guard-undone-for-peer, guard-waits-for-clients.
func (t *transition) guarded(blocked State) {
	evidence := &t.in.Evidence
	watched := evidence.where(func(v VIP) bool { return slices.Contains(t.guardedVIPs, v.Prefix) })
	for _, v := range watched {
		if v.reachesNoNode() || slices.ContainsFunc(t.dependents, func(peer string) bool { return slices.Contains(v.LostAt, peer) }) {
			if t.clock.Elapsed(t.Since, timing.GuardGrace) && !v.AwaitsClients {
				t.block(blocked, "without its route, probes of "+v.Prefix.String()+" reached no node")
			}
			return
		}
	}
	if evidence.missingProof(t.in.Own.Name, watched) == "" || t.clock.Elapsed(t.Since, timing.GuardTimeout) {
		t.reset(Standby)
	}
}

// coldStartBackup keeps the route if it made the VIP reachable, so a filter had hidden the active node's.
// Otherwise a firewall drops the probes, and it withdraws without an alarm. Script: cold-start-backup.
func (t *transition) coldStartBackup() {
	switch v, configured := t.in.Evidence.find(t.backupVIP); {
	case v.ReachesSelf:
		t.enter(Backup)
	case !configured, v.Answered, t.clock.Elapsed(t.Since, 2*t.in.Evidence.Propagation):
		t.reset(Standby)
	}
}

// failing bounds how long a node whose service is down keeps its route while a healthy node announces.
// Routers may prefer that route whatever its rank, and then it hides the successor's. Script: failed-hold-bounded.
func (t *transition) failing() {
	evidence := &t.in.Evidence
	limit := t.in.Settings.DrainTime
	bounded := t.in.Own.Fitness <= services.Out
	switch {
	case evidence.drawsTraffic():
		limit = min(limit, evidence.Propagation)
	case !t.in.Own.InRouters: // it would draw clients when its session returns. Script: undelivered-route-is-not-kept.
		limit = 0
	case t.in.Proposed.Reason.Code != services.CodeBrake:
	case evidence.missingProof(t.in.Own.Name, evidence.verifiable()) == "":
		bounded = false // the route does no harm, and the others may be about to find the same fault
	default:
		limit = t.in.Settings.ConvergenceTime
	}
	if bounded && t.clock.Elapsed(t.DemotedAt, limit) && t.clock.Elapsed(evidence.HealthyRouteSince, limit) {
		t.reset(Standby)
	} else {
		t.enter(AwaitingSuccessor)
	}
}

// observe notes the evidence, and returns what proof is missing.
func (t *transition) observe() string {
	evidence := &t.in.Evidence
	missing := evidence.missingProof(t.in.Own.Name, evidence.verifiable())
	t.clock.TrackSince(&t.provenAt, missing == "")
	if current := evidence.Successors.Fingerprint; current != t.successors || t.successorsSince.IsZero() {
		if current.Routes != t.successors.Routes { // a new route must converge first, even on request
			t.testedAt = t.clock.Now
		}
		t.successors = current
		t.successorsSince = t.clock.Now
	}
	return missing
}

// routeUnused reports that no router has the route, or that the proof has lasted for drain_time, in which
// the routers that no probe passes can follow. Script: drain-time-after-proof.
func (t *transition) routeUnused() bool {
	return t.routeIsDead() || t.clock.Elapsed(t.provenAt, t.in.Settings.DrainTime)
}

func (t *transition) routeIsDead() bool {
	own := &t.in.Own
	cannotExport := own.Fitness == services.Stuck && own.Reason.Code != services.CodeCutOff
	if t.State.IsBackup() { // a backup is announced in spite of suspicions
		cannotExport = own.Reason.Code == services.CodeNoRouter
	}
	return cannotExport && !own.InRouters && !t.in.Evidence.drawsTraffic()
}

// convergedAt returns when the successors' routes must have spread, so that waiting longer for proof is pointless.
// With BGP, or a route that its own routers do not use yet, that takes an advertisement interval. An IGP is
// quick, unless it has just flushed an LSA for the VIP. Script: wait-for-delayed-lsa.
func (t *transition) convergedAt() time.Time {
	successors := &t.in.Evidence.Successors
	settings := &t.in.Settings
	switch {
	case !successors.OverIGP || !successors.Accepted:
		return t.successorsSince.Add(settings.ConvergenceTime)
	case t.State != AwaitingProof:
		return t.successorsSince.Add(min(timing.LSAInterval, settings.ConvergenceTime))
	default:
		return timing.Latest(t.successorsSince.Add(settings.DrainTime), successors.LSADueAt)
	}
}

// tryWithdrawal starts a guarded withdrawal, unless that is forbidden or certain to fail.
// repeated says that an operator has asked again since the route was found to be needed.
func (t *transition) tryWithdrawal(guarded, blocked State, repeated bool) {
	evidence := &t.in.Evidence
	vips := evidence.verifiable()
	// With more VIPs at once, the prober would notice a failure late. Script: guard-queue.
	if len(vips) > t.in.Settings.FreeGuards {
		t.clock.WakeAt(t.clock.Now.Add(timing.GuardQueueRetry))
		return
	}
	t.neededWith = t.successors
	switch missing := evidence.missingProof(t.in.Own.Name, vips); {
	case len(vips) == 0: // only the hints can bring the route back
		t.reset(Standby)
	case t.in.Settings.HoldUnverified: // Script: unverified-handover-hold.
		t.block(blocked, missing+", and unverified_handover is hold")
	case !t.in.Own.InRouters && evidence.drawsTraffic(): // there is only the VIP left to remove. Script: router-keeps-forwarding.
		t.block(blocked, "traffic still arrives by a route that its routers keep without a session")
	case evidence.Successors.Unroutable: // Script: unroutable-successor.
		t.block(blocked, "the routers have no path to the elected node")
	case evidence.Successors.Refused && !repeated: // Script: no-guard-for-refused-route.
		t.block(blocked, "the routers do not use the route of the elected node")
	case slices.ContainsFunc(vips, VIP.reachesNoNode):
		t.block(blocked, missing)
	default:
		t.enter(guarded)
		for _, v := range vips {
			t.guardedVIPs = append(t.guardedVIPs, v.Prefix)
		}
		t.dependents = evidence.Dependents
	}
}

// becomeBackup allows one guarded withdrawal later if a successor's route may only be late. Script: late-route-after-takeover.
func (t *transition) becomeBackup(state State, cause string) {
	successors := &t.in.Evidence.Successors
	t.neededWith = Fingerprint{Routes: successors.Routes, Accepted: successors.Accepted && !successors.MayBeLate}
	t.block(state, cause)
}

func (t *transition) block(state State, cause string) {
	t.cause = cause
	t.testedAt = t.clock.Now
	t.enter(state)
}

func (t *transition) enter(state State) {
	if t.State != state {
		t.State = state
		t.Since = t.clock.Now
		t.guardedVIPs = nil
		t.dependents = nil
	}
}

func (t *transition) reset(state State) { t.Machine = Machine{State: state} }

func (t *transition) action() Action {
	a := t.in.Proposed
	// The election does not see the drain of a node that is cut off, or that has left the order.
	a.Verdict, a.Draining = t.State.Verdict(), a.Draining || (t.in.Own.Drained && (t.State.IsBackup() || t.State == Blocked))
	switch t.State {
	case Active, AwaitingSuccessor: // as the election says
	case Standby:
		a.Rank = 0
		if t.in.Election == Failing {
			a.Degraded = false
			a.Reason = t.in.Own.Reason
		}
	case AwaitingProof:
		a.Reason = services.Reason{Code: services.CodeHandover, Evidence: "waiting for proof: " + t.cause}
		if t.cause == "" {
			a.Reason.Evidence = "path probes reach the successor; waiting for drain_time"
		}
	case Guarded, BackupGuarded:
		a.Reason.Evidence = "guarded withdrawal: announces again if path probes reach no other node; " + a.Reason.Evidence
	case Blocked:
		a.Reason = services.Reason{Code: services.CodeHandoverBlocked, Evidence: t.cause}
	case Backup, ColdStartBackup:
		a.Reason = services.Reason{Code: services.CodeBackup, Evidence: t.cause}
	}
	if a.Verdict == services.Hold {
		a.Rank = t.in.Settings.WorstRank
	}
	// A drained backup beats the stale route only if no other can. Scripts: silent-uplink-of-drained-site, drain-behind-silent-uplink.
	givesWay := a.Draining && t.in.Evidence.Replacement.Awaited
	if t.againstStale && t.State == Backup && !givesWay {
		a.Rank = min(a.Rank, t.in.Evidence.Successors.rankAgainstStale())
		a.Draining = false
	}
	if outranks := t.in.Evidence.Replacement.Outranks; t.State == Backup && outranks > 0 { // a draining route could not
		a.Rank = max(min(a.Rank, 1), a.Rank-outranks)
		a.Draining = false
	}
	return a
}
