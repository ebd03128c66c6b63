package services

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestDeprecatedTrackerMethodsMatchReplacements(t *testing.T) {
	now := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	old, current := NewTracker(Rules{}), NewTracker(Rules{})
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"Observe", func() { old.Observe(HealthUp, Reason{}, now); current.Observe(HealthUp, Reason{}, now) }},
		{"Judge", func() { old.Judge(true); current.DecideHoldDown(true) }},
		{"Earn", func() { old.Earn(); current.EndHoldDown() }},
		{"Revoke", func() { old.Revoke(now); current.ResumeHoldDown(now) }},
		{"Trust", func() { old.Trust(); current.ApproveFailback() }},
		{"Distrust", func() { old.Distrust(now); current.RestartHoldDown(now) }},
	} {
		if step.run(); *old != *current {
			t.Fatalf("after %s: %+v, want %+v", step.name, *old, *current)
		}
	}
}

func TestDeprecatedFunctionsMatchReplacements(t *testing.T) {
	in := twoSites()
	failure := Failure{Kind: "site", Name: "A"}
	decision := Decide(in).Decisions[0]
	for name, results := range map[string][2]any{
		"Imagine": {Imagine(in, failure), Simulate(in, failure)},
		"Rested":  {Rested(in), SteadyState(in)},
		"Foresee": {Foresee(in, nil, failure), Predict(in, nil, failure)},
		"AllWell": {AllWell(in.Nodes, in.Services), AllHealthy(in.Nodes, in.Services)},
		"Holders": {Holders(decision), ElectedNodes(decision)},
	} {
		if diff := cmp.Diff(results[1], results[0]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
