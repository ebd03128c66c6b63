package readiness

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const (
	accepts  = cluster.StandbyAccepts
	drops    = cluster.StandbyDrops
	untested = Pending
)

func servicePort(number uint16) cluster.ServicePort {
	return cluster.ServicePort{VIP: netip.MustParsePrefix("10.255.0.10/32"), Port: number}
}

// fixture is the standby self, which tests port 80.
type fixture struct {
	Assessor

	v *view.Service
}

func newFixture(peers ...cluster.ServiceState) *fixture {
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Self: config.Node{Name: "self"}}}
	for i, state := range peers {
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{
			Name: string(rune('a' + i)), Liveness: cluster.Alive,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
		})
	}
	f := &fixture{v: &view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: &model.Service{Conf: new(config.Service)}}}
	f.Configure([]cluster.ServicePort{servicePort(80)})
	return f
}

func (f *fixture) advance(d time.Duration) { f.v.Clock = timing.At(f.v.Now.Add(d)) }

// finds takes the result of a standby probe, and reports whether the node is blocked.
func (f *fixture) finds(finding cluster.StandbyFinding) bool {
	f.Observe(Findings{servicePort(80): finding}, f.v.Now)
	return f.Judge(f.v, Input{})
}

func standby(finding cluster.StandbyFinding) cluster.ServiceState {
	readiness := &cluster.Readiness{Ports: []cluster.PortTest{{Finding: finding}}}
	return cluster.ServiceState{Fitness: services.Ready, Readiness: readiness}
}

// active returns an active node, whose clients fail at some ports.
func active(finding cluster.StandbyFinding, failing ...uint16) cluster.ServiceState {
	state := standby(finding)
	state.Announcing = true
	state.Places = 1
	for _, number := range failing {
		state.Clients = append(state.Clients, cluster.ClientEvidence{VIP: servicePort(number).VIP, Port: number, Verdict: cluster.ClientsFailing})
	}
	return state
}

func steppedDown(finding cluster.StandbyFinding) cluster.ServiceState {
	state := standby(finding)
	state.Fitness = services.Stuck
	state.Code = services.CodeSteppedDown
	return state
}

func TestStandbyThatSharesAFaultIsBlockedAtOnce(t *testing.T) {
	type peers = []cluster.ServiceState
	failed := standby(accepts)
	failed.Fitness = services.Out
	for name, tt := range map[string]struct {
		peers peers
		want  bool
	}{
		"clients fail at the active node":     {peers{active(drops, 80), standby(accepts)}, true},
		"the other standby is untested":       {peers{active(drops, 80), standby(untested)}, true},
		"one of two other standbys is left":   {peers{active(drops, 80), standby(accepts), standby(drops)}, true},
		"no other standby is left":            {peers{active(drops, 80), standby(drops)}, false},
		"the other standby has failed":        {peers{active(drops, 80), failed}, false},
		"clients fail at another port":        {peers{active(untested, 443), standby(accepts)}, false},
		"a node has stepped down for it":      {peers{steppedDown(drops), standby(accepts)}, true},
		"one of two has stepped down for it":  {peers{steppedDown(drops), steppedDown(accepts), standby(accepts)}, true},
		"it had another fault":                {peers{steppedDown(accepts), standby(accepts)}, false},
		"its successor serves in spite of it": {peers{steppedDown(drops), active(drops), standby(accepts)}, false},
	} {
		if got := newFixture(tt.peers...).finds(drops); got != tt.want {
			t.Errorf("%s: blocked is %t, want %t", name, got, tt.want)
		}
	}
}

func TestBlockLastsUntilAProbePasses(t *testing.T) {
	f := newFixture(active(accepts))
	for i, step := range []struct {
		after   time.Duration
		finding cluster.StandbyFinding
		want    bool
	}{
		{0, drops, false},
		{timing.StandbyComparison - time.Millisecond, drops, false},
		{time.Millisecond, drops, true},
		{time.Hour, NoPeer, true},
		{time.Second, drops, true},
		{time.Second, accepts, false},
		{time.Second, NoPeer, false},
	} {
		f.advance(step.after)
		if got := f.finds(step.finding); got != step.want {
			t.Errorf("step %d, %s: blocked is %t, want %t", i, step.finding, got, step.want)
		}
	}
}

func TestUrgentTests(t *testing.T) {
	f := newFixture(active(accepts))
	slowRoundBegan := f.v.Now
	for i, step := range []struct {
		after time.Duration
		ports int
	}{{0, 1}, {timing.StandbyUrgent - time.Millisecond, 0}, {time.Millisecond, 1}} {
		f.advance(step.after)
		if got := len(f.UrgentTests(&f.v.Clock)); got != step.ports {
			t.Errorf("step %d asks for %d ports, want %d", i, got, step.ports)
		}
	}
	f.finds(drops)
	if f.Observe(Findings{servicePort(80): accepts}, slowRoundBegan) {
		t.Error("an older round has replaced the finding of an urgent test")
	}
}

func TestOpenedFirewallRepairsAStepDownThatItExplains(t *testing.T) {
	lastResort := func(finding cluster.StandbyFinding) cluster.ServiceState {
		state := active(finding)
		state.Fitness = services.Stuck
		state.Code = services.CodeSteppedDown
		return state
	}
	for name, tt := range map[string]struct {
		announcer cluster.ServiceState
		want      int
	}{
		"the active node accepts the probe":   {active(accepts), 1},
		"it serves in spite of the same drop": {active(drops), 0},
		"it has failed, and drops too":        {lastResort(drops), 1},
		"it has failed for another reason":    {lastResort(cluster.StandbyNoListener), 1},
	} {
		f := newFixture(tt.announcer)
		in := Input{SteppedDownAt: f.v.Now}
		for _, finding := range []cluster.StandbyFinding{drops, accepts} {
			f.advance(time.Second)
			f.Observe(Findings{servicePort(80): finding}, f.v.Now)
			f.Update(f.v, in)
		}
		if got := f.Repairs(); got != tt.want {
			t.Errorf("%s: %d repairs, want %d", name, got, tt.want)
		}
	}
}
