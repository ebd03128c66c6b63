package report

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// connections lists this node's connections to a service, and those that other nodes retain.
// Active nodes do not gossip their counts, which change all the time. The nodes of another LAN may retain connections even if this
// node has no tunnel.
func (s *Snapshot) connections(r *Service) []control.Connections {
	if (!r.Model.Conf.KeepsConnectionsByDefault() && !r.Model.Conf.AsksToKeepConnections()) || s.View == nil {
		return nil
	}
	var out []control.Connections
	for i := range s.View.Nodes {
		n := &s.View.Nodes[i]
		state := n.Service(r.Model.Name).Forwarding
		entry := control.Connections{
			Node: n.Name, Count: state.Connections, Incomplete: state.Incomplete, Retained: state.Role == cluster.ChainRetaining,
		}
		listed := entry.Retained
		switch {
		case n.Name == s.Model.Self.Name:
			entry.Count = r.Connections
			listed = state.Role.IsMember()
		case n.Liveness != cluster.Alive || n.State == nil || state.Role == cluster.ChainStarting:
			entry.Retained = true
			entry.Stale = true
			listed = slices.Contains(r.Chain, n.Name) && s.Forwarding.Peers[n.Name].Answers
		}
		if listed {
			out = append(out, entry)
		}
	}
	return out
}

// failbackWaits lists the nodes whose fail-back waits for long-lived connections.
func failbackWaits(r *Service) (waits []control.FailbackWait) {
	for i := range r.Plan.Candidates {
		if c := &r.Plan.Candidates[i]; c.AwaitedConnections() > 0 {
			waits = append(waits, control.FailbackWait{Node: c.Node, Connections: c.AwaitedConnections()})
		}
	}
	return waits
}
