package failover

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Whole clusters are tested in internal/test/sim. These tests feed one engine states that are too brief to script there.

var atmVIP = netip.MustParsePrefix("10.255.0.10/32")

// driver runs the engine of node self, whose only peer is scripted.
type driver struct {
	*Engine

	t    *testing.T
	wake time.Time
}

func newDriver(t *testing.T, order string) *driver {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, `
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: peer, address: 10.1.0.2}]
services: [{name: atm, vips: [%s], order: [%s], via: [kernel], check: {type: tcp, address: "self:80"}}]
`, atmVIP, order), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return &driver{Engine: New(m, Options{}, time.Unix(1e9, 0)), t: t}
}

// feed steps the engine, and again while it follows up on its own changes. It returns the journal.
func (d *driver) feed(events ...Event) []status.Entry {
	effects := d.Step(d.node.Now, events...)
	if d.wake = effects.NextWake; !d.wake.Equal(d.node.Now.Add(timing.FollowUp)) {
		return effects.Journal
	}
	d.node.Now = d.wake
	return append(effects.Journal, d.feed()...)
}

// expect lets time pass, stepping only when the engine asks for it, and checks the verdict.
func (d *driver) expect(after time.Duration, want services.Verdict) {
	d.t.Helper()
	end := d.node.Now.Add(after)
	for !d.wake.IsZero() && !d.wake.After(end) {
		d.wake = d.Step(d.wake).NextWake
	}
	if d.node.Now = end; d.Service("atm").Plan.Verdict != want {
		d.t.Errorf("after %s: %+v, want %s", after, d.Service("atm").Plan, want)
	}
}

func (d *driver) healthy() Event {
	return ChecksChanged{{ID: d.node.Model.Specs[0].ID, State: checks.Up}}
}

func peerSays(state cluster.ServiceState, synced bool) Event {
	peer := cluster.NodeView{
		Name: "peer", Liveness: cluster.Alive, Synced: synced,
		State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
	}
	self := cluster.NodeView{Name: "self", Liveness: cluster.Alive}
	return ClusterObserved{cluster.View{Self: "self", Certainty: cluster.Settled, Nodes: []cluster.NodeView{self, peer}}}
}

func exportedAs(state announce.PlaceState) Event {
	places := []announce.Place{{Name: "frr", State: state}, {Name: "table 254", State: announce.Present, Host: true}}
	return ExportsChanged{atmVIP: {Service: "atm", Routes: map[string]announce.RouteStatus{model.ViaKernel: {Wanted: true, Places: places}}}}
}

var (
	activePeer = cluster.ServiceState{Fitness: services.Ready, Announcing: true, Places: 1}
	failedPeer = cluster.ServiceState{Fitness: services.Out}
)

func TestUnsynchronisedPeerEndsNoHandover(t *testing.T) {
	d := newDriver(t, "peer, self")
	d.feed(d.healthy(), peerSays(failedPeer, true), exportedAs(announce.Present))
	d.feed(peerSays(activePeer, false))
	d.expect(time.Minute, services.Hold)
	d.feed(peerSays(activePeer, true))
	d.expect(time.Second, services.Hold)
	d.expect(time.Second, services.Withdraw)
}

// A route that no OSPF neighbour has acknowledged is not exported, but its node is active and must not be preempted.
func TestUnacknowledgedRouteStartsAHoldDown(t *testing.T) {
	for _, tt := range []struct {
		state   announce.PlaceState
		places  int
		fitness services.Fitness
	}{{announce.Pending, 0, services.Ready}, {announce.Sent, 0, services.Trial}, {announce.Present, 1, services.Trial}} {
		active, returning := newDriver(t, "peer, self"), newDriver(t, "self, peer")
		active.feed(active.healthy(), peerSays(failedPeer, true), exportedAs(tt.state))
		reported := active.node.Published.Services["atm"]
		returning.expect(time.Minute, services.Undecided)
		returning.feed(returning.healthy(), peerSays(reported, true))
		if got := returning.Service("atm").State.Fitness; reported.Places != tt.places || got != tt.fitness {
			t.Errorf("%s: the active node reports %+v, and the returning one is %s", tt.state, reported, got)
		}
	}
}

func TestKernelHint(t *testing.T) {
	present := KernelRoutesObserved{VIPs: map[netip.Prefix]bool{atmVIP: true}, IPv4: true}
	absent := KernelRoutesObserved{VIPs: map[netip.Prefix]bool{}, IPv4: true}
	noNeighbour := KernelRoutesObserved{VIPs: map[netip.Prefix]bool{}}
	for name, tt := range map[string]struct {
		tables []KernelRoutesObserved
		want   services.Verdict
	}{
		"never seen":                     {[]KernelRoutesObserved{absent}, services.Withdraw},
		"lost":                           {[]KernelRoutesObserved{present, absent}, services.Announce},
		"absent between two SPF runs":    {[]KernelRoutesObserved{present, absent, present}, services.Withdraw},
		"lost with the local neighbours": {[]KernelRoutesObserved{present, absent, noNeighbour, absent}, services.Withdraw},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t, "peer, self")
			d.feed(d.healthy(), peerSays(activePeer, true))
			for _, table := range tt.tables {
				d.feed(table)
				d.expect(timing.SPFSettle-1, services.Withdraw)
			}
			d.expect(time.Second, tt.want)
		})
	}
}

