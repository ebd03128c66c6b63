package dns

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/failover/timing"
)

func TestBackOffOfAFailedStepIsBounded(t *testing.T) {
	const every, share = time.Minute, 10
	var g linkGuard
	now := time.Unix(1e9, 0)
	failsAndWaits := func() (intervals int) {
		g.backOff(new(timing.At(now)), share, every)
		for ; intervals <= maxRetryWaits && g.bars(new(timing.At(now)), share, every); intervals++ {
			now = now.Add(every)
		}
		return intervals
	}
	for i, want := range []int{2, 4, 8, 16, 32, 32} {
		if got := failsAndWaits(); got != want {
			t.Errorf("failure %d bars the step for %d intervals, want %d", i+1, got, want)
		}
	}
	now = now.Add(maxRetryWaits * every)
	if got := failsAndWaits(); got != 2 {
		t.Errorf("a failure after a long calm bars the step for %d intervals, want 2", got)
	}
}

// The share has just risen from 20 % to 30 %. Then another link becomes busy, and stays so.
func TestBusyLinkLosesTheShedClients(t *testing.T) {
	const every, room = time.Minute, 0
	for name, tt := range map[string]struct {
		busyAfter time.Duration
		want      []int // The share when the link becomes busy, half an interval later, and a whole interval later.
	}{
		"the step explains the load": {every, []int{20, 20, 0}},
		"the step is too old":        {stepEffectWaits * every, []int{0, 0, 0}},
	} {
		var g linkGuard
		start := time.Unix(1e9, 0)
		share := g.limit(new(timing.At(start)), 20, 30, 100, every)
		var got []int
		for _, later := range []time.Duration{0, every / 2, every} {
			share = g.limit(new(timing.At(start.Add(tt.busyAfter+later))), share, share, room, every)
			got = append(got, share)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: the shares are %v, want %v", name, got, tt.want)
		}
	}
}
