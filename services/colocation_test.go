package services

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// colocatedCluster is at rest in site A, although counter's own order prefers B.
func colocatedCluster() Inputs {
	in := twoSites()
	in.Services = in.Services[:3]
	for i := range in.Nodes {
		in.Nodes[i].Capacity = 0
	}
	for i := range in.Services {
		in.Services[i].Groups = []Group{{Name: "payments", Sites: []string{"A", "B"}}}
	}
	return SteadyState(in)
}

type clusterChange func(*Inputs)

func reports(fitness Fitness, code Code, service string, nodes ...string) clusterChange {
	return func(in *Inputs) {
		for _, node := range nodes {
			state := in.Views[node].Services[service]
			state.Fitness = fitness
			state.Code = code
			state.Soon = code == CodeFailback
			in.Views[node].Services[service] = state
		}
	}
}

func commands(override Intent) clusterChange {
	return func(in *Inputs) {
		override.Clock = uint64(len(in.Intents)) + 1
		in.Intents = append(in.Intents, override)
	}
}

func activeNodes(in Inputs) string {
	var out []string
	for _, d := range Decide(in).Decisions {
		out = append(out, cmp.Or(strings.Join(ElectedNodes(d), "+"), "-"))
	}
	return strings.Join(out, " ")
}

func TestGroupAndSiteElection(t *testing.T) {
	type changes = []clusterChange
	const inA, inB = "a1 a2 a1", "b1 b2 b1"
	down := func(service string, nodes ...string) clusterChange {
		return reports(Out, CodeCheckDown, service, nodes...)
	}
	lost := down("atm", "a1", "a2")
	recovered := reports(Ready, CodeHealthy, "atm", "a1", "a2")
	holdDown := reports(Trial, CodeFailback, "atm", "a1", "a2")
	freeze := commands(Intent{Kind: Freeze})
	pinPOS := commands(Intent{Kind: Pin, Service: "pos", Node: "b1"})
	aToB := commands(Intent{Kind: Pin, From: "A", Site: "B"})
	bToA := commands(Intent{Kind: Pin, From: "B", Site: "A"})
	atmToB := commands(Intent{Kind: Pin, Service: "atm", Site: "B"})
	sticky := func(in *Inputs) { in.Services[1].Sticky = true }
	thirdSite := func(in *Inputs) { in.Nodes[2].Site = "C" }
	ungrouped := func(in *Inputs) {
		for i := range in.Services {
			in.Services[i].Groups = nil
		}
	}
	for _, tt := range []struct {
		name    string
		changes changes
		want    string
		split   bool
	}{
		{"healthy", nil, inA, false},
		{"standby in the site", changes{down("atm", "a1")}, "a2 a2 a1", false},
		{"standby in hold-down", changes{reports(Trial, CodeFailback, "atm", "a2"), down("atm", "a1")}, "a2 a2 a1", false},
		{"member lost in the site", changes{lost}, inB, false},
		{"member degraded in the site", changes{reports(Trial, CodeDegraded, "atm", "a1", "a2")}, inB, false},
		{"member lost everywhere", changes{down("atm", "a1", "a2", "b1", "b2")}, "- a2 a1", false},
		{"member not yet configured in the site", changes{reports(Unknown, "", "atm", "a1", "a2")}, "b1 a2 a1", false},
		{"hold-down", changes{lost, holdDown}, inB, false},
		{"hold-down yields to a failure", changes{lost, holdDown, down("pos", "b1", "b2")}, inA, false},
		{"fail-back", changes{lost, holdDown, recovered}, inA, false},
		{"failback never", changes{sticky, lost, recovered}, inB, false},
		{"freeze", changes{freeze, lost, recovered}, inB, false},
		{"split", changes{down("pos", "b1", "b2"), lost}, "b1 a2 a1", true},
		{"split moves only what it must", changes{lost, down("pos", "b1", "b2")}, "b1 a2 b1", true},
		{"reunion", changes{lost, down("pos", "b1", "b2"), holdDown}, inA, false},
		{"pin of a member", changes{pinPOS}, "b1 b1 b1", false},
		{"pin never splits", changes{down("atm", "b1", "b2"), pinPOS}, inA, false},
		{"pin after a freeze", changes{freeze, atmToB}, inB, false},
		{"site drain", changes{commands(Intent{Site: "A"})}, inB, false},
		{"site switch", changes{aToB}, inB, false},
		{"site switch and back", changes{aToB, bToA}, inA, false},
		{"all announcers", changes{func(in *Inputs) { in.Services[0].Announcers = 0 }}, "a1+a2 a2 a1", false},
		{"service to a site", changes{ungrouped, atmToB}, "b1 a2 b1", false},
		{"site pin skips a drained node", changes{ungrouped, commands(Intent{Node: "b1"}), atmToB}, "b2 a2 b2", false},
		{"site pin yields to a failure", changes{ungrouped, atmToB, down("atm", "b1", "b2")}, "a1 a2 b1", false},
		{"later site switch wins", changes{ungrouped, aToB, bToA}, inA, false},
		{"site switch ignores a third site", changes{ungrouped, thirdSite, aToB, lost}, "b2 b2 b1", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in := colocatedCluster()
			for _, change := range tt.changes {
				change(&in)
				in = SteadyState(in)
			}
			p := Decide(in).Decisions[0].Placement
			if got, split := activeNodes(in), p != nil && p.Split != ""; got != tt.want || split != tt.split {
				t.Errorf("active on %s with %+v, want %s and split %v", got, p, tt.want, tt.split)
			}
		})
	}
}

func TestColdStartWaitsForThePreferredSite(t *testing.T) {
	for _, unchecked := range []string{"counter", "pos"} { // the service itself, and another member
		for fresh, want := range map[bool]Verdict{true: Undecided, false: Announce} {
			in := colocatedCluster()
			in.Self = "b1" // first in counter's own order
			for node, view := range in.Views {
				for service := range view.Services {
					view.Services[service] = State{Fitness: Ready}
				}
				view.Fresh = fresh
				in.Views[node] = view
			}
			reports(Unknown, "", unchecked, "a1", "a2")(&in)
			if got := Decide(in).Decisions[2]; got.Verdict != want {
				t.Errorf("%s unchecked in A, just started %v: %s is %v (%v), want %v", unchecked, fresh, got.Service, got.Verdict, got.Reason, want)
			}
		}
	}
}

func TestPlanOfGroupFailure(t *testing.T) {
	for text, want := range map[string]string{
		"group:payments":    "b1 b2 b1",
		"group:payments@a1": "a2 a2 a2",
		"group:cards":       `"group:cards": there is no such group`,
		"group:payments@":   `"group:payments@": there is no node ""; write group:NAME or group:NAME@NODE`,
	} {
		f, err := ParseFailure(text, colocatedCluster())
		got := fmt.Sprint(err)
		if err == nil {
			got = activeNodes(Simulate(colocatedCluster(), f))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
