package cluster

import (
	"context"
	"net"
	"strings"
	"time"
)

// memberlist's gossip timer fires even with nothing to send, and would cause most of an idle node's wake-ups. In a
// small cluster it therefore runs only with the probes. Updates go out immediately on pings, which also carry
// queued broadcasts.
const (
	// maxBurstNodes is where one node's transmissions of a message stop reaching all others.
	maxBurstNodes = retransmitMult + 1
	// burstRounds empties memberlist's queue even if there is only one peer.
	burstRounds = retransmitMult + 1
)

// gossipBurst is zero where memberlist's own timer is fast.
type gossipBurst struct {
	interval time.Duration
	news     chan struct{} // memberlist has queued a broadcast
	records  chan struct{} // this node has queued a record
}

// slowDownGossip must be called before memberlist starts.
func (c *Cluster) slowDownGossip() {
	if m := c.profile.Config; len(c.s.Nodes) <= maxBurstNodes {
		c.burst = gossipBurst{interval: m.GossipInterval, news: make(chan struct{}, 1), records: make(chan struct{}, 1)}
		m.GossipInterval = m.ProbeInterval
	}
}

// isMembershipNews recognises the broadcasts that memberlist reports only in its log.
func isMembershipNews(line string) bool {
	return strings.HasPrefix(line, "Suspect ") || strings.HasPrefix(line, "Refuting ") || strings.HasPrefix(line, "Marking ")
}

func (c *Cluster) sendBursts(ctx context.Context) {
	for rounds := 0; ; {
		var next <-chan time.Time
		records := c.burst.records
		if rounds > 0 || c.burst.interval > 0 && c.queue.NumQueued() > 0 {
			next, records = time.After(c.burst.interval), nil // records have gone to each peer directly, and can wait for that
		}
		select {
		case <-ctx.Done():
			return
		case <-records:
			continue
		case <-c.burst.news:
			rounds = burstRounds
		case <-next:
			rounds--
		}
		if !c.pingPeers() { // the queue cannot drain
			select {
			case <-ctx.Done():
			case <-c.burst.news:
				rounds = burstRounds
			}
		}
	}
}

func (c *Cluster) pingPeers() (sent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, p := range c.peers {
		if address := net.UDPAddrFromAddrPort(c.addressOf(p)); p.alive {
			sent = true
			c.spawn(func() { _, _ = c.list.Ping(name, address) }) // sent only for the piggybacked broadcasts
		}
	}
	return sent
}
