package dns

import (
	"slices"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/timing"
)

// simulateLinks runs two links for an hour. Each has a demand in percent of its capacity, whose clients follow the shares
// 20 s late. The result is each net share that the first link has shed to the second.
func simulateLinks(demand func(second int) [2]int, moved func(demand, percent int) int) (history []int) {
	pace := config.DNSShed{Step: 10, Every: 30 * time.Second, Max: 50}
	loadOf := func(percent int) cluster.Load {
		switch {
		case percent > 80:
			return cluster.LoadBusy
		case percent > 60:
			return cluster.LoadHigh
		}
		return cluster.LoadLow
	}
	var a, b share
	history = make([]int, 20)
	for second := range 3600 {
		d := demand(second)
		flow := moved(d[0], max(history[second], 0)) - moved(d[1], max(-history[second], 0))
		atA, atB := loadOf(d[0]-flow), loadOf(d[1]+flow)
		clock := timing.At(time.Unix(1e9+int64(second), 0))
		a.advance(&clock, chooseDirection(atA, atB), pace)
		b.advance(&clock, chooseDirection(atB, atA), pace)
		history = append(history, a.percent-b.percent)
	}
	return slices.Compact(history)
}

func TestSheddingComesToRest(t *testing.T) {
	for name, tt := range map[string]struct {
		before, after [2]int
		changeAt      int
		want          []int
	}{
		"one busy link":                {[2]int{110, 10}, [2]int{110, 10}, 0, []int{0, 10, 20, 30}},
		"the load ends":                {[2]int{95, 10}, [2]int{50, 10}, 1800, []int{0, 10, 20, 10, 0}},
		"a short peak":                 {[2]int{100, 10}, [2]int{70, 10}, 25, []int{0}},
		"overload everywhere":          {[2]int{120, 50}, [2]int{120, 90}, 20, []int{0}},
		"the other has little room":    {[2]int{140, 50}, [2]int{140, 50}, 0, []int{0, 10}},
		"the other becomes busy later": {[2]int{95, 10}, [2]int{95, 95}, 1800, []int{0, 10, 20, 10, 0}},
	} {
		demand := func(second int) [2]int {
			if second < tt.changeAt {
				return tt.before
			}
			return tt.after
		}
		if got := simulateLinks(demand, func(demand, percent int) int { return demand * percent / 100 }); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestReturnOfALargeResolverBacksOff(t *testing.T) {
	halfAtOnce := func(demand, percent int) int { return demand / 2 * min(percent, 1) }
	if got := simulateLinks(func(int) [2]int { return [2]int{90, 0} }, halfAtOnce); len(got) > 22 {
		t.Errorf("%d changes in an hour; without a back-off there would be 72", len(got)-1)
	}
}

func TestOnlyAnOverloadSoonAfterAReturnDelaysTheNextReturn(t *testing.T) {
	pace := config.DNSShed{Step: 10, Every: 30 * time.Second, Max: 10}
	for calm, want := range map[time.Duration]time.Duration{pace.Every: 2 * pace.Every, maxReturnWaits * pace.Every: pace.Every} {
		var s share
		now := time.Unix(1e9, 0)
		timeToStep := func(wanted direction) time.Duration {
			began := now
			for before := s.percent; now.Sub(began) < time.Hour; now = now.Add(time.Second) {
				if s.advance(new(timing.At(now)), wanted, pace); s.percent != before {
					break
				}
			}
			return now.Sub(began)
		}
		timeToStep(shedMore)
		timeToStep(shedLess)
		now = now.Add(calm)
		timeToStep(shedMore)
		if got := timeToStep(shedLess); got != want {
			t.Errorf("after a calm of %s, the clients return in %s, want %s", calm, got, want)
		}
	}
}
