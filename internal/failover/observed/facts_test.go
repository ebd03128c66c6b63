package observed

import (
	"fmt"
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
)

func TestRemovedNodesAreForgotten(t *testing.T) {
	node := &view.Node{}
	v := &view.Service{Node: node, Name: "atm"}
	net := NewNetwork(node)
	s := NewFacts(v, net)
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
		node.Cluster.Nodes = []cluster.NodeView{{Name: peer}}
		net.Configure()
		s.Configure(nil)
		net.ApplyPeerProbe(pathprobe.Target{Kind: pathprobe.ToNode, Node: peer}, pathprobe.Result{Lost: true})
		s.TrackPeers()
	}
	if routes, probes := len(s.peers), len(net.nodeProbes); routes != 1 || probes != 1 {
		t.Errorf("one peer is configured, and there are %d routes and %d probe results of peers", routes, probes)
	}
}
