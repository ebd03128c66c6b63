package sim

import (
	"slices"
	"sort"
	"time"
)

// clock runs scheduled functions in the order of their virtual time.
type clock struct {
	now     time.Time
	pending []scheduled // the next one last
}

type scheduled struct {
	at  int64
	run func()
}

func (c *clock) after(d time.Duration, run func()) {
	at := c.now.UnixNano() + int64(max(0, d))
	i := sort.Search(len(c.pending), func(i int) bool { return c.pending[i].at <= at })
	c.pending = slices.Insert(c.pending, i, scheduled{at, run})
}

func (c *clock) advance(d time.Duration) {
	end := c.now.Add(d)
	for last := len(c.pending) - 1; last >= 0 && c.pending[last].at <= end.UnixNano(); last = len(c.pending) - 1 {
		next := c.pending[last]
		c.pending, c.now = c.pending[:last], time.Unix(0, next.at)
		next.run()
	}
	c.now = end
}

// rearm moves a timer, whose due time is in *due, to at.
func (c *clock) rearm(due *time.Time, at time.Time, run func()) {
	if due.Equal(at) {
		return
	}
	if *due = at; !at.IsZero() {
		c.after(at.Sub(c.now), func() {
			if due.Equal(at) {
				*due = time.Time{}
				run()
			}
		})
	}
}
