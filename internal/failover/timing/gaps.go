package timing

import "time"

// Gaps adds up the durations of an intermittent fault. Each failure is a gap, and may be too brief for a rule to act on. The zero value has
// no gaps.
type Gaps struct {
	scale   GapScale
	since   time.Time     // when the present gap was noticed; zero if there is none
	ignored bool          // The present gap does not count.
	sum     time.Duration // the total duration of the earlier gaps
	endedAt time.Time     // when the last of the earlier gaps ended
}

// GapScale says how much one gap adds to the sum.
type GapScale struct {
	Unnoticed time.Duration // how long a gap lasts before it is noticed
	Longest   time.Duration // the most that one gap can add, so that one long failure is not mistaken for many
}

// Track records whether a gap is going on. The sum is forgotten when no gap has come for GapMemory.
func (g *Gaps) Track(c *Clock, goesOn bool, scale GapScale) {
	g.scale = scale
	wentOn := !g.since.IsZero()
	if wentOn && goesOn {
		return
	}
	if wentOn && !g.ignored {
		g.sum += min(scale.Unnoticed+c.Now.Sub(g.since), scale.Longest)
		g.endedAt = c.Now
	}
	if c.Elapsed(g.endedAt, GapMemory) {
		g.Forget()
	}
	g.ignored = false
	c.TrackSince(&g.since, goesOn)
}

// HasAny reports whether some earlier gap is still remembered.
func (g *Gaps) HasAny() bool { return g.sum > 0 }

// Ignore leaves the present gap out of the sum.
func (g *Gaps) Ignore() { g.ignored = true }

// Forget discards the present gap and the earlier ones.
func (g *Gaps) Forget() { *g = Gaps{scale: g.scale, since: g.since, ignored: true} }

// Reduce lowers the sum of the earlier gaps to a limit, if it is higher.
func (g *Gaps) Reduce(limit time.Duration) { g.sum = min(g.sum, limit) }

// Reach reports whether the gaps, including the present gap, add up to a limit.
func (g *Gaps) Reach(c *Clock, limit time.Duration) bool {
	missing := limit - g.sum
	presentMaySuffice := missing <= g.scale.Longest && !g.ignored
	return missing <= 0 || (presentMaySuffice && c.Elapsed(g.since, missing-g.scale.Unnoticed))
}
