package report

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster"
	"rhid/internal/api/control"
)

func TestPathFromSite(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	prober := func(name string, liveness cluster.Liveness, path cluster.Path) cluster.NodeView {
		path.VIP = vip
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": {Paths: []cluster.Path{path}}}}
		return cluster.NodeView{Node: cluster.Node{Name: name, Site: name[:1]}, Liveness: liveness, State: state}
	}
	reaches := func(name string, nodes ...string) cluster.NodeView {
		return prober(name, cluster.Alive, cluster.Path{Nodes: nodes})
	}
	type nodes = []cluster.NodeView
	older := cluster.NodeView{Node: cluster.Node{Name: "a2", Site: "a"}, Liveness: cluster.Alive, State: &cluster.State{}}
	unverified := control.Path{State: control.PathUnverified}
	for name, tt := range map[string]struct {
		nodes nodes
		want  control.Path
	}{
		"ECMP": {
			nodes{reaches("a1", "b2"), reaches("a2", "b1", "b2")},
			control.Path{State: control.PathReached, Nodes: []string{"b1", "b2"}},
		},
		"beside an older node": {nodes{reaches("a1", "b1"), older}, control.Path{State: control.PathReached, Nodes: []string{"b1"}}},
		"only an older node":   {nodes{older}, unverified},
		"firewall":             {nodes{reaches("a1"), reaches("b1", "b1")}, unverified},
		"dead node":            {nodes{prober("a1", cluster.Dead, cluster.Path{Nodes: []string{"a1"}})}, unverified},
		"one node has no route": {
			nodes{reaches("a1", "a1"), prober("a2", cluster.Alive, cluster.Path{Unreachable: true})},
			control.Path{State: control.PathUnreachable, Nodes: []string{"a1"}, UnreachableFrom: []string{"a2"}},
		},
		"only one node has lost it": { // a rollout or a wait must still fail
			nodes{prober("a2", cluster.Alive, cluster.Path{Unreachable: true, SoleObserver: true})},
			control.Path{State: control.PathUnreachable, UnreachableFrom: []string{"a2"}, SoleObserver: true},
		},
	} {
		s := Snapshot{View: &cluster.View{Nodes: tt.nodes}}
		tt.want.VIP, tt.want.Site = vip, "a"
		if diff := cmp.Diff(tt.want, s.pathFrom("a", "atm", vip), cmpopts.EquateComparable(vip)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
