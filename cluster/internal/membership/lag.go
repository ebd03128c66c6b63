package membership

import (
	"log/slog"
	"time"
)

const (
	// LagWindow is the minimum time for which a delay is remembered. The maximum is twice as long.
	LagWindow = 2 * time.Second
	// lagMultiplier covers the queues that a hello and its reply pass on both nodes.
	lagMultiplier = 8
)

// recentMax is the longest of the recently observed delays.
type recentMax struct {
	current, previous time.Duration // in this window and in the one before
	windowStart       time.Time
}

func (r *recentMax) observe(delay time.Duration, now time.Time) {
	r.advance(now)
	r.current = max(r.current, delay)
}

func (r *recentMax) get(now time.Time) time.Duration {
	r.advance(now)
	return max(r.current, r.previous)
}

func (r *recentMax) advance(now time.Time) {
	switch age := now.Sub(r.windowStart); {
	case age >= 2*LagWindow:
		*r = recentMax{windowStart: now}
	case age >= LagWindow:
		*r = recentMax{previous: r.current, windowStart: r.windowStart.Add(LagWindow)}
	}
}

// LagAllowance returns the extra time to wait for replies while this node is overloaded. It is zero on a node that keeps
// up. It must not be used to delay failure detection: see isBusy.
func (t *Table) LagAllowance(now time.Time) time.Duration {
	lag := max(t.timerLag.get(now), t.inboxLag.get(now))
	if t.running {
		lag = max(lag, now.Sub(t.steppedAt)-TickEvery)
	}
	return min(max(0, lagMultiplier*(lag-t.Profile.ProbeTimeout/2)), t.Profile.Settle)
}

// RetryAllowance returns the extra time to wait before repeating a request, whose reply may still be waiting in an inbox.
func (t *Table) RetryAllowance(now time.Time) time.Duration {
	return min(2*t.inboxLag.get(now), t.Profile.Settle/2)
}

// IsStalled reports whether the loop paused long enough for peers to fail over.
func (t *Table) IsStalled(now time.Time) bool {
	return t.running && len(t.Peers) > 0 && now.Sub(t.steppedAt) > t.Profile.Stall
}

// Start records that the main loop has started, so that its delays are measured from now on.
func (t *Table) Start(now time.Time) {
	t.running = true
	t.steppedAt = now
}

// ObserveLoop must be called at each iteration of the main loop. It reports whether the loop has stalled since the last one.
func (t *Table) ObserveLoop(now time.Time) (stalled bool) {
	t.timerLag.observe(now.Sub(t.steppedAt)-TickEvery, now)
	stalled = t.IsStalled(now)
	if stalled {
		t.events.Log(slog.LevelWarn, "cluster stalled", "gap", now.Sub(t.steppedAt).Round(time.Millisecond))
		t.resumedAt = now
	}
	t.steppedAt = now
	return stalled
}

// ObserveInbox records how long a message has waited in the inbox.
func (t *Table) ObserveInbox(waited time.Duration, now time.Time) { t.inboxLag.observe(waited, now) }
