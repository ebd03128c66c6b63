package checks

import (
	"strconv"
	"testing"
	"time"
)

// Checks share wake-ups even if reloads add them at different times, and none waits longer than its interval.
func TestChecksShareStartTimes(t *testing.T) {
	for _, tt := range []struct {
		interval     time.Duration
		checks, want int
	}{{100 * time.Millisecond, 1, 20}, {time.Second, fewChecks, 4}, {time.Second, fewChecks + 1, 50}, {2 * time.Second, 2000, 100}} {
		interval := tt.interval
		want := tt.want
		r := &Runner{origin: time.Unix(1000, 0), entries: map[string]*entry{}}
		for i := range tt.checks {
			r.entries[strconv.Itoa(i)] = nil
		}
		starts := map[time.Duration]bool{}
		for i := range 2000 {
			e := &entry{spec: specOf(strconv.Itoa(i), ProbeFunc(good))}
			e.spec.Timing.Interval = interval
			added := r.origin.Add(time.Duration(i) * 7 * time.Millisecond)
			r.begin(e, added)
			if wait := e.next.Sub(added); wait <= 0 || wait > interval {
				t.Fatalf("interval %s: check %d first runs after %s", interval, i, wait)
			}
			starts[e.next.Sub(r.origin)%interval] = true
		}
		if len(starts) != want {
			t.Errorf("interval %s: %d start times, want %d", interval, len(starts), want)
		}
	}
}
