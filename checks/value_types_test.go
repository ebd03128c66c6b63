package checks

import (
	"encoding"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Bucket bounds are inclusive, as in Prometheus, and durations above the last bound are counted too.
func TestDurations(t *testing.T) {
	var d, other Durations
	for _, took := range []time.Duration{0, time.Millisecond, 2 * time.Millisecond, 10 * time.Second} {
		d.Add(took)
	}
	other.Add(time.Minute)
	d.Merge(other)
	n, sum, upTo := d.Histogram()
	want := map[float64]uint64{0.001: 2, 0.005: 3, 0.02: 3, 0.1: 3, 0.5: 3, 2: 3, 10: 4}
	if diff := cmp.Diff(want, upTo); diff != "" || n != 5 || sum != 70.003 {
		t.Errorf("%d, %v s (-want +got):\n%s", n, sum, diff)
	}
}

// Valid values survive a round trip, and invalid ones are rejected with the correct form.
func TestValueTypesRoundTrip(t *testing.T) {
	type word interface {
		encoding.TextMarshaler
		encoding.TextUnmarshaler
	}
	tests := []struct {
		into        word
		text, wrong string
	}{
		{new(Quorum), "1", ""}, {new(Quorum), "50%", ""}, {new(Quorum), "100%", ""}, {new(Quorum), "250", ""},
		{new(Quorum), "0", "at least 1"}, {new(Quorum), "0%", "between 1% and 100%"}, {new(Quorum), "101%", "between 1% and 100%"},
		{new(Quorum), "most", "neither a number nor a percentage"},
		{new(Percent), "99.5%", ""}, {new(Percent), "100%", ""}, {new(Percent), "0%", "write it like 90%"},
		{new(Percent), "100.5%", "write it like 90%"},
		{new(Percent), "90", "write it like 90%"}, {new(Percent), "x%", "write it like 90%"},
		{new(Dependency), "shared", ""}, {new(Dependency), "far", "not one of auto, local, shared"},
	}
	for _, tt := range tests {
		err := tt.into.UnmarshalText([]byte(tt.text))
		if tt.wrong != "" {
			if err == nil || !strings.Contains(err.Error(), tt.wrong) {
				t.Errorf("%T %s: %v, want an error with %q", tt.into, tt.text, err, tt.wrong)
			}
			continue
		}
		if back, _ := tt.into.MarshalText(); err != nil || string(back) != tt.text {
			t.Errorf("%T %s became %s, %v", tt.into, tt.text, back, err)
		}
	}
}

// The default timeout fits within the shorter interval.
func TestTimingDefaults(t *testing.T) {
	const ms = time.Millisecond
	tests := []struct{ set, want Timing }{
		{Timing{Interval: time.Second}, Timing{Interval: time.Second, FastInterval: time.Second, Timeout: 800 * ms}},
		{Timing{Interval: time.Second, FastInterval: 500 * ms, Jitter: 100 * ms},
			Timing{Interval: time.Second, FastInterval: 500 * ms, Jitter: 100 * ms, Timeout: 320 * ms}},
		{Timing{Interval: time.Second, Timeout: 100 * ms}, Timing{Interval: time.Second, FastInterval: time.Second, Timeout: 100 * ms}},
		// Validation rejects this jitter.
		{Timing{Interval: time.Second, Jitter: time.Second}, Timing{Interval: time.Second, FastInterval: time.Second, Jitter: time.Second}},
	}
	for _, tt := range tests {
		got := tt.set
		if got.Resolve(); got != tt.want {
			t.Errorf("%+v became %+v, want %+v", tt.set, got, tt.want)
		}
	}
}
