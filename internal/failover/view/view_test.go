package view

import (
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// newService returns the view of node self. It shares site a with near; far is in site b. All are up.
func newService() *Service {
	nodes := []config.Node{{Name: "near", Site: "a"}, {Name: "self", Site: "a"}, {Name: "far", Site: "b"}}
	n := &Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Config: &config.Config{Nodes: nodes}, Self: nodes[1]}}
	for i := range nodes {
		name := nodes[i].Name
		site := nodes[i].Site
		n.Model.Nodes = append(n.Model.Nodes, services.Node{Name: name, Site: site})
		n.Cluster.Nodes = append(n.Cluster.Nodes, cluster.NodeView{Name: name, Site: site, Liveness: cluster.Alive})
	}
	return &Service{Node: n, Name: "atm", Model: &model.Service{Name: "atm", Conf: &config.Service{Via: []string{model.ViaBGP}}}}
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func names(peers []*cluster.NodeView) (all []string) {
	for _, peer := range peers {
		all = append(all, peer.Name)
	}
	return all
}

func TestPeersAreTheOtherNodes(t *testing.T) {
	n := newService().Node
	n.Peer("near").Liveness = cluster.Dead
	expect(t, "peers", names(slices.Collect(n.Peers)), []string{"near", "far"})
	expect(t, "live peers", names(slices.Collect(n.LivePeers)), []string{"far"})
	expect(t, "this node as a peer", n.Peer("self"), nil)
	expect(t, "an unknown peer", n.Peer("other"), nil)
}

func TestNodesAreLookedUpInTheConfiguration(t *testing.T) {
	n := newService().Node
	for _, tt := range []struct {
		node, site         string
		configured, remote bool
	}{{"near", "a", true, false}, {"far", "b", true, true}, {"other", "", false, true}} {
		expect(t, tt.node, []any{n.SiteOf(tt.node), n.IsConfigured(tt.node), n.IsRemote(tt.node)}, []any{tt.site, tt.configured, tt.remote})
	}
}

func TestOnlyLivePeersWithAStateCanLackACapability(t *testing.T) {
	n := newService().Node
	expect(t, "nothing published", n.LivePeersHave("shift"), true)
	n.Peer("near").State = &cluster.State{}
	n.Peer("far").State = &cluster.State{Capabilities: []string{"shift"}}
	expect(t, "one lacks it", n.LivePeersHave("shift"), false)
	n.Peer("near").Liveness = cluster.Dead
	expect(t, "that one is dead", n.LivePeersHave("shift"), true)
}

func TestHoldsUnverifiedFollowsTheConfiguration(t *testing.T) {
	n := newService().Node
	for setting, want := range map[string]bool{"hold": true, "guarded": false} {
		n.Config().Cluster.UnverifiedHandover = setting
		expect(t, setting, n.HoldsUnverified(), want)
	}
}

func TestSettled(t *testing.T) {
	for certainty, want := range map[cluster.Certainty]bool{
		cluster.Settled: true, cluster.Single: true, cluster.Settling: false, cluster.Isolated: false,
	} {
		n := newService().Node
		n.Cluster.Certainty = certainty
		expect(t, string(certainty), n.Settled(), want)
		n.Model.Nodes = n.Model.Nodes[1:2]
		expect(t, string(certainty)+" without peers", n.Settled(), true)
	}
}

func TestRejectedNeedsAReason(t *testing.T) {
	n := newService().Node
	expect(t, "without", n.Rejected(), false)
	n.Cluster.Rejection.Reason = "wrong key"
	expect(t, "with", n.Rejected(), true)
}

func TestStartUpPeriodsEndWithAWakeUp(t *testing.T) {
	for configured, settle := range map[time.Duration]time.Duration{0: timing.Ready, time.Minute: time.Minute} {
		n := newService().Node
		n.Started = n.Now
		n.Config().Cluster.SettleTimeout = configured
		expect(t, "at the start", []any{n.Fresh(), n.JustStarted(), n.Deadline()}, []any{true, true, n.Now.Add(settle)})
		n.Clock = timing.At(n.Deadline())
		expect(t, "once settled", []any{n.Fresh(), n.JustStarted(), n.Deadline()}, []any{false, true, n.Now.Add(timing.FirstCheck)})
		n.Clock = timing.At(n.Deadline())
		expect(t, "after the first checks", n.JustStarted(), false)
	}
}

