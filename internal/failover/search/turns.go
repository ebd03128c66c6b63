package search

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// This file lets the nodes make one attempt at a time, without a leader.
//
// Capability: turns.

// isTurn decides when this node may take its next step in a search, such as a step-down or a backup route.
//
// The node waits until the routes have settled, and then one Turn (0.5 s) for each attempt that comes before its own. The node starts
// waiting again when any route changes, when its next step becomes a different one, and when fewer attempts come before its own. So only
// one attempt changes the routes at a time.
//
// The caller may add a wait of its own, and name a time before which the waiting does not begin.
//
// Without this rule, the standbys of a dark site would all announce together, and split the site's connections.
//
// Script: backup-stagger.
func (t *transition) isTurn(step cluster.AttemptStep, extraWait time.Duration, notBefore time.Time) bool {
	in := t.in
	queueMoved := in.Ahead < t.seen.ahead
	if step != t.lastStep || queueMoved {
		t.seen.stepSince = t.clock.Now
	}
	t.seen.ahead = in.Ahead
	routesAreChanging := in.SettledAt.IsZero()
	if routesAreChanging {
		t.Attempt.Next = step
		return false
	}
	start := times.Max(times.Max(t.seen.stepSince, in.SettledAt), notBefore)
	return t.isStepDue(step, start.Add(extraWait+time.Duration(in.Ahead)*timing.Turn))
}

// isStepDue publishes this node's next step with its time, and reports whether that time has come.
func (t *transition) isStepDue(step cluster.AttemptStep, at time.Time) bool {
	t.Attempt.Next = step
	t.Attempt.NextAt = at
	return t.clock.Elapsed(at, 0)
}
