package retention

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const (
	linger = 3 * time.Second
	limit  = time.Hour
)

// fixture is service atm, with two VIPs, on node self. Its peers a, b and z are up.
type fixture struct {
	*Retainer

	forwarding *Forwarding
	v          *view.Service
	in         Input
}

func newFixture(stored Chains) *fixture {
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Config: &config.Config{}, Self: config.Node{Name: "self"}}}
	for _, name := range []string{"z", "self", "a", "b"} {
		node.Config().Nodes = append(node.Config().Nodes, config.Node{Name: name})
		node.Model.Nodes = append(node.Model.Nodes, services.Node{Name: name})
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{Node: cluster.Node{Name: name}, Liveness: cluster.Alive})
	}
	node.Cluster.Certainty = cluster.Settled
	conf := &config.Service{
		VIPs:            []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32"), netip.MustParsePrefix("10.255.0.11/32")},
		KeepConnections: new(true), KeepConnectionsFor: limit, VIP: &config.ServiceVIP{Linger: linger},
	}
	service := &model.Service{Conf: conf, TunnelPeers: []string{"z", "a", "b"}}
	f := &fixture{
		forwarding: NewForwarding(stored),
		v:          &view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: service},
		in: Input{
			Plan: &services.Decision{}, Bound: true, BindingKnown: true, ExportTimeout: 10 * time.Second,
			Paused: func(*cluster.NodeView) bool { return false },
		},
	}
	f.configure()
	return f
}

// newRetaining returns a node that has just withdrawn its route.
func newRetaining(connections int) *fixture {
	f := newFixture(nil)
	f.adjust(announce.Announce)
	f.count(connections)
	f.adjust(announce.Withdraw)
	return f
}

func (f *fixture) configure() {
	f.forwarding.Configure(slices.Values([]*view.Service{f.v}))
	f.Retainer = f.forwarding.Service("atm")
}

func (f *fixture) advance(d time.Duration) {
	f.v.Clock = timing.At(f.v.Now.Add(d))
	f.v.Node.Clock = f.v.Clock
}

func (f *fixture) adjust(action announce.Action) model.RouteAction {
	return f.Adjust(model.RouteAction{Action: action}, f.in)
}

// roleAfter lets time pass, and evaluates the service with its route withdrawn.
func (f *fixture) roleAfter(d time.Duration) cluster.ChainRole {
	f.advance(d)
	f.adjust(announce.Withdraw)
	state, _ := f.Published()
	return state.Role
}

// count reports connections, spread over both VIPs, and the nodes in the rules.
func (f *fixture) count(connections int, installed ...string) (affected []string) {
	vips := f.v.VIPs()
	return f.forwarding.Observe(Observation{
		Connections: map[netip.Prefix]int{vips[0]: connections / 2, vips[1]: connections - connections/2},
		Installed:   map[netip.Prefix][]string{vips[0]: installed, vips[1]: installed},
		Proven:      []string{"a", "b", "z"},
	}, f.v.Now)
}

func (f *fixture) says(node string, role cluster.ChainRole, to ...string) {
	state := cluster.ServiceState{Forwarding: cluster.Forwarding{Role: role, To: to}}
	state.Announcing = role == cluster.ChainActive
	f.v.Node.Peer(node).State = &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}}
}

func (f *fixture) journal() (lines []string) {
	for _, entry := range f.v.Node.Journal {
		e := entry.Event
		lines = append(lines, fmt.Sprintf("%s %s %s %s: %s", entry.Level, e.Service, e.Kind, e.What, e.Detail))
	}
	return lines
}

// counting returns whether gossip says that the count is unconfirmed, and whether a new one is requested.
func (f *fixture) counting() []bool {
	_, counting := f.Published()
	_, _, recount := f.forwarding.TakeEffects()
	return []bool{counting, recount}
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestServiceWithoutRetentionReportsNothing(t *testing.T) {
	var s *Retainer
	state, counting := s.Published()
	connections, chain := s.Status()
	expect(t, "published", state, cluster.Forwarding{})
	expect(t, "status", []int{connections, len(chain)}, []int{0, 0})
	expect(t, "flags", []bool{counting, s.InChain(), s.OutlivesDaemon()}, []bool{false, false, false})
}

func TestRoleAfterStart(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*fixture)
		want    cluster.ChainRole
	}{
		"connections are left":  {func(f *fixture) { f.count(1) }, cluster.ChainRetaining},
		"none is left":          {func(f *fixture) { f.count(0) }, cluster.ChainLeaving},
		"not counted yet":       {func(*fixture) {}, cluster.ChainStarting},
		"the VIPs are not here": {func(f *fixture) { f.in.Bound = false }, cluster.ChainLeaving},
		"they are not read yet": {func(f *fixture) {
			f.in.Bound = false
			f.in.BindingKnown = false
		}, cluster.ChainStarting},
		"the peers are unknown": {func(f *fixture) { f.count(0); f.v.Node.Cluster.Certainty = cluster.Settling }, cluster.ChainStarting},
	} {
		f := newFixture(nil)
		tt.prepare(f)
		expect(t, name, f.roleAfter(0), tt.want)
	}
}

func TestStartEndsWithoutACount(t *testing.T) {
	f := newFixture(nil)
	wait := 2 * timing.Ready
	f.roleAfter(0)
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(wait))
	expect(t, "outlives the daemon", f.OutlivesDaemon(), true)
	expect(t, "role", f.roleAfter(wait), cluster.ChainLeaving)
}

