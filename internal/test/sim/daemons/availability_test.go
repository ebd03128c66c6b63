package daemons

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// law watches a world, and writes down what must not be.
type law struct {
	w       *world
	broken  []string
	able    map[[2]string]time.Time // since when a host is able to serve a service
	served  map[string]time.Time    // when a service was served last by one that can
	moved   map[string]time.Time    // when the hosts that announce it changed last
	moves   map[string]int          // how often
	now     map[string]string       // which they are
	last    time.Time               // when a host changed any of its routes
	lost    time.Time               // when a host died or was cut off last
	changed map[[2]string]int       // how often a host has changed its route of a service since the last step
	drained map[string]bool         // services that an operator drained everywhere
	drills  drillLog
	stopped chan struct{}
	done    chan struct{}
}

// lookEvery is how often the world is looked at.
const lookEvery = 100 * time.Millisecond

func newLaw(w *world) *law {
	l := &law{
		w: w, able: map[[2]string]time.Time{}, served: map[string]time.Time{}, moved: map[string]time.Time{},
		moves: map[string]int{}, now: map[string]string{},
		changed: map[[2]string]int{}, drained: map[string]bool{}, stopped: make(chan struct{}), done: make(chan struct{}),
	}
	go func() {
		defer close(l.done)
		for {
			select {
			case <-l.stopped:
				return
			case <-time.After(lookEvery):
				w.net.mu.Lock()
				l.look(time.Now())
				w.net.mu.Unlock()
			}
		}
	}()
	return l
}

func (l *law) stop() {
	close(l.stopped)
	<-l.done
}

func (l *law) fail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	l.w.note("VIOLATION: %s", text)
	l.broken = append(l.broken, text)
}

// entered is called when a host announces a VIP, or again in another way. The
// caller holds the lock.
func (l *law) entered(node string, p netip.Prefix, again bool) {
	s := l.w.shape.unit(p)
	l.changed[[2]string{node, s}]++
	l.last = time.Now()
	if again {
		return
	}
	l.w.note("%s announces %s; the routers have %s", node, s, strings.Join(l.w.net.holders(p), " "))
	l.move(s, l.w.net.holders(p))
}

// move notes that the hosts in the routers may have changed.
func (l *law) move(service string, holders []string) {
	l.last = time.Now()
	if now := strings.Join(holders, " "); now != l.now[service] {
		l.now[service] = now
		l.moved[service] = time.Now()
		l.moves[service]++
	}
}

// left is called when a host has withdrawn a VIP: one that can serve must leave
// another behind, now.
func (l *law) left(node string, p netip.Prefix) {
	s, h := l.w.shape.unit(p), l.w.hosts[node]
	holders := l.w.net.holders(p)
	l.w.note("%s withdraws %s; the routers have %s", node, s, strings.Join(holders, " "))
	l.move(s, holders)
	others := slices.ContainsFunc(l.w.names, func(n string) bool {
		return n != node && l.w.able(n, s) && l.reach(n, node) && l.reach(node, n) && (!l.w.shape.Quorum || l.majority(n))
	})
	kept := l.w.shape.Keep && !h.stopping && l.w.net.exports(node)
	switch {
	case len(holders) > 0, !h.on, l.w.unfit(h, s) &&
		!kept, !l.w.net.exports(node), l.drained[serviceOf(s)], h.file.orders[serviceOf(s)] == nil:
	case l.drills.excuse(node, s):
	case h.stopping && !others: // there is nobody to hand over to
	case l.w.shape.Far && time.Since(l.lost) < detection: // found out later than drain_time: it leaves it to one that is gone
	default:
		l.fail("%s can serve %s, or keeps it, and leaves, and no router has another's route", node, s)
	}
}

// look holds the law: while one host can serve and export, one that can
// announces. The bound is what detection takes, and one handover_timeout for
// each host that looks able to the others and does not get its route out.
func (l *law) look(now time.Time) {
	w := l.w
	for _, s := range w.shape.units() {
		holders := w.net.holders(vipOf(s))
		bound := detection + settle
		for _, n := range w.names {
			h, key := w.hosts[n], [2]string{n, s}
			switch {
			case !w.able(n, s) || w.shape.Quorum && !l.majority(n):
				delete(l.able, key)
			case l.able[key].IsZero():
				l.able[key] = now
			}
			if h.on && !w.unfit(h, s) && !w.net.exports(n) {
				bound += handover
			}
			if slices.Contains(holders, n) && h.on && !w.unfit(h, s) {
				l.served[s] = now
			}
		}
		if l.drained[serviceOf(s)] {
			l.served[s] = now
		}
		for _, n := range w.names {
			since := l.able[[2]string{n, s}]
			if since.IsZero() || now.Sub(since) < bound || now.Sub(l.served[s]) < bound {
				continue
			}
			l.fail("%s can serve %s for %s, and nobody who can has announced it for %s; the routers have %v", n, s,
				now.Sub(since), now.Sub(l.served[s]), holders)
			l.served[s] = now
		}
	}
}

// majority says whether a host reaches more than half of all.
func (l *law) majority(name string) bool {
	n := 0
	for _, other := range l.w.names {
		if l.w.hosts[other].on && l.reach(name, other) && l.reach(other, name) {
			n++
		}
	}
	return 2*n > len(l.w.names)
}

func (l *law) reach(from, to string) bool {
	return from == to || !l.w.wire.Path(nodeAddr(from), nodeAddr(to)).Cut
}

// whole says whether all hosts that are on reach each other.
func (l *law) whole() bool {
	on := filter(l.w.names, func(n string) bool { return l.w.hosts[n].on })
	return !slices.ContainsFunc(on, func(a string) bool {
		return slices.ContainsFunc(on, func(b string) bool { return !l.reach(a, b) })
	})
}
