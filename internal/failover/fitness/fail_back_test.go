package fitness

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func inHoldDown(code services.Code) cluster.ServiceState {
	return cluster.ServiceState{Fitness: services.Trial, Code: code, Soon: true}
}

// evaluate runs an election between two updates, as the engine does.
func (f *fixture) evaluate(in Input) services.State {
	node := f.v.Node
	state := f.Update(&in)
	views := map[string]services.View{"self": {Alive: true, Services: map[string]services.State{f.v.Name: state}}}
	for peer := range node.LivePeers {
		views[peer.Name] = services.View{Alive: true, Services: map[string]services.State{f.v.Name: peer.Service(f.v.Name).State}}
	}
	electing := []services.Service{{Name: f.v.Name, Order: f.v.Model.Conf.Order, Announcers: 1}}
	in.Plan = services.Decide(services.Inputs{Self: "self", Nodes: node.Model.Nodes, Services: electing, Views: views}).Decisions[0]
	f.AwaitEarlierNode(&in.Plan)
	return f.Update(&in)
}

// newSpare returns a node whose hold-down has just ended. The later node far is active, and near is the main node.
func newSpare(t *testing.T, near cluster.ServiceState) *fixture {
	t.Helper()
	f := newFixture(t, "atm")
	f.v.Model.Rules.Delay = holdDown
	f.says("far", active(services.Ready))
	f.says("near", near)
	f.evaluate(Input{})
	f.advance(holdDown)
	return f
}

func TestSpareWaitsOnlyForANodeThatIsReturning(t *testing.T) {
	blocked := inHoldDown(services.CodeFailback)
	blocked.Blocked = true
	failed := cluster.ServiceState{Fitness: services.Out}
	for name, tt := range map[string]struct {
		near cluster.ServiceState
		want services.Fitness
	}{
		"in hold-down": {inHoldDown(services.CodeFailback), services.Trial},
		"starting":     {cluster.ServiceState{}, services.Trial},
		"damped":       {inHoldDown(services.CodeDamped), services.Ready},
		"blocked":      {blocked, services.Ready},
		"failed":       {failed, services.Ready},
	} {
		expect(t, name, newSpare(t, tt.near).evaluate(Input{}).Fitness, tt.want)
	}
}

func TestWaitForAnEarlierNodeEnds(t *testing.T) {
	for name, end := range map[string]func(*fixture){
		"at its limit":               func(f *fixture) { f.advance(time.Millisecond) },
		"on an operator's request":   func(f *fixture) { f.ApproveFailback() },
		"if the active node is weak": func(f *fixture) { f.says("far", active(services.Trial)) },
	} {
		f := newSpare(t, inHoldDown(services.CodeFailback))
		f.evaluate(Input{})
		f.advance(holdDown + timing.ReturnMargin - time.Millisecond)
		expect(t, name+", before", f.evaluate(Input{}).Fitness, services.Trial)
		end(f)
		expect(t, name, f.evaluate(Input{}).Fitness, services.Ready)
	}
}

func TestNodesThatAreDampedTogetherReturnInOrder(t *testing.T) {
	f := newSpare(t, inHoldDown(services.CodeDamped))
	for range 2 {
		f.tracker.Penalise(f.v.Now)
		f.tracker.Prolong(false) // The incident ends.
	}
	expect(t, "code while it is damped", f.evaluate(Input{}).Code, services.CodeDamped)
	f.advance(2 * time.Hour)
	expect(t, "code after its own damping", f.evaluate(Input{}).Code, services.CodeFailback)
}

func TestRestartIsGossipedUntilAFailure(t *testing.T) {
	f := newFixture(t, "atm")
	f.says("far", active(services.Ready))
	expect(t, "after the start", f.Update(&Input{}).Restarted, true)
	f.observe(services.HealthDown, services.CodeCheckDown)
	f.observe(services.HealthUp, services.CodeHealthy)
	expect(t, "after a failure", f.Update(&Input{}).Restarted, false)
}

