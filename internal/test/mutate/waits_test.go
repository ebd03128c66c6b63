package main

import (
	"strings"
	"testing"
)

func TestWaitsGetASwitch(t *testing.T) {
	for code, want := range map[string]string{
		"s.view.Within(s.since, limit)": "withoutLimit(1, !(s.since).IsZero(), true, s.view.Within(s.since, limit))",
		"!clock.Elapsed(due, 0)":        "!withoutLimit(1, !(due).IsZero(), false, clock.Elapsed(due, 0))",
		"now.Sub(since) <= limit":       "withoutLimit(1, !(since).IsZero(), true, now.Sub(since) <= limit)",
		"v.Now.Sub(since) > limit":      "withoutLimit(1, !(since).IsZero(), false, v.Now.Sub(since) > limit)",
		"now.Before(until)":             "withoutLimit(1, !(until).IsZero(), true, now.Before(until))",
		"last.Sub(first) < limit":       "last.Sub(first) < limit",
		"first.Before(last)":            "first.Before(last)",
	} {
		const prefix, suffix = "package p\nfunc f() bool { return ", " }"
		edited, _, err := instrumentWaits("p.go", prefix+code+suffix, nil)
		if got := strings.TrimSuffix(strings.TrimPrefix(edited, prefix), suffix); err != nil || got != want {
			t.Errorf("%s becomes %s (error: %v), want %s", code, got, err, want)
		}
	}
}

// `make mutate` is not in CI, so this keeps its choice of fast tests in step with `make unit`.
func TestMatrixIsNoFastTest(t *testing.T) {
	t.Chdir("../../..")
	slow, err := readSlowTests()
	if err != nil {
		t.Fatal(err)
	}
	if !slow.MatchString("TestMatrix") || slow.MatchString(scripts) {
		t.Errorf("the slow tests are %s, want the matrix and not the scripts", slow)
	}
}
