package report

import (
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
)

// liveNodes iterates over the nodes that are up. The last state of any other node is stale.
func (s *Snapshot) liveNodes(yield func(*cluster.NodeView) bool) {
	if s.View == nil {
		return
	}
	for i := range s.View.Nodes {
		if n := &s.View.Nodes[i]; n.Liveness == cluster.Alive && !yield(n) {
			return
		}
	}
}

// reports returns what the nodes say about a service. A single node has no gossip, so its report is made from the engine's state.
func (s *Snapshot) reports(r *Service) delivery.Reports {
	if s.View != nil {
		return delivery.Gather(r.Model, s.View.Nodes)
	}
	own := delivery.Witness{Name: s.Model.Self.Name, Site: s.Model.Self.Site}
	own.State = cluster.ServiceState{State: r.State, SpotChecks: r.SpotChecks}
	own.State.Announcing = r.Act.Announcing()
	return delivery.OfSingleNode(r.Model, &own)
}

// Paths merges the live nodes' probe results of a service, by VIP and site.
func (s *Snapshot) Paths(r *Service) control.Paths { return s.reports(r).Paths() }

// portEvidence returns the evidence for each VIP, site and port, without its Detail. paths are those of the service.
func (s *Snapshot) portEvidence(r *Service, paths control.Paths) []control.Evidence {
	evidence := s.reports(r).Evidence(paths, !r.Unreachable.IsZero())
	s.blameStrangers(r, paths, evidence)
	return evidence
}

func (s *Snapshot) handovers(r *Service) []control.Handover {
	var handovers []control.Handover
	for n := range s.liveNodes {
		if state := n.Service(r.Model.Name); state.Handover != cluster.HandoverNone {
			handovers = append(handovers, control.Handover{
				Node: n.Name, State: string(state.Handover), Since: state.HandoverSince, Detail: state.HandoverDetail,
			})
		}
	}
	return handovers
}
