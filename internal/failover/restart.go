package failover

import "slices"

// This file stores what a service must remember across a restart of the daemon. The function newService restores it.
//
// Capability: restart.

// storeStepDown decides what a restarted daemon remembers of a step-down.
//
// Each change of the step-down is stored. After a restart the node is still stepped down, and knows that the probes
// of the VIP used to pass, so it raises the outage alarm again if they are lost.
//
// Without this rule, a restart, as in an upgrade, would make the service fail back into the black hole.
//
// Scripts: step-down-survives-restart, restart-keeps-outage-alarm.
func (e *Engine) storeStepDown(s *service) {
	current := s.serving.StepDown()
	if current == e.stepDowns[s.view.Name] {
		return
	}
	if s.serving.SteppedDown() {
		e.stepDowns[s.view.Name] = current
	} else {
		delete(e.stepDowns, s.view.Name)
	}
	e.effects.StepDowns = e.stepDowns
}

// storeHold stores the term of an `all_down: keep` service, and whether this node announces it.
func (e *Engine) storeHold(s *service) {
	var hold StoredTerm
	hold.Term, hold.Held = s.route.Term()
	if s.view.KeepsWhenAllDown() && hold != e.holds[s.view.Name] {
		e.holds[s.view.Name] = hold
		e.effects.Holds = e.holds
	}
}

// storeFailedBackends stores the backends whose servers fail this node's test.
func (e *Engine) storeFailedBackends(s *service) {
	failed, isKnown := s.proxy.UpdateFailedBackends()
	if !isKnown || slices.Equal(failed, e.failedBackends[s.view.Name]) {
		return
	}
	e.failedBackends[s.view.Name] = failed
	if failed == nil {
		delete(e.failedBackends, s.view.Name)
	}
	e.effects.FailedBackends = e.failedBackends
}

// StoredTerm is what a node remembers of an `all_down: keep` service across a restart: its term, and whether it was announcing (Held). Its
// JSON form is stored.
type StoredTerm struct {
	Term uint64 `json:"term"`
	Held bool   `json:"held"`
}
