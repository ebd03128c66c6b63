package handover

import (
	"time"

	"rhid/internal/failover/rank"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Next returns the new state of the machine, and what to do with the route. It also returns the time at which it must be called again even
// if the input is unchanged, or zero if there is no such time.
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

// transition holds the machine, the input and the clock during one call of Next.
type transition struct {
	Machine

	in    *Input
	clock timing.Clock
}

// notElected applies the rule of the current state to a node that can serve, but is not elected.
func (t *transition) notElected() {
	t.trackPeerGuard()
	if t.keepsRouteBetweenCutOffs() {
		return
	}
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

// observe records since when probes have proved that this node's route is unused, and since when the successors' routes have been
// unchanged. It returns what is missing from the proof, or "".
func (t *transition) observe() string {
	evidence := &t.in.Evidence
	missing := evidence.missingProof(t.in.Own.Name, evidence.verifiable())
	t.clock.TrackSince(&t.provenAt, missing == "")
	if current := evidence.Successors.Fingerprint; current != t.successors || t.successorsSince.IsZero() {
		if current.Routes != t.successors.Routes {
			// A successor's new route must spread first, so an operator's earlier commands no longer start a guarded withdrawal.
			t.testedAt = t.clock.Now
		}
		t.successors = current
		t.successorsSince = t.clock.Now
	}
	return missing
}

// block enters a state that keeps the route because clients need it. An operator's earlier commands then no longer start a guarded
// withdrawal.
func (t *transition) block(state State, cause string) {
	t.cause = cause
	t.testedAt = t.clock.Now
	t.enter(state)
}

// enter changes the state, and keeps what the machine has observed.
func (t *transition) enter(state State) {
	if t.State != state {
		t.State = state
		t.Since = t.clock.Now
		t.guardedVIPs = nil
		t.dependents = nil
	}
}

// reset changes the state, and forgets everything else.
func (t *transition) reset(state State) { t.Machine = Machine{State: state} }

// action returns what the node does with its route in the new state. It starts from the election's proposal.
func (t *transition) action() Action {
	a := t.in.Proposed
	a.Verdict = t.State.Verdict()
	// A drained node's route must carry GRACEFUL_SHUTDOWN. The election does not ask for that if the node cannot reach the active node, or has
	// been removed from the takeover order.
	keepsNeededRoute := t.State.IsBackup() || t.State == Blocked
	if t.in.Own.Drained && keepsNeededRoute {
		a.Draining = true
	}
	t.explain(&a)
	if t.State == Standby {
		a.Rank = rank.Withdrawn
	}
	if a.Verdict == services.Hold {
		a.Rank = rank.NotElected
	}
	if !t.outrankStaleRoute(&a) {
		t.outrankEarlierBackups(&a)
	}
	return a
}

// explain replaces the election's reason where the handover has a reason of its own.
func (t *transition) explain(a *Action) {
	switch t.State {
	case Active, AwaitingSuccessor: // The election's reason is kept.
	case Standby:
		if t.in.Election == Failing { // The election would have kept the route, marked as degraded.
			a.Degraded = false
			a.Reason = t.in.Own.Reason
		}
	case AwaitingProof:
		a.Reason = services.Reason{Code: services.CodeHandover, Evidence: "waiting until traffic is shown to reach the next node: " + t.cause}
		if t.cause == "" {
			a.Reason.Evidence = "path probes reach the next node; waiting for the routers to converge (drain_time)"
		}
	case Guarded, BackupGuarded:
		a.Reason.Brief = a.Reason.Briefly()
		a.Reason.Evidence = "has withdrawn its route as a test, and announces it again if path probes reach no other node; " + a.Reason.Evidence
	case Blocked:
		a.Reason = services.Reason{Code: services.CodeHandoverBlocked, Evidence: t.cause}
	case Backup, ColdStartBackup:
		a.Reason = services.Reason{Code: services.CodeBackup, Evidence: t.cause}
	}
}
