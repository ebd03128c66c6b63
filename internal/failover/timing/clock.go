// Package timing holds the failover engine's durations, the clock that its rules read, and its timer queue.
package timing

import (
	"time"

	"rhid/internal/sys/times"
)

// Clock is the time of one evaluation. The methods Elapsed, Within and WakeAt have a side effect: they record the earliest deadline that
// they were asked about, and the engine evaluates the service again at that time. A rule that waits is therefore always run when its wait
// ends. For the same reason, moving such a call, even out of a condition, changes when the evaluations run.
type Clock struct {
	Now time.Time

	deadline time.Time
	recheck  bool
}

// At returns a clock without a deadline.
func At(now time.Time) Clock { return Clock{Now: now} }

// Elapsed reports whether d has passed since start. It returns false if start is the zero time.
func (c *Clock) Elapsed(start time.Time, d time.Duration) bool {
	if start.IsZero() {
		return false
	}
	due := start.Add(d)
	c.WakeAt(due)
	return !c.Now.Before(due)
}

// Within reports whether start is set and less than d ago.
func (c *Clock) Within(start time.Time, d time.Duration) bool {
	return !start.IsZero() && !c.Elapsed(start, d)
}

// WakeAt asks for another evaluation no later than t, unless t has passed.
func (c *Clock) WakeAt(t time.Time) {
	if t.After(c.Now) {
		c.deadline = times.MinNonZero(c.deadline, t)
	}
}

// Deadline returns when the next evaluation is due even if nothing happens; zero for never.
func (c *Clock) Deadline() time.Time {
	if c.recheck {
		return times.MinNonZero(c.deadline, c.Now.Add(FollowUp))
	}
	return c.deadline
}

// Recheck asks for another evaluation, because one of its inputs has changed.
func (c *Clock) Recheck() { c.recheck = true }

// TakeRecheck reports whether Recheck has been called since the last TakeRecheck.
func (c *Clock) TakeRecheck() bool {
	asked := c.recheck
	c.recheck = false
	return asked
}

// TrackSince keeps *since at the time when a condition became true, and zero while it is false.
func (c *Clock) TrackSince(since *time.Time, condition bool) {
	if !condition {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = c.Now
	}
}
