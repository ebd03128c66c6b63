package membership

import (
	"context"
	"time"

	"rhid/internal/sys/async"
)

const (
	// RetransmitMult is the factor by which memberlist retransmits its own messages.
	RetransmitMult = 8
	// MaxBurstNodes is the largest cluster that uses Bursts. In a larger one, a node's transmissions of a message no
	// longer reach all other nodes.
	MaxBurstNodes = RetransmitMult + 1
	// burstRounds is the number of rounds of pings in a burst. It is enough to empty memberlist's queue, even with only
	// one peer.
	burstRounds = RetransmitMult + 1
)

// Bursts replace memberlist's gossip timer in a small cluster. That timer fires even with nothing to send, and would
// cause most of an idle node's wake-ups. Instead, a change of membership starts a burst of pings, which carry the queued
// broadcasts.
type Bursts struct {
	interval time.Duration
	news     chan struct{} // nil where memberlist's own timer is fast
}

// NewBursts returns the Bursts for a cluster of that many nodes. In a small cluster it also lengthens the profile's
// gossip interval, so it must be called before memberlist starts.
func NewBursts(p Profile, nodes int) (b Bursts) {
	if nodes <= MaxBurstNodes {
		b = Bursts{interval: p.GossipInterval, news: make(chan struct{}, 1)}
		p.GossipInterval = p.ProbeInterval
	}
	return b
}

// Begin starts a burst. Call it after memberlist has queued a broadcast.
func (b Bursts) Begin() { async.Signal(b.news) }

// Run calls pingPeers for each round of a burst, until ctx ends. A burst ends early if pingPeers reports that there is no peer.
func (b Bursts) Run(ctx context.Context, pingPeers func() bool) {
	for rounds := 0; ; {
		var next <-chan time.Time
		if rounds > 0 {
			next = time.After(b.interval)
		}
		select {
		case <-ctx.Done():
			return
		case <-b.news:
			rounds = burstRounds
		case <-next:
			rounds--
		}
		if !pingPeers() {
			rounds = 0
		}
	}
}
