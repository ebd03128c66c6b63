package report

import (
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/timing"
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
	if r.BehindProxy.GoesOn() {
		own.State.BehindProxy = r.BehindProxy.Failures
	}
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
				ExpectedBy: s.handoverTimerEnd(r, &state),
			})
		}
	}
	return handovers
}

// handoverTimerEnd returns when the next timer of a handover's state runs out, or zero. The nodes do not gossip their
// timers, so it counts from the beginning of the state.
func (s *Snapshot) handoverTimerEnd(r *Service, state *cluster.ServiceState) time.Time {
	var timers []time.Duration
	switch {
	case state.Handover == cluster.HandoverGuarded:
		timers = append(timers, timing.GuardTimeout)
	case state.Handover == cluster.HandoverAwaitingProof && s.Model.Config != nil:
		convergence := s.Model.Config.Cluster.ConvergenceTime
		if !r.Model.Conf.HasVia(model.ViaBGP) {
			timers = append(timers, min(timing.RejectedLSA, convergence))
		}
		timers = append(timers, convergence, s.Model.Config.Stop.DrainTime)
	}
	for _, timer := range timers {
		if end := state.HandoverSince.Add(timer); end.After(s.Now) {
			return end
		}
	}
	return time.Time{}
}
