package bfd

import (
	"errors"
	"fmt"
	"time"

	"rhid/internal/sys/times"
)

// slowInterval is the minimum transmit interval of a session that is not up (RFC 5880, 6.8.3).
const slowInterval = time.Second

var errStray = errors.New("not of this session")

// session is the state machine of RFC 5880, 6.8. It has no clock and no socket: the caller passes the time in, and
// sends what transmit returns.
type session struct {
	peer   Peer
	hops   Hops           // in use: single or multi
	local  uint32         // bfd.LocalDiscr
	random func() float64 // in [0,1), for the jitter

	state       State
	diag        Diag
	remote      uint32 // bfd.RemoteDiscr; 0 is unknown
	remoteState State
	remoteDiag  Diag

	// The advertised and the effective value of each timer. They differ during a poll sequence (6.8.3).
	desiredTx, activeTx  time.Duration
	requiredRx, activeRx time.Duration
	remoteTx, remoteRx   time.Duration
	remoteMult           uint8
	remoteDemand         bool
	poll                 bool
	pollAgain            bool // the timers changed during the poll sequence, so another is needed
	final                bool // a received poll awaits its Final

	sent   packet // last packet sent, without Poll and Final
	lastTx time.Time
	nextTx time.Time
	paced  time.Duration // the interval from which nextTx was computed
	lastRx time.Time     // last valid packet; zero: none within the detection time

	seq        uint32 // bfd.XmitAuthSeq
	rcvSeq     uint32 // bfd.RcvAuthSeq; valid if rcvSeqAt is not zero
	rcvSeqAt   time.Time
	rcvSeqLife time.Duration
}

func newSession(p Peer, local, seq uint32, now time.Time, random func() float64) *session {
	s := &session{
		peer: p, hops: p.Hops, local: local, random: random, seq: seq,
		state: Down, remoteState: Down, remoteRx: time.Microsecond,
		requiredRx: p.Interval, activeRx: p.Interval, nextTx: now,
	}
	s.desiredTx = s.wantedTx()
	s.activeTx = s.desiredTx
	s.paced = s.interval()
	return s
}

// wantedTx returns bfd.DesiredMinTxInterval for the current state.
func (s *session) wantedTx() time.Duration {
	if s.state == Up {
		return s.peer.Interval
	}
	return max(s.peer.Interval, slowInterval)
}

// accept validates a demultiplexed packet and processes it. raw is the packet with its authentication section.
func (s *session) accept(now time.Time, p packet, raw []byte, hops Hops) error {
	if s.state == Up && hops != s.hops {
		return fmt.Errorf("%w: it runs on the other port", errStray)
	}
	if p.auth != (s.peer.Auth.Type != AuthNone) {
		return fmt.Errorf("%w: configured on one side only", errAuth)
	}
	if p.auth {
		if err := s.authenticate(now, raw, p.mult); err != nil {
			return err
		}
	}
	s.hops = hops
	s.receive(now, p)
	return nil
}

// authenticate checks a packet's digest and sequence number. The argument mult is the sender's detection multiplier,
// which is how many of its packets may be lost in a row.
func (s *session) authenticate(now time.Time, raw []byte, mult uint8) error {
	seq, err := s.peer.Auth.verify(raw)
	if err != nil {
		return err
	}
	known := !s.rcvSeqAt.IsZero() && now.Sub(s.rcvSeqAt) < s.rcvSeqLife
	if known && !s.peer.Auth.inWindow(s.rcvSeq, seq, mult) {
		return fmt.Errorf("%w: sequence number %d after %d: a replay", errAuth, seq, s.rcvSeq)
	}
	s.rcvSeq = seq
	s.rcvSeqAt = now
	return nil
}

// receive processes a valid packet (6.8.6).
func (s *session) receive(now time.Time, p packet) {
	s.lastRx = now
	s.remote = p.my
	s.remoteState = p.state
	s.remoteDiag = p.diag
	s.remoteTx = p.minTx
	s.remoteRx = p.minRx
	s.remoteMult = p.mult
	s.remoteDemand = p.demand
	s.rcvSeqLife = 2 * s.detection()
	if p.final && s.poll {
		s.endPoll()
	}
	switch {
	case s.state == AdminDown:
	case p.state == AdminDown:
		if s.state != Down {
			s.enter(Down, DiagNeighbour)
		}
	case s.state == Down && p.state == Down:
		s.enter(Init, s.diag)
	case s.state == Down && p.state == Init, s.state == Init && p.state >= Init:
		s.enter(Up, DiagNone)
	case s.state == Up && p.state == Down:
		s.enter(Down, DiagNeighbour)
	}
	s.final = s.final || p.poll
	s.pace(now)
}

