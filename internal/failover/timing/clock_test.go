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