func TestNodeBecomesActiveOnceItHasTheVIPs(t *testing.T) {
	f := newFixture(nil)
	f.in.Bound = false
	f.in.BindingKnown = false
	expect(t, "route", f.adjust(announce.Announce), model.RouteAction{Action: announce.Announce})
	expect(t, "in chain and recheck without the VIPs", []bool{f.InChain(), f.v.TakeRecheck()}, []bool{false, false})
	f.in.Bound = true
	f.adjust(announce.Announce)
	expect(t, "in chain and recheck with them", []bool{f.InChain(), f.v.TakeRecheck()}, []bool{true, true})

	f.count(2, "a", "self")
	f.adjust(announce.Leave)
	state, _ := f.Published()
	expect(t, "published while undecided", state, cluster.Forwarding{Role: cluster.ChainActive, To: []string{"a"}})
}

func TestVIPsStayUntilTheLastConnectionCloses(t *testing.T) {
	f := newRetaining(3)
	expect(t, "route", f.adjust(announce.Withdraw), model.RouteAction{Action: announce.Withdraw, Retain: true})
	expect(t, "with connections", f.roleAfter(time.Minute), cluster.ChainRetaining)
	expect(t, "counting", f.counting(), []bool{false, false})
	f.count(0, "a")
	expect(t, "without", f.roleAfter(0), cluster.ChainLeaving)

	expect(t, "route at the end", f.adjust(announce.Withdraw), model.RouteAction{Action: announce.Withdraw})
	state, _ := f.Published()
	expect(t, "published", state, cluster.Forwarding{Role: cluster.ChainStandby})
	expect(t, "counting at the end", f.counting(), []bool{false, false})
	expect(t, "journal", f.journal(), []string{
		"INFO atm connections kept: 3 open, for at most 1h0m0s", "INFO atm connections closed: no connection is left",
	})
}

func TestConnectionsAreDroppedAtTheLimit(t *testing.T) {
	f := newRetaining(3)
	expect(t, "before", f.roleAfter(limit-time.Second), cluster.ChainRetaining)
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(time.Second))
	expect(t, "at the limit", f.roleAfter(time.Second), cluster.ChainLeaving)
	expect(t, "journal", f.journal()[1:], []string{"WARN atm connections dropped: 3 still open after 1h0m0s"})
}

func TestRetentionEndsWhenTheVIPsAreKnownToBeGone(t *testing.T) {
	f := newRetaining(3)
	f.in.Bound = false
	f.in.BindingKnown = false
	expect(t, "not read back", f.roleAfter(0), cluster.ChainRetaining)
	f.in.BindingKnown = true
	expect(t, "gone", f.roleAfter(0), cluster.ChainLeaving)
}

func TestReturnOfTheRouteDropsNothing(t *testing.T) {
	f := newRetaining(3)
	f.adjust(announce.Announce)
	expect(t, "journal", f.journal(), []string{"INFO atm connections kept: 3 open, for at most 1h0m0s"})
}

func TestIdleNodeLeavesOnlyAfterACountThatFollowsTheGracePeriod(t *testing.T) {
	f := newFixture(nil)
	f.adjust(announce.Announce)
	f.count(0)
	f.in.HasRoute = true
	expect(t, "route remains", f.roleAfter(time.Minute), cluster.ChainRetaining)
	expect(t, "counting while it does", f.counting(), []bool{true, false})

	f.in.HasRoute = false
	f.roleAfter(0)
	expect(t, "counting after the withdrawal", f.counting(), []bool{true, true})
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(linger))
	expect(t, "affected by the same count", f.count(0), []string{"atm"})
	expect(t, "in the grace period", f.roleAfter(time.Second), cluster.ChainRetaining)
	expect(t, "counting then", f.counting(), []bool{false, false})

	expect(t, "at its end", f.roleAfter(linger), cluster.ChainRetaining)
	expect(t, "counting at its end", f.counting(), []bool{true, true})
	f.count(0)
	expect(t, "after the count", f.roleAfter(0), cluster.ChainLeaving)
	expect(t, "journal", f.journal(), nil)
}

func TestPartialCountDoesNotEndRetention(t *testing.T) {
	f := newRetaining(0)
	f.advance(time.Minute)
	f.forwarding.Observe(Observation{Connections: map[netip.Prefix]int{f.v.VIPs()[1]: 0}}, f.v.Now)
	expect(t, "role", f.roleAfter(0), cluster.ChainRetaining)
}

func TestLeavingNodeWaitsWhilePeersForwardToIt(t *testing.T) {
	for name, tt := range map[string]struct {
		to    string
		bound bool
		after time.Duration
		want  cluster.ChainRole
	}{
		"forwarded to":     {"self", true, timing.ChainLeave - 1, cluster.ChainLeaving},
		"for too long":     {"self", true, timing.ChainLeave, cluster.ChainStandby},
		"without the VIPs": {"self", false, 0, cluster.ChainStandby},
		"not forwarded to": {"b", true, 0, cluster.ChainStandby},
	} {
		f := newRetaining(1)
		f.roleAfter(limit)
		f.says("a", cluster.ChainActive, tt.to)
		f.in.Bound = tt.bound
		expect(t, name, f.roleAfter(tt.after), tt.want)
	}
}

func TestPublishedCountIsRateLimitedExceptAroundZero(t *testing.T) {
	f := newRetaining(5)
	f.in.HasRoute = true
	for i, step := range []struct {
		after       time.Duration
		count, want int
	}{{time.Second, 4, 5}, {timing.CountInterval - time.Second, 4, 4}, {0, 0, 0}, {0, 2, 2}, {time.Minute, 2, 2}, {0, 1, 1}} {
		f.count(step.count)
		f.roleAfter(step.after)
		state, _ := f.Published()
		expect(t, fmt.Sprint("step ", i), state.Connections, step.want)
	}
}
