package beat

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestPeriodsShareTheirBeats(t *testing.T) {
	for _, p := range []Phase{0, 1, Phase(137 * time.Millisecond), Phase(time.Second - 1)} {
		synctest.Test(t, func(t *testing.T) {
			for range 20 {
				began := <-time.After(137 * time.Millisecond)
				slow := <-p.After(2 * time.Second)
				if waited := slow.Sub(began); waited <= 0 || waited > 2*time.Second || slow.Nanosecond() != int(p) {
					t.Fatalf("phase %d: waited %v, until %v, for a period of 2s", p, waited, slow)
				}
				if fast := p.Next(slow.Add(-time.Nanosecond), 250*time.Millisecond); !fast.Equal(slow) || p.Until(time.Second) != time.Second {
					t.Fatalf("phase %d: a beat of 2s is at %v, one of 250ms at %v, and the next of 1s in %v", p, slow, fast, p.Until(time.Second))
				}
			}
		})
	}
}

func TestSimilarNamesSpreadOverThePeriod(t *testing.T) {
	for _, period := range []time.Duration{250 * time.Millisecond, time.Second} {
		var quarters [4]int
		for i := range 100 {
			quarters[time.Duration(PhaseOf(fmt.Sprint("lb-", i)))%period*4/period]++
		}
		for _, nodes := range quarters {
			if nodes < 10 {
				t.Errorf("nodes in each quarter of %v: %v", period, quarters)
			}
		}
	}
}
