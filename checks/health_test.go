package checks

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestHealth feeds results, + for a success and - for a failure, and checks the state and streak after
// each. States are u(p), d(own) and ? for unknown, in capitals after a change.
func TestHealth(t *testing.T) {
	tests := []struct {
		name       string
		rise, fall int
		results    string
		want       []string
	}{
		{"first rise", 2, 3, "++", []string{"?1", "U0"}},
		{"first fall", 2, 3, "---", []string{"?1", "?2", "D0"}},
		{"undecided start", 2, 3, "+-+--+++", []string{"?1", "?1", "?1", "?1", "?2", "?1", "U0", "u0"}},
		{"fall and rise", 2, 3, "++---++", []string{"?1", "U0", "u1", "u2", "D0", "d1", "U0"}},
		{"a success breaks the fall", 1, 3, "+--+--", []string{"U0", "u1", "u2", "u0", "u1", "u2"}},
		{"a failure breaks the rise", 3, 1, "-++-++", []string{"D0", "d1", "d2", "d0", "d1", "d2"}},
		{"one of each decides", 1, 1, "+-+-", []string{"U0", "D0", "U0", "D0"}},
		{"limits below one are one", 0, -1, "+-", []string{"U0", "D0"}},
		{"confirmed states stay", 1, 1, "++--", []string{"U0", "u0", "D0", "d0"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			h := newInARow(tt.rise, tt.fall, Unknown)
			var got []string
			for _, c := range tt.results {
				was := h.state
				h.observe(Result{OK: c == '+'})
				text := map[State]string{Unknown: "?", Up: "u", Down: "d"}[h.state]
				if h.state != was {
					text = strings.ToUpper(text)
				}
				got = append(got, fmt.Sprint(text, h.streak()))
			}
			if d := cmp.Diff(tt.want, got); d != "" {
				t.Errorf("after %q (-want +got):\n%s", tt.results, d)
			}
		})
	}
}

func TestInDoubt(t *testing.T) {
	j := newEvaluator(&Spec{Timing: Timing{Rise: 1, Fall: 2}})
	steps := []struct {
		ok   bool
		want bool
	}{{true, false}, {false, true}, {true, false}, {false, true}, {false, false}, {true, false}}
	if !j.needsFastInterval() {
		t.Error("a check of which nothing is known is not in doubt")
	}
	for i, s := range steps {
		j.observe(Result{OK: s.ok})
		if j.needsFastInterval() != s.want {
			t.Errorf("step %d: in doubt %v, want %v", i, j.needsFastInterval(), s.want)
		}
	}
}

// New limits keep the state, and restart the count.
func TestNewLimitsKeepState(t *testing.T) {
	j := newEvaluator(&Spec{Timing: Timing{Rise: 1, Fall: 3}})
	for _, ok := range []bool{true, false, false} {
		j.observe(Result{OK: ok})
	}
	j.setCriteria(criteria{rise: 2, fall: 2})
	if j.state != Up || j.base.streak() != 0 {
		t.Fatalf("after new limits: %s, streak %d; want up, 0", j.state, j.base.streak())
	}
	if j.observe(Result{}); j.state != Up {
		t.Error("one failure made it fall, with fall 2")
	}
	if j.observe(Result{}); j.state != Down {
		t.Errorf("two failures left it %s", j.state)
	}
}

func TestStateText(t *testing.T) {
	for s, want := range map[State]string{Unknown: `"unknown"`, Up: `"up"`, Down: `"down"`} {
		b, err := json.Marshal(s)
		if err != nil || string(b) != want {
			t.Errorf("%s, %v; want %s", b, err, want)
		}
		back := State(9)
		if err := json.Unmarshal(b, &back); err != nil || back != s {
			t.Errorf("%s became %s, %v", b, back, err)
		}
	}
}

func TestCheckIsRisingBetweenItsFirstSuccessAndItsRise(t *testing.T) {
	e := newEvaluator(&Spec{Timing: Timing{Rise: 3, Fall: 2}})
	for i, step := range []struct{ ok, isRising bool }{
		{true, false}, {false, false}, {false, false}, {true, true}, {false, false}, {true, true}, {true, true}, {true, false}, {false, false},
	} {
		e.observe(Result{OK: step.ok})
		if e.isRising != step.isRising {
			t.Errorf("step %d: the check is %v, and rising: %t; want %+v", i, e.state, e.isRising, step)
		}
	}
}
