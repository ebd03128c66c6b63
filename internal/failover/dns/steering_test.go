package dns

import (
	"fmt"
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/policy"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestJournalOfOneTableIsBounded(t *testing.T) {
	before := siteStates{}
	after := siteStates{}
	node := new(view.Node)
	for i := range maxSiteEvents + 3 {
		name := fmt.Sprint("www", i/2)
		if before[name] == nil {
			before[name] = map[string]policy.Health{}
			after[name] = map[string]policy.Health{}
		}
		before[name][fmt.Sprint(i)] = policy.Health{State: policy.Normal}
		after[name][fmt.Sprint(i)] = policy.Health{State: policy.Down}
	}
	recordSiteChanges(node, before, after)
	if n := len(node.Journal); n != maxSiteEvents+1 || node.Journal[n-1].Event.Detail != "3 more site states" {
		t.Errorf("journal: %+v", node.Journal)
	}
}

func TestOtherSiteHasClients(t *testing.T) {
	serving := cluster.ServiceState{Fitness: services.Ready, Announcing: true, Young: true, Places: 1}
	for name, tt := range map[string]struct {
		site                       string
		state                      cluster.ServiceState
		siteLocal, coldStart, want bool
	}{
		"it serves":                      {"b", serving, true, false, true},
		"it does not":                    {"b", cluster.ServiceState{}, true, false, false},
		"only this site serves":          {"a", serving, true, false, false},
		"both have just started":         {"b", serving, true, true, false},
		"the election covers both sites": {"b", serving, false, false, false},
	} {
		s := New(&view.Node{Model: &model.Model{Self: config.Node{Name: "self", Site: "a"}}})
		s.roles = map[string]role{"atm": {companions: map[string]bool{"atm": true}, siteLocal: tt.siteLocal}}
		s.node.Cluster.Nodes = []cluster.NodeView{{
			Name: "peer", Site: tt.site, Liveness: cluster.Alive,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": tt.state}},
		}}
		if got := s.OtherSiteHasClients("atm", services.Trial, tt.coldStart); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}
