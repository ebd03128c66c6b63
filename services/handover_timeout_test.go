package services

import (
	"testing"
	"time"
)

func TestHandoverTimeout(t *testing.T) {
	t0 := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	const limit = 10 * time.Second
	steps := []struct {
		at              time.Duration
		asked, exported bool
		over            bool
		due             time.Duration
	}{
		{0, false, false, false, 0},
		{1 * time.Second, true, false, false, 11 * time.Second},
		{5 * time.Second, true, false, false, 11 * time.Second}, // the timer keeps running
		{11 * time.Second, true, false, true, 0},
		{12 * time.Second, false, false, true, 32 * time.Second}, // deselected while overdue: backoff of twice the timeout
		{32 * time.Second, false, false, false, 0},
		{33 * time.Second, true, false, false, 43 * time.Second},
		{38 * time.Second, false, false, false, 0}, // deselected in time: the timer is reset
		{39 * time.Second, true, false, false, 49 * time.Second},
		{49 * time.Second, true, false, true, 0},
		{50 * time.Second, false, false, true, 90 * time.Second}, // backoff of four times the timeout
		{60 * time.Second, true, false, true, 90 * time.Second},  // the last remaining node is elected despite the backoff
		{61 * time.Second, true, true, false, 0},
		{62 * time.Second, true, false, false, 72 * time.Second},
	}
	var p ExportTimer
	for _, s := range steps {
		now := t0.Add(s.at)
		p.Observe(s.asked, s.exported, limit, now)
		over, due := p.Over(limit, now)
		var want time.Time
		if s.due > 0 {
			want = t0.Add(s.due)
		}
		if over != s.over || !due.Equal(want) {
			t.Errorf("at %s: over %v due %s, want %v due %s", s.at, over, due, s.over, want)
		}
	}
}

// If a router refuses the route, the standby takes over without waiting for the timeout.
func TestRefusedRouteIsOverdueAtOnce(t *testing.T) {
	now := time.Date(2026, 12, 17, 3, 0, 0, 0, time.UTC)
	for _, asked := range []time.Duration{0, 3 * time.Second} { // the timer is stopped, or has just started
		var p ExportTimer
		if asked > 0 {
			p.Observe(true, false, time.Minute, now.Add(-asked))
		}
		p.GiveUp(time.Minute, now)
		if over, _ := p.Over(time.Minute, now); !over {
			t.Errorf("asked %v ago: not overdue", asked)
		}
	}
}
