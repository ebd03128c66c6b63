package services

import (
	"fmt"
	"math"
	"time"
)

// Health is the combined result of a service's health checks.
type Health uint8

// Health values.
const (
	HealthUnknown Health = iota
	HealthDown
	HealthLimited // can serve, but better nodes come first: maintenance, degraded
	HealthUp
)

// FailbackMode selects when a recovered node takes a service back.
type FailbackMode string

// The modes of failback.
const (
	// FailbackDefault is FailbackAuto, but also waits while the fail-back would reset long-lived connections.
	FailbackDefault FailbackMode = ""

	FailbackAuto   FailbackMode = "auto"   // once it has been healthy for the delay
	FailbackManual FailbackMode = "manual" // on an operator's request
	FailbackNever  FailbackMode = "never"  // eligible at once, but never preempts a healthy active node
)

// IsAutomatic reports whether a recovered node takes the service back without an operator's command.
func (m FailbackMode) IsAutomatic() bool { return m == FailbackDefault || m == FailbackAuto }

// Rules are a Tracker's settings.
type Rules struct {
	Failback FailbackMode
	Delay    time.Duration // of an automatic fail-back
	Damping  Damping
}

// Damping configures flap damping. Each failure adds Penalty to a sum that halves every HalfLife. Once the
// sum reaches Suppress, the node stays in Trial until it decays to Reuse. The default threshold is below
// the routers' usual 2000, so that rhid damps a flapping node before they suppress its route.
type Damping struct {
	// Each failure adds this much to the node's penalty. Set 0 to turn damping off.
	Penalty int `yaml:"penalty" default:"1000" min:"0"`

	// A node whose penalty reaches this value is held down, even when it is healthy again. With the defaults, two failures in quick
	// succession do that.
	Suppress int `yaml:"suppress" default:"1500" min:"1"`

	// The node may take the service back once its penalty has fallen below this value.
	Reuse int `yaml:"reuse" default:"750" min:"1"`

	// The penalty halves in this time, so a longer one holds a flapping node down for longer.
	HalfLife time.Duration `yaml:"half_life" default:"15m" min:"1s" max:"24h"`
}

// Tracker derives this node's fitness for one service from its health and its ability to advertise. It
// applies hold-down and flap damping.
type Tracker struct {
	rules        Rules
	health       Health
	reason       Reason
	noRoute      Reason    // why routes cannot be advertised; no Code if they can
	since        time.Time // when it last became eligible: healthy and able to advertise
	decided      bool      // DecideHoldDown has run since then
	holdDownOver bool      // hold-down has ended or was skipped
	resumable    bool      // hold-down was ended by EndHoldDown, so ResumeHoldDown can undo that
	failed       bool      // it has failed at least once since start-up
	postponed    string    // why a hold-down goes on after its delay; see Postpone
	isDue        bool      // only that keeps the hold-down from ending
	damping

	// An incident lasts from a fault until the node is free of all faults, and adds one penalty.
	isCounted bool     // The present incident has had its penalty, even if that was taken back.
	excusable *damping // the state before that penalty
	lingers   bool     // A fault that the tracker does not see prolongs the incident.
}

type damping struct {
	penalty   float64 // as of penaltyAt
	penaltyAt time.Time
	damped    bool
}

// NewTracker returns a Tracker with unknown health.
func NewTracker(r Rules) *Tracker {
	return &Tracker{rules: r, reason: Reason{Code: CodeNotChecked, Evidence: "no health check has a result yet"}}
}

// Configure replaces the rules and keeps the state.
func (t *Tracker) Configure(r Rules) { t.rules = r }

// Observe records the health at time now. HealthUnknown, e.g. from a check added by a reload, never replaces a known result.
func (t *Tracker) Observe(h Health, r Reason, now time.Time) {
	if h == HealthUnknown && t.health != HealthUnknown {
		return
	}
	was := t.eligible()
	if t.health == HealthUp && h == HealthLimited && r.Code != CodeMaintenance {
		t.Penalise(now)
	}
	t.health = h
	t.reason = r
	t.recordTransition(was, true, now)
}

// sessionRetryWindow is how soon after a failure the loss of a session is part of the same incident. After
// a stall, a router may accept the new session and reset it at once because of the old one's timers.
const sessionRetryWindow = time.Second

// Routed records why routes cannot be advertised. A Reason without a code means that they can.
func (t *Tracker) Routed(why Reason, now time.Time) {
	was := t.eligible()
	t.noRoute = why
	t.recordTransition(was, now.Sub(t.penaltyAt) >= sessionRetryWindow, now)
}

// Prolong says whether the node has a fault that neither Observe nor Routed records. While it has, the present incident goes on.
func (t *Tracker) Prolong(hasOtherFault bool) {
	t.lingers = hasOtherFault
	t.endIncidentIfRecovered()
}

func (t *Tracker) endIncidentIfRecovered() {
	if t.eligible() && t.health == HealthUp && !t.lingers {
		t.isCounted = false
		t.excusable = nil
	}
}

// ExcuseIncident takes back the penalty for the present incident, such as the loss of the routers, because every node has it.
func (t *Tracker) ExcuseIncident() {
	if t.excusable != nil {
		t.damping = *t.excusable
		t.excusable = nil
	}
}

func (t *Tracker) eligible() bool { return t.health >= HealthLimited && t.noRoute.Code == "" }

