package cluster

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"
)

// heartbeats show peers that an overloaded node still runs. memberlist's packets cannot: they wait for
// its locks, and reach each peer only now and then.
type heartbeats struct {
	neededUntil time.Time // monotonic; guarded by Cluster.mu
	plan        atomic.Pointer[heartbeatPlan]
	wake        chan struct{}
}

// heartbeatPlan expires, so that a node whose loop hangs falls silent.
type heartbeatPlan struct {
	peers   []netip.AddrPort
	expires time.Time
}

func (c *Cluster) planHeartbeats(now time.Time) {
	if c.prober == nil {
		return
	}
	if c.needsHeartbeats(now) {
		c.heartbeats.neededUntil = now.Add(lagWindow)
	}
	if now.After(c.heartbeats.neededUntil) {
		c.answerHeartbeats(now)
		return
	}
	plan := &heartbeatPlan{expires: now.Add(c.profile.stall)}
	for _, p := range c.peers {
		if p.alive { // packets for a lost host would fill the socket's buffer while they wait for ARP
			plan.peers = append(plan.peers, c.addressOf(p))
			p.heartbeatSentAt = plan.expires
		}
	}
	c.heartbeats.plan.Store(plan)
	signal(c.heartbeats.wake)
}

// answerHeartbeats shows an overloaded peer that this node runs. A heartbeat that closely
// follows one of this node's may itself be an answer, and gets none.
func (c *Cluster) answerHeartbeats(now time.Time) {
	for _, p := range c.peers {
		if _, received := c.prober.LastPacket(p.node.Address); received.Sub(p.heartbeatSentAt) > tickEvery+c.profile.ProbeTimeout {
			p.heartbeatSentAt = now
			c.prober.SendHeartbeat(c.addressOf(p))
		}
	}
}

// needsHeartbeats reports whether this node is overloaded, or may soon be: a suspicion or a
// synchronisation causes work on every node.
func (c *Cluster) needsHeartbeats(now time.Time) bool {
	for _, p := range c.peers {
		if !p.suspectedAt.IsZero() {
			return true
		}
	}
	return c.sync.certainty == Settling || c.lagAllowance(now) > 0
}

// sendHeartbeats takes no lock, so that only a lack of CPU time delays it.
func (c *Cluster) sendHeartbeats(ctx context.Context) {
	for {
		var next <-chan time.Time
		wake := c.heartbeats.wake
		if plan := c.heartbeats.plan.Load(); plan != nil && time.Now().Before(plan.expires) {
			next, wake = time.After(c.profile.ProbeTimeout), nil
			for _, to := range plan.peers {
				c.prober.SendHeartbeat(to)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		case <-wake:
		}
	}
}
