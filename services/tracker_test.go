package services

import (
	"slices"
	"testing"
	"time"
)

func TestTracker(t *testing.T) {
	t0 := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	healthy := Reason{Code: CodeHealthy, Evidence: "2 of 2 servers up"}
	sick := Reason{Code: CodePoolDown, Evidence: "0 of 2 servers up"}
	type step struct {
		at     time.Duration
		health Health // HealthUnknown: only time passes
		want   Fitness
		code   Code
		due    time.Duration // 0: nothing changes by time alone
	}
	tests := []struct {
		name  string
		mode  FailbackMode
		steps []step
	}{
		{"auto: standby until healthy for the delay, after a start as after a failure", FailbackAuto, []step{
			{0, HealthUnknown, Unknown, CodeNotChecked, 0},
			{1 * time.Second, HealthUp, Trial, CodeFailback, 61 * time.Second},
			{60 * time.Second, HealthUnknown, Trial, CodeFailback, 61 * time.Second},
			{61 * time.Second, HealthUnknown, Ready, CodeHealthy, 0},
			{70 * time.Second, HealthDown, Out, CodePoolDown, 0},
			{80 * time.Second, HealthUp, Trial, CodeFailback, 140 * time.Second},
			{100 * time.Second, HealthUp, Trial, CodeFailback, 140 * time.Second}, // a repeated result does not restart the hold-down
			{140 * time.Second, HealthUnknown, Ready, CodeHealthy, 0},
		}},
		{"limited: standby, and ready at once when that is over", FailbackAuto, []step{
			{0, HealthUp, Trial, CodeFailback, 60 * time.Second},
			{10 * time.Second, HealthLimited, Trial, CodeMaintenance, 0},
			{60 * time.Second, HealthUnknown, Trial, CodeMaintenance, 0},
			{70 * time.Second, HealthUp, Ready, CodeHealthy, 0},
			{80 * time.Second, HealthLimited, Trial, CodeMaintenance, 0},
			{90 * time.Second, HealthDown, Out, CodePoolDown, 0},
			{100 * time.Second, HealthLimited, Trial, CodeMaintenance, 0},
			{110 * time.Second, HealthUp, Trial, CodeFailback, 160 * time.Second},
		}},
		{"manual: standby however long", FailbackManual, []step{
			{0, HealthUp, Trial, CodeFailback, 0},
			{time.Hour, HealthUnknown, Trial, CodeFailback, 0},
		}},
		{"never: ready at once, the decision keeps a healthy holder", FailbackNever, []step{
			{0, HealthUp, Ready, CodeHealthy, 0},
			{1, HealthDown, Out, CodePoolDown, 0},
			{2, HealthUp, Ready, CodeHealthy, 0},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tr := NewTracker(Rules{Failback: tt.mode, Delay: time.Minute})
			for _, s := range tt.steps {
				now := t0.Add(s.at)
				switch s.health {
				case HealthUp:
					tr.Observe(HealthUp, healthy, now)
				case HealthLimited:
					tr.Observe(HealthLimited, Reason{Code: CodeMaintenance, Evidence: "worked on"}, now)
				case HealthDown:
					tr.Observe(HealthDown, sick, now)
				}
				got, due := tr.State(now)
				var want time.Time
				if s.due > 0 {
					want = t0.Add(s.due)
				}
				if got.Fitness != s.want || got.Reason.Code != s.code || !due.Equal(want) {
					t.Errorf("at %s: %s %s due %s, want %s %s due %s", s.at, got.Fitness, got.Reason.Code, due, s.want, s.code, want)
				}
			}
		})
	}
}