// recordTransition starts a hold-down if the node has become eligible. If it has stopped being eligible,
// the tracker records a failure, which adds a damping penalty if penalise is set.
func (t *Tracker) recordTransition(wasEligible, penalise bool, now time.Time) {
	if t.eligible() {
		if !wasEligible {
			t.RestartHoldDown(now)
		}
		t.endIncidentIfRecovered()
		return
	}
	if wasEligible && penalise {
		t.Penalise(now)
	}
	if wasEligible || t.health == HealthDown {
		t.failed = true
	}
}

// Starting reports that the node has not failed since start-up, so no peer has taken over from it.
func (t *Tracker) Starting() bool { return !t.failed }

// DecideHoldDown keeps a newly eligible node in hold-down if held is true, which means that another node is active.
// Otherwise the node skips the hold-down. Only the first call after a recovery counts.
func (t *Tracker) DecideHoldDown(held bool) {
	if t.eligible() && !t.decided {
		t.decided = true
		t.holdDownOver = t.holdDownOver || !held
	}
}

// ApproveFailback ends an eligible node's hold-down on an operator's request, and reports whether the node is
// eligible. It ends damping but keeps the penalty, so a node that keeps flapping is damped again.
func (t *Tracker) ApproveFailback() bool {
	if t.eligible() {
		t.holdDownOver = true
		t.resumable = false
		t.damped = false
	}
	return t.eligible()
}

// EndHoldDown ends hold-down because the node is the best announcer.
func (t *Tracker) EndHoldDown() {
	if t.eligible() && !t.holdDownOver {
		t.holdDownOver = true
		t.resumable = true
	}
}

// Withdrawn records that the node has no route, which makes an earlier EndHoldDown final.
func (t *Tracker) Withdrawn() { t.resumable = false }

// ResumeHoldDown undoes EndHoldDown: an earlier active node was only partitioned.
func (t *Tracker) ResumeHoldDown(now time.Time) {
	if t.resumable {
		t.RestartHoldDown(now)
		t.decided = true
	}
}

// RestartHoldDown restarts hold-down after a recovery or a stall, during which another node may have taken
// over.
func (t *Tracker) RestartHoldDown(now time.Time) {
	t.since = now
	t.decided = false
	t.holdDownOver = false
	t.resumable = false
}

// Postpone makes a hold-down last beyond its delay for as long as why is not empty.
func (t *Tracker) Postpone(why string) { t.postponed = why }

// IsPostponed reports whether the last State has prolonged a hold-down because of Postpone.
func (t *Tracker) IsPostponed() bool { return t.isDue }

// State returns the fitness, and when its hold-down or damping timer expires (zero if none is running).
func (t *Tracker) State(now time.Time) (State, time.Time) {
	state := func(f Fitness, r Reason) State { return State{Fitness: f, Reason: r} }
	wait := func(r Reason, until time.Time) (State, time.Time) {
		return State{Fitness: Trial, Reason: r, Soon: true}, until
	}
	t.isDue = false
	switch {
	case t.health == HealthUnknown:
		return state(Unknown, t.reason), time.Time{}
	case t.health == HealthDown:
		return state(Out, t.reason), time.Time{}
	case t.noRoute.Code != "":
		return state(Stuck, t.noRoute.replacing(t.reason)), time.Time{}
	case t.health == HealthLimited:
		return state(Trial, t.reason), time.Time{}
	}
	if until := t.dampedUntil(now); !until.IsZero() {
		why := fmt.Sprintf("flapping, damped until %s", until.Format("15:04:05 -0700"))
		return wait(waitReason(CodeDamped, t.reason, why), until)
	}
	ready := t.since.Add(t.rules.Delay)
	mode := t.rules.Failback
	delayOver := mode != FailbackManual && !now.Before(ready)
	switch {
	case delayOver && !t.holdDownOver && t.postponed != "":
		t.isDue = true
		return wait(waitReason(CodeFailback, t.reason, t.postponed), time.Time{})
	case t.holdDownOver || mode == FailbackNever || delayOver:
		t.holdDownOver = true
		return state(Ready, t.reason), time.Time{}
	case mode == FailbackManual:
		return state(Trial, waitReason(CodeFailback, t.reason, "fail-back waits for an operator")), time.Time{}
	default:
		why := fmt.Sprintf("healthy since %s, ready after %s", t.since.Format("15:04:05 -0700"), t.rules.Delay)
		return wait(waitReason(CodeFailback, t.reason, why), ready)
	}
}

// Penalise counts a fault that makes other nodes preferable, such as a failed link, towards flap damping.
// Observe and Routed count their own. Only the first fault of an incident counts.
func (t *Tracker) Penalise(now time.Time) {
	d := t.rules.Damping
	if d.Penalty <= 0 || t.isCounted {
		return
	}
	t.isCounted = true
	t.excusable = new(t.damping)
	t.penalty = t.decayedPenalty(now) + float64(d.Penalty)
	t.penaltyAt = now
	t.damped = t.damped || t.penalty >= float64(d.Suppress)
}

func (t *Tracker) decayedPenalty(now time.Time) float64 {
	return t.penalty * math.Exp2(-float64(now.Sub(t.penaltyAt))/float64(t.rules.Damping.HalfLife))
}

// dampedUntil returns when damping ends, zero when there is none at time now.
func (t *Tracker) dampedUntil(now time.Time) time.Time {
	d := t.rules.Damping
	if !t.damped || d.Penalty <= 0 {
		return time.Time{}
	}
	left := t.decayedPenalty(now)
	reuse := float64(d.Reuse)
	if left > reuse {
		return now.Add(time.Duration(math.Log2(left/reuse)*float64(d.HalfLife)) + time.Millisecond)
	}
	t.damped = false
	return time.Time{}
}
