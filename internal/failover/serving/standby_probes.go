package serving

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/services"
)

// This file connects the engine to package readiness, which evaluates the standby probes.
//
// Capability: reporting.

func (s *Judge) readinessInput() readiness.Input {
	return readiness.Input{
		Announcing:    s.last.Act.Announcing(),
		ChecksFail:    s.health.Counted() == services.HealthDown,
		SteppedDownAt: s.search.StepDown.At,
		HostFault:     s.evidence.HostFault(),
	}
}

// updateBlocked runs before the election, so that a standby which has just been found blocked does not take over.
func (s *Judge) updateBlocked() {
	wasBlocked := s.blocked
	s.blocked = s.readiness.Judge(s.view, s.readinessInput())
	if wasBlocked && !s.blocked {
		s.view.Recheck() // An operator's fail-back may be waiting for this.
	}
}

// UpdateReadiness evaluates the standby probes, and returns which new ones are due. It runs after the election, so a repair that the probes
// find ends a step-down only in the next evaluation.
func (s *Judge) UpdateReadiness(failbackAsked bool) (retest bool, urgent []cluster.ServicePort) {
	repairs := s.readiness.Repairs()
	retest = s.readiness.Update(s.view, s.readinessInput())
	awaitsRepair := s.blocked && failbackAsked
	if s.evidence.HasNewLoss() || awaitsRepair {
		urgent = s.readiness.UrgentTests(&s.view.Clock)
	}
	if s.readiness.Repairs() != repairs {
		s.view.Recheck()
	}
	return retest, urgent
}

// ObserveStandbyProbes takes the findings of a round of standby probes, and reports whether the service must be evaluated.
func (s *Judge) ObserveStandbyProbes(findings readiness.Findings, began time.Time) bool {
	return s.readiness.Observe(findings, began)
}
