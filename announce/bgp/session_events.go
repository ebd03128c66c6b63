package bgp

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
	"rhid/announce/bgp/internal/diagnose"
)

// notificationTimeout is the time allowed to deliver a NOTIFICATION before the connection closes.
const notificationTimeout = 200 * time.Millisecond

func (s *Speaker) sessionUp(x *session) {
	s.mu.Lock()
	n := x.n
	if n.session != x || s.stopping {
		s.mu.Unlock()
		return
	}
	n.sessionUp(time.Now(), x.open)
	s.wakeWaitersLocked()
	logged := n.logged()
	s.mu.Unlock()
	x.endRivals() // parallel connections that the router has abandoned
	s.log.Info("session established", logged...)
	s.changed()
}

// end ends the session and is idempotent. It updates the state first, then sends any NOTIFICATION asynchronously.
func (x *session) end(f *fault) {
	x.once.Do(func() {
		close(x.over)
		x.s.sessionOver(x, x.withDiagnosis(f.down))
		go x.notifyAndClose(f.note)
	})
}

// withDiagnosis replaces a hold timer expiry or a lost connection with the capture's diagnosis, if there is one. A
// one-way session can end in either way, depending on which side notices first.
func (x *session) withDiagnosis(d Down) Down {
	if d.Code == 4 || d.Kind == DownClosed {
		if why := x.capture.Explain(x.n.captureSettings(), diagnose.Connected); why != "" {
			return Down{Kind: DownSetup, silent: true, known: true, Text: why}
		}
	}
	return d
}

func (x *session) notifyAndClose(note *codec.Notification) {
	defer close(x.connClosed)
	defer func() { _ = x.capture.Close() }()
	defer func() { _ = x.conn.Close() }()
	if note == nil {
		return
	}
	_ = x.conn.SetDeadline(time.Now().Add(notificationTimeout))
	closeTimer := time.AfterFunc(notificationTimeout, func() { _ = x.conn.Close() }) // the setup may set another deadline meanwhile
	defer closeTimer.Stop()
	x.writeMu.Lock() // the deadline releases a blocked writer
	_, err := x.conn.Write(codec.Pack(codec.MsgNotification, append([]byte{note.Code, note.Subcode}, note.Data...)))
	x.writeMu.Unlock()
	if err == nil {
		// Let the router close first: FRR may miss a NOTIFICATION that arrives with the FIN, and closing a socket with
		// unread data sends a reset.
		_, _ = io.Copy(io.Discard, x.conn)
	}
}

func (s *Speaker) sessionOver(x *session, d Down) {
	now := time.Now()
	s.mu.Lock()
	n := x.n
	n.conns = slices.DeleteFunc(n.conns, func(o *session) bool { return o == x })
	if s.stopping {
		d = Down{Kind: DownStopped, Text: "the speaker is stopping"}
	}
	wasUp := n.session == x && n.established()
	fresh := false
	if n.session == x {
		n.session = nil
		n.sessionDown(now, d)
		s.seen.forget(n.place)
	}
	if n.session == nil {
		fresh = n.setDown(now, d)
		n.scheduleRedial(now, d, wasUp)
	}
	logged := append(n.logged(), "kind", d.Kind, "reason", d.Text)
	s.wakeWaitersLocked()
	s.mu.Unlock()
	switch {
	case wasUp && d.Kind == DownStopped:
		s.log.Info("session ended", logged...)
	case wasUp:
		s.log.Warn("session lost", logged...)
	case fresh:
		s.log.Info("session setup failed", logged...)
	}
	announce.Signal(n.kick)
	s.changed()
}

// noSession records why no TCP connection could be set up.
func (s *Speaker) noSession(n *neighbour, d Down) {
	s.mu.Lock()
	if n.session != nil || n.ctx.Err() != nil || !n.setDown(time.Now(), d) {
		s.mu.Unlock()
		return
	}
	logged := append(n.logged(), "reason", n.down.Text)
	s.mu.Unlock()
	s.log.Info("cannot connect", logged...)
	s.changed()
}

func (x *session) isUp() bool {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	return x.n.session == x && x.n.established()
}

