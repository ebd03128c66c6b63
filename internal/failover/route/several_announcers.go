package route

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file has the rules for a service that more than one node of an election announces at the same time. site_scope.go has the rules for
// one election in each site.
//
// Capability: several announcers.

// awaitsUnusedAnnouncer decides which of two announcers gives way first when both must hand over.
//
// The announcer whose route is unused gives way first. Suppose that a1 and a2 both hand over. The route of a2 is unused if its rank is
// worse than that of a1, or if both nodes are in one site and the probes of a2 arrive at a1. Then a1 keeps its rank until a2 has given way,
// for at most LossNoticed (0.5 s) from the start of the handover.
//
// Without this rule, the clients of a1 would move to a2 on their way to the successor.
//
// Scripts: second-announcer-leaves-first, unused-route-leaves-first, second-announcer-hears-late.
func (s *Controller) awaitsUnusedAnnouncer(d *services.Decision) bool {
	goesFirst := func(peer *cluster.NodeView) bool {
		state := peer.Service(s.view.Name)
		leavesToo := s.view.SameScope(peer) && !d.Candidate(peer.Name).Chosen
		ranksLower := state.Handover == cluster.HandoverNone && state.Rank > s.act.Rank && state.Rank < s.view.WorstRank()
		hidden := !s.view.Node.IsRemote(peer.Name) && state.Reaches(s.view.Node.Self()) && !state.Reaches(peer.Name)
		return leavesToo && (ranksLower || hidden) && s.view.Within(s.handover.Since, timing.LossNoticed)
	}
	return s.state.Fitness > services.Stuck && slices.ContainsFunc(s.view.Announcers(), goesFirst)
}
