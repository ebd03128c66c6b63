package services

import "testing"

func TestFaultDuringHoldDownEndsAShift(t *testing.T) {
	for _, code := range []Code{CodeFailback, CodeDamped} {
		target := State{Fitness: Trial, Code: code, Soon: true}
		shift := func() *TrafficShift {
			return Decide(Inputs{
				Self: "a", Nodes: []Node{{Name: "a"}, {Name: "b"}}, Certainty: Settled,
				Services: []Service{{Name: "atm", Order: []string{"a", "b"}, Announcers: 1, Shiftable: true}},
				Intents:  []Intent{{Kind: Shift, Service: "atm", Node: "b", Clock: 1, Schedule: Schedule{Percent: 30}}},
				Views: map[string]View{
					"a": {Alive: true, Services: map[string]State{"atm": {Fitness: Ready, Announcing: true, Exported: true}}},
					"b": {Alive: true, Services: map[string]State{"atm": target}},
				},
			}).Decisions[0].Shift
		}
		if got := shift(); !got.Splits() {
			t.Errorf("%s, healthy target: %+v, want a split", code, got)
		}
		target.Impair(Reason{Code: CodeLinkDown})
		if got := shift(); got.Ended == "" {
			t.Errorf("%s, target with a failed link: %+v, want it ended", code, got)
		}
	}
}
