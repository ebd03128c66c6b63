package shift

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

func TestSampleToleratesChanceButNotIgnoredWeights(t *testing.T) {
	for own, want := range map[int]bool{0: true, 90: false, 120: false, 150: false, 200: true, 400: true} {
		if _, got := measureShare(pathprobe.Sample{Expected: 30, Answered: 400, Own: own}); got != want {
			t.Errorf("%d of 400 at 30%%: deviates is %v", own, got)
		}
	}
}

func newView() *view.Service {
	m := &model.Model{Self: config.Node{Name: "self"}, Nodes: make([]services.Node, 3)}
	conf := &config.Service{VIPs: []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}}
	return &view.Service{Clock: timing.At(time.Unix(1e9, 0)), Node: &view.Node{Model: m}, Model: &model.Service{Conf: conf}}
}

func TestWhoMayCancelAShift(t *testing.T) {
	for name, tt := range map[string]struct {
		from, to  string
		certainty cluster.Certainty
		verdict   services.Verdict
		want      bool
	}{
		"its source":                 {"self", "b", cluster.Isolated, services.Withdraw, true},
		"its target":                 {"a", "self", cluster.Isolated, services.Withdraw, true},
		"a node that has taken over": {"a", "b", cluster.Settled, services.Announce, true},
		"an isolated node":           {"a", "b", cluster.Isolated, services.Announce, false},
		"a standby":                  {"a", "b", cluster.Settled, services.Withdraw, false},
	} {
		v := newView()
		v.Node.Cluster.Certainty = tt.certainty
		out := new(Stepper).Advance(v, Input{
			Previous: &services.Decision{Shift: &services.TrafficShift{From: tt.from, To: tt.to}},
			Decision: &services.Decision{Verdict: tt.verdict, Shift: &services.TrafficShift{To: tt.to, Ended: "failed"}},
		})
		if got := out.Cancel != nil; got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

func TestIgnoredWeightsAreReportedUntilTheSamplingEnds(t *testing.T) {
	v := newView()
	s := new(Stepper)
	plan := &services.Decision{Share: 30, Shift: &services.TrafficShift{From: "a", To: "self", Percent: 30, Goal: 30}}
	in := Input{Decision: plan, Previous: plan, Announcing: true, Exported: true, PathProbes: true}
	if s.Advance(v, in); !v.TakeRecheck() || !s.UnsharedSince.IsZero() {
		t.Errorf("at the first step: %+v", s)
	}
	s.ApplySample("self", pathprobe.Sample{Expected: 30, Answered: 400, Own: 200})
	plan.Shift.Unshared = s.Progress(v, false).Unshared
	plan.Share = 40
	if s.Advance(v, in); s.UnsharedSince.IsZero() || s.Progress(v, false).Unshared == "" {
		t.Errorf("at the next step: %+v", s)
	}
	in.Exported = false
	if s.Advance(v, in); s.Progress(v, false).Unshared != "" {
		t.Errorf("without a route: %+v", s)
	}
}
