package failover

import (
	"maps"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/status"
)

// singleNodeView presents the drains of a single node as a cluster of one; nil without drains.
func (e *Engine) singleNodeView() *cluster.View {
	drains := e.Overrides()
	if len(drains) == 0 {
		return nil
	}
	state, conf := e.node.Published, &e.node.Model.Self
	state.Services = maps.Clone(state.Services)
	self := cluster.NodeView{
		Node:     cluster.Node{Name: conf.Name, Site: conf.Site, Address: conf.Address, Key: cluster.PublicKey(conf.PublicKey)},
		Liveness: cluster.Alive, Since: e.node.Started, Synced: true, State: &state,
	}
	return &cluster.View{Self: conf.Name, Certainty: cluster.Single, Since: e.node.Started, Nodes: []cluster.NodeView{self}, Intents: drains}
}

// Status returns a copy of the engine's state. It reuses the capacity of buffer.
func (e *Engine) Status(buffer []status.Service) status.Node {
	n := status.Node{
		Started: e.node.Started, Phase: e.shutdown.phase.String(), Model: e.node.Model, Overload: e.checks.Overload(), Links: maps.Clone(e.checks.Links()),
		Overruled: maps.Clone(e.overruled), DriftSince: e.driftSince,
		Services: slices.Grow(buffer[:0], len(e.ordered))[:len(e.ordered)], Checks: e.checks.Status(),
	}
	if e.shutdown.phase == Running && !e.ready {
		n.Phase = "starting"
	}
	for i, s := range e.ordered {
		n.Services[i] = s.status()
	}
	if !e.node.Clustered() {
		n.Alone = e.singleNodeView()
	}
	return n
}
