package bgp

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"rhid/announce/bgp/internal/codec"
	"rhid/internal/sys/times"
)

const (
	initialSetupTimeout = 3 * time.Second // initial timeout for the reply to an OPEN
	maxSetupTimeout     = 30 * time.Second
	maxCollisionWait    = time.Second // longest delay of a step of the setup for the sake of a collision
	refreshEvery        = time.Second // rate limit per family: each refresh resends the whole table
	minAckPollInterval  = 200 * time.Microsecond
)

func (x *session) serve() {
	defer x.recoverPanic()
	r := bufio.NewReaderSize(x.conn, 1<<16)
	buf := make([]byte, codec.MaxMessage)
	if f := x.exchangeOpens(r, buf); f != nil {
		x.end(f)
		return
	}
	if f := x.confirm(r, buf); f != nil {
		x.end(f)
		return
	}
	go x.sendKeepalives()
	go x.writeUpdatesLoop()
	go x.acknowledge()
	go x.followOwnAddress()
	x.end(x.receiveLoop(r, buf))
}

// recoverPanic confines a panic to this session by ending it.
func (x *session) recoverPanic() {
	if p := recover(); p != nil {
		x.s.log.Error("a session failed", "neighbour", x.n.place, "panic", p, "stack", string(debug.Stack()))
		x.end(failed("this host failed: %v", p))
	}
}

// exchangeOpens exchanges OPEN messages and resolves any connection collision.
func (x *session) exchangeOpens(r io.Reader, buf []byte) *fault {
	if !x.awaitTurn() {
		return collision()
	}
	x.startSetupTimer()
	if _, err := x.conn.Write(x.ownOpen().Pack()); err != nil {
		return x.lost(err)
	}
	m, f := x.read(r, buf)
	if f != nil {
		return f
	}
	if m.Type != codec.MsgOpen {
		return refuse(&codec.Notification{Code: 5, Subcode: 1})
	}
	open, note := codec.ParseOpen(m.Body())
	if note == nil {
		note = checkOpen(open, x.n.conf, x.localASN(), x.s.routerID)
	}
	if note != nil {
		return refuse(note)
	}
	x.open = open
	return x.resolveCollision()
}

// awaitTurn waits for earlier connections in the opposite direction, and reports whether x is still needed. If the
// router received an OPEN on both connections, each side might close the one that the other keeps, leaving no session
// until the next retry.
func (x *session) awaitTurn() bool {
	x.s.mu.Lock()
	earlier := slices.Clone(x.n.conns[:max(0, slices.Index(x.n.conns, x))])
	x.s.mu.Unlock()
	timeout := time.After(maxCollisionWait)
	for _, o := range earlier {
		if o.dialled == x.dialled {
			continue
		}
		select {
		case <-o.over:
		case <-x.over:
		case <-timeout:
			return true
		}
	}
	select {
	case <-x.over:
		return false
	default:
		return true
	}
}

// startSetupTimer limits one step of the setup. The timeout grows with each failure, to allow for a slow router.
func (x *session) startSetupTimer() {
	x.s.mu.Lock()
	timeout := min(initialSetupTimeout<<min(x.n.attempts, 4), maxSetupTimeout)
	x.s.mu.Unlock()
	_ = x.conn.SetDeadline(time.Now().Add(timeout))
}

// resolveCollision keeps the connection initiated by the side with the higher BGP identifier (RFC 4271 6.8,
// RFC 6286). Of two in the same direction, it keeps the newer, whichever OPEN is read first.
func (x *session) resolveCollision() *fault {
	x.s.mu.Lock()
	n := x.n
	ownIDIsHigher := cmp.Or(slices.Compare(x.s.routerID[:], x.open.ID[:]), cmp.Compare(x.localASN(), x.open.ASN)) > 0
	var losers []*session
	position := slices.Index(n.conns, x)
	if position < 0 { // it has ended meanwhile
		x.s.mu.Unlock()
		return collision()
	}
	for i, o := range n.conns {
		if o == x || !o.confirmed {
			continue
		}
		losesByID := o.dialled != x.dialled && x.dialled != ownIDIsHigher
		losesToNewer := o.dialled == x.dialled && i > position
		if n.established() || losesByID || losesToNewer {
			x.s.mu.Unlock()
			return collision()
		}
		losers = append(losers, o)
	}
	x.confirmed = true
	n.session = x
	n.local = addrOf(x.conn.LocalAddr()).WithZone("")
	x.s.mu.Unlock()
	for _, o := range losers {
		o.end(collision())
	}
	return nil
}

func collision() *fault {
	return &fault{down: Down{Kind: DownCollision, Text: "connection collision"}, note: &codec.Notification{Code: 6, Subcode: 7}}
}

