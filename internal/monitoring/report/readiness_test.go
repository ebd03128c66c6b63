package report

import (
	"testing"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

func TestConfiguredStandbysFollowFromTheFileAlone(t *testing.T) {
	for _, tt := range []struct {
		announcers, scope string
		order             []string
		want              int
	}{
		{"1", "", []string{"a1", "a2", "b1", "b2"}, 3},
		{"2", "", []string{"a1", "a2", "b1", "b2"}, 2},
		{"all", "", []string{"a1", "a2", "b1", "b2"}, 0},
		{"1", "site", []string{"a1", "a2", "b1", "b2"}, 2},
		{"2", "site", []string{"a1", "a2", "a3", "b1"}, 1},
		{"1", "", []string{"a1"}, 0},
	} {
		r := &Service{Model: &model.Service{Conf: &config.Service{Announcers: tt.announcers, Scope: tt.scope, Order: tt.order}}}
		// No node is alive, and one that has left the order still announces.
		for place, node := range append(tt.order, "a9") {
			r.Plan.Candidates = append(r.Plan.Candidates, services.Candidate{Node: node, Site: node[:1], Place: place})
		}
		if got := configuredStandbys(r); got != tt.want {
			t.Errorf("%+v: got %d", tt, got)
		}
	}
}