// A node that becomes eligible while no node is active skips the hold-down. One that recovers while another is active does not.
func TestHoldDownOnlyPreventsPreemption(t *testing.T) {
	now := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	for _, mode := range []FailbackMode{FailbackAuto, FailbackManual} {
		for held, want := range map[bool]Fitness{false: Ready, true: Trial} {
			tr := NewTracker(Rules{Failback: mode, Delay: time.Minute})
			tr.DecideHoldDown(!held) // ignored: not eligible yet
			tr.Observe(HealthUp, Reason{}, now)
			tr.DecideHoldDown(held)
			tr.DecideHoldDown(false) // only the first call after recovery counts
			if st, _ := tr.State(now); st.Fitness != want {
				t.Errorf("mode %s, held %v: %s, want %s", mode, held, st.Fitness, want)
			}
		}
	}
}

// Losing all BGP sessions counts as a failure: the node is in hold-down when they return, and damped if they flap.
func TestTrackerLostSessions(t *testing.T) {
	now := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	tr := NewTracker(Rules{Failback: FailbackAuto, Delay: time.Minute,
		Damping: Damping{Penalty: 1000, Suppress: 1500, Reuse: 750, HalfLife: time.Minute}})
	lost := Reason{Code: CodeNoRouter, Evidence: "no BGP session is established"}
	steps := []struct {
		why  Reason
		want Fitness
		code Code
	}{
		{Reason{}, Ready, ""}, {lost, Stuck, CodeNoRouter}, {Reason{}, Trial, CodeFailback},
		{lost, Stuck, CodeNoRouter}, {Reason{}, Trial, CodeDamped},
	}
	tr.Observe(HealthUp, Reason{}, now)
	tr.DecideHoldDown(false)
	for i, s := range steps {
		now = now.Add(time.Second)
		tr.Routed(s.why, now)
		tr.DecideHoldDown(true)
		if st, _ := tr.State(now); st.Fitness != s.want || st.Reason.Code != s.code {
			t.Errorf("step %d: %s %s, want %s %s", i, st.Fitness, st.Reason.Code, s.want, s.code)
		}
	}
	if tr.Starting() {
		t.Error("a node that failed counts as one that just started")
	}
}

// Session resets in quick succession count as one failure for flap damping.
func TestSessionResetsOfOneIncidentAreOneFlap(t *testing.T) {
	t0 := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		losses int
		apart  time.Duration
		damped bool
	}{
		"reset again at once":   {2, 200 * time.Millisecond, false},
		"lost again later":      {2, 2 * time.Second, true},
		"reset again and again": {6, 200 * time.Millisecond, true},
	} {
		t.Run(name, func(t *testing.T) {
			tr := NewTracker(Rules{Failback: FailbackNever, Damping: Damping{1000, 1500, 750, 15 * time.Minute}})
			now := t0
			tr.Observe(HealthUp, Reason{Code: CodeHealthy}, now)
			for range tt.losses {
				now = now.Add(tt.apart)
				tr.Routed(Reason{Code: CodeNoRouter}, now)
				tr.Routed(Reason{}, now)
			}
			if got, _ := tr.State(now); (got.Code == CodeDamped) != tt.damped {
				t.Errorf("state is %s (%s), want damped: %t", got.Fitness, got.Code, tt.damped)
			}
		})
	}
}

func TestTrackerStarting(t *testing.T) {
	now := time.Now()
	up := func(tr *Tracker) { tr.Observe(HealthUp, Reason{}, now) }
	down := func(tr *Tracker) { tr.Observe(HealthDown, Reason{}, now) }
	silent := func(tr *Tracker) { tr.Routed(Reason{Code: CodeNoRouter, Evidence: "no session"}, now) }
	for _, tt := range []struct {
		name     string
		steps    []func(*Tracker)
		starting bool
	}{
		{"nothing known", nil, true},
		{"up, and up still", []func(*Tracker){up, up}, true},
		{"no session yet", []func(*Tracker){silent}, true},
		{"down from the start", []func(*Tracker){down}, false},
		{"lost its sessions", []func(*Tracker){up, silent}, false},
		{"failed once, and is up again", []func(*Tracker){up, down, up}, false},
	} {
		tr := NewTracker(Rules{})
		for _, f := range tt.steps {
			f(tr)
		}
		if tr.Starting() != tt.starting {
			t.Errorf("%s: starting %v", tt.name, !tt.starting)
		}
	}
}

