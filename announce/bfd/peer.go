package bfd

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/time/rate"

	"rhid/internal/sys/times"
)

// Ports (RFC 5881, 4; RFC 5883, 5).
const (
	portSingle = 3784
	portMulti  = 4784
)

// Hops selects single-hop or multihop operation, and with it the UDP port.
type Hops uint8

// The kinds of sessions.
const (
	HopsSingle Hops = iota // RFC 5881
	HopsMulti              // RFC 5883
)

func (h Hops) String() string { return [...]string{"single", "multi"}[h] }

// Peer configures the session with one router. The caller validates it.
type Peer struct {
	Name       string     // display name
	Address    netip.Addr // with its zone if link-local
	Source     netip.Addr // local address; if invalid, the kernel chooses
	Hops       Hops
	Auto       bool  // start with Hops, then follow the port that the router uses
	MinTTL     uint8 // of packets received on the multihop port; single-hop always requires 255
	Interval   time.Duration
	Multiplier uint8
	Auth       Auth
	VRF        string // the VRF's device; empty for the default VRF
}

// minTTL returns the minimum TTL of a packet received on the port for h. Single-hop requires 255 (RFC 5881, 5).
func (p Peer) minTTL(h Hops) int {
	if h == HopsSingle {
		return ttl
	}
	return int(p.MinTTL)
}

// usesPort reports whether p's packets may arrive on the port for h.
func (p Peer) usesPort(h Hops) bool { return p.Auto || p.Hops == h }

// sameSession reports whether a session with p can continue with q. Only names, which are not sent, and timers,
// which are negotiated, may differ.
func (p Peer) sameSession(q Peer) bool {
	p.Name = q.Name
	p.Interval = q.Interval
	p.Multiplier = q.Multiplier
	return p == q
}

// Rate limit for packets without the local discriminator, which are easy to forge. A router sends one per second
// until it gets a reply.
const (
	initRate  = 100 // per second
	initBurst = 100
)

var errFlood = errors.New("too many session-initiating packets: possible flood")

// entry is a session with its socket and statistics.
type entry struct {
	*session
	conn    *net.UDPConn
	openErr error // why conn is nil
	sendErr error // of the last packet

	// These are the destination and the source port of the last accepted packet.
	ownAddress netip.Addr
	peerPort   uint16

	since       time.Time // time of the last state change
	flaps       int       // unplanned transitions from Up
	rejected    uint64
	initLimiter *rate.Limiter
	rejectErr   error // why the last packet was refused; nil once one was accepted

	ending bool // the speaker is stopping: once down, the session must stay down

	// Shutdown: AdminDown is repeated at the session's interval until the peer answers.
	closing           bool
	adminDownSent     int
	adminDownInterval time.Duration
	nextAdminDown     time.Time // zero unless closing
}

func (e *entry) close() {
	if e.conn != nil {
		_ = e.conn.Close() // UDP: nothing to flush
		e.conn = nil
	}
}

func (e *entry) shutDown(now time.Time) {
	e.adminDownInterval = min(max(e.interval(), minAdminDownGap), slowInterval)
	e.closing = true
	e.nextAdminDown = now
	e.since = now
	e.adminDown(now)
}

func (e *entry) scheduleAdminDown(now time.Time) {
	if e.closing && e.adminDownSent < maxAdminDowns && !now.Before(e.nextAdminDown) {
		e.nextTx = now
		e.adminDownSent++
		e.nextAdminDown = now.Add(e.adminDownInterval)
	}
}

// shutdownDone reports whether the peer has acknowledged the shutdown, or all AdminDown packets have been sent.
func (e *entry) shutdownDone(now time.Time) bool {
	if !e.closing || e.adminDownSent == 0 {
		return false
	}
	acknowledged := e.remote == 0 || e.remoteState == Down || e.remoteState == AdminDown
	return acknowledged || (e.adminDownSent >= maxAdminDowns && !now.Before(e.nextAdminDown))
}

// due returns the next deadline, or zero if there is none.
func (e *entry) due() time.Time { return times.MinNonZero(e.session.due(), e.nextAdminDown) }

// planned reports whether either side shut the session down administratively.
func (e *entry) planned() bool { return e.state == AdminDown || e.remoteState == AdminDown }

// Status describes a session for operators.
type Status struct {
	Name       string
	Address    netip.Addr
	State      State
	Since      time.Time // when State last changed
	Diag       Diag      // why it last went down
	RemoteDiag Diag
	Hops       Hops          // in use
	Interval   time.Duration // transmit interval before jitter; 0 if transmission is suspended
	Detection  time.Duration // detection time; 0 until a packet has been received
	Flaps      int           // session losses, excluding planned shutdowns
	Refused    uint64        // rejected packets from the peer's address
	Why        string        // why the session is not up
}

// Sessions returns the state of all sessions, sorted by address.
func (s *Speaker) Sessions() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]Status, 0, len(s.entries))
	for _, e := range s.entries {
		if e.closing {
			continue
		}
		st := e.status()
		if err := s.listenErr[e.peer.listenKey(e.hops)]; err != nil {
			st.Why = err.Error()
		}
		out = append(out, st)
	}
	return out
}

func (e *entry) status() Status {
	st := Status{
		Name: e.peer.Name, Address: e.peer.Address, State: e.state, Since: e.since, Diag: e.diag, RemoteDiag: e.remoteDiag,
		Hops: e.hops, Interval: e.interval(), Detection: e.detection(), Flaps: e.flaps, Refused: e.rejected,
	}
	if e.state != Up {
		st.Why = e.why()
	}
	return st
}

func (e *entry) why() string {
	switch {
	case e.state == Up:
		return "packets go both ways"
	case e.state == AdminDown:
		return "ended by this host"
	case e.openErr != nil:
		return e.openErr.Error()
	case e.sendErr != nil:
		return e.sendErr.Error()
	case e.rejectErr != nil:
		return "packets of the neighbour are refused: " + e.rejectErr.Error()
	case e.remoteState == AdminDown:
		return "the neighbour has it administratively down"
	case e.diag == DiagExpired && e.lastRx.IsZero():
		return fmt.Sprintf("nothing heard for %v", e.detection())
	case e.diag == DiagNeighbour:
		return "the neighbour took it down: " + e.remoteDiag.String()
	case e.lastRx.IsZero():
		return "nothing heard from the neighbour: it has no BFD session with this host yet"
	default:
		return "the neighbour is in state " + e.remoteState.String()
	}
}
