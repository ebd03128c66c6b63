package alarms

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// fixture is service atm on node self. Its order is self, a, b; the node named other is no candidate.
type fixture struct {
	Recorder

	v *view.Service
}

func newFixture() *fixture {
	start := time.Unix(1e9, 0)
	node := &view.Node{Clock: timing.At(start), Started: start.Add(-time.Hour), Model: &model.Model{Self: config.Node{Name: "self"}}}
	for _, name := range []string{"self", "other", "a", "b"} {
		peer := cluster.NodeView{Name: name, Liveness: cluster.Alive, Started: start.Add(-time.Minute)}
		node.Cluster.Nodes = append(node.Cluster.Nodes, peer)
	}
	conf := &config.Service{Order: []string{"self", "a", "b"}, VIPs: []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}}
	return &fixture{v: &view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: &model.Service{Name: "atm", Conf: conf}}}
}

func (f *fixture) advance(d time.Duration) {
	f.v.Clock = timing.At(f.v.Now.Add(d))
	f.v.Node.Clock = f.v.Clock
}

func (f *fixture) says(node string, state cluster.ServiceState) {
	f.v.Node.Peer(node).State = &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}}
}

// journal returns the entries since the last call.
func (f *fixture) journal() (entries []status.Entry) {
	entries = f.v.Node.Journal
	f.v.Node.Journal = nil
	return entries
}

// entry completes an event about the service at the current time.
func (f *fixture) entry(level slog.Level, e control.Event) []status.Entry {
	if e.Kind == "" {
		e.Kind = "service"
	}
	e.Time = f.v.Now
	e.Subject = "atm"
	e.Service = "atm"
	return []status.Entry{{Level: level, Event: e}}
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func decision(verdict services.Verdict, code services.Code) services.Decision {
	return services.Decision{Service: "atm", Verdict: verdict, Reason: services.Reason{Code: code}}
}

func TestRecordPlan(t *testing.T) {
	active := decision(services.Announce, services.CodeHealthy)
	standby := decision(services.Withdraw, services.CodeHealthy)
	failed := decision(services.Withdraw, services.CodeCheckDown)
	blocked := decision(services.Hold, services.CodeHandoverBlocked)
	second := active
	kept := decision(services.Announce, services.CodeCheckDown)
	second.Rank = 1
	kept.Degraded = true
	lastGood := time.Unix(1e8, 0)
	for name, tt := range map[string]struct {
		old, plan services.Decision
		changed   bool
		want      control.Event
	}{
		"first, undecided":     {services.Decision{}, decision(services.Undecided, ""), true, control.Event{}},
		"same verdict":         {active, active, false, control.Event{}},
		"new verdict":          {active, failed, true, control.Event{What: "withdraw", LastGood: lastGood}},
		"new rank":             {active, second, true, control.Event{What: "announce", Rank: 1, LastGood: lastGood}},
		"newly blocked":        {decision(services.Hold, ""), blocked, true, control.Event{What: "hold", LastGood: lastGood}},
		"still blocked":        {blocked, blocked, false, control.Event{}},
		"kept although down":   {active, kept, false, control.Event{What: "announce", LastGood: lastGood}},
		"standby fails":        {standby, failed, false, control.Event{What: control.StandbyFailed}},
		"standby stays failed": {failed, decision(services.Withdraw, services.CodeLinkDown), false, control.Event{}},
		"standby recovers":     {failed, standby, false, control.Event{What: control.StandbyRecovered}},
		"failed standby stops": {failed, decision(services.Withdraw, services.CodeStopping), false, control.Event{}},
	} {
		f := newFixture()
		f.RecordPlan(f.v, &tt.old, &tt.plan, failedAfter(lastGood))
		var want []status.Entry
		if tt.want.Code = string(tt.plan.Reason.Code); tt.want.What != "" {
			want = f.entry(slog.LevelInfo, tt.want)
		}
		expect(t, name+": journal", f.journal(), want)
		expect(t, name+": changed", f.Changed.Equal(f.v.Now), tt.changed)
	}
}

func TestRemoteServiceHasNoLastGoodCheck(t *testing.T) {
	f := newFixture()
	plan := decision(services.Withdraw, "")
	f.v.Remote = true
	f.RecordPlan(f.v, &services.Decision{}, &plan, failedAfter(f.v.Now))
	expect(t, "journal", f.journal(), f.entry(slog.LevelInfo, control.Event{What: "withdraw"}))
}

func TestGroupSplitIsDatedFromItsStart(t *testing.T) {
	f := newFixture()
	track := func(p *services.Placement) time.Time {
		f.RecordPlan(f.v, &services.Decision{}, &services.Decision{Placement: p}, nil)
		return f.GroupSplit
	}
	start := f.v.Now
	split := &services.Placement{Split: "no site has both"}
	expect(t, "split", track(split), start)
	f.advance(time.Second)
	expect(t, "still split", track(split), start)
	expect(t, "reunited", track(&services.Placement{Site: "a"}), time.Time{})
}

func (f *fixture) trackShortage(ready bool, candidates ...services.Candidate) {
	f.TrackShortage(f.v, &status.Service{Model: f.v.Model, Plan: services.Decision{Wanted: 1, Candidates: candidates}}, ready)
}

func TestOutageIsJournalledOnceAndSoIsItsEnd(t *testing.T) {
	f := newFixture()
	f.trackShortage(true)
	expect(t, "at first", f.journal(), nil)
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(timing.OutageAfter))

	f.advance(timing.OutageAfter)
	f.trackShortage(true)
	f.trackShortage(true)
	outage := control.Event{What: control.AlarmNoHolder, Code: control.AlarmNoHolder, Detail: "no router has a route of any node: "}
	expect(t, "outage", f.journal(), f.entry(slog.LevelError, outage))

	f.advance(time.Second)
	f.says("a", cluster.ServiceState{Announcing: true, Places: 1})
	f.trackShortage(true)
	f.trackShortage(true)
	expect(t, "end", f.journal(), f.entry(slog.LevelInfo, control.Event{What: "announced as asked for again", Detail: "after 2s"}))
	expect(t, "short since", f.Short, time.Time{})
}

