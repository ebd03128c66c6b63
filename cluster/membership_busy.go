package cluster

import (
	"net/netip"
	"slices"
	"time"
)

// hostProber gives signs of life that do not wait in a queue of either process. Without one, no peer counts as busy.
type hostProber interface {
	LastPacket(from netip.Addr) (packet, heartbeat time.Time)
	SendHeartbeat(to netip.AddrPort)
	StartHandshake(to netip.AddrPort) (finish func() (established bool))
}

// reachability tracks the TCP handshakes with a peer whose replies are overdue.
type reachability struct {
	startedAt time.Time   // of the latest handshake
	finish    func() bool // nil unless that one is pending
	confirmed bool        // the latest finished handshake succeeded
}

// isBusy tells an overloaded peer from a failed one. Packets show that its process runs, and a handshake that
// it can be reached. After a failure, one of the two lapses before memberlist can report it, so detection is no slower.
func (c *Cluster) isBusy(p *peer, now time.Time) bool {
	if !p.reachability.confirmed || c.isMisconfigured(p) {
		return false
	}
	alive, _, _ := c.countPeers()
	lastPacket, _ := c.prober.LastPacket(p.node.Address)
	return now.Sub(lastPacket) < c.profile.earliestReport(alive+1)
}

// isMisconfigured reports whether what runs at the peer's address was refused since the peer's last reply.
func (c *Cluster) isMisconfigured(p *peer) bool {
	refusals := []ProblemCode{ProblemWrongKey, ProblemWrongCluster, ProblemUnknownNode, ProblemNameConflict}
	at := c.addressOf(p)
	return slices.ContainsFunc(c.problems, func(q seenProblem) bool {
		return slices.Contains(refusals, q.Code) && (q.Address == at.Addr().String() || q.Address == at.String()) &&
			q.until.Add(-problemLasts).After(p.lastSeen)
	})
}

// checkReachability repeats the handshake with a suspect. It begins early for a silent peer, which
// would be declared dead without a further probe.
func (c *Cluster) checkReachability(p *peer, now time.Time) {
	r := &p.reachability
	overdue := p.silentFor(now) - (c.silenceLimit() - tickEvery - c.profile.ProbeTimeout)
	if c.prober == nil || !p.alive || p.suspectedAt.IsZero() && (overdue < 0 || overdue > c.profile.settle) {
		*r = reachability{}
		return
	}
	if r.finish != nil && now.Sub(r.startedAt) >= c.profile.ProbeTimeout {
		r.confirmed, r.finish = r.finish(), nil
	}
	if now.Sub(r.startedAt) >= 2*c.profile.ProbeInterval {
		finish := c.prober.StartHandshake(c.addressOf(p))
		r.startedAt, r.finish = now, finish
		time.AfterFunc(c.profile.ProbeTimeout, func() {
			finish()
			c.wakeLoop()
		})
	}
}

func (c *Cluster) addressOf(p *peer) netip.AddrPort {
	return netip.AddrPortFrom(p.node.Address.Unmap(), uint16(c.s.Port))
}
