package daemon

import (
	"os"
	"runtime/debug"
	"time"
)

// With many services the heap is most of a node's memory, and it hardly changes while the node is idle. By default,
// Go's garbage collector lets the heap grow to twice its live size. A tighter setting saves memory, but would slow
// down a start or a large failover by a third, so it applies only while the node is idle.
const (
	manyServices     = 500
	burstServices    = 100 // a burst is a step that changes the state of this many services
	restAfterBurst   = 10 * time.Second
	defaultGCPercent = 100
	tightGCPercent   = 25
)

// gcPolicy chooses how much free heap the collector keeps.
type gcPolicy struct {
	apply     func(percent int) // nil leaves the collector alone
	lastBurst time.Time
	percent   int
}

func (*hostSystem) gcPolicy(now time.Time) gcPolicy {
	if os.Getenv("GOGC") != "" {
		return gcPolicy{}
	}
	return gcPolicy{lastBurst: now, percent: defaultGCPercent, apply: func(percent int) {
		debug.SetGCPercent(percent)
		if percent == tightGCPercent {
			go debug.FreeOSMemory()
		}
	}}
}

// observe adjusts the collector after a step of the engine. It is given the number of services on this node, and how
// many of them the step has changed.
func (p *gcPolicy) observe(now time.Time, services, changed int) {
	if changed >= burstServices {
		p.lastBurst = now
	}
	percent := tightGCPercent
	if services < manyServices || now.Sub(p.lastBurst) < restAfterBurst {
		percent = defaultGCPercent
	}
	if percent != p.percent && p.apply != nil {
		p.percent = percent
		p.apply(percent)
	}
}