func TestRepeatedObservationElectsNothing(t *testing.T) {
	d := newDriver(t, "peer, self")
	d.feed(d.healthy(), peerSays(activePeer, true))
	d.expect(time.Hour, services.Withdraw)
	if effects := d.Step(d.node.Now, peerSays(activePeer, true)); effects.Elected || effects.State != nil || !effects.NextWake.IsZero() {
		t.Errorf("effects at rest: %+v", effects)
	}
}

// A peer that saw the route with the old term would take this node for the earlier of two active ones.
func TestFirstGossipOfARouteHasItsTerm(t *testing.T) {
	d := newDriver(t, "peer, self")
	failed := failedPeer
	failed.Term = 7
	d.feed(d.healthy(), peerSays(activePeer, true))
	if got := d.Step(d.node.Now, peerSays(failed, true)).State.Services["atm"]; !got.Announcing || got.Term != 8 {
		t.Errorf("after a peer with term 7 has failed: %+v", got.State)
	}
}

func TestQueriesSetNoTimer(t *testing.T) {
	d := newDriver(t, "peer, self")
	d.feed(d.healthy(), peerSays(activePeer, true))
	s := d.services["atm"]
	node := d.node.Clock
	s.view.Clock = timing.At(d.node.Now) // the peer's route has yet to converge
	d.Inputs()
	d.Overrides()
	d.Status(nil)
	d.DrillPlanner()
	if !s.view.Deadline().IsZero() || d.node.Clock != node {
		t.Errorf("the service is due at %v, the node at %v", s.view.Deadline(), d.node.Deadline())
	}
}

func TestSettlingAloneStartsAnElection(t *testing.T) {
	d := newDriver(t, "self, peer")
	settled := peerSays(failedPeer, true).(ClusterObserved)
	settling := settled
	settling.View.Certainty = cluster.Settling
	d.feed(d.healthy(), settling)
	d.expect(0, services.Undecided)
	d.feed(settled)
	d.expect(0, services.Announce)
}

const overBGP = `
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.254, asn: 65001}]}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: peer, site: a, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.10/32], order: [self, peer], check: {type: tcp, address: "self:80"}}]
`

func TestFirstSessionHasUntilTheSettleTimeout(t *testing.T) {
	d := startWith(t, overBGP, Options{})
	if state := d.Service("atm").State; state.Fitness != services.Ready {
		t.Errorf("at the start: %+v", state)
	}
	d.expect(d.node.SettleTimeout(), services.Hold)
	if state := d.Service("atm").State; state.Code != services.CodeNoRouter {
		t.Errorf("after the settle timeout: %+v", state)
	}
}

// With a wrong gossip key, the routers can still show that another node is active.
func TestLockedOutNodeLeavesARoutedServiceAlone(t *testing.T) {
	d := &driver{Engine: New(newModel(t, overBGP), Options{}, time.Unix(1e9, 0)), t: t}
	alone := viewWithPeer(cluster.Unknown, cluster.ServiceState{})
	alone.Problems = []cluster.Problem{{Code: cluster.ProblemWrongKey}}
	d.feed(d.healthy(), ClusterObserved{alone}, SessionsObserved{"10.1.0.254": {Established: true, IPv4: true}},
		ReceivedRoutesChanged{atmVIP: {{Router: "10.1.0.254", Node: "peer"}}})
	d.expect(time.Minute, services.Withdraw)
	d.feed(ReceivedRoutesChanged{atmVIP: {{Router: "10.1.0.254", Withdrawn: true}}})
	d.expect(0, services.Announce)
}

func TestDrainOfASingleNodeIsShownAndExpires(t *testing.T) {
	d := &driver{t: t, Engine: New(newModel(t, `
nodes: [{name: self, address: 10.1.0.1}]
checks: {web: {type: tcp, address: "self:80"}}
services:
  - {name: atm, vips: [10.255.0.10/32], via: [kernel], check: web}
  - {name: pos, vips: [10.255.0.20/32], via: [kernel], check: web}
`), Options{}, time.Unix(1e9, 0))}
	drain := cluster.Intent{Kind: "drain", Subject: "service:atm@self", Clock: 1, Until: d.node.Now.Add(time.Minute)}
	d.feed(d.healthy(), ClusterObserved{cluster.View{Intents: []cluster.Intent{drain}}})
	d.expect(59*time.Second, services.Withdraw)
	if plan := d.Service("pos").Plan; plan.Verdict != services.Announce {
		t.Errorf("the other service: %+v", plan)
	}
	if shown := d.Status(nil).Alone; len(shown.Intents) != 1 || !shown.Nodes[0].Synced {
		t.Errorf("status: %+v", shown)
	}
	d.expect(time.Second, services.Announce)
}

// The first announcer's term may arrive before or after the second one announces.
func TestSecondAnnouncerOfAColdStartKeepsItsRank(t *testing.T) {
	text := strings.Replace(overBGP, "order: [self, peer]", "order: [peer, self], announcers: 2, failback: {mode: never}", 1)
	d := &driver{Engine: New(newModel(t, text), Options{}, time.Unix(1e9, 0)), t: t}
	first := activePeer
	first.Term = 1
	first.Young = true
	d.feed(d.healthy(), peerSays(first, true), SessionsObserved{"10.1.0.254": {Established: true, IPv4: true}})
	if d.expect(time.Second, services.Announce); d.Service("atm").Plan.Rank != 1 {
		t.Errorf("%+v, want rank 1", d.Service("atm").Plan)
	}
	if term := d.Service("atm").State.Term; term != first.Term {
		t.Errorf("its term is %d, and the first announcer's %d", term, first.Term)
	}
}
