package failover

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/override"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

func TestStartIsCompleteWhenEveryServiceIsDecided(t *testing.T) {
	r := coldRig(t, threeNodes(atm("self, peer"), pos("self, peer")), Options{})
	r.send(r.checksAre("web", checks.Up), session(true))
	r.equal("complete with one service", r.Step(r.node.Now).Complete, false)
	r.equal("phase", r.Status(nil).Phase, "starting")
	r.step(r.node.Now, r.checksAre("app", checks.Up))
	r.wantJournal("daemon", "INFO self ready: it has started, and knows which services to announce")
	r.equal("phase", r.Status(nil).Phase, "running")
	r.equal("complete after a reload", r.Step(r.node.Now, Reloaded{r.node.Model}).Complete, true)
}

func TestNodeBecomesReadyWithoutCheckResults(t *testing.T) {
	r := coldRig(t, withCluster("witness_hold: 1s", threeNodes(atm("self, peer"))), Options{})
	r.wait(timing.Ready - time.Second)
	r.equal("short of announcers while it starts", r.Service("atm").Short, time.Time{})
	ready := r.node.Started.Add(timing.Ready)
	effects := r.Step(ready)
	r.equal("ready, complete", []bool{effects.BecameReady, effects.Complete}, []bool{true, false})
	r.equal("detail", effects.Journal[0].Event.Detail, "some health checks have no result yet")
	r.step(effects.NextWake)
	r.equal("short of announcers", r.Service("atm").Short, ready.Add(timing.FollowUp))
}

func TestEventsThatStartAnElection(t *testing.T) {
	peer := func(change func(*cluster.NodeView)) func(*rig) Event {
		return func(r *rig) Event { return r.changes("peer", change) }
	}
	just := func(e Event) func(*rig) Event { return func(*rig) Event { return e } }
	foreign := netip.MustParsePrefix("192.0.2.1/32")
	for name, tt := range map[string]struct {
		event func(*rig) Event
		want  bool
	}{
		"check result":             {func(r *rig) Event { return r.checksAre("web", checks.Down) }, true},
		"read-back":                {just(ExportsChanged{atmVIP: {Service: "atm"}}), true},
		"received route":           {just(ReceivedRoutesChanged{atmVIP: nil}), true},
		"routing daemon fault":     {just(RoutingDaemonsObserved{{IPv4: true, Reason: "not running"}}), true},
		"path probe":               {just(probesLost()), true},
		"probe of a peer":          {just(ProbesChanged{{Kind: pathprobe.ToNode, Node: "peer"}: {Lost: true}}), true},
		"clients, not watched":     {just(ClientsObserved{atmVIP: {}}), false},
		"pause":                    {just(Stalled{time.Minute}), true},
		"stop":                     {just(StopRequested{}), true},
		"override":                 {func(r *rig) Event { return r.command(cluster.Intent{Kind: override.Freeze, Subject: "cluster"}) }, true},
		"peer's state":             {func(r *rig) Event { return r.says("peer", "atm", failedPeer) }, true},
		"peer has restarted":       {peer(func(n *cluster.NodeView) { n.Since = time.Unix(1e9, 0) }), true},
		"peer has no state":        {peer(func(n *cluster.NodeView) { n.State = nil }), true},
		"peer has lost its probes": {peer(func(n *cluster.NodeView) { n.State.Capabilities = nil }), true},
		"peer has found an IGP":    {peer(func(n *cluster.NodeView) { n.State.InterSiteIGP = true }), true},
		"own gossip":               {func(r *rig) Event { return r.says("self", "atm", failedPeer) }, false},
		"peer's unknown service":   {func(r *rig) Event { return r.says("peer", "new", failedPeer) }, false},
		"same sessions":            {just(session(true)), false},
		"no daemon fault":          {just(RoutingDaemonsObserved{}), false},
		"route of another VIP":     {just(ReceivedRoutesChanged{foreign: nil}), false},
		"probe of another VIP":     {just(ProbesChanged{{VIP: foreign}: {Lost: true}}), false},
		"clients of another VIP":   {just(ClientsObserved{foreign: {}}), false},
		"sample without a shift":   {just(ProbesChanged{{Kind: pathprobe.Sampled, VIP: atmVIP}: {}}), false},
		"untrusted identity": {func(r *rig) Event {
			r.gossip.Problems = []cluster.Problem{{Code: cluster.ProblemIdentity, Node: "self"}}
			return ClusterObserved{r.gossip}
		}, true},
	} {
		r := standbyRig(t)
		r.equal(name, r.Step(r.node.Now, tt.event(r)).Elected, tt.want)
	}
}

