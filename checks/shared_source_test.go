package checks

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/checks/internal/tick"
)

// sharingProber counts the readings of its source, and fails the test if it gets one that is not its own tick's.
type sharingProber struct {
	t         *testing.T
	confirmed bool
	readings  *atomic.Int64
}

func (sharingProber) SharedSource() tick.Source { return "proxy" }

func (p sharingProber) Probe(ctx context.Context) Result {
	start := time.Now()
	readAt := tick.Share(ctx, func(int) *time.Time {
		p.readings.Add(1)
		return new(time.Now())
	})
	if readAt == nil || !readAt.Equal(start) {
		p.t.Errorf("a probe at %v has got the reading of %v", start, readAt)
	}
	return Result{OK: true, Confirmed: p.confirmed}
}

func TestChecksOfOneSourceStartTogether(t *testing.T) {
	for _, tt := range []struct {
		checks    int
		confirmed bool
		want      int64 // readings in 10 s
	}{{4, false, 10}, {4, true, 40}, {40, true, 40}, {4 * fewChecks, false, 10}, {4 * fewChecks, true, 40}} {
		synctest.Test(t, func(t *testing.T) {
			var readings atomic.Int64
			var specs []Spec
			for i := range tt.checks {
				prober := sharingProber{t: t, confirmed: tt.confirmed, readings: &readings}
				specs = append(specs, specOf(fmt.Sprint("check-", i), common{Holder: holderOf(prober)}))
			}
			r := startRunner(t, specs[:tt.checks/2]...)
			elapse(1300 * time.Millisecond)
			if err := r.Update(specs); err != nil { // The checks that a reload adds must join the others.
				t.Fatal(err)
			}
			elapse(3 * time.Second)
			before := readings.Load()
			elapse(10 * time.Second)
			if got := readings.Load() - before; got != tt.want {
				t.Errorf("%+v: %d readings", tt, got)
			}
		})
	}
}
