package bfd

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	mrand "math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"rhid/announce"
	"rhid/internal/sys/times"
)

const (
	reopenInterval    = time.Second           // retry interval after a socket failed to open
	alivePollInterval = 10 * time.Millisecond // polling interval while Alive returns false
	maxAdminDowns     = 3                     // AdminDown packets per shutdown
	minAdminDownGap   = 10 * time.Millisecond // minimum interval between them
	idle              = time.Hour             // timer value when nothing is due

	// batch is how many packets are read before the lock is released. A socket buffer holds fewer, so one batch covers
	// all packets that were queued at its start.
	batch = 512
)

// Hooks are called without locks held and must not block.
type Hooks struct {
	// Alive reports whether the caller is healthy. While it returns false, nothing is sent.
	Alive func() bool
	// Down is called when an established session is lost, except by a planned shutdown.
	Down func(peer netip.Addr, why string)
}

// Speaker runs the sessions with all routers.
type Speaker struct {
	log     *slog.Logger
	hooks   Hooks
	ports   ports
	changes chan struct{}
	wake    chan struct{}
	gone    chan struct{} // signalled when sessions are removed
	cameUp  chan struct{} // signalled when a session comes up
	quit    chan struct{}
	tasks   sync.WaitGroup

	mu        sync.Mutex
	entries   []*entry // sorted by address; includes those that are shutting down
	listeners map[listenKey]*listener
	listenErr map[listenKey]error
	openAt    time.Time   // when to retry the sockets that failed to open
	lost      []loss      // to be reported after mu is released
	unused    []*listener // to be closed after mu is released
}

type loss struct {
	peer netip.Addr
	why  string
}

// Start starts sessions with peers. If another BFD daemon holds a port, the error appears in the status and binding is retried.
func Start(peers []Peer, hooks Hooks, log *slog.Logger) *Speaker {
	m := map[Hops]uint16{HopsSingle: portSingle, HopsMulti: portMulti}
	return start(peers, hooks, log, ports{listen: m, dial: m})
}

func start(peers []Peer, hooks Hooks, log *slog.Logger, at ports) *Speaker {
	s := &Speaker{
		log: log, hooks: hooks, ports: at,
		changes: make(chan struct{}, 1), wake: make(chan struct{}, 1), gone: make(chan struct{}, 1), quit: make(chan struct{}),
		cameUp: make(chan struct{}, 1), listeners: map[listenKey]*listener{}, listenErr: map[listenKey]error{},
	}
	s.Configure(peers)
	s.locked(s.reopen)
	s.tasks.Go(s.run)
	s.tasks.Go(s.keepFlowsEstablished)
	return s
}

// Changes receives a value when Sessions may return something new.
func (s *Speaker) Changes() <-chan struct{} { return s.changes }

// Configure replaces the set of peers. New timers are negotiated within a session; any other change ends it with AdminDown.
func (s *Speaker) Configure(peers []Peer) {
	want := slices.Clone(peers)
	s.locked(func(now time.Time) {
		for _, e := range s.entries {
			i := slices.IndexFunc(want, e.peer.sameSession)
			switch {
			case e.closing:
			case i >= 0:
				e.configure(now, want[i])
				want = slices.Delete(want, i, i+1)
			default:
				e.shutDown(now)
			}
		}
		for _, p := range want {
			s.entries = append(s.entries, s.newEntry(p, now))
		}
		slices.SortStableFunc(s.entries, func(a, b *entry) int { return a.peer.Address.Compare(b.peer.Address) })
		s.openAt = now
		s.setFilter()
		announce.Signal(s.changes)
	})
	announce.Signal(s.wake)
}

func (s *Speaker) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-s.wake:
		case <-timer.C:
		}
		next := time.Time{}
		s.locked(func(now time.Time) { next = s.runTimers(now) })
		timer.Reset(time.Until(next))
	}
}

// locked runs f with mu held. After unlocking, it reports lost sessions and closes unused listeners: Close waits
// for the reader, which may be waiting for mu.
func (s *Speaker) locked(f func(now time.Time)) {
	s.mu.Lock()
	f(time.Now())
	lost := s.lost
	unused := s.unused
	s.lost = nil
	s.unused = nil
	s.mu.Unlock()
	for _, l := range lost {
		s.hooks.Down(l.peer, l.why)
	}
	for _, l := range unused {
		_ = l.conn.Close() // receive-only socket
	}
}

// runTimers handles all expired timers and returns the next deadline.
func (s *Speaker) runTimers(now time.Time) time.Time {
	s.reopen(now)
	if slices.ContainsFunc(s.entries, func(e *entry) bool { return e.expired(now) }) {
		for _, l := range s.listeners {
			s.read(l, now) // a queued packet may restart the detection timer
		}
	}
	alive := s.hooks.Alive()
	next := now.Add(idle)
	for _, e := range s.entries {
		s.step(e, now, func() { e.expire(now) })
		if alive {
			s.sendDue(e, now)
		}
		next = times.MinNonZero(next, e.due())
	}
	s.removeClosed(now)
	next = times.MinNonZero(next, s.openAt)
	if !alive && next.Before(now.Add(alivePollInterval)) {
		next = now.Add(alivePollInterval)
	}
	return next
}

func (s *Speaker) sendDue(e *entry, now time.Time) {
	e.scheduleAdminDown(now)
	for b := e.transmit(now); b != nil; b = e.transmit(now) {
		if e.conn == nil {
			continue // the status has the error, and reopen retries
		}
		to := netip.AddrPortFrom(e.peer.Address, s.ports.dial[e.hops])
		e.sendErr = send(e.conn, to, b)
	}
}

