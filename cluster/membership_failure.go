package cluster

import (
	"log/slog"
	"time"
)

// suspect handles memberlist's report of a failure, which anyone with the gossip key can forge.
// Unless the peer has left or has long been silent, it is first asked for a signed reply.
func (c *Cluster) suspect(p *peer, now time.Time) {
	p.suspectedAt, p.probed = now, p.silentFor(now) < c.silenceLimit()
	c.checkReachability(p, now)
	if c.hasFailed(p, now) {
		c.markDown(p)
		return
	}
	p.queueHello(now)
	time.AfterFunc(c.suspicionDeadline(p).Sub(now), c.wakeLoop)
	c.wakeLoop()
}

// silenceLimit exceeds the time between two of memberlist's probes of a peer.
func (c *Cluster) silenceLimit() time.Duration {
	return max(c.profile.silence(), c.profile.ProbeInterval*time.Duration(2*len(c.peers)+1))
}

// suspicionDeadline is when a suspect is declared dead, unless it is busy. One that has replied gets time
// for two more probes, because signing and verifying are slow on overloaded hosts.
func (c *Cluster) suspicionDeadline(p *peer) time.Time {
	switch silence := c.profile.silence(); {
	case p.lastSeen.After(p.suspectedAt):
		return p.lastSeen.Add(3 * silence)
	case p.probed:
		return later(p.suspectedAt.Add(c.profile.ProbeTimeout), p.lastSeen.Add(silence))
	default:
		return p.suspectedAt
	}
}

// hasFailed judges a suspect. The wait for a busy one is bounded, because its signs of life are not signed.
func (c *Cluster) hasFailed(p *peer, now time.Time) bool {
	if c.announcedLeave(p) { // memberlist's leave can overtake the leave notice
		return true
	}
	overdue := now.Sub(c.suspicionDeadline(p))
	return overdue >= c.profile.settle || overdue >= 0 && !c.isBusy(p, now)
}

// checkSuspects probes suspected peers and marks those past their deadline as down.
func (c *Cluster) checkSuspects(now time.Time) {
	for _, p := range c.peers {
		c.checkChallenge(p, now)
		c.checkReachability(p, now)
		switch {
		case p.suspectedAt.IsZero() || !p.alive:
		case c.hasFailed(p, now):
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
	silent := p.silentFor(time.Now()).Round(time.Millisecond)
	c.logLater(level, "cluster node is gone", "node", p.node.Name, "how", c.liveness(p), "silent", silent)
	c.notifyChange()
}
