package membership

import (
	"net/netip"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/internal/sys/times"
)

// Liveness is a node's membership status.
type Liveness string

// Liveness values.
const (
	Unknown Liveness = "unknown" // not seen since this node started
	Alive   Liveness = "alive"
	Left    Liveness = "left" // left gracefully
	Dead    Liveness = "dead" // heartbeat lost
)

// Peer is another configured node. Its times are monotonic.
type Peer struct {
	Node      Node
	Meta      identity.Meta
	Alive     bool      // according to memberlist
	Joined    bool      // initial sync finished or was given up on; only then is its Liveness Alive
	Since     time.Time // when its Liveness changed
	AliveAt   time.Time
	Began     time.Time // when its current incarnation was first seen
	LastSeen  time.Time // last direct contact
	Pong      time.Time // last UDP reply
	RTT       time.Duration
	LastError string // the last failure to reach it
	WasReset  bool   // that failure was a reset of the connection

	table           *Table
	before          Liveness  // reported while it is joining
	seen            bool      // has joined since this node started
	suspectedAt     time.Time // memberlist reported it dead, and it is being probed
	probed          bool      // it gets time to reply to the current suspicion
	challenged      time.Time // another key was shown in its name, and it has signed nothing since
	reachability    reachability
	heartbeatSentAt time.Time // in the future while more are planned
}

// Liveness is the status that callers of the cluster see.
func (p *Peer) Liveness() Liveness {
	switch {
	case p.Alive && p.Joined:
		return Alive
	case p.Alive:
		return p.before
	case p.table.Gossip.HasLeft(p.Node.Name):
		return Left
	case p.seen:
		return Dead
	default:
		return Unknown
	}
}

// Compatible reports whether the peer shares a protocol version with this node.
func (p *Peer) Compatible() bool {
	return p.Meta.Low <= p.table.ProtocolMax && p.Meta.High >= p.table.ProtocolMin
}

// Address returns the peer's gossip address and port.
func (p *Peer) Address() netip.AddrPort {
	return netip.AddrPortFrom(p.Node.Address.Unmap(), p.table.Port)
}

// NeedsJoin reports whether memberlist considers the peer dead. It would then never contact the peer again by itself.
func (p *Peer) NeedsJoin() bool { return !p.Alive || !p.suspectedAt.IsZero() }

// RecordSigned records that a message with the peer's valid signature has arrived.
func (p *Peer) RecordSigned(now time.Time) {
	p.LastSeen = now
	p.challenged = time.Time{}
}

// Challenge records that metadata with another key has arrived in the peer's name. The peer must now send a signed
// message, or checkChallenge marks it as down.
func (p *Peer) Challenge(now time.Time) {
	if p.Alive && p.challenged.IsZero() {
		p.challenged = now
	}
}

func (p *Peer) silentFor(now time.Time) time.Duration {
	return now.Sub(times.Max(p.LastSeen, p.AliveAt))
}

// MissedPings reports whether a live peer has sent no UDP reply for that many rounds of probes. It counts only the time
// since the last stall of this node, because a stalled node sends no pings.
func (p *Peer) MissedPings(rounds int, now time.Time) bool { return p.isOverdue(p.Pong, rounds, now) }

// SendsNoPackets reports whether no UDP packet of any kind has come from a live peer for that many rounds of probes.
func (p *Peer) SendsNoPackets(rounds int, now time.Time) bool {
	last := p.Pong
	if prober := p.table.Prober; prober != nil {
		packet, _ := prober.LastPacket(p.Node.Address)
		last = times.Max(last, packet)
	}
	return p.isOverdue(last, rounds, now)
}

func (p *Peer) isOverdue(last time.Time, rounds int, now time.Time) bool {
	t := p.table
	limit := t.Profile.ProbeInterval*time.Duration(len(t.Peers)*rounds) + time.Second + t.LagAllowance(now)
	return p.Alive && !t.IsStalled(now) && now.Sub(times.Max(times.Max(p.AliveAt, last), t.resumedAt)) > limit
}

// RoundTrip returns the round-trip time to the peer, or 0 if it is unknown. It is measured over TCP, because memberlist
// does not report a UDP reply that comes too late.
func (p *Peer) RoundTrip() time.Duration {
	if meter, ok := p.table.Prober.(interface {
		RoundTrip(netip.Addr) time.Duration
	}); ok {
		return meter.RoundTrip(p.Node.Address)
	}
	return 0
}

// ResetsConnections reports that the last join was accepted by TCP and then reset, as
// the gate does for an address that is not configured.
func (p *Peer) ResetsConnections() bool {
	return !p.Alive && p.WasReset
}