func (s *session) expired(now time.Time) bool { return !s.lastRx.IsZero() && !now.Before(s.detectAt()) }

// expire handles the expiry of the detection time (6.8.4).
func (s *session) expire(now time.Time) {
	if !s.expired(now) {
		return
	}
	s.lastRx = time.Time{}
	s.remote = 0
	s.remoteState = Down
	s.remoteRx = time.Microsecond
	s.remoteDemand = false
	if s.state == Init || s.state == Up {
		s.enter(Down, DiagExpired)
	}
	s.pace(now)
}

// enter changes the state, and with it the transmit interval.
func (s *session) enter(to State, diag Diag) {
	s.state = to
	s.diag = diag
	s.setTimers(s.wantedTx(), s.requiredRx)
}

// setTimers changes the advertised timers. A longer transmit interval or a shorter receive interval takes effect
// only when the peer has confirmed it.
func (s *session) setTimers(tx, rx time.Duration) {
	if tx == s.desiredTx && rx == s.requiredRx {
		return
	}
	s.desiredTx = tx
	s.requiredRx = rx
	if s.state != Up || tx < s.activeTx {
		s.activeTx = tx
	}
	if s.state != Up || rx > s.activeRx {
		s.activeRx = rx
	}
	s.pollAgain = s.poll
	s.poll = true
}

// endPoll handles the peer's Final.
func (s *session) endPoll() {
	if s.pollAgain {
		s.pollAgain = false
		return
	}
	s.poll = false
	s.activeTx = s.desiredTx
	s.activeRx = s.requiredRx
}

func (s *session) configure(now time.Time, p Peer) {
	s.peer = p
	s.setTimers(s.wantedTx(), p.Interval)
	s.pace(now)
}

// adminDown shuts the session down administratively (6.8.16).
func (s *session) adminDown(now time.Time) {
	s.enter(AdminDown, DiagAdmin)
	s.pace(now)
}

// interval returns the transmit interval, or 0 if transmission is suspended (6.8.7).
func (s *session) interval() time.Duration {
	quiet := s.remoteDemand && s.state == Up && s.remoteState == Up && !s.poll
	if s.remoteRx == 0 || quiet {
		return 0
	}
	return max(s.activeTx, s.remoteRx)
}

// pace schedules the next transmission: immediately if the packet's contents have changed.
func (s *session) pace(now time.Time) {
	i := s.interval()
	switch {
	case i == 0:
		s.nextTx = time.Time{}
	case s.lastTx.IsZero() || s.build() != s.sent:
		s.nextTx = now
	case i != s.paced || s.nextTx.IsZero():
		s.nextTx = s.lastTx.Add(s.jittered(i))
	}
	s.paced = i
}

// jittered shortens an interval by up to 25 %, and by at least 10 % if the multiplier is 1 (6.8.7).
func (s *session) jittered(i time.Duration) time.Duration {
	from := 0.75
	width := 0.25
	if s.peer.Multiplier == 1 {
		width = 0.15
	}
	return time.Duration(float64(i) * (from + width*s.random()))
}

// detection returns the detection time, or 0 until a packet has been received.
func (s *session) detection() time.Duration {
	return time.Duration(s.remoteMult) * max(s.activeRx, s.remoteTx)
}

// detectAt returns when the detection time expires, or zero if it is not running.
func (s *session) detectAt() time.Time {
	if s.lastRx.IsZero() {
		return time.Time{}
	}
	return s.lastRx.Add(s.detection())
}

// transmit returns the packet that is due, or nil.
func (s *session) transmit(now time.Time) []byte {
	p := s.build()
	switch {
	case s.final:
		// A Final is sent immediately and leaves the transmit timer unchanged.
		p.final = true
		s.final = false
	case !s.nextTx.IsZero() && !now.Before(s.nextTx):
		s.lastTx = now
		s.nextTx = now.Add(s.jittered(s.paced))
		s.sent = p
		p.poll = s.poll
	default:
		return nil
	}
	b := p.append(make([]byte, 0, headerLen+authLen))
	if a := s.peer.Auth; a.Type != AuthNone {
		b = a.sign(b, s.seq)
		s.seq++
	}
	return b
}

// build returns the packet to send, without Poll and Final.
func (s *session) build() packet {
	return packet{
		state: s.state, diag: s.diag, mult: s.peer.Multiplier, my: s.local, your: s.remote,
		minTx: s.desiredTx, minRx: s.requiredRx,
	}
}

func (s *session) due() time.Time { return times.MinNonZero(s.nextTx, s.detectAt()) }
