package failover

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Inputs returns the election inputs of all services as of the last Step, for what-if planning.
func (e *Engine) Inputs() services.Inputs {
	electing := e.node.Model.Deciding(nil)
	states := make([]services.State, len(electing))
	for i := range electing {
		states[i] = e.services[electing[i].Name].last.State
	}
	return e.inputs(electing, states, new(timing.At(e.node.Now)))
}

// inputs collects what the election needs. The argument `states` has this node's fitness for each service. The argument `query` is nil in
// an evaluation. A read-only query passes a clock of its own there, so that it sets no timer.
func (e *Engine) inputs(electing []services.Service, states []services.State, query *timing.Clock) services.Inputs {
	node := &e.node
	clock := cmp.Or(query, &e.node.Clock)
	in := services.Inputs{
		Self: node.Self(), Nodes: node.Model.Nodes, Services: electing, Intents: node.Overrides, Budget: e.brake.Budget(node, clock),
		Quorum: node.Config().Cluster.Partition == "quorum", Certainty: services.Single,
	}
	all := make([]*service, len(electing))
	own := services.View{
		Alive: true, Fresh: clock.Within(node.Started, node.SettleTimeout()), Services: make(map[string]services.State, len(all)),
	}
	for i := range electing {
		all[i] = e.services[electing[i].Name]
		if !all[i].view.Remote {
			own.Services[electing[i].Name] = all[i].ownInput(states[i], cmp.Or(query, &all[i].view.Clock))
		}
	}
	in.Views = map[string]services.View{node.Self(): own}
	if !node.Clustered() {
		return in
	}
	in.Certainty = services.Certainty(node.Cluster.Certainty)
	in.Refused = node.Cluster.Refusal()
	if in.Refused != "" {
		in.Routed = map[string]string{}
		in.Unsynced = node.Cluster.Rejection.Unsynced
		for _, s := range all {
			if !s.view.Remote && s.evidence.MayBeServedElsewhere() {
				in.Routed[s.view.Name] = "another node"
			}
		}
	}
	for peer := range node.Peers {
		in.Views[peer.Name] = services.View{
			Alive:    peer.Liveness == cluster.Alive,
			Lost:     peer.Liveness == cluster.Dead,
			Fresh:    clock.Within(peer.Since, node.SettleTimeout()),
			Services: peerInputs(peer, all, states, query, e.dns.MayBeInGap(peer, clock)),
			Outdated: e.dns.Outdated(peer),
		}
	}
	return in
}

// peerInputs returns a peer's states for the election. Each state has the conclusions that the peer has gossiped, and what this node has
// concluded about the peer's route. A service without a VIP has no route to witness, so its takeover waits while the peer may be in a
// gap of the line between the sites.
func peerInputs(peer *cluster.NodeView, all []*service, own []services.State, query *timing.Clock, mayBeInGap bool,
) (states map[string]services.State) {
	for i, s := range all {
		reported := peer.Service(s.view.Name)
		if reported.State == (services.State{}) && !slices.Contains(s.view.Model.Conf.Order, peer.Name) {
			continue // In a large cluster, most nodes have no part in a service.
		}
		if states == nil {
			states = make(map[string]services.State, len(all)-i)
		}
		state := reported.State
		route := s.evidence.PeerRoute(peer.Name)
		clock := cmp.Or(query, &s.view.Clock)
		state.Exported = reported.IsExported()
		state.Witness = route.Witness
		if peer.Liveness == cluster.Dead && !s.contact.AwaitsSilentPeer(peer, clock) {
			state.Witness = services.Abstains
		}
		if mayBeInGap && s.view.DNSOnly() {
			state.Witness = services.SeesRoute
		}
		state.Converged = clock.Elapsed(route.ExportedSince, s.view.Node.Config().Stop.DrainTime) && !route.Pending
		state.Overdue = s.export.Timers.Overdue(clock, peer.Name)
		if s.contact.PeerCutOffIsOutdated(peer, &state, clock) {
			state.Fitness = max(state.Fitness, own[i].Fitness)
		}
		states[s.view.Name] = state
	}
	return states
}

// ownInput adds to what this node says about itself what only this node's own election uses.
func (s *service) ownInput(assessed services.State, clock *timing.Clock) services.State {
	state := s.route.Describe(assessed)
	state.Exported = state.Announcing && s.export.Summary.All
	state.Converged = state.Exported
	state.Overdue = s.export.Timers.Overdue(clock, s.view.Node.Self())
	state.Waited = s.route.HasWaitedForDrain(clock)
	return state
}
