package checks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// simulateStall makes the runner see a process stall of length d that ends now.
func simulateStall(r *Runner, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastBeat = r.lastBeat.Add(-d)
}

// hangs is a probe that times out.
func hangs(ctx context.Context) Result {
	<-ctx.Done()
	return Result{Cause: CauseTimeout, Detail: "no answer within 800ms"}
}

func TestStallDiscardsFailuresInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(good)
		s := specOf("a", p)
		s.Timing.Fall = 1
		r := startRunner(t, s)
		elapse(3 * time.Second)
		p.set(hangs)
		n := len(p.times())
		for len(p.times()) == n {
			elapse(50 * time.Millisecond)
		}
		p.set(good)
		elapse(400 * time.Millisecond)
		simulateStall(r, 10*time.Second)
		begun := len(p.times())
		elapse(400 * time.Millisecond)
		wantState(t, r, "a", Up)
		st, _ := r.StatusOf("a")
		if st.Fails != 0 || st.Streak != 0 {
			t.Errorf("%d failures, streak %d; want none", st.Fails, st.Streak)
		}
		if got := len(p.times()) - begun; got != 1 {
			t.Errorf("%d probes right after the void one, want 1", got)
		}
		elapse(3 * time.Second)
		starts := p.times()
		if (starts[len(starts)-1]-starts[0])%time.Second != 0 {
			t.Errorf("the phase moved: %v", starts)
		}
	})
}

// On a host that lacks CPU time the scheduler still runs, but each probe returns after its timeout, with an answer that came in time.
func TestLatePassKeepsACheckUp(t *testing.T) {
	for _, test := range []struct {
		name        string
		first, late Result
		takes       time.Duration
		want        State
	}{
		{"passes before the next slot", Result{OK: true}, Result{OK: true}, 950 * time.Millisecond, Up},
		{"passes after the next slot", Result{OK: true}, Result{OK: true}, 1500 * time.Millisecond, Up},
		{"hangs for longer than fall allows", Result{OK: true}, Result{OK: true}, 2500 * time.Millisecond, Down},
		{"fails", Result{OK: true}, Result{Cause: CauseTimeout}, 950 * time.Millisecond, Down},
		{"passes while it is down", Result{Cause: CauseRefused}, Result{OK: true}, 950 * time.Millisecond, Down},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newScript(func(context.Context) Result { return test.first })
				s := specOf("a", p)
				s.Timing.Rise = 1
				r := startRunner(t, s)
				elapse(5 * time.Second)
				p.set(func(context.Context) Result { <-time.After(test.takes); return test.late })
				elapse(5 * time.Second)
				for range 100 {
					elapse(100 * time.Millisecond)
					wantState(t, r, "a", test.want)
				}
				p.set(good)
				elapse(test.takes)
			})
		})
	}
}

// A host that has just woken is busy, so a probe may return long after its context has ended.
func TestStalledProbeMayReturnLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(func(ctx context.Context) Result {
			defer func() { <-time.After(500 * time.Millisecond) }()
			return hangs(ctx)
		})
		r := startRunner(t, specOf("a", p))
		for len(p.times()) == 0 {
			elapse(50 * time.Millisecond)
		}
		p.set(good)
		elapse(700 * time.Millisecond)
		simulateStall(r, 10*time.Second)
		elapse(2 * time.Second)
		if st, _ := r.StatusOf("a"); st.Fails != 0 || st.Runs == 0 {
			t.Errorf("%d of %d probes failed, want none", st.Fails, st.Runs)
		}
	})
}

// A success during a stall counts, because the target did answer.
func TestStallKeepsSuccesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(func(ctx context.Context) Result {
			<-time.After(500 * time.Millisecond)
			return good(ctx)
		})
		r := startRunner(t, specOf("a", p))
		for len(p.times()) == 0 {
			elapse(50 * time.Millisecond)
		}
		simulateStall(r, 10*time.Second)
		elapse(600 * time.Millisecond)
		if st, _ := r.StatusOf("a"); st.Runs != 1 {
			t.Errorf("%d results, want 1", st.Runs)
		}
	})
}

// A host that keeps stalling still detects failures: after maxDiscards discarded results, one counts.
func TestStallDiscardsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(hangs)
		s := specOf("a", p)
		s.Timing.Fall = 1
		r := startRunner(t, s)
		for len(p.times()) < maxDiscards+1 {
			elapse(100 * time.Millisecond)
			simulateStall(r, 10*time.Second)
		}
		wantState(t, r, "a", Unknown)
		for range 9 {
			elapse(100 * time.Millisecond)
			simulateStall(r, 10*time.Second)
		}
		wantState(t, r, "a", Down)
	})
}

// Checks that became due during a stall do not all start at once.
func TestStallDoesNotStartChecksTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var specs []Spec
		var ps []*script
		for i := range 50 {
			p := newScript(good)
			s := specOf("check-"+string(rune('A'+i)), p)
			s.Timing.Interval = 10 * time.Second
			specs = append(specs, s)
			ps = append(ps, p)
		}
		r := startRunner(t, specs...)
		elapse(20 * time.Second)
		r.mu.Lock()
		now := time.Now()
		for _, e := range r.entries { // simulate a stall of 5 s
			e.next = e.next.Add(-5 * time.Second)
			e.phase = e.phase.Add(-5 * time.Second)
		}
		r.lastBeat = now.Add(-5 * time.Second)
		r.mu.Unlock()
		counts := map[time.Duration]int{}
		elapse(10 * time.Second)
		for _, p := range ps {
			starts := p.times()
			if len(starts) != 3 && len(starts) != 4 {
				t.Fatalf("a check ran %d times", len(starts))
			}
			counts[(starts[2]-20*time.Second)/(500*time.Millisecond)]++
		}
		for at, n := range counts {
			if n > 12 {
				t.Errorf("%d of 50 checks ran in half second %d after the stall", n, at)
			}
		}
	})
}

func TestSlotAfter(t *testing.T) {
	phase := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	tests := []struct{ now, step, want time.Duration }{
		{0, time.Second, time.Second},
		{1, time.Second, time.Second},
		{time.Second, time.Second, 2 * time.Second},
		{10*time.Second + 1, 3 * time.Second, 12 * time.Second},
		{-time.Second, 3 * time.Second, 0},
		{-3 * time.Second, 3 * time.Second, 0},
		{-4 * time.Second, 3 * time.Second, -3 * time.Second},
	}
	for _, tt := range tests {
		if got := slotAfter(phase.Add(tt.now), phase, tt.step).Sub(phase); got != tt.want {
			t.Errorf("after %s, every %s: %s, want %s", tt.now, tt.step, got, tt.want)
		}
	}
}
