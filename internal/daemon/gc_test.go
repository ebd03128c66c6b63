package daemon

import (
	"testing"
	"time"
)

func TestCollectorIsTightOnlyWithManyServicesAtRest(t *testing.T) {
	start := time.Now()
	percent := defaultGCPercent
	p := gcPolicy{lastBurst: start, apply: func(n int) { percent = n }}
	for _, step := range []struct{ second, services, changed, want int }{
		{9, 4000, 0, 100}, {10, 4000, 0, 25}, {11, 4000, 1, 25}, {12, 4000, 1000, 100}, {21, 4000, 0, 100},
		{22, 4000, 0, 25}, {60, 20, 0, 100},
	} {
		if p.observe(start.Add(time.Duration(step.second)*time.Second), step.services, step.changed); percent != step.want {
			t.Errorf("%+v: GC percent %d", step, percent)
		}
	}
}
