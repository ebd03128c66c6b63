package cluster

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	helloInterval = 300 * time.Millisecond
	helloAnswered = time.Second
	// After this many unsuccessful hellos, the peer probably has records that this node cannot accept.
	hellosBeforeBackoff = 10
	helloBackoff        = 5 * time.Second
	// verifyEvery is the interval for comparing TTLs with a random peer, since a delayed message inflates a TTL.
	verifyEvery = 30 * time.Second
	// saveEvery bounds the age of TTLs on disk. A wrong clock at the next start can extend an intent by at most
	// this plus the downtime.
	saveEvery = time.Minute
)

// syncRound is one synchronisation with all peers: after a start, a stall or isolation.
type syncRound struct {
	certainty Certainty
	changedAt time.Time // wall clock, for display
	since     time.Time // monotonic: when it began
	nonce     uint64    // only digests that echo it count; others may be stale
}

func (s *syncRound) begin(now time.Time) {
	s.since = now
	s.nonce = rand.Uint64() | 1 // 0 marks an unsolicited digest
}

func (c *Cluster) setCertainty(to Certainty) {
	if c.sync.certainty == to {
		return
	}
	c.logLater(slog.LevelInfo, "cluster certainty", "from", c.sync.certainty, "to", to)
	c.sync.certainty, c.sync.changedAt = to, c.s.Wall()
	c.notifyChange()
}

// resync marks the view as settling and synchronises with all peers again.
func (c *Cluster) resync(now time.Time) {
	c.sync.begin(now)
	for _, p := range c.peers {
		p.resetSync()
	}
	c.setCertainty(Settling)
	c.sendHellos(now)
}

// isStalled reports whether the loop paused long enough for peers to fail over.
func (c *Cluster) isStalled(now time.Time) bool {
	return c.run != nil && len(c.peers) > 0 && now.Sub(c.steppedAt) > c.profile.stall
}

// resyncAfterStall starts a new sync round if the main loop has stalled.
func (c *Cluster) resyncAfterStall(now time.Time) {
	if c.isStalled(now) {
		c.logLater(slog.LevelWarn, "cluster stalled", "gap", now.Sub(c.steppedAt).Round(time.Millisecond))
		c.resumedAt = now
		c.resync(now)
	}
	c.steppedAt = now
}

// sendHellos requests digests from live peers until they are synced.
func (c *Cluster) sendHellos(now time.Time) {
	for _, p := range c.peers {
		wait := helloInterval
		unaccepted := !p.firstOmitted.IsZero() || p.rejection != ""
		switch {
		case unaccepted: // polling is the only way to follow a peer that rejects this node
		case p.hellos >= hellosBeforeBackoff:
			wait = helloBackoff
		case p.digest != nil:
			// The peer has answered, and its records are in transit.
			wait = helloAnswered
		}
		if p.hellos > 0 {
			wait += c.retryAllowance(now)
		}
		done := p.synced && !unaccepted
		if !p.alive || done || !c.compatible(p) || now.Sub(p.helloSentAt) < wait {
			continue
		}
		if !unaccepted {
			p.hellos++
		}
		p.queueHello(now)
	}
}

// checkPeer marks a peer as synced when nothing of its digest is missing.
func (c *Cluster) checkPeer(p *peer, now time.Time) {
	if p.synced || p.digest == nil || !p.alive {
		return
	}
	// Keep the digest non-nil even when empty: the peer has answered, but TTLs may still be pending.
	if p.digest = append([]stamp{}, c.store.missing(p.digest)...); len(p.digest)+len(p.pendingTTLs) > 0 {
		return
	}
	p.synced, p.digest, p.hellos = true, nil, 0
	c.markJoined(p)
	c.updateCertainty(now)
	c.notifyChange()
}

// markJoined makes a peer count as alive in the View.
func (c *Cluster) markJoined(p *peer) {
	if p.joined {
		return
	}
	p.joined, p.seen, p.since = true, true, time.Now()
	c.notifyChange()
}

// joinUnsyncedPeers admits peers that are incompatible or did not sync in time. A peer that is
// known only through others is unreachable, and is not admitted.
func (c *Cluster) joinUnsyncedPeers(now time.Time) {
	for _, p := range c.peers {
		late := now.Sub(p.aliveAt) >= c.profile.settle && p.lastSeen.After(p.aliveAt) && !c.notAddedBy(p, now)
		if p.alive && !p.joined && (!c.compatible(p) || late) {
			c.markJoined(p)
		}
	}
}

func (c *Cluster) updateCertainty(now time.Time) {
	if len(c.peers) == 0 {
		c.setCertainty(Single)
		return
	}
	c.updateRejections(now)
	alive, waiting, gone := c.countPeers()
	switch c.sync.certainty {
	case Settled:
		if alive == 0 && gone < len(c.peers) {
			c.setCertainty(Isolated)
		}
	case Isolated:
		if alive > 0 {
			c.resync(now)
		}
	case Single:
		c.resync(now)
	default:
		over := now.Sub(c.sync.since) >= c.profile.settle
		switch {
		case alive > 0 && (over || waiting == 0 && (alive+gone == len(c.peers) || c.absencesConfirmed())):
			c.setCertainty(Settled)
		case over:
			c.setCertainty(Isolated)
		}
	}
}

// countPeers counts live peers, those of them not yet synced, and peers that left gracefully.
func (c *Cluster) countPeers() (alive, waiting, gone int) {
	for _, p := range c.peers {
		switch {
		case p.alive:
			alive++
			// An incompatible peer can never sync, so do not wait for it.
			if (!p.synced || c.acceptancePending(p)) && c.compatible(p) {
				waiting++
			}
		case c.liveness(p) == Left:
			gone++
		}
	}
	return alive, waiting, gone
}

// absencesConfirmed reports whether settled peers also miss every node that is missing here.
func (c *Cluster) absencesConfirmed() bool {
	missed := func(name string) bool {
		p := c.peers[name]
		return p != nil && !p.alive && c.liveness(p) != Left
	}
	settled := false
	for name, p := range c.peers {
		s := c.peerReportOf(name)
		if !p.synced || s == nil {
			continue
		}
		if slices.ContainsFunc(s.Sees, missed) {
			return false
		}
		settled = settled || s.Certainty == Settled
	}
	return settled
}
