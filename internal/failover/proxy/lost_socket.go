package proxy

import "rhid/services"

// This file acts on a proxy that runs and listens, but has lost the runtime socket that its health check reads.
//
// Capability: fitness.

// DoubtWithoutSocket decides whether a standby may take over while its proxy has lost the health check's socket.
//
// Such a standby is Trial, because it cannot see whether its servers work. So it replaces a node that has failed or is drained, but only if
// no standby is Ready, and the service does not fail back to it. A node that announces keeps its fitness, so the loss moves nothing. So
// does a node during a drill, after which the service must return.
//
// Without this rule, the service would go to a node whose servers may be dead, beside a node that knows that its own work.
//
// Script: proxy-loses-its-socket.
func (s *Monitor) DoubtWithoutSocket(state *services.State, inDrill bool) {
	if s.last.Act.Announcing() || inDrill || !s.health.HasLostSocket() {
		return
	}
	state.Impair(services.Reason{Code: services.CodeDegraded, Evidence: "its proxy has lost rhid's socket, so its servers cannot be seen"})
	// The election would otherwise make this node Ready if it has only restarted.
	state.Restarted = false
	state.BrieflyAway = false
}
