package evidence

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestAnyIneffectiveSuccessorOfAStoppingNodeIsALoss(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: old, address: 10.1.0.2}, {name: first, address: 10.1.0.3}, {name: last, address: 10.1.0.4}]
services:
  - {name: atm, vips: [10.255.0.10/32], order: [old, first, last, self], announcers: 2,
     via: [kernel], check: {type: tcp, address: "self:80"}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	peer := func(name string, code services.Code) cluster.NodeView {
		state := cluster.ServiceState{Announcing: true, Code: code, Places: 1}
		return cluster.NodeView{
			Name: name, Site: m.Self.Site, Liveness: cluster.Alive,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
		}
	}
	node := &view.Node{Model: m}
	node.Cluster.Nodes = []cluster.NodeView{peer("old", services.CodeStopping), peer("first", ""), peer("last", "")}
	decision := &services.Decision{Candidates: []services.Candidate{{Node: "first", Chosen: true}, {Node: "last", Chosen: true}}}
	const timeout = 2 * time.Second
	for _, tt := range []struct {
		first, last time.Duration // since each exported its route
		want        bool
	}{{0, 0, false}, {timeout, 0, true}, {0, timeout, true}} {
		v := &view.Service{Clock: timing.At(time.Unix(1e9, 0)), Node: node, Name: "atm", Model: m.Services[0]}
		s := NewAnalyser(v, observed.NewNetwork(node))
		vip := v.VIPs()[0]
		s.Configure(nil)
		s.TrackPeers()
		s.path(vip).Nodes = []string{"old"}
		s.facts.Peer("first").ExportedSince = v.Now.Add(-tt.first)
		s.facts.Peer("last").ExportedSince = v.Now.Add(-tt.last)
		if got := s.aboutToBeLost(decision, vip, func() time.Duration { return timeout }); got != tt.want {
			t.Errorf("exported for %s and %s: about to be lost is %t, want %t", tt.first, tt.last, got, tt.want)
		}
	}
}
