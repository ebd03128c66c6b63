package timing

import (
	"testing"
	"time"
)

func TestGapsAddUp(t *testing.T) {
	const limit = 10 * time.Second
	scale := GapScale{Unnoticed: time.Second, Longest: 4 * time.Second}
	tests := map[string]struct {
		length, pause time.Duration
		during        func(*Gaps)
		want          time.Duration // when the limit is reached; zero for never
	}{
		"in the midst of a gap":       {length: 2500 * time.Millisecond, pause: time.Second, want: 9 * time.Second},
		"a long gap counts as 4 s":    {length: 20 * time.Second, pause: time.Second, want: 43 * time.Second},
		"just within the memory":      {length: 4 * time.Second, pause: GapMemory - time.Second, want: 67 * time.Second},
		"beyond the memory":           {length: 4 * time.Second, pause: GapMemory},
		"ignored gaps do not count":   {length: 2 * time.Second, pause: time.Second, during: (*Gaps).Ignore},
		"forgotten gaps do not count": {length: 2 * time.Second, pause: time.Second, during: (*Gaps).Forget},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var gaps Gaps
			var got time.Duration
			start := time.Unix(1000, 0)
			for age := time.Duration(0); age < 5*time.Minute && got == 0; age += 100 * time.Millisecond {
				clock := At(start.Add(age))
				goesOn := age%(tt.length+tt.pause) < tt.length
				gaps.Track(&clock, goesOn, scale)
				if goesOn && tt.during != nil {
					tt.during(&gaps)
				}
				if gaps.Reach(&clock, limit) {
					got = age
				}
			}
			if got != tt.want {
				t.Errorf("the limit is reached after %s, want %s", got, tt.want)
			}
		})
	}
}
