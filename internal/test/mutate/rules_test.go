package main

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRuleHasItsScriptsAndItsOwnMutants(t *testing.T) {
	const source = `package p

func helper(a, b bool) bool { return a || b }

// waits decides whether the node waits.
//
// Scripts: first-script,
// second-script.
func waits(a bool, n int) bool {
	if isReady() {
		return isLate()
	}
	return a && n > 0
}
`
	var found mutations
	if _, err := found.instrument("p.go", source); err != nil || len(found.rules) != 1 {
		t.Fatalf("found the rules %v (error: %v), want one", found.rules, err)
	}
	got := []string{found.rules[0].String()}
	for _, m := range found.rules[0].mutants {
		got = append(got, m.change)
	}
	want := []string{
		"p.go waits (first-script, second-script)", "negate: isReady()", "negate: isLate()", "swap &&: a && n > 0", "negate >: n > 0",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