func TestLivenessChangesAreJournalledOnce(t *testing.T) {
	r := activeRig(t)
	for _, liveness := range []cluster.Liveness{cluster.Dead, cluster.Dead, cluster.Alive, cluster.Left} {
		r.send(r.becomes("far", liveness))
	}
	r.wantJournal("node", "WARN far dead: stopped responding", "INFO far alive:", "INFO far left: left gracefully")
}

func TestVerdictIsJournalled(t *testing.T) {
	r := standbyRig(t)
	r.send(r.says("peer", "atm", failedPeer))
	r.wantJournal("service", "INFO atm announce: "+r.Service("atm").Plan.Reason.Evidence)
}

func TestRouteOfALostPeerCountsForTheWitnessHold(t *testing.T) {
	r := standbyRig(t)
	r.send(ReceivedRoutesChanged{atmVIP: {{Router: "10.1.0.254", Node: "peer"}}})
	r.send(r.becomes("peer", cluster.Dead), r.becomes("far", cluster.Left))
	r.equal("lost", []bool{r.Inputs().Views["peer"].Lost, r.Inputs().Views["far"].Lost}, []bool{true, false})
	r.equal("announcing at first", r.published("atm").Announcing, false)
	r.wait(r.node.Config().Cluster.WitnessHold)
	r.equal("later", r.published("atm").Announcing, true)
}

func TestPeerOutsideTheOrderCountsWhileItAnnounces(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer"), pos("self, peer")), Options{})
	r.equal("idle", len(r.Inputs().Views["far"].Services), 0)
	r.send(r.says("far", "pos", activeIn(1)))
	views := r.Inputs().Views
	r.equal("announcing", []any{len(views["far"].Services), views["far"].Services["pos"].Exported}, []any{1, true})
}

func TestOverloadEndsWithAHoldDownForStandbysOnly(t *testing.T) {
	r := restingRig(t, threeNodes(atm("peer, self"), pos("self, peer"), "overload: load"), Options{})
	r.send(r.says("peer", "atm", activeIn(1)), r.says("peer", "pos", activeIn(9)))
	r.wait(time.Hour)
	r.send(r.checksAre(r.node.Model.Overload, checks.Down))
	r.wantCode("atm", services.CodeOverloaded)
	r.wantCode("pos", services.CodeHealthy)
	r.send(r.checksAre(r.node.Model.Overload, checks.Up))
	r.wantCode("atm", services.CodeFailback)
	r.wantCode("pos", services.CodeHealthy)
}

func TestLateFirstSessionStartsAHoldDown(t *testing.T) {
	r := coldRig(t, threeNodes(atm("self, peer")), Options{})
	r.send(r.checksAre("", checks.Up), r.says("peer", "atm", activeIn(1)))
	r.wait(time.Hour)
	r.wantCode("atm", services.CodeNoRouter)
	r.send(session(true))
	r.wantCode("atm", services.CodeFailback)
}

func TestRecoveryOfALinkOrGroupStartsAHoldDown(t *testing.T) {
	link := strings.Replace(threeNodes(atm("peer, self")), "10.1.0.1}", "10.1.0.1, links: [{name: up, check: load, effect: standby}]}", 1)
	group := threeNodes(atm("peer, self"), "groups: [{name: payments, services: [atm], check: load, effect: standby}]")
	for _, text := range []string{link, group} {
		r := restingRig(t, text, Options{})
		r.send(r.says("peer", "atm", activeIn(1)))
		for _, state := range []checks.State{checks.Down, checks.Up} {
			r.send(r.checksAre("load", state), r.checksAre("link", state))
			r.equal("fitness", r.published("atm").Fitness, services.Trial)
		}
		r.wantCode("atm", services.CodeFailback)
	}
}