// A hold-down that ended while an earlier active node was only partitioned resumes. One ended by its timer or an
// operator does not.
func TestTrackerResumeHoldDown(t *testing.T) {
	now := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		name string
		how  func(*Tracker)
		want Fitness
	}{
		{"earned", func(tr *Tracker) { tr.EndHoldDown() }, Trial},
		{"an operator said so", func(tr *Tracker) { tr.EndHoldDown(); tr.ApproveFailback() }, Ready},
		{"trusted before", func(tr *Tracker) { tr.ApproveFailback(); tr.EndHoldDown() }, Ready},
	} {
		tr := NewTracker(Rules{Failback: FailbackManual})
		tr.Observe(HealthUp, Reason{}, now)
		tt.how(tr)
		if st, _ := tr.State(now); st.Fitness != Ready {
			t.Errorf("%s: %s before it is taken back, want ready", tt.name, st.Fitness)
		}
		tr.ResumeHoldDown(now)
		tr.DecideHoldDown(false)
		if st, _ := tr.State(now); st.Fitness != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, st.Fitness, tt.want)
		}
	}
}

// A reload that adds a check does not make a serving node unknown.
func TestUnknownHealthKeepsLastResult(t *testing.T) {
	now := time.Now()
	tr := NewTracker(Rules{Failback: FailbackNever})
	tr.Observe(HealthUp, Reason{Code: CodeHealthy, Evidence: "up"}, now)
	tr.Observe(HealthUnknown, Reason{Code: CodeNotChecked, Evidence: "a new check has not come to an answer"}, now)
	if st, _ := tr.State(now); st.Fitness != Ready {
		t.Errorf("it is %s", st.Fitness)
	}
}

func TestTrackerApproveFailback(t *testing.T) {
	tr := NewTracker(Rules{Failback: FailbackManual, Delay: time.Minute})
	now := time.Now()
	tr.ApproveFailback()
	if st, _ := tr.State(now); st.Fitness != Unknown {
		t.Errorf("trusting a node nobody checked made it %s", st.Fitness)
	}
	tr.Observe(HealthUp, Reason{}, now)
	tr.ApproveFailback()
	if st, _ := tr.State(now); st.Fitness != Ready {
		t.Errorf("got %s, want ready", st.Fitness)
	}
	tr.Observe(HealthDown, Reason{}, now)
	tr.Observe(HealthUp, Reason{}, now)
	if st, _ := tr.State(now); st.Fitness != Trial {
		t.Errorf("after another failure: got %s, want trial", st.Fitness)
	}
}

// Five consecutive failures damp the node until the penalty has decayed. A damped node is in Trial, so it can still serve.
func TestTrackerDamping(t *testing.T) {
	tr := NewTracker(Rules{Failback: FailbackNever, Damping: Damping{Penalty: 1000, Suppress: 3000, Reuse: 750, HalfLife: time.Minute}})
	now := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	var seen []Fitness
	for range 5 {
		tr.Observe(HealthUp, Reason{}, now)
		st, _ := tr.State(now)
		seen = append(seen, st.Fitness)
		now = now.Add(time.Second)
		tr.Observe(HealthDown, Reason{}, now)
		now = now.Add(time.Second)
	}
	tr.Observe(HealthUp, Reason{}, now)
	st, due := tr.State(now)
	seen = append(seen, st.Fitness)
	want := []Fitness{Ready, Ready, Ready, Ready, Trial, Trial} // with decay, 3 failures stay just below the limit
	if !slices.Equal(seen, want) {
		t.Errorf("got %v, want %v", seen, want)
	}
	if st.Reason.Code != CodeDamped {
		t.Errorf("reason %s", st.Reason.Code)
	}
	if st, _ := tr.State(due.Add(-time.Second)); st.Fitness != Trial {
		t.Errorf("a second before it is due: %s", st.Fitness)
	}
	if st, _ := tr.State(due); st.Fitness != Ready {
		t.Errorf("when it is due: %s", st.Fitness)
	}
	tr.Observe(HealthDown, Reason{}, due)
	tr.Observe(HealthUp, Reason{}, due)
	if st, _ := tr.State(due); st.Fitness != Ready {
		t.Errorf("after one more loss, long after: %s", st.Fitness)
	}
	// log2(4.7 losses × 1000 / 750) half-lives of a minute
	if d := due.Sub(now); d < 2*time.Minute || d > 3*time.Minute {
		t.Errorf("damped for %s", d)
	}
}

