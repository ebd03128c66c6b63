package downtime

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rhid/internal/failover/timing"
)

func at(seconds float64) time.Time {
	return time.Unix(1_700_000_000, 0).Add(time.Duration(seconds * float64(time.Second)))
}

func TestOverlappingOutagesCountOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var a account
		failed := map[int]bool{}
		for range 20 {
			from, length := random.IntN(100), 1+random.IntN(8)
			a.add(period{at(float64(from)), at(float64(from + length))})
			for second := range length {
				failed[from+second] = true
			}
		}
		isOrdered := slices.IsSortedFunc(a.certain, func(p, q period) int { return p.from.Compare(q.from) })
		if want := time.Duration(len(failed)) * time.Second; a.total != want || !isOrdered {
			t.Fatalf("the total is %v, want %v, of %v", a.total, want, a.certain)
		}
	}
}

func TestCertainOutageReplacesASuspicion(t *testing.T) {
	var a account
	a.suspect(period{at(1), at(2)})
	a.suspect(period{at(10), at(11)})
	a.add(period{at(11.5), at(12)})
	want := periods{{at(1), at(2)}, {at(11.5), at(12)}}
	if got := a.forBudget(period{}); !slices.Equal(got, want) || a.total != time.Second/2 {
		t.Errorf("the budget has %v and the total is %v, want %v and 500ms", got, a.total, want)
	}
}

// failedAtPage plays outages in steps of 0.1 s. It returns the failed time when Prometheus pages at the latest, or 0.
func failedAtPage(lossTime time.Duration, fails func(second float64) bool) time.Duration {
	var a account
	var b budget
	var openSince time.Time
	limits := limitsFor(lossTime)
	for step := range 6000 {
		second := float64(step) / 10
		clock := timing.At(at(second))
		a.forgetBefore(clock.Now.Add(-limits.window))
		if !openSince.IsZero() {
			a.add(period{at(second - 0.1), clock.Now})
		}
		clock.TrackSince(&openSince, fails(second))
		b.judge(&clock, limits, a.forBudget(period{openSince, clock.Now}), !openSince.IsZero())
		wait := 8 * time.Second
		if !b.seriesBegan.IsZero() {
			wait = timing.PageDelay
		}
		if clock.Elapsed(b.overSince, wait) {
			return a.total
		}
	}
	return 0
}

func rhythm(gap, pause, until float64) func(float64) bool {
	return func(second float64) bool {
		return second < until && second-float64(int(second/(gap+pause)))*(gap+pause) < gap
	}
}

func TestOutagesPageWithinTheBudget(t *testing.T) {
	for _, gap := range []float64{0.5, 0.8, 1.5, 3, 6, 600} {
		for _, pause := range []float64{0.5, 1, 2, 3} {
			failed := failedAtPage(2*time.Second, rhythm(gap, pause, 600))
			if failed < 10*time.Second || failed.Round(time.Second) > timing.DowntimeBudget {
				t.Errorf("gaps of %v s with pauses of %v s page after %v", gap, pause, failed)
			}
		}
	}
	if failed := failedAtPage(2*time.Second, rhythm(3, 20, 600)); failed == 0 || failed > timing.DowntimeBudget {
		t.Errorf("gaps of 3 s with pauses of 20 s page after %v", failed)
	}
}

func TestWhatPagesNobody(t *testing.T) {
	afterLongOutage := func(second float64) bool { return second < 11.5 || (second >= 40 && second < 42) }
	for name, tt := range map[string]struct {
		lossTime time.Duration
		fails    func(float64) bool
	}{
		"one outage of 11 s":                   {2 * time.Second, rhythm(11, 600, 600)},
		"a failover each half minute":          {2 * time.Second, rhythm(2, 28, 600)},
		"gaps that a move ends":                {2 * time.Second, rhythm(1.5, 2, 23)},
		"a failover after a search":            {2 * time.Second, afterLongOutage},
		"two gateway failovers with slow HSRP": {6 * time.Second, rhythm(10, 60, 100)},
	} {
		if failed := failedAtPage(tt.lossTime, tt.fails); failed > 0 {
			t.Errorf("%s pages, after %v", name, failed)
		}
	}
}
