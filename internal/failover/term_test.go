package failover

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func TestActiveNodeGoesOnAfterAPause(t *testing.T) {
	r := activeRig(t)
	r.send(r.says("peer", "atm", cluster.ServiceState{Fitness: services.Ready, Term: 4}))
	r.send(Stalled{time.Minute})
	r.wantJournal("daemon", "INFO self stood still: 1m0s")
	r.equal("paused in term", r.published("atm").PausedInTerm, uint64(4))
	r.wait(timing.Rejoin)
	r.equal("once it has heard its peers", r.published("atm").PausedInTerm, uint64(0))
	r.wantRoute("atm", bestRoute)
}

func TestPausedNodeYieldsToASuccessor(t *testing.T) {
	r := activeRig(t)
	r.send(Stalled{time.Minute}, r.says("peer", "atm", activeIn(2)))
	r.wantCode("atm", services.CodeFailback)
}

func TestSupersededNodeTakesALaterTerm(t *testing.T) {
	for from, want := range map[string]uint64{"self": 6, "far": 1} {
		r := activeRig(t)
		successor := activeIn(5)
		successor.TookOverFrom = from
		r.send(r.says("peer", "atm", successor))
		got := r.published("atm")
		r.equal("term and hold-down", []any{got.Term, got.Code == services.CodeFailback}, []any{want, from == "self"})
	}
}

func TestOnlyTheFirstAnnouncerIsYoung(t *testing.T) {
	youngButFailed := failedPeer
	youngButFailed.Term = 1
	youngButFailed.Young = true
	for term, peer := range map[uint64]cluster.ServiceState{1: healthyStandby(), 2: youngButFailed} {
		r := coldRig(t, threeNodes(atm("self, peer")), Options{})
		r.send(r.says("peer", "atm", peer), r.checksAre("", checks.Up), session(true))
		r.equal("term and youth", []any{r.published("atm").Term, r.published("atm").Young}, []any{term, term == 1})
		r.wait(time.Minute)
		r.equal("young after a minute", r.published("atm").Young, false)
	}
}

func TestHoldFollowsTheRoute(t *testing.T) {
	r := coldRig(t, threeNodes(atm("self, peer", "all_down: keep")), Options{Holds: map[string]StoredTerm{"atm": {Term: 3, Held: true}}})
	stored := func() map[string]StoredTerm { return r.Step(r.node.Now, r.says("peer", "atm", activeIn(9))).Holds }
	r.equal("term", r.published("atm").Term, uint64(3))
	r.equal("stored while undecided", stored(), map[string]StoredTerm(nil))
	r.equal("stored as a standby", r.Step(r.node.Now, r.checksAre("", checks.Down)).Holds, map[string]StoredTerm{"atm": {Term: 3}})
}

func TestRightToResume(t *testing.T) {
	unexported, stuck := activeIn(9), activeIn(9)
	unexported.Places = 0
	stuck.Fitness = services.Stuck
	for name, tt := range map[string]struct {
		peer cluster.ServiceState
		want bool
	}{
		"standby": {healthyStandby(), true}, "not exported": {unexported, true}, "stuck": {stuck, true}, "active": {activeIn(9), false},
	} {
		r := coldRig(t, threeNodes(atm("self, peer", "all_down: keep")), Options{Holds: map[string]StoredTerm{"atm": {Term: 3, Held: true}}})
		r.send(r.says("peer", "atm", tt.peer), r.checksAre("", checks.Down))
		r.equal(name, r.published("atm").Resumes, tt.want)
	}
}
