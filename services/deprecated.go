package services

import "time"

// Patience is the former name of [HandoverTimer].
//
// Deprecated: use HandoverTimer.
type Patience = HandoverTimer

// Judge is the former name of [Tracker.DecideHoldDown].
//
// Deprecated: use DecideHoldDown.
func (t *Tracker) Judge(held bool) { t.DecideHoldDown(held) }

// Trust is the former name of [Tracker.ApproveFailback].
//
// Deprecated: use ApproveFailback.
func (t *Tracker) Trust() bool { return t.ApproveFailback() }

// Earn is the former name of [Tracker.EndHoldDown].
//
// Deprecated: use EndHoldDown.
func (t *Tracker) Earn() { t.EndHoldDown() }

// Revoke is the former name of [Tracker.ResumeHoldDown].
//
// Deprecated: use ResumeHoldDown.
func (t *Tracker) Revoke(now time.Time) { t.ResumeHoldDown(now) }

// Distrust is the former name of [Tracker.RestartHoldDown].
//
// Deprecated: use RestartHoldDown.
func (t *Tracker) Distrust(now time.Time) { t.RestartHoldDown(now) }

// Imagine is the former name of [Simulate].
//
// Deprecated: use Simulate.
func Imagine(in Inputs, failures ...Failure) Inputs { return Simulate(in, failures...) }

// Rested is the former name of [SteadyState].
//
// Deprecated: use SteadyState.
func Rested(in Inputs) Inputs { return SteadyState(in) }

// Foresee is the former name of [Predict].
//
// Deprecated: use Predict.
func Foresee(in Inputs, names []string, failures ...Failure) Outlook {
	return Predict(in, names, failures...)
}

// AllWell is the former name of [AllHealthy].
//
// Deprecated: use AllHealthy.
func AllWell(nodes []Node, services []Service) Inputs { return AllHealthy(nodes, services) }

// Holders is the former name of [ElectedNodes].
//
// Deprecated: use ElectedNodes.
func Holders(d Decision) []string { return ElectedNodes(d) }
