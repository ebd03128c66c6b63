package cluster

import (
	"log/slog"
	"time"
)

// suspect handles memberlist's report of a failure, which anyone with the gossip key can forge.
// Unless the peer has left or has long been silent, it is first asked for a signed reply.
func (c *Cluster) suspect(p *peer, now time.Time) {
	turns := c.profile.ProbeInterval * time.Duration(2*len(c.peers)+1)
	if c.announcedLeave(p) || now.Sub(later(later(p.lastSeen, p.heardAt), p.aliveAt)) >= max(c.profile.silence(), turns)+c.lagAllowance(now) {
		c.markDown(p)
		return
	}
	p.suspectedAt = now
	p.queueHello(now)
	time.AfterFunc(c.suspicionDeadline(p).Sub(now), c.wakeLoop)
	c.wakeLoop()
}

// suspicionDeadline is when a silent suspect is declared dead. One that has replied gets time for
// two more probes, because signing and verifying are slow on overloaded hosts. So does one that
// still sends, but only once: its unsigned messages may be forged, or it may be unable to receive.
func (c *Cluster) suspicionDeadline(p *peer) time.Time {
	silence := c.profile.silence()
	switch {
	case p.lastSeen.After(p.suspectedAt):
		return p.lastSeen.Add(3 * silence)
	case p.heardAt.After(p.suspectedAt):
		return p.suspectedAt.Add(3 * silence)
	default:
		return later(p.suspectedAt.Add(c.profile.ProbeTimeout), later(p.lastSeen, p.heardAt).Add(silence))
	}
}

// checkSuspects probes suspected peers and marks those past their deadline as down.
func (c *Cluster) checkSuspects(now time.Time) {
	for _, p := range c.peers {
		c.checkChallenge(p, now)
		switch {
		case p.suspectedAt.IsZero() || !p.alive:
		case c.announcedLeave(p), // memberlist's leave can overtake the leave notice
			!now.Before(c.suspicionDeadline(p).Add(c.lagAllowance(now))):
			c.markDown(p)
		default:
			// A node that is stopping or has just restarted answers too, until the next join.
			if p.lastSeen.Sub(p.suspectedAt) > 2*c.rejoinInterval() && !c.removedBy(p, now) {
				c.problem(ProblemAccused, p.node.Name, "",
					"peers report that it is dead, but it responds: the path between them is broken, or the report is forged with the gossip key")
			}
			if now.Sub(p.helloSentAt) >= c.profile.silence() {
				p.queueHello(now)
			}
		}
	}
}

func (c *Cluster) markDown(p *peer) {
	arrived := p.joined
	p.alive, p.joined, p.suspectedAt = false, false, time.Time{}
	if arrived {
		p.since = time.Now()
	}
	p.resetSync()
	p.out, p.acceptance = outbox{}, acceptance{removedAt: p.removedAt}
	c.cancelRequests(p.node.Name)
	level := slog.LevelWarn
	if c.liveness(p) == Left {
		level = slog.LevelInfo
	}
	silent := time.Since(later(p.lastSeen, p.aliveAt)).Round(time.Millisecond)
	c.logLater(level, "cluster node is gone", "node", p.node.Name, "how", c.liveness(p), "silent", silent,
		"lag_allowance", c.lagAllowance(time.Now()).Round(time.Millisecond))
	c.notifyChange()
}
