package report

import (
	"slices"

	"rhid/announce/bgp"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/readiness"
	"rhid/services"
)

// obstacles lists the nodes that could not take a service over. Unlike an alarm, it has no grace period, because a
// command must not call a node verified that has only just started.
func (s *Snapshot) obstacles(r *Service) (all []control.Obstacle) {
	if s.Shadow != nil {
		return nil
	}
	for i := range r.Plan.Candidates {
		c := &r.Plan.Candidates[i]
		o := control.Obstacle{Service: r.Model.Name, Node: c.Node, Reason: s.faultOf(r, c)}
		if o.Reason.Code == "" {
			o.Reason = s.unfinishedStart(r, c)
			o.Starting = true
		}
		if o.Reason.Code != "" {
			replacesIt := func(other services.Candidate) bool { return other.Chosen && other.Place > c.Place }
			o.Preferred = slices.ContainsFunc(r.Plan.Candidates, replacesIt)
			all = append(all, o)
		}
	}
	return all
}

// faultOf returns what is known to keep a node from serving. The Code is empty if nothing is.
func (s *Snapshot) faultOf(r *Service, c *services.Candidate) (why services.Reason) {
	isEligible := c.Alive && c.Fitness >= services.Trial
	for _, fault := range r.Redundancy.Faults {
		if fault.Node == c.Node && !isEligible {
			why = fault.Reason
		}
	}
	for n := range s.liveNodes {
		if n.Name != c.Node {
			continue
		}
		switch state := n.Service(r.Model.Name); {
		case why.Code != "" && state.Code == why.Code && state.Evidence != "":
			why.Evidence = state.Evidence // The election's version goes on to name the elected nodes.
		case standsBy(*c) && state.Readiness.IsBlocked():
			if found := readinessOf(n.Name, state.Readiness, readiness.PortsOf(r.Model.Conf)); found.State == control.StandbyBlocked {
				why = services.Reason{Code: services.CodeBlocked, Evidence: found.Detail}
			}
		}
	}
	return why
}

// unfinishedStart returns what this node still lacks, although the election does not hold that against it yet.
// Peers do not gossip that, so the Code is empty for them.
func (s *Snapshot) unfinishedStart(r *Service, c *services.Candidate) services.Reason {
	conf := r.Model.Conf
	isExcused := c.IsDrained() || c.Fitness == services.Drained || r.Outcome.Maintenance || r.Plan.Wanted == 0
	if c.Node != s.Model.Self.Name || isExcused {
		return services.Reason{}
	}
	for _, daemon := range s.Unready {
		if conf.HasVia(model.ViaKernel) && slices.ContainsFunc(conf.VIPs, daemon.Affects) {
			return services.Reason{Code: services.CodeNoRouter, Evidence: daemon.Name + " has no usable OSPF adjacency yet"}
		}
	}
	isEstablished := func(n bgp.NeighbourStatus) bool { return n.State == Established }
	needsSession := conf.HasVia(model.ViaBGP) && !conf.DNSOnly() && len(s.Neighbours) > 0
	switch {
	case needsSession && !slices.ContainsFunc(s.Neighbours, isEstablished):
		return services.Reason{Code: services.CodeNoRouter, Evidence: "no BGP session is established"}
	case r.State.Code == services.CodeNotChecked:
		return r.State.Reason
	default:
		return services.Reason{}
	}
}
