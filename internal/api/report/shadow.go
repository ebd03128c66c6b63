package report

import (
	"slices"

	"rhid/announce"
	"rhid/internal/api/control"
)

// hypothetical removes from a shadow's service what only its stand-in backends have confirmed. The election remains.
func hypothetical(s *control.Service) {
	s.Paths = nil
	s.Verified = control.Unverified
	s.Connections = nil
	for i := range s.Holders {
		s.Holders[i].Exported, s.Holders[i].Of = 0, 0
	}
	s.VIPs = slices.Clone(s.VIPs)
	for i := range s.VIPs {
		s.VIPs[i].Local, s.VIPs[i].Routes = announce.RouteStatus{}, map[string]announce.RouteStatus{}
	}
}

// Preferred returns the sorted nodes whose routes of a service would get its clients.
func (s *Snapshot) Preferred(r *Service) []string {
	var nodes []string
	holders := s.holders(r)
	for _, h := range holders {
		if h.Rank == holders[0].Rank || r.Model.Conf.Metric.Step == 0 {
			nodes = append(nodes, h.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
