package evidence

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
)

// twoSites returns the service atm as a1 sees it. Router r of site a has another address at each node.
func twoSites(t *testing.T, keys string) Analyser {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a}, {name: b}]
nodes:
  - name: a1
    site: a
    address: 10.1.0.1
    routers: [{name: pos-only, address: 10.1.1.253, asn: 65001, services: [pos]}, {name: r, address: 10.1.1.254, asn: 65001}]
  - {name: a2, site: a, address: 10.1.0.2, routers: [{name: r, address: 10.1.2.254, asn: 65001}]}
  - {name: a3, site: a, address: 10.1.0.3, routers: [{name: other, address: 10.1.3.254, asn: 65001}]}
  - {name: b1, site: b, address: 10.2.0.1, routers: [{name: r, address: 10.2.1.254, asn: 65002}]}
  - {name: b2, site: b, address: 10.2.0.2, routers: [{name: stretched, address: 10.1.1.254, asn: 65001}]}
checks: {web: {type: tcp, address: "self:80"}}
services:
  - {name: atm, vips: [10.255.0.10/32], check: web, `+keys+`}
  - {name: pos, vips: [10.255.0.20/32], check: web}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0))}
	if node.Model, err = model.New(cfg, "a1", model.Extra{}); err != nil {
		t.Fatal(err)
	}
	s := NewAnalyser(&view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: node.Model.Services[0]}, observed.NewNetwork(node))
	s.net.Configure()
	s.Configure(nil)
	return s
}

func TestRoutersAreSharedByAddressOrByNameWithinASite(t *testing.T) {
	s := twoSites(t, "scope: cluster")
	if diff := cmp.Diff([]string{"a1", "a2", "b2"}, slices.Sorted(maps.Keys(s.net.BGP.Shared))); diff != "" {
		t.Error(diff)
	}
}

func TestRouteIsExpectedOnlyFromRoutersThatGetItAndReflect(t *testing.T) {
	s := twoSites(t, "scope: cluster")
	bgp := &s.net.BGP
	now := s.view.Now
	bgp.Sessions = map[string]observed.Session{"10.1.1.254": {Established: true}}
	for _, reflects := range []bool{false, true} {
		bgp.Reflecting["10.1.1.254"] = reflects
		if since := s.expectedSince(bgp.Shared["a1"], now); since.Equal(now) != reflects {
			t.Errorf("its router reflects: %t; expected since %v", reflects, since)
		}
	}
}

func TestWhereAnAnsweredVIPShowsThatProbesPass(t *testing.T) {
	for keys, want := range map[string][]string{"announcers: 1": {"a2"}, "announcers: 2": {"a2", "b1"}, "scope: site": {"a2", "b1"}} {
		s := twoSites(t, keys)
		vip := s.view.VIPs()[0]
		s.ApplyProbe(vip, pathprobe.Result{Nodes: []string{"a1"}})
		got := slices.DeleteFunc([]string{"a2", "b1"}, func(name string) bool {
			s.net.ApplyPeerProbe(pathprobe.Target{Kind: pathprobe.ToNode, Node: name}, pathprobe.Result{Nodes: []string{name}})
			state := &cluster.State{Capabilities: []string{cluster.CapabilityPathProbes}}
			return !s.canProbe(&cluster.NodeView{Name: name, State: state}, vip)
		})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", keys, diff)
		}
	}
}

func TestNewOpenPathConcernsEveryService(t *testing.T) {
	s := twoSites(t, "scope: cluster")
	for _, first := range []bool{true, false} {
		if s.ApplyProbe(s.view.VIPs()[0], pathprobe.Result{Nodes: []string{"a2"}}); s.view.Node.TakeRecheck() != first {
			t.Errorf("first answer: %t; all services are evaluated: %t", first, !first)
		}
	}
}
