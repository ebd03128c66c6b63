package evidence

import (
	"fmt"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/pathprobe"
	"rhid/services"
)

func TestRemovedNodesAreForgotten(t *testing.T) {
	node := &view.Node{}
	v := &view.Service{Node: node, Name: "atm"}
	net := NewNetwork(node)
	s := NewService(v, net)
	for i := range 10 {
		peer := fmt.Sprint("peer", i)
		cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, `
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: %[1]s, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.10/32], order: [self, %[1]s], via: [kernel], check: {type: tcp, address: "self:80"}}]
`, peer), nil)
		if err != nil {
			t.Fatal(err)
		}
		if node.Model, err = model.New(cfg, "self", model.Extra{}); err != nil {
			t.Fatal(err)
		}
		v.Model = node.Model.Services[0]
		node.Cluster.Nodes = []cluster.NodeView{{Node: cluster.Node{Name: peer}}}
		net.Configure()
		s.Configure(nil)
		net.ApplyPeerProbe(pathprobe.Target{Kind: pathprobe.ToNode, Node: peer}, pathprobe.Result{Lost: true})
		s.TrackPeers()
	}
	if routes, probes := len(s.peers), len(net.probes.byNode); routes != 1 || probes != 1 {
		t.Errorf("one peer is configured, and there are %d routes and %d probe results of peers", routes, probes)
	}
}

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
		state := cluster.ServiceState{State: services.State{Announcing: true, Reason: services.Reason{Code: code}}, Places: 1}
		return cluster.NodeView{
			Node: cluster.Node{Name: name, Site: m.Self.Site}, Liveness: cluster.Alive,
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
		s := NewService(v, NewNetwork(node))
		vip := v.VIPs()[0]
		s.Configure(nil)
		s.paths[vip].Nodes = []string{"old"}
		s.peers["first"] = &peerRoute{exportedSince: v.Now.Add(-tt.first)}
		s.peers["last"] = &peerRoute{exportedSince: v.Now.Add(-tt.last)}
		l := losses{reachability{&s.sources, &Own{}}, decision}
		if got := l.aboutToBeLost(vip, func() time.Duration { return timeout }); got != tt.want {
			t.Errorf("exported for %s and %s: about to be lost is %t, want %t", tt.first, tt.last, got, tt.want)
		}
	}
}
