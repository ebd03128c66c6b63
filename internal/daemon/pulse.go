package daemon

import (
	"sync/atomic"
	"time"
)

// pulse reports whether the daemon is alive. alive must not be called concurrently.
type pulse struct {
	progressed func() bool // reports progress since its previous call; see Daemon.newProgressCheck
	last       time.Time   // the last progress; zero before the first
	ended      atomic.Bool // the event loop has exited
}

// stallAfter is the pause after which peers may have taken over.
const stallAfter = 2 * time.Second

// end marks a clean exit of the event loop. The teardown that follows is bounded in time, and counts as alive.
func (p *pulse) end() { p.ended.Store(true) }

// alive reports whether there was progress within stallAfter. It is false before the first progress, when nothing has
// been decided yet.
func (p *pulse) alive() bool {
	if p.ended.Load() {
		return true
	}
	now := time.Now()
	if p.progressed() {
		p.last = now
	}
	return !p.last.IsZero() && now.Sub(p.last) < stallAfter
}