// confirm exchanges the KEEPALIVEs that establish the session.
func (x *session) confirm(r io.Reader, buf []byte) *fault {
	x.startSetupTimer()
	exchange := x.sendKeepaliveFirst
	if x.dialled {
		exchange = x.sendKeepaliveLast
	}
	if f := exchange(r, buf); f != nil {
		return f
	}
	_ = x.conn.SetDeadline(time.Time{})
	x.s.sessionUp(x)
	return nil
}

func (x *session) sendKeepaliveFirst(r io.Reader, buf []byte) *fault {
	if err := x.writeKeepalive(); err != nil {
		return x.lost(err)
	}
	return x.readKeepalive(r, buf)
}

// sendKeepaliveLast waits for the router's KEEPALIVE, and until the router has closed any other connection. If FRR reads this host's
// KEEPALIVE while it is still closing the connection that it has dialled itself, it closes the winner of that collision too.
func (x *session) sendKeepaliveLast(r io.Reader, buf []byte) *fault {
	writeOnce := sync.OnceValue(x.writeKeepalive)
	latest := time.AfterFunc(maxCollisionWait, func() { _ = writeOnce() }) // in case the router wants to be last too
	defer latest.Stop()
	if f := x.readKeepalive(r, buf); f != nil {
		return f
	}
	for _, rival := range x.endRivals() {
		<-rival.connClosed
	}
	if err := writeOnce(); err != nil {
		return x.lost(err)
	}
	return nil
}

func (x *session) writeKeepalive() error {
	_, err := x.conn.Write(codec.Pack(codec.MsgKeepalive, nil))
	return err
}

func (x *session) readKeepalive(r io.Reader, buf []byte) *fault {
	m, f := x.read(r, buf)
	if f == nil && m.Type != codec.MsgKeepalive {
		return refuse(&codec.Notification{Code: 5, Subcode: 2})
	}
	return f
}

// endRivals ends the neighbour's other connections if x is its chosen one, and returns them.
func (x *session) endRivals() []*session {
	var rivals []*session
	x.s.mu.Lock()
	if x.n.session == x {
		rivals = slices.DeleteFunc(slices.Clone(x.n.conns), func(o *session) bool { return o == x })
	}
	x.s.mu.Unlock()
	for _, rival := range rivals {
		rival.end(collision())
	}
	return rivals
}

// read reads a message from the router. A NOTIFICATION is returned as a fault.
func (x *session) read(r io.Reader, buf []byte) (codec.Message, *fault) {
	m, err := codec.ReadMessage(r, buf)
	var note *codec.Notification
	switch {
	case errors.As(err, &note):
		return m, refuse(note)
	case errors.Is(err, os.ErrDeadlineExceeded) && x.isUp():
		return m, x.holdTimerExpired()
	case err != nil:
		return m, x.lost(err)
	case m.Type == codec.MsgNotification:
		return m, x.notificationFault(codec.ParseNotification(m.Body()))
	}
	return m, nil
}

// receiveLoop handles the router's messages.
func (x *session) receiveLoop(r *bufio.Reader, buf []byte) *fault {
	received := newReceiver(x)
	refreshedAt := map[byte]time.Time{} // latest refresh per family; a scheduled one covers further requests
	for {
		x.restartHoldTimer(r)
		m, f := x.read(r, buf)
		if f != nil {
			return f
		}
		_ = x.capture.Close() // traffic flows both ways: nothing to diagnose
		x.s.recordReceived(x)
		switch m.Type {
		case codec.MsgOpen:
			return refuse(&codec.Notification{Code: 5, Subcode: 3})
		case codec.MsgUpdate:
			if note := received.apply(m.Body()); note != nil {
				return refuse(note)
			}
		case codec.MsgRefresh:
			b := m.Body()
			now := time.Now()
			if last := refreshedAt[b[1]]; validRefresh(x.open, b, x.n.conf) && !last.After(now) {
				next := times.Max(now, last.Add(refreshEvery))
				v4 := b[1] == codec.AFIIPv4
				refreshedAt[b[1]] = next
				time.AfterFunc(next.Sub(now), func() { x.resendFamily(v4) })
			}
		}
	}
}

func (x *session) acknowledge() {
	defer x.recoverPanic()
	for {
		select {
		case <-x.over:
			return
		case <-x.acks:
		}
		x.awaitAcks()
	}
}

// Lost ends the session with the neighbour at address, if any, because an external detector such as BFD found
// it unreachable. why is the human-readable reason. The session may re-establish as usual. Lost does not
// block.
func (s *Speaker) Lost(address netip.Addr, why string) {
	s.mu.Lock()
	n := neighbourAt(s.neighbours, address)
	var x *session
	if n != nil && n.established() {
		x = n.session
	}
	s.mu.Unlock()
	if x != nil {
		x.end(&fault{down: Down{Kind: DownBFD, Text: why}, note: &codec.Notification{Code: 6, Subcode: 10}}) // RFC 9384
	}
}
