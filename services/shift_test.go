package services

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// edit changes a node's state.
func edit(node string, change func(*State)) setting {
	return func(in *Inputs, _ *Service) {
		state := in.Views[node].Services["s"]
		change(&state)
		in.Views[node].Services["s"] = state
	}
}

func TestRampRules(t *testing.T) {
	weighted := shares("a2", 90)
	for _, tt := range []rule{
		{"the target waits for the source's weight", "a1=r a2=r+", "a1", with(shiftable, offers("a1")), "[a1:0 a2:0] withdraw handover"},
		{"… and then joins", "a1=r a2=r+", "a1", with(shiftable, offers("a1"), weighted), "[a1:0 a2:0] announce chosen"},
		{"another node's offer starts no ramp", "a1=r a2=r+ b1=r", "a1", with(shiftable, offers("b1")), "[a1:0] announce chosen"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func shiftable(_ *Inputs, s *Service) { s.Shiftable = true }

// overridden adds overrides, each later than those before it.
func overridden(all ...Intent) setting {
	return func(in *Inputs, _ *Service) {
		for _, each := range all {
			each.Clock = uint64(len(in.Intents)) + 1
			in.Intents = append(in.Intents, each)
		}
	}
}

func ranked(node string, rank int) setting { return edit(node, func(s *State) { s.Rank = rank }) }

func shares(node string, percent int) setting {
	return edit(node, func(s *State) { s.Share = percent })
}

func offers(node string) setting { return edit(node, func(s *State) { s.Shift.Percent = 10 }) }

func TestSplits(t *testing.T) {
	for name, tt := range map[string]struct {
		shift *TrafficShift
		want  bool
	}{
		"two nodes":      {&TrafficShift{From: "a1", To: "a2", Percent: 30}, true},
		"no shift":       {nil, false},
		"ended":          {&TrafficShift{From: "a1", To: "a2", Percent: 30, Ended: "replaced"}, false},
		"no source":      {&TrafficShift{To: "a2", Percent: 30}, false},
		"nothing moved":  {&TrafficShift{From: "a1", To: "a2"}, false},
		"all have moved": {&TrafficShift{From: "a1", To: "a2", Percent: AllTraffic}, false},
	} {
		if got := tt.shift.Splits(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestOperatorShift(t *testing.T) {
	pace := Schedule{Percent: 50, Step: 10}
	toB1 := Intent{Kind: Shift, Node: "b1", Schedule: pace}
	toB := Intent{Kind: Shift, Site: "B", Schedule: pace}
	freeze := Intent{Kind: Freeze}
	leaveA := Intent{Kind: Pin, From: "A", Site: "C"}
	leaveC := Intent{Kind: Pin, From: "C", Site: "A"}
	degraded := edit("a1", func(s *State) { s.Code = CodeDegraded })
	from := func(source string, percent int) *TrafficShift {
		return &TrafficShift{From: source, To: "b1", Percent: percent, Goal: 50}
	}
	for name, tt := range map[string]struct {
		nodes string
		set   []setting
		want  *TrafficShift
	}{
		"first step":                    {"a1=r+ b1=r", with(overridden(toB1)), from("a1", 10)},
		"to the best node of a site":    {"a1=r+ b2=t b1=r", with(overridden(toB)), from("a1", 10)},
		"away from the active target":   {"b1=r+ a1=r", with(overridden(toB1)), from("a1", 90)},
		"on from an earlier share":      {"a1=r+ b1=r+", with(overridden(toB1), shares("b1", 20)), from("a1", 30)},
		"a lower rank has no share yet": {"a1=r+ b1=r+:", with(overridden(toB1)), from("a1", 10)},
		"the active node is the source": {"a1=r a2=t+ b1=r", with(overridden(toB1)), from("a2", 10)},
		"unless it is degraded":         {"a1=t+ a2=r b1=r", with(overridden(toB1), degraded), from("a2", 10)},
		"a failed node is no source":    {"a1=d b1=r", with(overridden(toB1)), from("", 10)},
		"earlier freeze":                {"a1=r+ b1=r", with(overridden(freeze, toB1)), from("a1", 10)},
		"earlier site switch":           {"a1=r+ b1=r", with(overridden(leaveA, toB1)), from("a1", 10)},
		"later switch of an idle site":  {"a1=r+ b1=r c1=r", with(overridden(toB1, leaveC)), from("a1", 10)},
		"later freeze": {
			"a1=r+ b1=r", with(overridden(toB1, freeze)), &TrafficShift{From: "a1", To: "b1", Percent: 10, Goal: 50, Paused: true},
		},
		"later switch of the active site": {
			"a1=r+ b1=r", with(overridden(toB1, leaveA)), &TrafficShift{To: "b1", Goal: 50, Ended: "a later switch replaces it"},
		},
		"service cannot be shifted": {"a1=r+ b1=r", with(overridden(toB1), func(_ *Inputs, s *Service) { s.Shiftable = false }), nil},
	} {
		got := rule{nodes: tt.nodes, self: "a1", set: append(with(shiftable), tt.set...)}.decide().Shift
		if diff := cmp.Diff(tt.want, got, cmpopts.IgnoreFields(TrafficShift{}, "Override")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestRampNeedsAHealthyActiveNodeToPreempt(t *testing.T) {
	ramp := &TrafficShift{From: "a2", To: "a1", Percent: 10, Goal: AllTraffic, Ramp: true}
	for nodes, want := range map[string]*TrafficShift{
		"a1=r a2=r+":      ramp,
		"b1=d a1=r a2=r+": ramp,
		"a1=r a2=r":       nil,
		"a1=r a2=r+:":     nil,
		"a1=r a2=r+!?":    nil,
		"a1=r a2=t+":      nil,
		"a1=r a2=r+*":     nil,
	} {
		got := rule{nodes: nodes, self: "a1", set: with(shiftable, offers("a1"))}.decide().Shift
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", nodes, diff)
		}
	}
}

func TestTargetWaitsOnlyForTheExportedRouteOfALiveSource(t *testing.T) {
	shift := with(shiftable, overridden(Intent{Kind: Shift, Node: "b1", Schedule: Schedule{Percent: 30}}))
	for _, tt := range []rule{
		{"exported without a weight", "a1=r+ b1=r", "b1", shift, "[a1:0 b1:0] withdraw handover"},
		{"not exported", "a1=r~ b1=r", "b1", shift, "[a1:0 b1:0] announce chosen"},
		{"silent", "a1=r+!? b1=r", "b1", shift, "[a1:0 b1:0] announce chosen"},
		{"at a lower rank", "a1=r+: b1=r", "b1", shift, "[a1:0 b1:0] announce chosen"},
		{"a bystander waits for nothing", "a1=r+ a2=r b1=r", "a2", shift, "[a1:0 b1:0] withdraw better-node"},
	} {
		t.Run(tt.name, tt.run)
	}
}
