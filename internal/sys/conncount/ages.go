package conncount

import (
	"maps"
	"time"
)

// LongLivedAge is the age from which a connection counts as long-lived, like that of an ATM and unlike that of a web request.
const LongLivedAge = 30 * time.Second

// maxAges limits the memory of ages. When it is reached, new connections are not followed until old ones have closed.
const maxAges = 1 << 17

// ages remembers when each connection was first counted, because the kernel does not record when it was opened.
type ages struct {
	start    time.Time
	now      time.Duration       // when the current count began; like the other times, it is relative to start
	byCookie map[uint64]sighting // see sockets.Socket.Cookie
}

type sighting struct{ first, last time.Duration }

func (a *ages) beginCount(now time.Time) {
	if a.byCookie == nil {
		a.start = now
		a.byCookie = map[uint64]sighting{}
	}
	a.now = now.Sub(a.start)
}

// see records that the current count has found a connection, and returns the least age that it can have.
func (a *ages) see(cookie uint64) time.Duration {
	seen, isKnown := a.byCookie[cookie]
	if !isKnown {
		if len(a.byCookie) >= maxAges {
			return 0
		}
		seen.first = a.now
	}
	seen.last = a.now
	a.byCookie[cookie] = seen
	return a.now - seen.first
}

// forgetClosed forgets the connections that neither this count nor a recent one has found. A single count may miss a socket, because the
// kernel's table changes while it is read.
func (a *ages) forgetClosed() {
	const mayBeMissedFor = 2 * time.Second
	maps.DeleteFunc(a.byCookie, func(_ uint64, seen sighting) bool { return a.now-seen.last > mayBeMissedFor })
}