func TestLacksQuorum(t *testing.T) {
	for name, tt := range map[string]struct {
		partition string
		dead      []string
		want      bool
	}{
		"a majority":            {"quorum", []string{"far"}, false},
		"a minority":            {"quorum", []string{"near", "far"}, true},
		"no quorum is required": {"announce", []string{"near", "far"}, false},
	} {
		n := newService().Node
		n.Config().Cluster.Partition = tt.partition
		for _, node := range tt.dead {
			n.Peer(node).Liveness = cluster.Dead
		}
		expect(t, name, n.LacksQuorum(), tt.want)
	}
}

func TestRecordDatesEventsAndMarksDrills(t *testing.T) {
	n := newService().Node
	earlier := n.Now.Add(-time.Second)
	drill := string(services.CodeDrill)
	n.Record(slog.LevelInfo, control.Event{Time: earlier})
	n.Record(slog.LevelWarn, control.Event{Code: drill})
	n.Record(slog.LevelError, control.Event{Drill: true})
	expect(t, "journal", n.Journal, []status.Entry{
		{Level: slog.LevelInfo, Event: control.Event{Time: earlier}},
		{Level: slog.LevelWarn, Event: control.Event{Time: n.Now, Code: drill, Drill: true}},
		{Level: slog.LevelError, Event: control.Event{Time: n.Now, Drill: true}},
	})
}

func TestServiceWithoutVIPsUsesNoBackend(t *testing.T) {
	s := newService()
	expect(t, "without VIPs", []bool{s.DNSOnly(), s.Via(model.ViaBGP)}, []bool{true, false})
	s.Model.Conf.VIPs = []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}
	expect(t, "with one", []bool{s.DNSOnly(), s.Via(model.ViaBGP), s.Via(model.ViaKernel)}, []bool{false, true, false})
}

func TestOnlyLiveNodesWithAnExportedRouteCount(t *testing.T) {
	s := newService()
	active := cluster.ServiceState{Announcing: true, Places: 1}
	state := cluster.State{Services: map[string]cluster.ServiceState{"atm": active}}
	expect(t, "announcers at first", names(s.Announcers()), nil)
	expect(t, "exporters at first", s.Exporters(), nil)

	s.Node.Published = state
	s.Node.Peer("near").State = &state
	s.Node.Peer("far").State = &state
	s.Node.Peer("near").Liveness = cluster.Dead
	expect(t, "announcers", names(s.Announcers()), []string{"far"})
	expect(t, "exporters", s.Exporters(), []string{"self", "far"})
	for node, want := range map[string]cluster.ServiceState{"self": active, "far": active, "near": {}, "other": {}} {
		expect(t, "report of "+node, s.Reported(node), want)
	}
}

func TestSameScope(t *testing.T) {
	s := newService()
	for scope, want := range map[string][]bool{"cluster": {true, true}, "site": {true, false}} {
		s.Model.Conf.Scope = scope
		expect(t, scope, []bool{s.SameScope(s.Node.Peer("near")), s.SameScope(s.Node.Peer("far"))}, want)
	}
}

func TestOverrides(t *testing.T) {
	for name, tt := range map[string]struct {
		override            services.Intent
		everywhere, fromFar bool
	}{
		"drain of the service":     {services.Intent{Kind: services.Drain, Service: "atm"}, true, false},
		"drain of another service": {services.Intent{Kind: services.Drain, Service: "web"}, false, false},
		"drain of the peer":        {services.Intent{Kind: services.Drain, Node: "far"}, false, true},
		"drain of its site":        {services.Intent{Kind: services.Drain, Site: "b"}, false, true},
		"drain of this site":       {services.Intent{Kind: services.Drain, Site: "a"}, false, false},
		"drain of the service there": {
			services.Intent{Kind: services.Drain, Service: "atm", Node: "far"}, false, true,
		},
		"pin to this node":       {services.Intent{Kind: services.Pin, Service: "atm", Node: "self"}, false, true},
		"pin to this site":       {services.Intent{Kind: services.Pin, Service: "atm", Site: "a"}, false, true},
		"pin to the peer":        {services.Intent{Kind: services.Pin, Service: "atm", Node: "far"}, false, false},
		"pin of another service": {services.Intent{Kind: services.Pin, Service: "web", Node: "self"}, false, false},
	} {
		s := newService()
		s.Node.Overrides = []services.Intent{tt.override}
		expect(t, name, []bool{s.DrainedEverywhere(), s.AskedToMoveFrom(s.Node.Peer("far"))}, []bool{tt.everywhere, tt.fromFar})
	}
}
