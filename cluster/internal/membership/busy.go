package membership

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster/internal/events"
)

// HostProber provides signs of life that do not wait in a queue of either process. Without a HostProber, no peer counts as busy.
type HostProber interface {
	LastPacket(from netip.Addr) (packet, heartbeat time.Time)
	SendHeartbeat(to netip.AddrPort)
	StartHandshake(to netip.AddrPort) (finish func() (established bool))
}

// reachability tracks the TCP handshakes with a peer whose replies are overdue.
type reachability struct {
	startedAt time.Time   // of the latest handshake
	finish    func() bool // nil unless that handshake is pending
	confirmed bool        // the latest finished handshake succeeded
}

// isBusy reports whether a suspected peer is only overloaded, and has not failed. Recent packets show that its process
// runs, and a TCP handshake shows that it can be reached. After a real failure, one of these signs ends before
// memberlist can report the failure, so detection is no slower.
func (t *Table) isBusy(p *Peer, now time.Time) bool {
	if !p.reachability.confirmed || t.isMisconfigured(p) {
		return false
	}
	alive := 0
	for _, other := range t.Peers {
		if other.Alive {
			alive++
		}
	}
	lastPacket, _ := t.Prober.LastPacket(p.Node.Address)
	return now.Sub(lastPacket) < t.Profile.EarliestReport(alive+1)
}

// checkReachability repeats the TCP handshake with a suspected peer. For a silent peer it begins before the suspicion,
// because such a peer would be declared dead without a further probe.
func (t *Table) checkReachability(p *Peer, now time.Time) {
	r := &p.reachability
	overdue := p.silentFor(now) - (t.silenceLimit() - TickEvery - t.Profile.ProbeTimeout)
	nearSilenceLimit := overdue >= 0 && overdue <= t.Profile.Settle
	inDoubt := !p.suspectedAt.IsZero() || nearSilenceLimit
	if t.Prober == nil || !p.Alive || !inDoubt {
		*r = reachability{}
		return
	}
	if r.finish != nil && now.Sub(r.startedAt) >= t.Profile.ProbeTimeout {
		r.confirmed = r.finish()
		r.finish = nil
	}
	if now.Sub(r.startedAt) >= 2*t.Profile.ProbeInterval {
		finish := t.Prober.StartHandshake(p.Address())
		r.startedAt = now
		r.finish = finish
		time.AfterFunc(t.Profile.ProbeTimeout, func() {
			finish()
			t.events.WakeLoop()
		})
	}
}

// isMisconfigured reports whether this node has refused traffic from the peer's address since the peer's last reply.
func (t *Table) isMisconfigured(p *Peer) bool {
	refusals := []events.ProblemCode{events.WrongKey, events.WrongCluster, events.UnknownNode, events.NameConflict}
	at := p.Address()
	for problem, seen := range t.events.Problems {
		fromPeer := problem.Address == at.Addr().String() || problem.Address == at.String()
		if fromPeer && slices.Contains(refusals, problem.Code) && seen.After(p.LastSeen) {
			return true
		}
	}
	return false
}