func TestHoldDownEndsEarly(t *testing.T) {
	for name, event := range map[string]func(*rig) Event{
		"on fail-back":          func(r *rig) Event { return r.command(cluster.Intent{Kind: override.Failback, Subject: "cluster"}) },
		"as the best announcer": func(r *rig) Event { return r.says("peer", "atm", failedPeer) },
	} {
		t.Run(name, func(t *testing.T) {
			r := standbyRig(t)
			r.send(Stalled{time.Minute})
			r.wantCode("atm", services.CodeFailback)
			r.send(event(r))
			r.wantCode("atm", services.CodeHealthy)
			r.send(r.says("peer", "atm", activeIn(5)))
			r.wait(time.Hour)
			r.send(Stalled{time.Minute})
			r.wantCode("atm", services.CodeFailback)
		})
	}
}

func TestCommandRetriesARefusedRoute(t *testing.T) {
	for _, command := range []cluster.Intent{
		{Kind: override.Failback, Subject: "cluster"}, {Kind: override.Pin, Subject: "service:atm", Arg: "self"},
	} {
		r := coldRig(t, threeNodes(atm("self, peer")), Options{})
		r.routers = announce.Refused
		r.send(r.checksAre("", checks.Up), session(true))
		r.send(r.says("peer", "atm", activeIn(2)))
		r.wait(3 * time.Second)
		r.wantRoute("atm", noRoute)
		r.equal("refused", r.published("atm").Refused, true)
		r.routers = announce.Present
		r.send(r.command(command))
		r.wantRoute("atm", bestRoute)
		r.equal("refused after "+command.Kind, r.published("atm").Refused, false)
	}
}

func TestElectedNodeThatDoesNotExportIsOverdue(t *testing.T) {
	r := coldRig(t, threeNodes(atm("self, peer")), Options{})
	r.routers = announce.Pending
	r.send(r.checksAre("", checks.Up), session(true))
	r.wait(r.node.Config().Cluster.HandoverTimeout)
	r.wantCode("atm", services.CodeNotExported)
}

func TestOpenPathsAreStoredUntilForgotten(t *testing.T) {
	r := standbyRig(t)
	open := []cluster.ProbedSites{{Sites: [2]string{"a", "a"}}}
	r.equal("published", r.node.Published.ProbedSites, open)
	forgotten := r.Step(r.node.Now, probesLost(), r.command(cluster.Intent{Kind: override.ForgetPaths, Subject: "cluster"})).OpenPaths
	if forgotten == nil || len(forgotten) > 0 {
		t.Errorf("stored %#v, want an empty list", forgotten)
	}
	r.send()
	r.wait(time.Minute)
	r.wantRoute("atm", noRoute)
}

func TestLoadCountsOnlyServicesOfOtherMainNodes(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer"), pos("peer, self")), Options{})
	r.send(r.says("peer", "pos", activeIn(9)))
	r.wait(time.Minute)
	r.equal("its main service", r.node.Published.Load, 0)
	r.send(r.says("peer", "pos", failedPeer))
	r.equal("and another", r.node.Published.Load, 1)
}

func TestFailbackWaitsOnlyBrieflyForAnEarlierNode(t *testing.T) {
	r := coldRig(t, threeNodes(atm("peer, self, far")), Options{})
	r.send(r.says("far", "atm", activeIn(1)), r.says("peer", "atm", peerState(services.Trial, services.CodeFailback)))
	r.wait(time.Hour)
	r.send(r.checksAre("", checks.Up), session(true))
	r.wait(10 * time.Second)
	r.send(r.command(cluster.Intent{Kind: override.Failback, Subject: "cluster"}))
	r.wait(timing.Rejoin - margin)
	r.wantRoute("atm", noRoute)
	r.wait(margin)
	r.wantRoute("atm", bestRoute)
}

func TestServiceReturnsWhenTheSlowStartOfItsServerEnds(t *testing.T) {
	const service = `  - {name: atm, vips: [10.255.0.10/32], order: [self], check: {type: tcp}, all_down: withdraw,
      servers: {addresses: ["10.9.0.1:80"], slow_start: 10s}}`
	r := restingRig(t, threeNodes(service), Options{})
	r.send(r.checksAre("", checks.Down))
	r.send(r.checksAre("", checks.Up))
	r.wait(10*time.Second - margin)
	r.wantRoute("atm", noRoute)
	r.wait(margin)
	r.wantRoute("atm", bestRoute)
}
