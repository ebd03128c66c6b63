package fitness

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/export"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const (
	holdDown = time.Minute

	// DNS steers the clients of web, which is elected in each site. It does not list atm.
	testConfig = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: near, site: a, address: 10.1.0.1}, {name: self, site: a, address: 10.1.0.2}, {name: far, site: b, address: 10.2.0.1}]
services:
  - {name: atm, vips: [10.255.0.10/32], order: [near, self, far], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: web, scope: site, order: [near, self, far], check: {type: tcp, address: "self:443"}}
dns:
  listen: ["self:53"]
  zones:
    - zone: gslb.example
      nameservers: {ns1: [203.0.113.53]}
      names: [{name: www, services: [web], answers: [{address: 203.0.113.10, site: a}, {address: 198.51.100.10, site: b}]}]
`
)

// fixture is a service that has just become healthy on node self, whose peers are up.
type fixture struct {
	Rater

	v *view.Service
}

func newFixture(t *testing.T, service string) *fixture {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(testConfig), nil)
	if err != nil {
		t.Fatal(err)
	}
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Config: cfg, Self: cfg.Nodes[1], Nodes: cfg.DecisionNodes()}}
	node.Cluster.Certainty = cluster.Settled
	for _, n := range node.Model.Nodes {
		peer := cluster.NodeView{Name: n.Name, Site: n.Site, Liveness: cluster.Alive}
		node.Cluster.Nodes = append(node.Cluster.Nodes, peer)
	}
	conf, _ := cfg.Service(service)
	steering := dns.New(node)
	steering.Configure()
	v := &view.Service{Clock: node.Clock, Node: node, Name: service, Model: &model.Service{Conf: conf}}
	f := &fixture{Rater: NewRater(v, steering), v: v}
	f.tracker.Configure(services.Rules{Delay: holdDown, Damping: services.Damping{Penalty: 10, Suppress: 15, Reuse: 7, HalfLife: time.Hour}})
	f.observe(services.HealthUp, services.CodeHealthy)
	return f
}

// newReady returns a standby without a hold-down, beside an active peer.
func newReady(t *testing.T, service string) *fixture {
	t.Helper()
	f := newFixture(t, service)
	f.update(Input{})
	f.says("near", active(services.Ready))
	return f
}

func (f *fixture) observe(health services.Health, code services.Code) {
	f.tracker.Observe(health, services.Reason{Code: code}, f.v.Now)
}

func (f *fixture) advance(d time.Duration) {
	f.v.Clock = timing.At(f.v.Now.Add(d))
	f.v.Node.Clock = f.v.Clock
}

func (f *fixture) says(node string, state cluster.ServiceState) {
	f.v.Node.Peer(node).State = &cluster.State{Services: map[string]cluster.ServiceState{f.v.Name: state}}
}

type grade struct {
	Fitness services.Fitness
	Code    services.Code
}

func ready() grade                   { return grade{services.Ready, services.CodeHealthy} }
func heldDown() grade                { return trial(services.CodeFailback) }
func trial(code services.Code) grade { return grade{services.Trial, code} }
func stuck(code services.Code) grade { return grade{services.Stuck, code} }

func (f *fixture) update(in Input) grade {
	state := f.Update(&in)
	return grade{state.Fitness, state.Code}
}

func active(fitness services.Fitness) cluster.ServiceState {
	return cluster.ServiceState{Fitness: fitness, Announcing: true, Term: 1, Places: 1}
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestLimitsOfTheService(t *testing.T) {
	noRouter := services.Reason{Code: services.CodeNoRouter}
	overload := control.Condition{State: checks.Down}
	for name, tt := range map[string]struct {
		in   Input
		want grade
	}{
		"none":               {Input{}, ready()},
		"no router":          {Input{Export: export.Obstacles{NoRouter: noRouter}}, stuck(services.CodeNoRouter)},
		"stepped down":       {Input{SteppedDown: "lost"}, stuck(services.CodeSteppedDown)},
		"makes way":          {Input{SteppedDown: "lost", Yields: true}, grade{services.Out, services.CodeSteppedDown}},
		"refused":            {Input{Export: export.Obstacles{Refused: "filter", Overdue: true}}, stuck(services.CodeNotTaken)},
		"overdue":            {Input{Export: export.Obstacles{Overdue: true}}, stuck(services.CodeNotExported)},
		"cut off":            {Input{Network: evidence.Summary{CutOff: "lost"}}, stuck(services.CodeCutOff)},
		"cut off, commanded": {Input{Network: evidence.Summary{CutOff: "lost", MayTry: true}}, trial(services.CodeCutOff)},
		"cut off, in drill":  {Input{Network: evidence.Summary{CutOff: "lost"}, Victim: true}, ready()},
		"its group has left": {Input{GroupLeft: true}, trial(services.CodeColocated)},
		"demoted":            {Input{Demotion: services.Reason{Code: services.CodeLinkDown}}, trial(services.CodeLinkDown)},
		"overloaded standby": {Input{Overload: overload}, trial(services.CodeOverloaded)},
		"overloaded, active": {Input{Overload: overload, Announcing: true}, ready()},
	} {
		expect(t, name, newReady(t, "atm").update(tt.in), tt.want)
	}
}

func TestLimitsOfTheNode(t *testing.T) {
	f := newReady(t, "atm")
	node := f.v.Node
	node.Config().Cluster.Partition = "quorum"
	node.Peer("near").Liveness = cluster.Dead
	node.Peer("far").Liveness = cluster.Dead
	expect(t, "standby without quorum", f.update(Input{}), stuck(services.CodeNoQuorum))
	expect(t, "active without quorum", f.update(Input{Announcing: true}), ready())
	node.Stopping = true
	expect(t, "stopping", f.update(Input{Announcing: true}), grade{services.Drained, services.CodeStopping})
	node.Cluster.Rejection.Reason = "wrong key"
	expect(t, "rejected", f.update(Input{Announcing: true}), stuck(services.CodeRefused))
}

func TestOnlyALostRouterStartsAHoldDown(t *testing.T) {
	for hadRouter, want := range map[bool]grade{false: ready(), true: heldDown()} {
		f := newReady(t, "atm")
		state := f.Update(&Input{Export: export.Obstacles{NoRouter: services.Reason{Code: services.CodeNoRouter}, HadRouter: hadRouter}})
		expect(t, "connecting", state.Connecting, !hadRouter)
		expect(t, "with a router", f.update(Input{Export: export.Obstacles{HadRouter: true}}), want)
	}
}

func TestHoldDownEndsWithAWakeUp(t *testing.T) {
	f := newFixture(t, "atm")
	f.says("far", active(services.Ready))
	expect(t, "at first", f.update(Input{}), heldDown())
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(holdDown))
	f.advance(holdDown)
	expect(t, "then", f.update(Input{}), ready())
}

func TestHoldDownAppliesOnlyBesideAnActiveNode(t *testing.T) {
	type peer = cluster.ServiceState
	for name, tt := range map[string]struct {
		change func(*fixture, *peer)
		want   grade
	}{
		"drained":      {func(_ *fixture, p *peer) { p.Fitness = services.Drained }, heldDown()},
		"stuck":        {func(_ *fixture, p *peer) { p.Fitness = services.Stuck }, ready()},
		"withdrawing":  {func(_ *fixture, p *peer) { p.Announcing = false }, ready()},
		"not exported": {func(_ *fixture, p *peer) { p.Places = 0 }, ready()},
		"route in transit": {func(_ *fixture, p *peer) {
			p.Places = 0
			p.Sent = true
		}, heldDown()},
		"in another election": {func(f *fixture, _ *peer) { f.v.Model.Conf.Scope = "site" }, ready()},
		"both just started": {func(f *fixture, p *peer) {
			f.v.Node.Started = f.v.Now
			p.Young = true
		}, ready()},
		"only the peer did":  {func(_ *fixture, p *peer) { p.Young = true }, heldDown()},
		"only this node did": {func(f *fixture, _ *peer) { f.v.Node.Started = f.v.Now }, heldDown()},
		"this node is settling": {func(f *fixture, p *peer) {
			f.v.Node.Cluster.Certainty = cluster.Settling
			*p = peer{}
		}, heldDown()},
	} {
		f := newFixture(t, "atm")
		state := active(services.Ready)
		tt.change(f, &state)
		f.says("far", state)
		expect(t, name, f.update(Input{}), tt.want)
	}
}

func TestSiteWithDNSClientsKeepsAnotherInHoldDown(t *testing.T) {
	f := newFixture(t, "web")
	state := active(services.Ready)
	state.Young = true
	f.says("far", state)
	f.update(Input{})
	f.EndHoldDownIfBest(&services.Decision{Verdict: services.Announce})
	expect(t, "fitness", f.update(Input{}), heldDown())
}

func TestOnlyTheBestAnnouncerEndsItsHoldDown(t *testing.T) {
	const announce = services.Announce
	for name, tt := range map[string]struct {
		plan      services.Decision
		certainty cluster.Certainty
		want      grade
	}{
		"best":        {services.Decision{Verdict: announce}, cluster.Settled, ready()},
		"settling":    {services.Decision{Verdict: announce}, cluster.Settling, heldDown()},
		"second":      {services.Decision{Verdict: announce, Rank: 1}, cluster.Settled, heldDown()},
		"not elected": {services.Decision{Verdict: services.Hold}, cluster.Settled, heldDown()},
		"kept":        {services.Decision{Verdict: announce, Degraded: true}, cluster.Settled, heldDown()},
		"draining":    {services.Decision{Verdict: announce, Draining: true}, cluster.Settled, heldDown()},
		"in a shift": {
			services.Decision{Verdict: announce, Shift: &services.TrafficShift{From: "near", Percent: 10}}, cluster.Settled, heldDown(),
		},
	} {
		f := newFixture(t, "atm")
		f.says("near", active(services.Ready))
		f.v.Node.Cluster.Certainty = tt.certainty
		f.update(Input{})
		f.EndHoldDownIfBest(&tt.plan)
		expect(t, name+": recheck", f.v.TakeRecheck(), tt.want == ready())
		expect(t, name, f.update(Input{}), tt.want)
	}
}

func TestSkippedHoldDownResumesWhenAnEarlierActiveNodeAppears(t *testing.T) {
	best := &services.Decision{Verdict: services.Announce}
	for name, tt := range map[string]struct {
		in   Input
		peer services.Fitness
		want grade
	}{
		"earlier":                 {Input{Announcing: true, Term: 2}, services.Trial, heldDown()},
		"same term":               {Input{Announcing: true, Term: 1}, services.Ready, ready()},
		"drained":                 {Input{Announcing: true, Term: 2}, services.Drained, ready()},
		"taken over from":         {Input{Announcing: true, Term: 2, TookOverFrom: "near"}, services.Ready, ready()},
		"in a shift":              {Input{Announcing: true, Term: 2, Shifting: true}, services.Ready, ready()},
		"this node has withdrawn": {Input{Term: 2}, services.Ready, ready()},
	} {
		f := newFixture(t, "atm")
		f.EndHoldDownIfBest(best)
		f.says("near", active(tt.peer))
		expect(t, name, f.update(tt.in), tt.want)
		f.EndHoldDownIfBest(best)
		expect(t, name+": after another election", f.update(tt.in), tt.want)
	}
}

func TestHoldDownFollowsACutOff(t *testing.T) {
	for name, tt := range map[string]struct {
		lasts              time.Duration
		coldStart, inDrill bool
		want               grade
	}{
		"long":            {time.Second, false, false, heldDown()},
		"brief":           {time.Second - 1, false, false, ready()},
		"at a cold start": {time.Second, true, false, ready()},
		"in a drill":      {time.Second, false, true, ready()},
	} {
		f := newReady(t, "atm")
		in := Input{Network: evidence.Summary{CutOff: "lost", Propagation: time.Second}}
		f.update(in)
		expect(t, name+": cut off", f.CutOff(), true)
		f.advance(tt.lasts)
		in.Network.CutOff = ""
		in.Network.ColdStarting = tt.coldStart
		in.InDrill = tt.inDrill
		expect(t, name, f.update(in), tt.want)
		expect(t, name+": cut off afterwards", f.CutOff(), false)
	}
}

func TestFlappingLinkIsDamped(t *testing.T) {
	f := newReady(t, "atm")
	demoted := Input{Demotion: services.Reason{Code: services.CodeLinkDown}}
	f.update(demoted)
	f.update(demoted)
	expect(t, "after one failure", f.update(Input{}), heldDown())
	f.update(demoted)
	expect(t, "after two", f.update(Input{}), trial(services.CodeDamped))
}

func TestEndOfAnImpairmentStartsAHoldDown(t *testing.T) {
	overdue := Input{Export: export.Obstacles{Overdue: true}}
	for name, tt := range map[string]struct {
		after Input
		want  grade
	}{
		"another node was elected": {Input{}, heldDown()},
		"it is still elected":      {Input{Plan: services.Decision{Verdict: services.Announce}}, ready()},
		"an operator asks":         {Input{Export: export.Obstacles{RetryAsked: true}}, ready()},
	} {
		f := newReady(t, "atm")
		f.update(overdue)
		f.advance(2 * holdDown)
		expect(t, name, f.update(tt.after), tt.want)
	}
}

func TestEndOfADegradationStartsAHoldDown(t *testing.T) {
	f := newReady(t, "atm")
	f.tracker.Observe(services.HealthLimited, services.Reason{Code: services.CodeDegraded}, f.v.Now)
	expect(t, "degraded", f.update(Input{}), trial(services.CodeDegraded))
	f.tracker.Observe(services.HealthUp, services.Reason{Code: services.CodeHealthy}, f.v.Now)
	expect(t, "recovered", f.update(Input{}), heldDown())
}

func TestRecoveryOfTheGroupStartsAStaggeredHoldDown(t *testing.T) {
	f := newReady(t, "atm")
	f.update(Input{GroupLeft: true})
	expect(t, "fitness", f.update(Input{}), heldDown())
	expect(t, "wake-up of the second node", f.v.Deadline(), f.v.Now.Add(holdDown+timing.HoldDownStagger))
}

func TestHoldDownAfterOverloadCountsAsOverloadForDNS(t *testing.T) {
	for service, want := range map[string]grade{"web": trial(services.CodeOverloaded), "atm": heldDown()} {
		f := newReady(t, service)
		f.update(Input{Overload: control.Condition{State: checks.Down}})
		f.StartHoldDown(OverloadEnded)
		expect(t, service, f.update(Input{}), want)
		f.advance(2 * holdDown)
		expect(t, service+" afterwards", f.update(Input{}), ready())
	}
}

func TestFailingReloadDrainsUntilTheRouteIsWithdrawn(t *testing.T) {
	f := newReady(t, "atm")
	f.ExpectFailure("refused")
	want := services.State{
		Fitness: services.Drained, Code: services.CodeCheckDown, Evidence: "fails with the new configuration: refused",
	}
	expect(t, "still healthy", f.Update(&Input{}), want)
	f.observe(services.HealthDown, services.CodeCheckDown)
	expect(t, "down and announcing", f.Update(&Input{Announcing: true}), want)
	expect(t, "under way", f.ExpectsFailure(), true)
	expect(t, "withdrawn", f.update(Input{}), grade{services.Out, services.CodeCheckDown})
	expect(t, "under way afterwards", f.ExpectsFailure(), false)
}

func TestFailingReloadEnds(t *testing.T) {
	for name, end := range map[string]func(*fixture){
		"at its deadline":    func(f *fixture) { f.advance(f.v.Deadline().Sub(f.v.Now)) },
		"at the next reload": func(f *fixture) { f.v.Node.Model.Digest = "new" },
	} {
		f := newReady(t, "atm")
		f.v.Node.Config().Cluster.ConvergenceTime = 90 * time.Second
		f.ExpectFailure("refused")
		f.update(Input{})
		conf := f.v.Node.Config().Cluster
		expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(conf.HandoverTimeout+conf.ConvergenceTime))
		end(f)
		expect(t, name, f.update(Input{}), ready())
	}
}

func TestUndecidedHoldDownIsPublished(t *testing.T) {
	f := newFixture(t, "atm")
	f.says("near", active(services.Ready))
	f.v.Node.Started = f.v.Now
	f.v.Node.Cluster.Certainty = cluster.Settling
	f.v.Node.Config().Cluster.SettleTimeout = time.Second
	expect(t, "while settling", f.Update(&Input{}).Settling, true)
	f.v.Node.Cluster.Certainty = cluster.Settled
	expect(t, "once settled", f.Update(&Input{}).Settling, false)
}

func TestHoldDownNamesItsReasonUntilItEnds(t *testing.T) {
	f := newReady(t, "atm")
	namesPause := func() bool { return strings.Contains(f.Update(&Input{}).Evidence, "because its daemon was paused") }
	f.StartHoldDown(DaemonPaused)
	expect(t, "during the hold-down", namesPause(), true)
	f.observe(services.HealthDown, services.CodeHealthy)
	f.update(Input{})
	f.observe(services.HealthUp, services.CodeHealthy)
	expect(t, "in the next one, after a failure", namesPause(), false)
}
