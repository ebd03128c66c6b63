package report

import (
	"slices"

	"rhid/announce"
	"rhid/internal/api/control"
)

// makeHypothetical removes from a service's status everything that only the simulated backends of shadow mode have
// confirmed. The result of the election remains.
func makeHypothetical(s *control.Service) {
	s.Paths = nil
	s.Verified = control.Unverified
	s.Connections = nil
	for i := range s.Holders {
		s.Holders[i].Exported = 0
		s.Holders[i].Of = 0
	}
	s.VIPs = slices.Clone(s.VIPs)
	for i := range s.VIPs {
		s.VIPs[i].Local = announce.RouteStatus{}
		s.VIPs[i].Routes = map[string]announce.RouteStatus{}
	}
}

// Preferred returns the sorted nodes whose routes of a service would get its clients.
func (s *Snapshot) Preferred(r *Service) []string {
	var nodes []string
	holders := s.holders(r)
	for _, h := range holders {
		if !r.Model.RanksDiffer(holders[0].Rank, h.Rank) {
			nodes = append(nodes, h.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
