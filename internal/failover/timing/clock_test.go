package timing

import (
	"testing"
	"time"
)

func TestTrackSinceKeepsTheStartOfACondition(t *testing.T) {
	var since time.Time
	for i, step := range []struct {
		condition bool
		want      time.Time
	}{{false, time.Time{}}, {true, time.Unix(1, 0)}, {true, time.Unix(1, 0)}, {false, time.Time{}}, {true, time.Unix(4, 0)}} {
		c := At(time.Unix(int64(i), 0))
		if c.TrackSince(&since, step.condition); !since.Equal(step.want) {
			t.Errorf("second %d: since %v, want %v", i, since, step.want)
		}
	}
}

func TestEarliestAndLatestSkipAZeroTime(t *testing.T) {
	never := time.Time{}
	early := time.Unix(1, 0)
	late := time.Unix(2, 0)
	for _, tt := range []struct{ a, b, earliest, latest time.Time }{
		{never, never, never, never},
		{never, early, early, early},
		{early, never, early, early},
		{early, late, early, late},
		{late, early, early, late},
	} {
		if earliest, latest := Earliest(tt.a, tt.b), Latest(tt.a, tt.b); !earliest.Equal(tt.earliest) || !latest.Equal(tt.latest) {
			t.Errorf("%v and %v: the earliest is %v, and the latest %v", tt.a, tt.b, earliest, latest)
		}
	}
}
