package alarms

import (
	"log/slog"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func candidate(node string, fitness services.Fitness, code services.Code) services.Candidate {
	return services.Candidate{Node: node, Alive: true, Fitness: fitness, Reason: services.Reason{Code: code, Evidence: "why"}}
}

func standby(node string) services.Candidate {
	return candidate(node, services.Ready, services.CodeHealthy)
}

func failed(node string) services.Candidate {
	return candidate(node, services.Out, services.CodeCheckDown)
}

func elected(c services.Candidate) services.Candidate {
	c.Chosen = true
	return c
}

func holding(c services.Candidate) services.Candidate {
	c.Chosen = true
	c.Holds = true
	return c
}

func planOf(candidates ...services.Candidate) *services.Decision {
	return &services.Decision{Wanted: 1, Candidates: candidates}
}

func TestWhatAPeerContributesToRedundancy(t *testing.T) {
	const counts, isExcused, cannotServe, isUnreachable = "standby", "excused", "cannot serve", "unreachable"
	stuck := func(code services.Code) services.Candidate { return candidate("a", services.Stuck, code) }
	removed, absent := failed("a"), failed("a")
	removed.Place = 3
	absent.Alive = false
	for name, tt := range map[string]struct {
		peer   services.Candidate
		change func(*fixture)
		want   string
	}{
		"ready":                  {standby("a"), nil, counts},
		"in hold-down":           {candidate("a", services.Trial, services.CodeFailback), nil, counts},
		"cut off":                {stuck(services.CodeCutOff), nil, counts},
		"failed":                 {failed("a"), nil, cannotServe},
		"without a router":       {stuck(services.CodeNoRouter), nil, cannotServe},
		"not exported":           {stuck(services.CodeNotExported), nil, cannotServe},
		"route gone":             {stuck(services.CodeRouteGone), nil, isUnreachable},
		"route refused":          {stuck(services.CodeNotTaken), nil, isUnreachable},
		"stepped down":           {stuck(services.CodeSteppedDown), nil, isUnreachable},
		"dead":                   {absent, func(f *fixture) { f.v.Node.Peer("a").Liveness = cluster.Dead }, isUnreachable},
		"never seen":             {absent, nil, isExcused},
		"not checked yet":        {candidate("a", services.Unknown, services.CodeNotChecked), nil, isExcused},
		"removed from the order": {removed, nil, isExcused},
		"leaving":                {failed("a"), func(f *fixture) { f.v.Node.Peer("a").Leaving = "stop" }, isExcused},
		"under maintenance":      {failed("a"), func(f *fixture) { f.says("a", cluster.ServiceState{Maintenance: true}) }, isExcused},
		"this node is rejected":  {failed("a"), func(f *fixture) { f.v.Node.Cluster.Rejection.Reason = "wrong key" }, isExcused},
	} {
		f := newFixture()
		if tt.change != nil {
			tt.change(f)
		}
		var want status.Redundancy
		switch tt.want {
		case counts:
			want = status.Redundancy{Standbys: 1, StandbysExpected: 1}
		case cannotServe, isUnreachable:
			want = status.Redundancy{StandbysExpected: 1, LostSince: f.v.Now, Faults: []status.Fault{{
				Node: "a", Reason: tt.peer.Reason, CannotServe: tt.want == cannotServe,
				Since: f.v.Now, QuietUntil: f.v.Node.Peer("a").Started.Add(timing.Ready),
			}}}
		}
		f.TrackRedundancy(f.v, planOf(tt.peer, holding(standby("self"))), false)
		expect(t, name, f.Redundancy, want)
	}
}

func TestOwnPlannedFailureIsNoFault(t *testing.T) {
	f := newFixture()
	plan := planOf(holding(standby("a")), failed("self"))
	f.TrackRedundancy(f.v, plan, true)
	expect(t, "under maintenance", f.Redundancy, status.Redundancy{})
	f.v.Node.Stopping = true
	f.TrackRedundancy(f.v, plan, false)
	expect(t, "stopping", f.Redundancy, status.Redundancy{})
}

func TestFaultsKeepTheirStart(t *testing.T) {
	f := newFixture()
	start := f.v.Now
	f.TrackRedundancy(f.v, planOf(holding(standby("a")), failed("self")), false)
	f.advance(time.Second)
	f.TrackRedundancy(f.v, planOf(holding(standby("a")), failed("self"), failed("b")), false)
	reason := failed("self").Reason
	expect(t, "redundancy", f.Redundancy, status.Redundancy{StandbysExpected: 2, LostSince: start, Faults: []status.Fault{
		{Node: "self", Reason: reason, CannotServe: true, Since: start, QuietUntil: f.v.Node.Started.Add(timing.Ready)},
		{Node: "b", Reason: reason, CannotServe: true, Since: f.v.Now, QuietUntil: f.v.Node.Peer("b").Started.Add(timing.Ready)},
	}})
}

func TestServiceThatIsDownHasNotLostItsStandby(t *testing.T) {
	f := newFixture()
	f.TrackRedundancy(f.v, planOf(failed("self"), failed("a")), false)
	expect(t, "lost since", f.Redundancy.LostSince, time.Time{})
}

func TestDrainedServiceNeedsNoStandby(t *testing.T) {
	f := newFixture()
	f.TrackRedundancy(f.v, &services.Decision{Candidates: []services.Candidate{standby("self"), failed("a")}}, false)
	expect(t, "redundancy", f.Redundancy, status.Redundancy{})
}

func TestTargetOfAShiftIsAStandby(t *testing.T) {
	f := newFixture()
	plan := planOf(holding(standby("self")), holding(standby("a")), holding(standby("b")))
	plan.Wanted = 3
	plan.Shift = &services.TrafficShift{From: "self", To: "a", Percent: 10}
	f.TrackRedundancy(f.v, plan, false)
	expect(t, "redundancy", f.Redundancy, status.Redundancy{Standbys: 1, StandbysExpected: 1})
}

func TestFailoverIsJournalledOnceByTheSuccessor(t *testing.T) {
	type elections = [][]services.Candidate
	self := standby("self")
	a := standby("a")
	b := standby("b")
	degraded := candidate("a", services.Trial, services.CodeDegraded)
	stuck := candidate("a", services.Stuck, services.CodeNoRouter)
	heldDown := candidate("a", services.Trial, services.CodeFailback)
	drained := candidate("a", services.Drained, services.CodeLinkDown)
	for name, tt := range map[string]struct {
		elections elections
		want      services.Code // of the event at the last election
	}{
		"failure":                {elections{{holding(a), self}, {holding(self), failed("a")}}, services.CodeCheckDown},
		"impairment":             {elections{{holding(a), self}, {holding(self), degraded}}, services.CodeDegraded},
		"late successor":         {elections{{holding(a)}, {elected(self), failed("a")}, {holding(self), failed("a")}}, services.CodeCheckDown},
		"after an outage":        {elections{{holding(a)}, {failed("self"), failed("a")}, {holding(self), failed("a")}}, services.CodeCheckDown},
		"hold-down":              {elections{{holding(a)}, {holding(self), heldDown}}, ""},
		"drain":                  {elections{{holding(a)}, {holding(self), drained}}, ""},
		"failure after a move":   {elections{{holding(a)}, {elected(self), a}, {holding(self), failed("a")}}, ""},
		"another successor":      {elections{{holding(a)}, {holding(b), self, failed("a")}}, ""},
		"stuck successor":        {elections{{holding(a)}, {holding(candidate("self", services.Stuck, "")), failed("a")}}, ""},
		"it never announced":     {elections{{elected(a)}, {holding(self), failed("a")}}, ""},
		"it was always stuck":    {elections{{holding(stuck)}, {holding(self), stuck}}, ""},
		"it stays elected":       {elections{{holding(a)}, {holding(self), holding(degraded)}}, ""},
		"it was removed earlier": {elections{{holding(a)}, {elected(self)}, {holding(self), failed("a")}}, ""},
	} {
		f := newFixture()
		for _, candidates := range tt.elections {
			f.advance(time.Second)
			for range 2 {
				f.TrackRedundancy(f.v, planOf(candidates...), false)
				f.TrackFailover(f.v, planOf(candidates...), false, func(_ string, c *services.Candidate) bool { return c.Fitness == services.Out })
			}
		}
		var want []status.Entry
		if tt.want != "" {
			want = f.entry(slog.LevelWarn, control.Event{
				Kind: control.EventFailover, What: "taken over", Code: string(tt.want), Detail: "from a to self: why",
				Drill: tt.want == services.CodeCheckDown, Alarm: &control.AlarmFields{AffectedNode: "a"},
			})
		}
		expect(t, name, f.journal(), want)
	}
}
