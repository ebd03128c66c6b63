package services

import (
	"strings"
	"testing"
)

func TestPredictWithQuorumAndCutOff(t *testing.T) {
	cutOff := State{Fitness: Stuck, Code: CodeCutOff}
	backup := cutOff
	heldDown := cutOff
	backup.Announcing = true
	backup.Rank = 4
	heldDown.Soon = true
	ready := State{Fitness: Ready}
	for _, tt := range []struct {
		name        string
		quorum      bool
		b1          State
		order, fail string
		want        string // the active node afterwards; none for lack of quorum
	}{
		{"a majority takes over", true, ready, "a1 b1 a2", "node:a1", "b1"},
		{"half takes nothing over", true, ready, "a1 b1 a2", "site:A", ""},
		{"half keeps its own", true, ready, "b1 b2 a1", "site:A", "b1"},
		{"no failover within the minority", true, ready, "b1 b2", "site:A service:atm@b1", ""},
		{"a backup route needs no quorum", true, backup, "a1 b2 b1", "site:A", "b1"},
		{"a cut-off standby needs quorum", true, cutOff, "a1 b1", "site:A", ""},
		{"cut-off ends with the active node", false, cutOff, "a1 b1 a2", "node:a1", "b1"},
		{"cut-off ends with its service", false, backup, "a1 b1 a2", "service:atm@a1", "b1"},
		{"cut-off outlasts another failure", false, backup, "b1 a1 a2", "node:a2", "a1"},
		{"hold-down outlasts the cut-off", false, heldDown, "a1 b1 a2", "node:a1", "a2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in := AllHealthy(twoSites().Nodes, []Service{{Name: "atm", Order: strings.Fields(tt.order), Announcers: 1}})
			in.Self = "a1"
			in.Quorum = tt.quorum
			in.Views["b1"].Services["atm"] = tt.b1
			var failures []Failure
			for text := range strings.FieldsSeq(tt.fail) {
				failure, err := ParseFailure(text, in)
				if err != nil {
					t.Fatal(err)
				}
				failures = append(failures, failure)
			}
			got := Predict(in, nil, failures...).Services[0]
			lost := tt.want == ""
			if strings.Join(got.After, " ") != tt.want || got.Lost != lost || got.NoQuorum != lost {
				t.Errorf("got %+v, want it at %q", got, tt.want)
			}
		})
	}
}

func TestSimulateEndsTheCutOffOfEveryBackup(t *testing.T) {
	in := twoSites()
	backups := []string{"b1", "b2"}
	for _, node := range backups {
		in.Views[node].Services["atm"] = State{Fitness: Stuck, Code: CodeCutOff, Announcing: true}
	}
	after := Simulate(in, Failure{Kind: "site", Name: "A"})
	for _, node := range backups {
		if state := after.Views[node].Services["atm"]; state.Fitness != Ready || state.Announcing != (node == "b1") {
			t.Errorf("%s: %+v", node, state)
		}
	}
}