// notificationFault converts a received NOTIFICATION to a fault, with advice for the operator.
func (x *session) notificationFault(n *codec.Notification) *fault {
	text := "the neighbour refused the session with a NOTIFICATION: "
	d := Down{Kind: DownSetup, Code: n.Code, Subcode: n.Subcode}
	d.silent = !d.explains() // no more informative than a timeout
	d.closed = d.silent
	if n.Code == 2 && (n.Subcode == 4 || n.Subcode == 7) {
		x.n.refusedCapability.Store(true)
	}
	if x.isUp() {
		d.Kind = DownReceived
		text = "the neighbour ended the session: "
	} else if n.Code == 4 { // the router's hold timer expired, so it has received nothing
		return x.lost(os.ErrDeadlineExceeded)
	}
	d.Text = text + n.Error() + n.Advice(x.localASN(), addrOf(x.conn.LocalAddr()))
	return &fault{down: d}
}

// lost returns the fault for a failed read or write, with the capture's diagnosis if the session was still being set up.
func (x *session) lost(err error) *fault {
	timeout := errors.Is(err, os.ErrDeadlineExceeded)
	if x.isUp() {
		if timeout {
			return &fault{down: Down{Kind: DownClosed, Text: "connection lost: the neighbour accepted no data for the hold time"}}
		}
		return &fault{down: Down{Kind: DownClosed, Text: "connection lost: closed by the neighbour, or reset"}}
	}
	stage := diagnose.Connected
	if !timeout {
		stage = diagnose.Answered
	}
	diagnosis := x.capture.Explain(x.n.captureSettings(), stage)
	d := Down{Kind: DownSetup, silent: true, closed: !timeout}
	switch {
	case diagnosis != "":
		d.known = true
		d.Text = diagnosis
	case timeout:
		d.Text = "the neighbour accepted the connection and does not answer"
	default:
		d.Text = "the neighbour closed the connection during the setup of the session; is this host configured there? " +
			"If so, check whether the session is shut down there, or has reached a prefix limit"
	}
	return &fault{down: d, note: &codec.Notification{Code: 4}}
}

// write writes to the router with the hold time as its timeout. It sets the deadline before checking x.over,
// because end closes x.over and then sets a shorter one. x.writeMu is held.
func (x *session) write(b []byte) error {
	_ = x.conn.SetWriteDeadline(time.Now().Add(cmp.Or(x.hold(), x.n.conf.Hold)))
	select {
	case <-x.over:
		return net.ErrClosed
	default:
	}
	_, err := x.conn.Write(b)
	return err
}

func (s *Speaker) recordWritten(x *session, t adjout.Update, length int) {
	s.mu.Lock()
	x.written += uint64(length) //nolint:gosec // never negative
	x.n.messagesOut++
	if x.n.session == x && len(t.Prefixes) > 0 {
		x.n.adjOut.MarkWritten(time.Now(), t, x.written)
		for _, p := range t.Prefixes {
			s.markReread(p)
		}
		s.wakeWaitersLocked()
	}
	s.mu.Unlock()
	if len(t.Prefixes) > 0 {
		announce.Signal(x.acks)
		s.markedChanged()
	}
}

// acknowledged records how much the router's TCP has acknowledged, and reports whether that is everything.
func (s *Speaker) acknowledged(x *session) bool {
	s.mu.Lock()
	written := x.written // read before the ioctl, so that concurrent writes count as unacknowledged
	s.mu.Unlock()
	left, err := unacknowledged(x.conn)
	if err != nil {
		return true // closed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if have := written - min(written, uint64(left)); x.n.session == x && have > x.n.adjOut.Acked { //nolint:gosec // never negative
		x.n.adjOut.Acked = have
		s.wakeWaitersLocked()
		s.markedChanged()
	}
	return left == 0
}

// recordReceived counts a message, and treats it as evidence that the router has read the data that its TCP acknowledged.
func (s *Speaker) recordReceived(x *session) {
	s.mu.Lock()
	n := x.n
	n.messagesIn++
	n.quiet = false
	waits := n.adjOut.Unconfirmed
	s.mu.Unlock()
	if !waits {
		return
	}
	s.acknowledged(x)
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.session == x && n.adjOut.ConfirmWithdrawals(time.Now()) {
		s.wakeWaitersLocked()
		s.markedChanged()
	}
}