// step runs f and records any resulting state change of e.
func (s *Speaker) step(e *entry, now time.Time, f func()) {
	was := e.state
	f()
	if e.state == was {
		return
	}
	if e.ending && was == Up && !e.closing {
		e.shutDown(now)
	}
	e.since = now
	announce.Signal(s.changes)
	if e.state == Up {
		announce.Signal(s.cameUp)
	}
	level := slog.LevelInfo
	if was == Up && !e.planned() {
		level = slog.LevelWarn
		e.flaps++
		s.lost = append(s.lost, loss{peer: e.peer.Address, why: e.why()})
	}
	if e.state == Up || was == Up {
		s.log.Log(context.Background(), level, "bfd session", "neighbour", e.peer.Address.String(), "name", e.peer.Name,
			"state", e.state.String(), "reason", e.why())
	}
}

// read processes one batch from l, and reports whether more packets may be queued.
func (s *Speaker) read(l *listener, now time.Time) (more bool) {
	for range batch {
		d, ok := l.next()
		if !ok {
			return false
		}
		s.deliver(now, d)
	}
	return true
}

// deliver passes a packet to its session. The cheap checks come first to limit the cost of a flood: source, TTL, then the digest.
func (s *Speaker) deliver(now time.Time, d datagram) {
	minTTL := s.minTTL(d)
	if minTTL == 0 || len(d.body) > maxPacket {
		return // unknown source or oversized packet
	}
	p, raw, err := parse(d.body)
	e := s.find(p, d)
	switch {
	case err != nil || e == nil: // malformed, or for no session
		return
	case d.ttl < minTTL:
		err = fmt.Errorf("TTL %d below %d: the sender is more hops away than the peer", d.ttl, minTTL)
	case p.your == 0 && !e.initLimiter.AllowN(now, 1):
		err = errFlood
	default:
		s.step(e, now, func() { err = e.accept(now, p, raw, d.hops) })
	}
	e.rejectErr = err
	if err != nil {
		e.rejected++
		s.log.Debug("bfd packet refused", "from", d.from.String(), "error", err)
		return
	}
	e.ownAddress = d.to
	e.peerPort = d.fromPort
	if s.hooks.Alive() {
		s.sendDue(e, now)
	}
}

// minTTL returns the minimum TTL of a packet, or 0 if its source is not a configured peer.
func (s *Speaker) minTTL(d datagram) int {
	for _, e := range s.entries {
		if e.peer.Address == d.from && e.peer.usesPort(d.hops) {
			return e.peer.minTTL(d.hops)
		}
	}
	return 0
}

// find demultiplexes by the local discriminator or, without one, by address.
func (s *Speaker) find(p packet, d datagram) *entry {
	for _, e := range s.entries {
		mine := p.your == e.local || (p.your == 0 && !e.closing)
		if mine && e.peer.Address == d.from && e.peer.usesPort(d.hops) {
			return e
		}
	}
	return nil
}

func (s *Speaker) reopen(now time.Time) {
	if s.openAt.IsZero() || now.Before(s.openAt) {
		return
	}
	s.openAt = time.Time{}
	need := map[listenKey]bool{}
	for _, e := range s.entries {
		if e.conn == nil {
			e.conn, e.openErr = dial(e.peer)
		}
		for _, h := range []Hops{HopsSingle, HopsMulti} {
			if e.peer.usesPort(h) {
				need[e.peer.listenKey(h)] = true
			}
		}
		if e.openErr != nil {
			s.openAt = now.Add(reopenInterval)
		}
	}
	for k := range need {
		if s.listeners[k] == nil {
			s.listen(k, now)
		}
	}
	for k, l := range s.listeners {
		if !need[k] {
			s.unused = append(s.unused, l)
			delete(s.listeners, k)
		}
	}
}

func (s *Speaker) listen(k listenKey, now time.Time) {
	l, err := listen(k, s.ports.listen[k.hops])
	if err != nil {
		if s.listenErr[k] == nil {
			s.log.Error("cannot listen for bfd", "network", k.network(), "hops", k.hops.String(), "error", err)
		}
		s.listenErr[k] = err
		s.openAt = now.Add(reopenInterval)
		return
	}
	delete(s.listenErr, k)
	s.listeners[k] = l
	s.setFilter()
	s.tasks.Go(func() {
		_ = l.serve(func() { // fails only when the socket is closed
			for more := true; more; {
				s.locked(func(now time.Time) { more = s.read(l, now) })
				announce.Signal(s.wake)
			}
		})
	})
}

func (s *Speaker) removeClosed(now time.Time) {
	n := len(s.entries)
	s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool {
		if !e.shutdownDone(now) {
			return false
		}
		e.close()
		return true
	})
	if len(s.entries) != n {
		s.openAt = now // a listener may not be needed any more
		s.setFilter()
		announce.Signal(s.gone)
	}
}

func (s *Speaker) newEntry(p Peer, now time.Time) *entry {
	taken := func(d uint32) bool {
		return d == 0 || slices.ContainsFunc(s.entries, func(e *entry) bool { return e.local == d })
	}
	local := randomUint32()
	for taken(local) {
		local = randomUint32()
	}
	return &entry{session: newSession(p, local, randomUint32(), now, mrand.Float64), since: now,
		initLimiter: rate.NewLimiter(initRate, initBurst)}
}

func randomUint32() uint32 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint32(b[:])
}
