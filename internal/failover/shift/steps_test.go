package shift

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// asTarget is an unchanged election in which this node has 30 % of the traffic, on its way to 90 % in steps of a minute.
func asTarget() Input {
	decision := func() *services.Decision {
		command := services.Intent{Kind: services.Shift, Clock: 7, Schedule: services.Schedule{Percent: 90, Step: 30, Every: time.Minute}}
		return &services.Decision{Share: 30, Shift: &services.TrafficShift{From: "a", To: "self", Percent: 30, Goal: 90, Override: command}}
	}
	return Input{Decision: decision(), Previous: decision(), Announcing: true, Exported: true, PathProbes: true}
}

func TestStandbyOffersTheFirstStepOfARamp(t *testing.T) {
	shifted := services.ShiftProgress{Clock: 7, Percent: 30}
	for name, tt := range map[string]struct {
		mayReturn      bool
		ramp           time.Duration
		progress, want services.ShiftProgress
	}{
		"it may return":         {mayReturn: true, ramp: time.Minute, want: services.ShiftProgress{Percent: 10}},
		"it may not":            {ramp: time.Minute},
		"no ramp is configured": {mayReturn: true},
		"an operator shifts it": {mayReturn: true, ramp: time.Minute, progress: shifted, want: shifted},
	} {
		v := newView()
		s := Stepper{progress: tt.progress}
		v.Model.Conf.Failback.Ramp = tt.ramp
		if got := s.Progress(v, tt.mayReturn); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestStepIsTimedOnlyWhileItIsInEffect(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Input)
		want   services.ShiftProgress // after a minute
	}{
		"in effect":      {func(*Input) {}, services.ShiftProgress{Clock: 7, Percent: 60}},
		"not announcing": {func(in *Input) { in.Announcing = false }, services.ShiftProgress{Clock: 7, Percent: 30}},
		"not exported":   {func(in *Input) { in.Exported = false }, services.ShiftProgress{Clock: 7, Percent: 30}},
		"frozen":         {func(in *Input) { in.Decision.Shift.Paused = true }, services.ShiftProgress{Clock: 7, Percent: 30}},
		"at the goal":    {func(in *Input) { in.Decision.Shift.Goal = 30 }, services.ShiftProgress{Clock: 7, Percent: 30}},
		"a new command":  {func(in *Input) { in.Decision.Shift.Override.Clock = 8 }, services.ShiftProgress{Clock: 8, Percent: 30}},
		"another target": {func(in *Input) { in.Decision.Shift.To = "b" }, services.ShiftProgress{}},
		"cleared":        {func(in *Input) { in.Decision.Shift = nil }, services.ShiftProgress{}},
	} {
		v := newView()
		s := new(Stepper)
		in := asTarget()
		s.Advance(v, in)
		if v.TakeRecheck(); v.Deadline().Sub(v.Now) != time.Minute {
			t.Fatalf("the step ends at %s", v.Deadline())
		}
		v.Clock = timing.At(v.Deadline())
		tt.change(&in)
		if s.Advance(v, in); s.Progress(v, false) != tt.want {
			t.Errorf("%s: %+v, want %+v", name, s.Progress(v, false), tt.want)
		}
	}
}

func TestRampTakesNineEqualSteps(t *testing.T) {
	v := newView()
	s := new(Stepper)
	in := asTarget()
	v.Model.Conf.Failback.Ramp = 90 * time.Second
	in.Decision.Shift = &services.TrafficShift{From: "a", To: "self", Percent: 10, Goal: 100, Ramp: true}
	s.Advance(v, in)
	for want := 20; want <= 100; want += 10 {
		v.Clock = timing.At(v.Now.Add(10 * time.Second))
		s.Advance(v, in)
		if in.Decision.Shift.Percent = s.Progress(v, false).Percent; in.Decision.Shift.Percent != want {
			t.Fatalf("%d%%, want %d%%", in.Decision.Shift.Percent, want)
		}
	}
}

