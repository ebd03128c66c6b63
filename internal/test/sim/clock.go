package sim

import (
	"slices"
	"sort"
	"sync"
	"time"
)

// clock runs scheduled functions in the order of their virtual time, and then in the order of scheduling.
type clock struct {
	now     time.Time
	pending []scheduled // the next one last

	// bubble is set if the clock follows the time of a synctest bubble. It then guards the whole world.
	bubble  *sync.Mutex
	stopped bool
}

type scheduled struct {
	at  int64
	run func()
}

// Now returns the virtual time.
func (c *clock) Now() time.Time {
	if c.bubble != nil {
		return time.Now()
	}
	return c.now
}

// Locked runs f with exclusive access to the world. It must not be nested.
func (c *clock) Locked(f func()) {
	if c.bubble != nil {
		c.bubble.Lock()
		defer c.bubble.Unlock()
	}
	f()
}

// Advance lets virtual time pass.
func (c *clock) Advance(d time.Duration) {
	if c.bubble != nil {
		time.Sleep(d)
		return
	}
	end := c.now.Add(d)
	c.runUntil(end)
	c.now = end
}

// Close drops everything that is scheduled, so that a bubble can end.
func (c *clock) Close() {
	c.Locked(func() {
		c.stopped = true
		c.pending = nil
	})
}

func (c *clock) after(d time.Duration, run func()) {
	if c.stopped {
		return
	}
	at := c.Now().UnixNano() + int64(max(0, d))
	i := sort.Search(len(c.pending), func(i int) bool { return c.pending[i].at <= at })
	c.pending = slices.Insert(c.pending, i, scheduled{at, run})
	if c.bubble != nil {
		time.AfterFunc(d, func() { c.Locked(func() { c.runUntil(time.Now()) }) })
	}
}

func (c *clock) runUntil(end time.Time) {
	for last := len(c.pending) - 1; last >= 0 && c.pending[last].at <= end.UnixNano(); last = len(c.pending) - 1 {
		next := c.pending[last]
		c.pending = c.pending[:last]
		c.now = time.Unix(0, next.at)
		next.run()
	}
}

// trackSince keeps in *since when a condition began to hold, or zero.
func (c *clock) trackSince(since *time.Time, holds bool) {
	if !holds {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = c.Now()
	}
}

// rearm sets a timer to run at a time, or stops it for the zero time. *due holds the timer's state.
func (c *clock) rearm(due *time.Time, at time.Time, run func()) {
	if due.Equal(at) {
		return
	}
	*due = at
	if !at.IsZero() {
		c.after(at.Sub(c.Now()), func() {
			if due.Equal(at) {
				*due = time.Time{}
				run()
			}
		})
	}
}
