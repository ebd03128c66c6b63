package membership

import (
	"log/slog"
	"time"

	"rhid/cluster/internal/events"
	"rhid/internal/sys/times"
)

// Suspect handles memberlist's report of a failure, which anyone with the gossip key can forge.
// Unless the peer has left or has long been silent, it is first asked for a signed reply.
func (t *Table) Suspect(p *Peer, now time.Time) {
	p.suspectedAt = now
	p.probed = p.silentFor(now) < t.silenceLimit()
	t.checkReachability(p, now)
	if t.hasFailed(p, now) {
		t.markDown(p)
		return
	}
	t.Gossip.RequestReply(p.Node.Name, now, 0)
	time.AfterFunc(t.suspicionDeadline(p).Sub(now), t.events.WakeLoop)
	t.events.WakeLoop()
}

// silenceLimit is how long a peer may be silent and still get time to reply to a suspicion. It exceeds the time between
// two of memberlist's probes of a peer.
func (t *Table) silenceLimit() time.Duration {
	return max(t.Profile.Silence(), t.Profile.ProbeInterval*time.Duration(2*len(t.Peers)+1))
}

// suspicionDeadline returns when a suspected peer is declared dead, unless it is busy. A peer that has replied gets time
// for two more probes, because signing and verifying are slow on overloaded hosts.
func (t *Table) suspicionDeadline(p *Peer) time.Time {
	switch silence := t.Profile.Silence(); {
	case p.LastSeen.After(p.suspectedAt):
		return p.LastSeen.Add(3 * silence)
	case p.probed:
		return times.Max(p.suspectedAt.Add(t.Profile.ProbeTimeout), p.LastSeen.Add(silence))
	default:
		return p.suspectedAt
	}
}

// hasFailed reports whether a suspected peer must be declared dead. The wait for a busy peer is limited, because its
// signs of life are not signed.
func (t *Table) hasFailed(p *Peer, now time.Time) bool {
	if t.Gossip.HasLeft(p.Node.Name) { // memberlist's leave can overtake the leave notice
		return true
	}
	overdue := now.Sub(t.suspicionDeadline(p))
	return overdue >= t.Profile.Settle || (overdue >= 0 && !t.isBusy(p, now))
}

// Step sends heartbeats, probes suspected peers and marks those past their deadline as down.
func (t *Table) Step(now time.Time) {
	t.planHeartbeats(now)
	for _, p := range t.Peers {
		t.checkChallenge(p, now)
		t.checkReachability(p, now)
		if p.suspectedAt.IsZero() || !p.Alive {
			continue
		}
		switch {
		case t.hasFailed(p, now):
			t.markDown(p)
		default:
			// A node that is stopping or has just restarted answers too, until the next join.
			if p.LastSeen.Sub(p.suspectedAt) > 2*t.RejoinInterval() && !t.Gossip.RemovedBy(p.Node.Name, now) {
				t.events.Raise(events.Accused, p.Node.Name, "", "other nodes report that it is dead, but it responds to this node")
			}
			t.Gossip.RequestReply(p.Node.Name, now, t.Profile.Silence())
		}
	}
}

// checkChallenge asks a live peer for a signed answer after another key was shown in its
// name. A node that lost its key in a quick restart answers memberlist's pings, so its
// last state would otherwise count for ever.
func (t *Table) checkChallenge(p *Peer, now time.Time) {
	if p.challenged.IsZero() || !p.Alive {
		return
	}
	if now.Sub(p.challenged) >= 3*t.Profile.Silence() {
		t.markDown(p)
		return
	}
	t.Gossip.RequestReply(p.Node.Name, now, t.Profile.ProbeInterval)
}

func (t *Table) markDown(p *Peer) {
	if p.Joined {
		p.Since = time.Now()
	}
	p.Alive = false
	p.Joined = false
	p.suspectedAt = time.Time{}
	t.Gossip.PeerDown(p.Node.Name)
	level := slog.LevelWarn
	if p.Liveness() == Left {
		level = slog.LevelInfo
	}
	silent := p.silentFor(time.Now()).Round(time.Millisecond)
	t.events.Log(level, "cluster node is gone", "node", p.Node.Name, "how", p.Liveness(), "silent", silent)
	t.events.NotifyChange()
}