func TestRepairedStandbyKeepsItsDNSClients(t *testing.T) {
	f := newFixture(t, "web")
	f.update(Input{})
	f.says("near", active(services.Ready))
	plan := services.Decision{Candidates: []services.Candidate{{Node: "near", Place: 1, Chosen: true}, {Node: "self"}}}
	f.update(Input{Blocked: true, Plan: plan})
	state := f.Update(&Input{Plan: plan})
	expect(t, "code after the repair", state.Code, services.CodeFailback)
	expect(t, "keeps its clients", state.KeepsClients, true)
}

func TestWaitFollowsTheConfiguredDelay(t *testing.T) {
	const delay = 5 * time.Minute
	f := newSpare(t, inHoldDown(services.CodeFailback))
	f.v.Model.Rules.Delay = delay
	f.evaluate(Input{})
	f.advance(delay + timing.ReturnMargin - time.Millisecond)
	expect(t, "before the limit", f.evaluate(Input{}).Fitness, services.Trial)
	f.advance(time.Millisecond)
	expect(t, "at the limit", f.evaluate(Input{}).Fitness, services.Ready)
}

func TestCircumstancesOfTheWait(t *testing.T) {
	mainNode := func(liveness cluster.Liveness, since time.Duration) func(*fixture) {
		return func(f *fixture) {
			f.says("near", cluster.ServiceState{Fitness: services.Out})
			f.v.Node.Peer("near").Liveness = liveness
			f.v.Node.Peer("near").Since = f.v.Now.Add(-since)
		}
	}
	for name, tt := range map[string]struct {
		change func(*fixture)
		want   services.Fitness
	}{
		"the main node restarts":       {mainNode(cluster.Left, timing.Restart-time.Millisecond), services.Trial},
		"it has stopped for longer":    {mainNode(cluster.Left, timing.Restart), services.Ready},
		"its proxy is still starting":  {mainNode(cluster.Alive, timing.Ready-time.Millisecond), services.Trial},
		"its proxy has not started":    {mainNode(cluster.Alive, timing.Ready), services.Ready},
		"it has just crashed":          {mainNode(cluster.Dead, 0), services.Ready},
		"fail-back is manual":          {func(f *fixture) { f.v.Model.Rules.Failback = services.FailbackManual }, services.Ready},
		"the active node is elsewhere": {func(f *fixture) { f.v.Model.Conf.Scope = "site" }, services.Ready},
	} {
		f := newSpare(t, inHoldDown(services.CodeFailback))
		tt.change(f)
		expect(t, name, f.evaluate(Input{}).Fitness, tt.want)
	}
}

func TestOnlyAFaultlessNodeHasOnlyRestarted(t *testing.T) {
	for name, tt := range map[string]struct {
		in   Input
		want bool
	}{
		"no fault":     {Input{}, true},
		"blocked":      {Input{Blocked: true}, false},
		"stepped down": {Input{SteppedDown: "lost"}, false},
	} {
		f := newFixture(t, "atm")
		f.says("far", active(services.Ready))
		f.Update(&tt.in)
		expect(t, name+", afterwards", f.Update(&Input{}).Restarted, tt.want)
		expect(t, name+", in a drill", f.Update(&Input{InDrill: true}).Restarted, false)
	}
}

func TestRepairStartsAHoldDownOnlyBeforeAFailback(t *testing.T) {
	for activePlace, want := range map[int]grade{0: ready(), 2: heldDown()} {
		f := newReady(t, "atm")
		plan := services.Decision{Candidates: []services.Candidate{{Node: "near", Place: activePlace, Chosen: true}, {Node: "self", Place: 1}}}
		f.update(Input{Blocked: true, Plan: plan})
		expect(t, "after the repair", f.update(Input{Plan: plan}), want)
	}
}
