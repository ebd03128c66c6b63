package retention

import (
	"slices"
	"testing"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// changes evaluates the service, and returns the chains if they have changed.
func (f *fixture) changes() Chains {
	f.adjust(announce.Withdraw)
	chains, _, _ := f.forwarding.TakeEffects()
	return chains
}

func TestChainHasActiveAndRetainingPeersByName(t *testing.T) {
	f := newFixture(nil)
	expect(t, "first chain", f.changes(), Chains{"atm": nil})
	f.says("z", cluster.ChainActive)
	f.says("a", cluster.ChainLeaving)
	f.says("b", cluster.ChainRetaining)
	expect(t, "with members", f.changes(), Chains{"atm": {"b", "z"}})
	expect(t, "unchanged", f.changes(), nil)
	f.count(3)
	connections, chain := f.Status()
	expect(t, "status", []any{connections, chain}, []any{3, []string{"b", "z"}})
}

func TestStoredChainAppliesUntilThePeersSayOtherwise(t *testing.T) {
	f := newFixture(Chains{"atm": {"a", "b", "z"}})
	f.v.Node.Cluster.Certainty = cluster.Settling
	expect(t, "settling", f.changes(), nil)
	f.v.Node.Cluster.Certainty = cluster.Settled
	f.says("a", cluster.ChainStarting)
	f.says("b", cluster.ChainStandby)
	expect(t, "settled", f.changes(), Chains{"atm": {"a", "z"}})
	f.v.Node.Cluster.Certainty = cluster.Settling
	f.says("a", cluster.ChainStandby)
	expect(t, "settling again", f.changes(), Chains{"atm": {"z"}})
}

func TestDeadPeerStaysInTheChainUntilTheLimit(t *testing.T) {
	f := newFixture(nil)
	f.says("a", cluster.ChainActive)
	f.says("b", cluster.ChainRetaining)
	f.changes()
	f.advance(limit)
	expect(t, "both are up", f.changes(), nil)
	f.configure()
	f.v.Node.Peer("a").Liveness = cluster.Dead
	f.v.Node.Peer("b").Liveness = cluster.Dead
	expect(t, "the limit of b runs from its withdrawal", f.changes(), Chains{"atm": {"a"}})
	f.advance(limit)
	expect(t, "that of a from its death", f.changes(), Chains{"atm": nil})
}

func TestPausedMembersAreAwaitedOnceForAllServices(t *testing.T) {
	f := newFixture(nil)
	web := *f.v
	web.Name = "web"
	f.forwarding.Configure(slices.Values([]*view.Service{f.v, &web}))
	for _, node := range []string{"a", "b", "z"} {
		f.says(node, cluster.ChainActive)
		f.v.Node.Peer(node).State.Services["web"] = f.v.PeerState(node)
	}
	f.changes()
	f.in.Paused = func(peer *cluster.NodeView) bool { return peer.Name != "b" }
	for _, name := range []string{"atm", "web"} {
		f.forwarding.Service(name).Adjust(model.RouteAction{}, f.in)
		_, awaited, _ := f.forwarding.TakeEffects()
		expect(t, "awaited after "+name, awaited, []string{"a", "z"})
	}
}

func TestRestEndsWhenAConnectionMayNeedTheTunnel(t *testing.T) {
	f := newFixture(nil)
	rests := func(when string, action announce.Action, want bool) {
		t.Helper()
		f.adjust(action)
		expect(t, when, f.forwarding.IsAtRest(), want)
	}
	f.in.Plan.Verdict = services.Withdraw
	f.in.Bound = false
	f.says("a", cluster.ChainActive)
	rests("starting", announce.Withdraw, false)
	rests("a standby", announce.Withdraw, true)
	f.says("b", cluster.ChainRetaining)
	rests("a peer retains", announce.Withdraw, false)
	f.says("b", cluster.ChainStandby)
	f.v.Node.Peer("a").Liveness = cluster.Dead
	rests("the active node is silent", announce.Withdraw, false)
	f.v.Node.Peer("a").Liveness = cluster.Alive
	f.in.Plan.Verdict = services.Announce
	rests("elected", announce.Announce, false)
	f.in.Bound = true
	rests("one of two active nodes", announce.Announce, false)
	f.says("a", cluster.ChainStandby)
	rests("the only active node", announce.Announce, true)
	f.in.Plan.Verdict = services.Withdraw
	rests("retaining", announce.Withdraw, false)
}

func TestConfigure(t *testing.T) {
	f := newFixture(nil)
	effects := func() Chains {
		f.configure()
		chains, _, _ := f.forwarding.TakeEffects()
		return chains
	}
	expect(t, "before the peers are known", effects(), nil)
	f.changes()
	before := f.Retainer
	expect(t, "a reload installs the chains again", effects(), Chains{"atm": nil})
	expect(t, "and keeps the service", f.Retainer == before, true)
	f.v.Model.TunnelPeers = nil
	expect(t, "switched off", effects(), Chains{})
	expect(t, "still off", effects(), nil)
}

func TestAddedServiceStartsFromTheLastObservation(t *testing.T) {
	f := newFixture(nil)
	f.count(3)
	plain := *f.v
	web := *f.v
	plain.Model = &model.Service{Conf: f.v.Model.Conf}
	web.Name = "web"
	f.forwarding.Configure(slices.Values([]*view.Service{&plain, &web}))
	connections, _ := f.forwarding.Service("web").Status()
	expect(t, "connections", connections, 3)
}

func TestObservationAffectsAServiceOnlyIfItMatters(t *testing.T) {
	f := newFixture(nil)
	atm := []string{"atm"}
	f.adjust(announce.Announce)
	expect(t, "first count", f.count(1), atm)
	expect(t, "new count of an active node", f.count(2), nil)
	expect(t, "new rules", f.count(2, "a"), atm)
	f.adjust(announce.Withdraw)
	expect(t, "same count of a retaining node", f.count(2, "a"), nil)
	expect(t, "new count of a retaining node", f.count(1, "a"), atm)
}

func TestForwardingIsNeededForOwnConnections(t *testing.T) {
	expect(t, "with", newRetaining(1).forwarding.Needed(), true)
	expect(t, "without", newRetaining(0).forwarding.Needed(), false)
}

func TestForwardingIsNeededAsTheNextHopOfAStoppedNode(t *testing.T) {
	for name, tt := range map[string]struct {
		liveness      cluster.Liveness
		role          cluster.ChainRole
		answering, to []string
		want          bool
	}{
		"next hop":             {cluster.Left, cluster.ChainRetaining, []string{"b"}, []string{"a", "self", "z"}, true},
		"its daemon runs":      {cluster.Alive, cluster.ChainRetaining, []string{"b"}, []string{"self"}, false},
		"its host is down":     {cluster.Dead, cluster.ChainRetaining, nil, []string{"self"}, false},
		"it is no member":      {cluster.Left, cluster.ChainLeaving, []string{"b"}, []string{"self"}, false},
		"another node follows": {cluster.Left, cluster.ChainRetaining, []string{"b"}, []string{"z"}, false},
		"it ends the chain":    {cluster.Left, cluster.ChainRetaining, []string{"b"}, []string{"a"}, false},
	} {
		f := newRetaining(0)
		f.says("b", tt.role, tt.to...)
		f.v.Node.Peer("b").Liveness = tt.liveness
		f.forwarding.Observe(Observation{Answering: tt.answering}, f.v.Now)
		f.adjust(announce.Withdraw)
		expect(t, name, f.forwarding.Needed(), tt.want)
	}
}

// newElected returns a node that is elected while node a is active, and that has no rules yet.
func newElected() *fixture {
	f := newFixture(nil)
	f.in.Plan = &services.Decision{Verdict: services.Announce, Candidates: []services.Candidate{
		{Node: "self", Alive: true, Fitness: services.Ready}, {Node: "a", Alive: true, Fitness: services.Drained}, {Node: "b"},
	}}
	f.says("a", cluster.ChainActive)
	return f
}

func TestFirstRouteWaitsForMutualForwarding(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*fixture)
		waits  bool
	}{
		"no rules":                {func(*fixture) {}, true},
		"only this node's":        {func(f *fixture) { f.count(0, "a") }, true},
		"only the peer's":         {func(f *fixture) { f.says("a", cluster.ChainActive, "self") }, true},
		"both":                    {func(f *fixture) { f.count(0, "a"); f.says("a", cluster.ChainActive, "self") }, false},
		"no node is active":       {func(f *fixture) { f.says("a", cluster.ChainRetaining) }, false},
		"the active node is dead": {func(f *fixture) { f.in.Plan.Candidates[1].Alive = false }, false},
		"it has failed":           {func(f *fixture) { f.in.Plan.Candidates[1].Fitness = services.Stuck }, false},
		"already announced":       {func(f *fixture) { f.in.Announced = true }, false},
		"a previous run's route":  {func(f *fixture) { f.in.HasRoute = true }, false},
		"a backup route":          {func(f *fixture) { f.in.Plan.Verdict = services.Hold }, false},
	} {
		f := newElected()
		want := model.RouteAction{Action: announce.Announce}
		if tt.change(f); tt.waits {
			want = model.RouteAction{Action: announce.Withdraw, Prebind: true, Retain: true}
		}
		expect(t, name, f.adjust(announce.Announce), want)
	}
}

func TestWaitForTheChainIsBounded(t *testing.T) {
	for exportTimeout, wait := range map[time.Duration]time.Duration{time.Minute: timing.ChainJoin, time.Second: time.Second / 4} {
		f := newElected()
		f.in.ExportTimeout = exportTimeout
		f.adjust(announce.Announce)
		f.v.TakeRecheck()
		expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(wait))
		f.advance(wait)
		expect(t, "route", f.adjust(announce.Announce), model.RouteAction{Action: announce.Announce})
	}
}
