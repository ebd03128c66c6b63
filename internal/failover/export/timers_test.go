package export

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/services"
)

// elect tells the timers of an election in which a peer is chosen or not, and has published state.
func (f *fixture) elect(peer string, chosen bool, state services.State) {
	plan := &services.Decision{Verdict: services.Withdraw, Candidates: []services.Candidate{{Node: peer, Alive: true, Chosen: chosen}}}
	f.Timers.Update(plan, map[string]services.View{peer: {Services: map[string]services.State{"atm": state}}}, false)
}

func (f *fixture) electSelf(verdict services.Verdict, exported bool) {
	f.Timers.Update(&services.Decision{Verdict: verdict, Candidates: []services.Candidate{{Node: "self"}}}, nil, exported)
}

func (f *fixture) overdue(node string) bool { return f.Timers.Overdue(&f.v.Clock, node) }

// newOverdue returns a node whose two peers have not exported in time.
func newOverdue() *fixture {
	f := newFixture()
	f.elect("a", true, services.State{})
	f.elect("b", true, services.State{})
	f.advance(handoverTimeout)
	return f
}

func TestTimeoutIsShorterWhileAnActiveNodeStops(t *testing.T) {
	f := newFixture()
	stopping := active(services.Drained)
	stopping.Code = services.CodeStopping
	f.says("a", active(services.Ready))
	f.says("b", cluster.ServiceState{Reason: stopping.Reason})
	expect(t, "a standby stops", f.Timers.Timeout(), handoverTimeout)
	f.says("b", stopping)
	expect(t, "an active peer stops", f.Timers.Timeout(), 2*time.Second)
	f = newFixture()
	f.v.Node.Stopping = true
	expect(t, "this node stops", f.Timers.Timeout(), 2*time.Second)
}

func TestPeerThatDoesNotExportIsOverdueUntilItsBackOffEnds(t *testing.T) {
	f := newFixture()
	f.elect("a", true, services.State{Announcing: true})
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(handoverTimeout))
	f.advance(handoverTimeout)
	f.elect("a", true, services.State{Announcing: true})
	expect(t, "overdue and recheck", []bool{f.overdue("a"), f.v.TakeRecheck()}, []bool{true, true})
	f.elect("a", false, services.State{Overdue: true})
	expect(t, "end of the back-off", f.v.Deadline(), f.v.Now.Add(2*handoverTimeout))
	f.advance(2 * handoverTimeout)
	expect(t, "overdue then", f.overdue("a"), false)
}

func TestTimerOfAPeerStops(t *testing.T) {
	for name, stop := range map[string]func(*fixture){
		"it has exported": func(f *fixture) { f.elect("a", true, services.State{Announcing: true, Exported: true}) },
		"it is stuck":     func(f *fixture) { f.elect("a", true, services.State{Fitness: services.Stuck}) },
		"it defers":       func(f *fixture) { f.elect("a", true, services.State{Defers: true}) },
		"on request":      func(f *fixture) { f.Retry("a") },
		"this node is rejected": func(f *fixture) {
			f.v.Node.Cluster.Rejection.Reason = "wrong key"
			f.elect("a", true, services.State{})
		},
		"it is removed": func(f *fixture) {
			f.v.Node.Config().Nodes[1].Name = "c"
			f.Timers.Configure()
		},
		"an active node returns": func(f *fixture) {
			f.says("b", active(services.Ready))
			f.Timers.PeerReturned(f.v.Node.Peer("b"))
		},
	} {
		f := newOverdue()
		stop(f)
		expect(t, name, []bool{f.overdue("a"), f.overdue("b")}, []bool{false, true})
	}
}

func TestReturnOfAStandbyStopsNoTimer(t *testing.T) {
	f := newOverdue()
	f.Timers.PeerReturned(f.v.Node.Peer("b"))
	expect(t, "overdue", f.overdue("a"), true)
}

func TestTimerRunsOnlyForAnElectedNodeWithoutARoute(t *testing.T) {
	for _, tt := range []struct {
		verdict        services.Verdict
		exported, want bool
	}{{services.Announce, false, true}, {services.Announce, true, false}, {services.Hold, false, false}} {
		f := newFixture()
		f.electSelf(tt.verdict, tt.exported)
		f.elect("a", false, services.State{})
		f.advance(handoverTimeout)
		expect(t, tt.verdict.String(), []bool{f.overdue("self"), f.overdue("a")}, []bool{tt.want, false})
	}
}
