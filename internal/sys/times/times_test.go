package times

import (
	"testing"
	"time"
)

func TestBothOrdersAndTheZeroTime(t *testing.T) {
	var zero time.Time
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	for _, c := range []struct{ a, b, min, minNonZero, max time.Time }{
		{early, late, early, early, late},
		{late, early, early, early, late},
		{zero, late, zero, late, late},
		{late, zero, zero, late, late},
		{zero, zero, zero, zero, zero},
	} {
		got := [...]time.Time{Min(c.a, c.b), MinNonZero(c.a, c.b), Max(c.a, c.b)}
		if want := [...]time.Time{c.min, c.minNonZero, c.max}; got != want {
			t.Errorf("Min, MinNonZero and Max of %v and %v are %v, want %v", c.a, c.b, got, want)
		}
	}
}
