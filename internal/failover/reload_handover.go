package failover

import (
	"time"

	"rhid/services"
)

// RegressionsApplied follows a reload whose checks are expected to fail while peers can serve.
// The services worked a moment ago, so they get a planned handover: an immediate
// withdrawal would leave clients without a route until a standby has announced.
type RegressionsApplied []Regression

// reloadHandover is the zero value unless such a handover is under way.
type reloadHandover struct {
	digest   string // of the configuration that fails
	reason   string
	deadline time.Time // from which the checks alone decide again
}

func (ev RegressionsApplied) apply(e *Engine) {
	conf := e.node.Config().Cluster
	for _, r := range ev {
		s := e.services[r.Service.Name]
		s.reloadHandover = reloadHandover{e.node.Model.Digest, r.Reason, e.node.Now.Add(conf.HandoverTimeout + conf.ConvergenceTime)}
		e.markDirty(s)
	}
}

// applyReloadHandover treats the node as drained until its route is withdrawn and its checks have fallen.
func (e *Engine) applyReloadHandover(s *service, state *services.State) {
	h := s.reloadHandover
	if h.deadline.IsZero() {
		return
	}
	done := state.Fitness == services.Out && !s.Act.Announcing()
	if done || h.digest != e.node.Model.Digest || s.view.Elapsed(h.deadline, 0) {
		s.reloadHandover = reloadHandover{}
		return
	}
	if state.Fitness == services.Out || state.Fitness > services.Drained {
		reason := services.Reason{Code: services.CodeCheckDown, Evidence: "fails with the new configuration: " + h.reason}
		*state = services.State{Fitness: services.Drained, Reason: reason}
	}
}
