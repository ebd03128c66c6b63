package cluster

import "time"

const (
	// lagWindow is how long a delay is remembered at least, and half of how long at most.
	lagWindow = 2 * time.Second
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
	case age >= 2*lagWindow:
		*r = recentMax{windowStart: now}
	case age >= lagWindow:
		*r = recentMax{previous: r.current, windowStart: r.windowStart.Add(lagWindow)}
	}
}

// lagAllowance is how much later replies may seem while this node is overloaded. It is zero on a node that
// keeps up. It must not delay failure detection: see isBusy.
func (c *Cluster) lagAllowance(now time.Time) time.Duration {
	lag := max(c.timerLag.get(now), c.inboxLag.get(now))
	if c.run != nil {
		lag = max(lag, now.Sub(c.steppedAt)-tickEvery)
	}
	return min(max(0, lagMultiplier*(lag-c.profile.ProbeTimeout/2)), c.profile.settle)
}

// retryAllowance delays a repeated request while the reply may still be waiting in an inbox.
func (c *Cluster) retryAllowance(now time.Time) time.Duration {
	return min(2*c.inboxLag.get(now), c.profile.settle/2)
}
