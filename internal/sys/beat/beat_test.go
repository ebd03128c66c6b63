package beat

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPeriodsShareTheirBeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 20 {
			began := <-time.After(137 * time.Millisecond)
			slow := <-After(2 * time.Second)
			if waited := slow.Sub(began); waited <= 0 || waited > 2*time.Second {
				t.Fatalf("waited %v for a period of 2s", waited)
			}
			if fast := Next(slow.Add(-time.Nanosecond), 250*time.Millisecond); !fast.Equal(slow) || Until(time.Second) != time.Second {
				t.Fatalf("a beat of 2s is at %v, one of 250ms at %v, and the next of 1s in %v", slow, fast, Until(time.Second))
			}
		}
	})
}
