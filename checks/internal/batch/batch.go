// Package batch lets probes share one dump of a kernel table.
//
// Time is divided into fixed windows. The first probe in a window dumps at once, and the
// others share a dump at its end. This shifts a check's phase but keeps its period, and
// unlike a cache it never returns data older than the probe.
package batch

import (
	"maps"
	"os"
	"sync"
	"time"
)

// MaxQueries is the most queries that one dump answers.
const MaxQueries = 1024

// Group batches the queries Q for each table T. The zero value is ready to use.
type Group[T comparable, Q, R any] struct {
	mu      sync.Mutex
	origin  time.Time // base of all windows
	batches map[batchKey[T]]*batch[Q, R]
}

type batchKey[T comparable] struct {
	table     T
	namespace string
	timeout   time.Duration
}

type batch[Q, R any] struct {
	due     time.Time
	queries []Q
	result  func() R
}

// Do returns the result of a dump that covers query and began after the call, in the calling
// thread's network namespace. It may run another caller's dump function, and the result
// must not be modified. It waits for at most an eighth of the probe's timeout.
func (g *Group[T, Q, R]) Do(table T, timeout time.Duration, query Q, dump func([]Q) R) R {
	window := windowFor(timeout)
	namespace, err := os.Readlink("/proc/thread-self/ns/net")
	if window == 0 || err != nil {
		return dump([]Q{query})
	}
	b := g.join(batchKey[T]{table, namespace, timeout}, window, query, dump)
	if b == nil {
		return dump([]Q{query})
	}
	time.Sleep(time.Until(b.due)) //nolint:forbidigo // at most 100 ms, before a dump that cannot be cancelled either
	return b.result()
}

// join adds query to the window's batch. If there is none with room, it opens one for
// later callers and returns nil.
func (g *Group[T, Q, R]) join(key batchKey[T], window time.Duration, query Q, dump func([]Q) R) *batch[Q, R] {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if g.batches == nil {
		g.origin = now
		g.batches = map[batchKey[T]]*batch[Q, R]{}
	}
	maps.DeleteFunc(g.batches, func(_ batchKey[T], b *batch[Q, R]) bool { return !now.Before(b.due) })
	b := g.batches[key]
	if b == nil || len(b.queries) == MaxQueries {
		g.batches[key] = &batch[Q, R]{due: now.Add(window - now.Sub(g.origin)%window)}
		return nil
	}
	b.queries = append(b.queries, query)
	if b.result == nil {
		b.result = sync.OnceValue(func() R {
			g.mu.Lock()
			queries := b.queries
			g.mu.Unlock()
			return dump(queries)
		})
	}
	return b
}

// windowFor picks a window that divides the usual intervals, or 0 if there is no time to wait.
func windowFor(timeout time.Duration) time.Duration {
	const ms = time.Millisecond
	for _, window := range []time.Duration{100 * ms, 50 * ms, 25 * ms, 10 * ms} {
		if window <= timeout/8 {
			return window
		}
	}
	return 0
}
