package fitness

import (
	"time"

	"rhid/internal/failover/view"
	"rhid/services"
)

// This file has the planned handover after a reload whose health checks are expected to fail.
//
// Capability: handover.

// ExpectFailure starts a planned handover after a reload whose health checks are expected to fail while peers can serve.
// The rule is failingReload.apply.
func (s *Rater) ExpectFailure(reason string) {
	node := s.view.Node
	conf := node.Config().Cluster
	s.reload = failingReload{
		digest:   node.Model.Digest,
		reason:   reason,
		deadline: node.Now.Add(conf.HandoverTimeout + conf.ConvergenceTime),
	}
}

// ExpectsFailure reports whether a handover that ExpectFailure started is under way.
func (s *Rater) ExpectsFailure() bool { return !s.reload.deadline.IsZero() }

// failingReload describes a reload whose new health checks are expected to fail, while this node hands the service over because of that
// reload. At all other times it is the zero value.
type failingReload struct {
	digest   string // the digest of the configuration that fails
	reason   string
	deadline time.Time // from this time on, only the health checks decide
}

// apply decides how fit a node is after a reload whose health checks are expected to fail.
//
// The service worked a moment ago, so the node counts as Drained, and hands over as for a drain. That state ends when the route is
// withdrawn and the health checks have failed, at the next reload, or after handover_timeout plus convergence_time (45 s).
//
// Without this rule, the node would withdraw when the check fails, and clients would have no route until a standby had
// announced.
//
// Script: failing-reload-hands-over.
func (r *failingReload) apply(v *view.Service, state *services.State, announcing bool) {
	handedOver := state.Fitness == services.Out && !announcing
	reloadedAgain := r.digest != v.Node.Model.Digest
	if handedOver || reloadedAgain || !v.Within(r.deadline, 0) {
		*r = failingReload{}
		return
	}
	if state.Fitness == services.Out || state.Fitness > services.Drained {
		reason := services.Reason{Code: services.CodeCheckDown, Evidence: "fails with the new configuration: " + r.reason}
		*state = services.State{Fitness: services.Drained, Reason: reason}
	}
}