func TestFailbackOverridesDampingUntilTheNextFailure(t *testing.T) {
	tr := NewTracker(Rules{Delay: time.Minute, Damping: Damping{Penalty: 1000, Suppress: 1500, Reuse: 750, HalfLife: time.Hour}})
	now := time.Now()
	flap := func() {
		for _, h := range []Health{HealthUp, HealthDown, HealthUp} {
			tr.Observe(h, Reason{}, now)
		}
	}
	flap()
	for range 2 {
		flap()
		if st, _ := tr.State(now); st.Code != CodeDamped {
			t.Fatalf("after flapping: %+v, want damped", st)
		}
		tr.ApproveFailback()
		if st, _ := tr.State(now); st.Fitness != Ready {
			t.Fatalf("after failback: %+v, want ready", st)
		}
	}
}

func TestFlappingDegradationIsDampedUnlessItIsMaintenance(t *testing.T) {
	for code, want := range map[Code]bool{CodeMaintenance: false, "": true} {
		tr := NewTracker(Rules{Damping: Damping{Penalty: 1000, Suppress: 1500, Reuse: 750, HalfLife: time.Hour}})
		now := time.Unix(1e9, 0)
		for _, h := range []Health{HealthUp, HealthLimited, HealthUp, HealthLimited, HealthUp} {
			tr.Observe(h, Reason{Code: code}, now)
		}
		if st, _ := tr.State(now); (st.Code == CodeDamped) != want {
			t.Errorf("limited twice by %q: %+v", code, st)
		}
	}
}

func TestExcusedRouterLossIsNoFlap(t *testing.T) {
	for excused, want := range map[bool]Code{true: CodeFailback, false: CodeDamped} {
		now := time.Unix(1e9, 0)
		tracker := NewTracker(Rules{Delay: time.Minute, Damping: Damping{Penalty: 1000, Suppress: 1500, Reuse: 750, HalfLife: time.Hour}})
		tracker.Observe(HealthUp, Reason{}, now)
		for range 2 {
			now = now.Add(10 * time.Second)
			tracker.Routed(Reason{Code: CodeNoRouter}, now)
			if excused {
				tracker.ExcuseIncident()
			}
			tracker.Routed(Reason{}, now)
		}
		if state, _ := tracker.State(now); state.Code != want {
			t.Errorf("excused: %v: got %s, want %s", excused, state.Code, want)
		}
	}
}

// A node is on its backup servers, loses those too, and is on them again before its own return. That happens twice.
func TestIncidentCountsOnce(t *testing.T) {
	for isShared, want := range map[bool][]Code{false: {CodeFailback, CodeDamped}, true: {CodeFailback, CodeFailback}} {
		now := time.Unix(1e9, 0)
		tracker := NewTracker(Rules{Delay: time.Minute, Damping: Damping{Penalty: 1000, Suppress: 1500, Reuse: 750, HalfLife: time.Hour}})
		tracker.Observe(HealthUp, Reason{}, now)
		var got []Code
		for range want {
			tracker.Penalise(now)
			tracker.Prolong(true)
			tracker.Observe(HealthDown, Reason{}, now)
			if isShared {
				tracker.ExcuseIncident()
			}
			tracker.Observe(HealthUp, Reason{}, now)
			tracker.Penalise(now)
			tracker.Prolong(false)
			state, _ := tracker.State(now)
			got = append(got, state.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("shared by all nodes: %v: got %v, want %v", isShared, got, want)
		}
	}
}
