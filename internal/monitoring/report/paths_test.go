package report

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/delivery"
	"rhid/services"
)

func atm(announcers string, metricStep uint32) *model.Service {
	conf := &config.Service{Announcers: announcers}
	conf.Metric.Step = metricStep
	return &model.Service{Name: "atm", Conf: conf}
}

// verifiedPaths returns the paths of a service with one VIP and port, as the evidence of its ports verifies them.
func verifiedPaths(s *Snapshot, service *model.Service, vip netip.Prefix, port int) control.Paths {
	service.Conf.VIPs = []netip.Prefix{vip}
	service.Conf.Ports = []int{port}
	r := &Service{Model: service}
	paths := s.Paths(r)
	delivery.MarkVerified(paths, s.portEvidence(r, paths))
	return paths
}

func TestPathFromSite(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	prober := func(name string, liveness cluster.Liveness, path cluster.Path) cluster.NodeView {
		path.VIP = vip
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": {Paths: []cluster.Path{path}}}}
		return cluster.NodeView{Name: name, Site: name[:1], Liveness: liveness, State: state}
	}
	reaches := func(name string, nodes ...string) cluster.NodeView {
		return prober(name, cluster.Alive, cluster.Path{Nodes: nodes})
	}
	type nodes = []cluster.NodeView
	withoutProbes := cluster.NodeView{Name: "a2", Site: "a", Liveness: cluster.Alive, State: &cluster.State{}}
	unverified := control.Path{State: control.PathUnverified}
	for name, tt := range map[string]struct {
		nodes nodes
		want  control.Path
	}{
		"ECMP": {
			nodes{reaches("a1", "b2"), reaches("a2", "b1", "b2")},
			control.Path{State: control.PathReached, Nodes: []string{"b1", "b2"}},
		},
		"beside a non-prober": {nodes{reaches("a1", "b1"), withoutProbes}, control.Path{State: control.PathReached, Nodes: []string{"b1"}}},
		"only a non-prober":   {nodes{withoutProbes}, unverified},
		"firewall":            {nodes{reaches("a1"), reaches("b1", "b1")}, unverified},
		"dead node":           {nodes{prober("a1", cluster.Dead, cluster.Path{Nodes: []string{"a1"}})}, unverified},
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
		tt.want.VIP = vip
		tt.want.Site = "a"
		if diff := cmp.Diff(tt.want, s.reports(&Service{Model: atm("1", 100)}).PathFrom("a", vip), cmpopts.EquateComparable(vip)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestServiceIsVerifiedOnlyAtANodeThatIsKnownToBeHealthy(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	node := func(name string, liveness cluster.Liveness, state cluster.ServiceState) cluster.NodeView {
		return cluster.NodeView{
			Name: name, Site: "a", Liveness: liveness,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
		}
	}
	active := func(fitness services.Fitness, code services.Code) cluster.ServiceState {
		return cluster.ServiceState{Announcing: true, Fitness: fitness, Code: code, Places: 1}
	}
	healthy := active(services.Ready, services.CodeHealthy)
	withdrawn := cluster.ServiceState{Fitness: services.Out}
	type nodes = []cluster.NodeView
	for name, tt := range map[string]struct {
		others  nodes
		reached []string
		want    bool
	}{
		"healthy":                  {nodes{node("a1", cluster.Alive, healthy)}, []string{"a1"}, true},
		"failed, hands over":       {nodes{node("a1", cluster.Alive, active(services.Out, services.CodeCheckDown))}, []string{"a1"}, false},
		"failed, still reached":    {nodes{node("a1", cluster.Alive, withdrawn), node("a2", cluster.Alive, healthy)}, []string{"a1"}, false},
		"failed, and replaced":     {nodes{node("a1", cluster.Alive, withdrawn), node("a2", cluster.Alive, healthy)}, []string{"a2"}, true},
		"a last resort that works": {nodes{node("a1", cluster.Alive, active(services.Stuck, services.CodeSteppedDown))}, []string{"a1"}, true},
		"unheard":                  {nodes{node("a1", cluster.Dead, healthy)}, []string{"a1"}, false},
		"paused":                   {nodes{node("a1", cluster.Dead, healthy)}, nil, false},
		"replaced behind a filter": {nodes{node("a1", cluster.Dead, healthy), node("a2", cluster.Alive, healthy)}, nil, true},
	} {
		observer := cluster.ServiceState{Paths: []cluster.Path{{VIP: vip, Nodes: tt.reached, Service: cluster.ServiceVerified}}}
		s := Snapshot{View: &cluster.View{Nodes: append(tt.others, node("a3", cluster.Alive, observer))}}
		if got := verifiedPaths(&s, atm("1", 100), vip, 443)[0].ServiceVerified; got != tt.want {
			t.Errorf("%s: verified is %t", name, got)
		}
	}
}

func TestActiveNodesVerifyOnlyEachOther(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	active := func(name string, liveness cluster.Liveness, ports cluster.ServiceProbe) cluster.NodeView {
		state := cluster.ServiceState{
			Announcing: true, Fitness: services.Ready, Places: 1,
			Paths: []cluster.Path{{VIP: vip, Nodes: []string{"a1"}, Service: ports}},
		}
		return cluster.NodeView{
			Name: name, Site: "a", Liveness: liveness,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
		}
	}
	const verified = cluster.ServiceVerified
	type nodes = []cluster.NodeView
	for name, tt := range map[string]struct {
		nodes      nodes
		metricStep uint32
		want       bool
	}{
		"each reaches the other":      {nodes{active("a1", cluster.Alive, verified), active("a2", cluster.Alive, verified)}, 0, true},
		"neither is tested":           {nodes{active("a1", cluster.Alive, ""), active("a2", cluster.Alive, "")}, 0, false},
		"the second is not tested":    {nodes{active("a1", cluster.Alive, ""), active("a2", cluster.Alive, verified)}, 0, false},
		"the second draws no traffic": {nodes{active("a1", cluster.Alive, ""), active("a2", cluster.Alive, verified)}, 100, true},
		"one loses its probes": {
			nodes{active("a1", cluster.Alive, cluster.ServiceLost), active("a2", cluster.Alive, verified)}, 0, false,
		},
		"the second is unheard": {nodes{active("a1", cluster.Alive, verified), active("a2", cluster.Dead, verified)}, 0, false},
	} {
		s := Snapshot{View: &cluster.View{Nodes: tt.nodes}}
		if got := verifiedPaths(&s, atm("2", tt.metricStep), vip, 443)[0].ServiceVerified; got != tt.want {
			t.Errorf("%s: verified is %t", name, got)
		}
	}
}
