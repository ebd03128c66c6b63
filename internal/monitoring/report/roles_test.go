package report

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/services"
)

func TestStatusListsTheNodesThatAreOutOfService(t *testing.T) {
	for code, tt := range map[services.Code]struct {
		fitness  services.Fitness
		isListed bool
	}{
		services.CodeStopping:    {services.Drained, true},
		services.CodeMaintenance: {services.Trial, true},
		services.CodeDrained:     {services.Drained, false},
		services.CodeCheckDown:   {services.Out, false},
	} {
		s, r := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{})
		r.Plan.Candidates[1].Fitness = tt.fitness
		r.Plan.Candidates[1].Reason.Code = code
		service := s.service(r, nil)
		got := OutOfService(&service, r.Plan.Candidates)
		if isListed := len(got) == 1 && got[0].Node == "a2" && got[0].Reason.Code == code; isListed != tt.isListed || len(got) > 1 {
			t.Errorf("%s: got %+v", code, got)
		}
	}
}
