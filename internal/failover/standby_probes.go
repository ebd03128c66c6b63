package failover

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/services"
)

// This file connects the engine to package readiness, which evaluates the standby probes.
//
// Capability: reporting.

// StandbyTested carries the findings of a round of standby probes.
type StandbyTested struct {
	Findings readiness.Findings
	Began    time.Time
}

func (ev StandbyTested) apply(e *Engine) {
	for _, s := range e.local {
		if s.readiness.Observe(ev.Findings, ev.Began) {
			e.dirty[s.view.Name] = true
		}
	}
}

func (e *Engine) configureReadiness(s *service) {
	var ports []cluster.ServicePort
	if e.opts.StandbyProbes && e.node.Config().ProbesStandbysOf(s.view.Model.Conf) {
		ports = readiness.PortsOf(s.view.Model.Conf)
	}
	s.readiness.Configure(ports)
}

func (s *service) readinessInput() readiness.Input {
	return readiness.Input{
		Announcing:    s.act.Announcing(),
		ChecksFail:    s.health.Counted() == services.HealthDown,
		SteppedDownAt: s.attempts.StepDown.At,
		HostFault:     s.evidence.HostFault(),
	}
}

// updateBlocked runs before the election, so that a standby which has just been found blocked does not take over.
func (s *service) updateBlocked() {
	wasBlocked := s.blocked
	s.blocked = s.readiness.Judge(&s.view, s.readinessInput())
	if wasBlocked && !s.blocked {
		s.view.Recheck() // An operator's fail-back may be waiting for this.
	}
}

// updateReadiness evaluates the standby probes, and asks for new ones. It runs after the election, so a repair that the probes find ends a
// step-down only in the next evaluation.
func (e *Engine) updateReadiness(s *service) {
	repairs := s.readiness.Repairs()
	if s.readiness.Update(&s.view, s.readinessInput()) {
		e.effects.RetestStandby = true
	}
	// An operator who asks for a fail-back has probably just repaired a blocked node.
	awaitsRepair := s.blocked && s.failbackAsked
	if s.evidence.HasNewLoss() || awaitsRepair {
		e.effects.TestStandbyNow = append(e.effects.TestStandbyNow, s.readiness.UrgentTests(&s.view.Clock)...)
	}
	if s.readiness.Repairs() != repairs {
		s.view.Recheck()
	}
}
