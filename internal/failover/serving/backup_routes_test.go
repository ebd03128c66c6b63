package serving

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestBlockedStandbyLeavesTheFailoverToAFitPeer(t *testing.T) {
	failed := services.State{Fitness: services.Out}
	standby := services.State{Fitness: services.Ready}
	blocked := services.State{Fitness: services.Ready, Blocked: true}
	active := services.State{Fitness: services.Ready, Announcing: true}
	peer := func(name string, state services.State) cluster.NodeView {
		return cluster.NodeView{
			Name: name, Liveness: cluster.Alive, State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": {State: state}}},
		}
	}
	for name, tt := range map[string]struct {
		first, second services.State
		want          bool
	}{
		"a standby is left":          {failed, standby, true},
		"it is blocked too":          {failed, blocked, false},
		"it has failed too":          {failed, failed, false},
		"the active node is healthy": {active, standby, false},
	} {
		node := &view.Node{Model: &model.Model{Self: config.Node{Name: "self"}}}
		node.Cluster.Nodes = []cluster.NodeView{peer("first", tt.first), peer("second", tt.second)}
		s := Judge{view: &view.Service{Node: node, Name: "atm", Model: &model.Service{Conf: new(config.Service)}}}
		if s.leavesFailoverToPeer(new(services.Decision)) {
			t.Errorf("%s: a standby that is not blocked leaves the failover to a peer", name)
		}
		s.blocked = true
		if got := s.leavesFailoverToPeer(new(services.Decision)); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