func TestRouteInTransitDelaysTheOutage(t *testing.T) {
	f := newFixture()
	f.says("a", cluster.ServiceState{Announcing: true, Sent: true})
	f.trackShortage(true)
	f.advance(timing.OutageAfter)
	f.trackShortage(true)
	expect(t, "journal", f.journal(), nil)
	expect(t, "wake-up", f.v.Deadline(), f.Short.Add(timing.AlarmAfter))
}

func TestNoShortageBeforeReadinessOrWhileAFailoverIsDeferred(t *testing.T) {
	f := newFixture()
	f.trackShortage(false)
	expect(t, "not ready", f.Short, time.Time{})
	f.trackShortage(true, services.Candidate{Node: "a", Chosen: true})
	expect(t, "deferred", f.Short, time.Time{})
}

func TestRemoteServiceIsShortOnlyIfItsCandidatesAreKnown(t *testing.T) {
	unchecked := cluster.ServiceState{Code: services.CodeNotChecked}
	failed := cluster.ServiceState{Fitness: services.Out}
	for name, tt := range map[string]struct {
		change func(*fixture)
		short  bool
	}{
		"all have failed":       {func(*fixture) {}, true},
		"this node is settling": {func(f *fixture) { f.v.Node.Cluster.Certainty = cluster.Settling }, false},
		"this node is rejected": {func(f *fixture) { f.v.Node.Cluster.Rejection.Reason = "wrong key" }, false},
		"one lacks the service": {func(f *fixture) { f.says("b", cluster.ServiceState{}) }, false},
		"one is starting":       {func(f *fixture) { f.says("b", unchecked); f.v.Node.Peer("b").Started = f.v.Now }, false},
		"one never got results": {func(f *fixture) { f.says("b", unchecked) }, true},
		"one restarts in a journalled outage": {func(f *fixture) {
			f.trackShortage(true)
			f.advance(timing.OutageAfter)
			f.trackShortage(true)
			f.says("b", cluster.ServiceState{})
		}, true},
	} {
		f := newFixture()
		f.v.Remote = true
		f.says("a", failed)
		f.says("b", failed)
		tt.change(f)
		f.trackShortage(true)
		expect(t, name, !f.Short.IsZero(), tt.short)
	}
}

// failedAfter is a Health with only the last good probe.
type failedAfter time.Time

func (f failedAfter) LastGood() time.Time { return time.Time(f) }
func (failedAfter) Onset() time.Time      { return time.Time{} }