func TestTargetJournalsEachStepOnce(t *testing.T) {
	step := []status.Entry{{Level: slog.LevelInfo, Event: control.Event{
		Time: time.Unix(1e9, 0), Kind: "service", Subject: "atm", Service: "atm", What: "traffic shifted",
		Detail: "self gets 30% of new connections; the goal is 90%",
	}}}
	for name, tt := range map[string]struct {
		previous *services.TrafficShift
		want     []status.Entry
	}{
		"the first step": {nil, step},
		"the next step":  {&services.TrafficShift{To: "self", Percent: 10}, step},
		"a new target":   {&services.TrafficShift{To: "b", Percent: 30}, step},
		"the same step":  {&services.TrafficShift{To: "self", Percent: 30}, nil},
	} {
		v := newView()
		in := asTarget()
		v.Name = "atm"
		v.Node.Now = v.Now
		in.Previous.Shift = tt.previous
		new(Stepper).Advance(v, in)
		if diff := cmp.Diff(tt.want, v.Node.Journal); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestChangedShareAsksForAnotherElection(t *testing.T) {
	for share, want := range map[int]bool{30: false, 70: true} {
		v := newView()
		in := asTarget()
		in.Decision.Shift.To = "b"
		in.Decision.Share = share
		out := new(Stepper).Advance(v, in)
		if got := v.TakeRecheck(); got != want || out.Current != in.Decision.Shift || out.Cancel != nil {
			t.Errorf("from 30%% to %d%%: recheck %t, %+v", share, got, out)
		}
	}
}

func TestSplitIsSampledOnTheFirstVIP(t *testing.T) {
	first := netip.MustParsePrefix("10.255.0.10/32")
	second := netip.MustParsePrefix("10.255.0.11/32")
	for name, tt := range map[string]struct {
		change func(*Input)
		want   map[netip.Prefix]int
	}{
		"the same share": {func(*Input) {}, nil},
		"the next share": {func(in *Input) { in.Decision.Share = 60 }, map[netip.Prefix]int{first: 60, second: 0}},
		"no path probes": {func(in *Input) { in.PathProbes = false }, map[netip.Prefix]int{first: 0, second: 0}},
		"no split":       {func(in *Input) { in.Decision.Shift.Percent = 100 }, map[netip.Prefix]int{first: 0, second: 0}},
	} {
		v := newView()
		s := new(Stepper)
		in := asTarget()
		v.Model.Conf.VIPs = []netip.Prefix{first, second}
		s.Advance(v, in)
		tt.change(&in)
		if diff := cmp.Diff(tt.want, s.Advance(v, in).Sampling); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSampleCountsOnlyIfCurrentAndNearlyComplete(t *testing.T) {
	const deviates = "the routers of self send it 50% of the path probes instead of 30%"
	v := newView()
	s := new(Stepper)
	s.Advance(v, asTarget())
	for _, tt := range []struct {
		sample   pathprobe.Sample
		counts   bool
		unshared string
	}{
		{pathprobe.Sample{Expected: 10, Answered: 400, Own: 200}, false, ""},
		{pathprobe.Sample{Expected: 30, Answered: 359, Own: 180}, false, ""},
		{pathprobe.Sample{Expected: 30, Answered: 360, Own: 180}, true, deviates},
		{pathprobe.Sample{Expected: 30, Answered: 400, Own: 120}, true, ""},
	} {
		if counts := s.ApplySample("self", tt.sample); counts != tt.counts || s.Progress(v, false).Unshared != tt.unshared {
			t.Errorf("%+v: counts %t, %+v", tt, counts, s.Progress(v, false))
		}
	}
}

func TestSourceOfAnEarlierShiftCancelsNoLaterOne(t *testing.T) {
	in := asTarget()
	in.Previous.Shift.From = "self"
	in.Previous.Shift.To = "b"
	in.Decision.Shift = &services.TrafficShift{To: "b", Ended: "failed", Override: services.Intent{Kind: services.Shift, Clock: 8}}
	if out := new(Stepper).Advance(newView(), in); out.Cancel != nil || out.Current != nil {
		t.Errorf("%+v", out)
	}
}
