package fitness

import (
	"rhid/checks"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file has the limits: the conditions that cap the fitness of a node whose health checks may pass.
//
// Capability: fitness.

// applyLimits caps the fitness by each limit that applies. The order does not affect the fitness, but it does affect the reason that is
// shown to the operator: that reason comes from the first of the limits with the lowest cap.
func applyLimits(state *services.State, node *view.Node, in *Input, awaitsGap bool) {
	if in.Export.NoRouter.Code != "" {
		limit(state, services.Stuck, services.CodeNoRouter, in.Export.NoRouter.Evidence)
	}
	if in.SteppedDown != "" {
		limit(state, services.Stuck, services.CodeSteppedDown, in.SteppedDown)
	}
	if in.Yields {
		limit(state, services.Out, services.CodeSteppedDown, in.SteppedDown)
	}
	if in.Listens {
		limit(state, services.Stuck, services.CodeSettling, "it has been out of contact, and first finds out whether another node serves")
	}
	if in.NoListener.Code != "" {
		limit(state, services.Stuck, services.CodeNoListener, in.NoListener.Evidence)
	}
	if in.PeerReplacesProxy {
		limit(state, services.Out, services.CodeNoListener, in.NoListener.Evidence)
	}
	if node.Rejected() {
		limit(state, services.Stuck, services.CodeRefused, node.Cluster.Rejection.Reason)
	}
	if in.Export.Refused != "" {
		limit(state, services.Stuck, services.CodeNotTaken, in.Export.Refused)
	}
	if in.Export.Overdue {
		limit(state, services.Stuck, services.CodeNotExported, "its route was not advertised within handover_timeout")
	}
	// A gap between the sites must change no DNS answer. The election itself still lets no standby take over without quorum.
	if !in.Announcing && node.LacksQuorum() && !awaitsGap {
		state.Limit(services.Stuck, services.NoQuorumReason())
	}
	limitIfCutOff(state, in)
	limitIfStopping(state, node, in)
	if in.GroupLeft {
		limit(state, services.Trial, services.CodeColocated, "another member of its group is down in this site")
	}
}

func limit(state *services.State, most services.Fitness, code services.Code, why string) {
	state.Limit(most, services.Reason{Code: code, Evidence: why})
}

// limitIfStopping decides how fit a node is while its daemon stops.
//
// A stopping node is Drained, so it hands over as for a drain. Drained is still better than a node that has stepped down. So the stopping
// node becomes Out when it finally withdraws, if it would otherwise be elected before such a last resort.
//
// Without this rule, the last resort would announce only after the stopping node had gone, and clients would have no route
// meanwhile.
//
// Script: stop-onto-stepped-down.
func limitIfStopping(state *services.State, node *view.Node, in *Input) {
	const why = "the daemon is being stopped"
	if node.Stopping {
		limit(state, services.Drained, services.CodeStopping, why)
	}
	if in.GivesWay {
		limit(state, services.Out, services.CodeStopping, why)
	}
}

// applyOverload keeps an overloaded node from taking more services. If a DNS name lists the service, the hold-down after the overload keeps
// the code CodeOverloaded. The site then gets its DNS clients back in steps, whereas a hold-down with any other code would take all of
// those clients away.
func (s *Rater) applyOverload(state *services.State, in *Input) {
	if in.Overload.State == checks.Down && !in.Announcing {
		why := "overloaded, so it accepts no further services: " + in.Overload.Detail
		state.Limit(services.Trial, services.Reason{Code: services.CodeOverloaded, Evidence: why})
	}
	if s.overloaded && state.Code == services.CodeFailback {
		state.Code = services.CodeOverloaded
	}
	s.overloaded = state.Code == services.CodeOverloaded && s.dns.Lists(s.view.Name)
}
