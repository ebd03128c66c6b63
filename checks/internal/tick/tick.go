// Package tick lets the probes that the scheduler starts together share one reading of a source, such as HAProxy's socket.
//
// The reading is requested after all those probes have started, and ends with them. Unlike a cache, it is therefore never
// older than a probe. Unlike in package batch, no probe waits for a later moment.
package tick

import (
	"context"
	"sync"
)

// Source identifies what a prober reads. Probers with the same Source must be able to use each other's readings.
type Source string

// Reader is a prober that can share its reading.
type Reader interface {
	// SharedSource returns the same Source on each call.
	SharedSource() Source
}

// Tick is one pass of the scheduler. The zero value is ready to use. Its methods must not be called concurrently.
type Tick struct {
	groups map[Source]*group
}

// group is the probes of one Tick that have the same Source.
type group struct {
	probes   int
	complete chan struct{} // closed when no more probes can join

	once    sync.Once
	reading any
}

// member is one probe of a group.
type member struct {
	*group
	hasRead bool
}

type memberKey struct{}

// Join returns the context for a probe of a source. Close must follow.
func (t *Tick) Join(ctx context.Context, source Source) context.Context {
	if t.groups == nil {
		t.groups = map[Source]*group{}
	}
	g := t.groups[source]
	if g == nil {
		g = &group{complete: make(chan struct{})}
		t.groups[source] = g
	}
	g.probes++
	return context.WithValue(ctx, memberKey{}, &member{group: g})
}

// Close says that all probes have joined, so that the readings can begin.
func (t *Tick) Close() {
	for _, g := range t.groups {
		close(g.complete)
	}
}

// Share returns the reading of the probe's group, which must not be modified. The first probe to arrive calls read with the
// number of probes in the group, and the others wait for it.
//
// Share returns nil if the probe must read the source by itself. That is so if read returns nil, if the probe has joined no
// Tick, and if it has called Share before, because it then wants a newer reading.
func Share[T any](ctx context.Context, read func(probes int) *T) *T {
	m, hasJoined := ctx.Value(memberKey{}).(*member)
	if !hasJoined || m.hasRead {
		return nil
	}
	m.hasRead = true
	<-m.complete
	m.once.Do(func() { m.reading = read(m.probes) })
	reading, _ := m.reading.(*T)
	return reading
}
