package resets

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// fixture is the active node b1. It has a proved tunnel to b2, and none to a1, which comes first in the takeover order.
type fixture struct {
	Predictor

	retainer *retention.Retainer
	plan     services.Decision
}

func newFixture() *fixture {
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Config: &config.Config{}, Self: config.Node{Name: "b1"}}}
	hasRules := cluster.ServiceState{Forwarding: cluster.Forwarding{Role: cluster.ChainStandby}}
	for _, name := range []string{"a1", "b1", "b2"} {
		node.Config().Nodes = append(node.Config().Nodes, config.Node{Name: name})
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": hasRules}}
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{Name: name, Liveness: cluster.Alive, State: state})
	}
	conf := &config.Service{VIPs: []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}}
	v := &view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: &model.Service{Conf: conf, TunnelPeers: []string{"b2"}}}
	forwarding := retention.NewForwarding(nil)
	forwarding.Configure(slices.Values([]*view.Service{v}))
	forwarding.Observe(retention.Observation{Proven: []string{"b2"}}, v.Now)
	return &fixture{
		Predictor: NewPredictor(v), retainer: forwarding.Service("atm"),
		plan: services.Decision{Candidates: []services.Candidate{
			{Node: "b1", Place: 1, Fitness: services.Ready, Chosen: true},
			{Node: "b2", Place: 2, Fitness: services.Ready},
			{Node: "a1", Place: 0, Fitness: services.Trial},
		}},
	}
}

func (f *fixture) countAfter(d time.Duration, count Count) {
	f.view.Clock = timing.At(f.view.Now.Add(d))
	f.Observe(count)
	f.Update(&f.plan, true, f.retainer)
}

func TestMoveIsFreeOnlyIfTheSuccessorKeepsTheConnections(t *testing.T) {
	f := newFixture()
	if f.countAfter(0, Count{}); !f.MoveIsFree() {
		t.Error("the standby on the LAN would keep the connections")
	}
	if f.countAfter(0, Count{BoundToLink: true}); f.MoveIsFree() {
		t.Error("a listener that is bound to its link takes nothing from the tunnel")
	}
	f.plan.Candidates[1].Fitness = services.Out
	if f.countAfter(0, Count{}); f.MoveIsFree() {
		t.Error("the service would go to the other site")
	}
}

func TestCountIsGossipedOnlyAsOftenAsAFailbackNeedsIt(t *testing.T) {
	f := newFixture()
	for _, step := range []struct {
		after             time.Duration
		counted, gossiped int
	}{{0, 20, 20}, {time.Second, 19, 20}, {timing.CountInterval, 18, 18}, {time.Second, 0, 0}, {time.Second, 1, 1}} {
		f.countAfter(step.after, Count{LongLived: step.counted})
		if got := f.Published().Count; got != step.gossiped || !f.IsAwaited() {
			t.Errorf("%+v: %d are gossiped", step, got)
		}
	}
	f.plan.Candidates[2].Fitness = services.Ready // An operator has switched the service here.
	if f.countAfter(time.Hour, Count{LongLived: 500}); f.Published().Count != 1 || f.IsAwaited() {
		t.Errorf("no fail-back waits, and yet the count changes to %d", f.Published().Count)
	}
	f.plan.Candidates[2].Place = 3
	if f.countAfter(0, Count{LongLived: 500}); f.Published().Count != 0 {
		t.Error("the first node of the takeover order has no fail-back to expect")
	}
}
