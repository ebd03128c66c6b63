package membership

import (
	"context"
	"time"

	"rhid/internal/sys/async"
)

const (
	// RetransmitMult is memberlist's, for its own messages.
	RetransmitMult = 8
	// MaxBurstNodes is where one node's transmissions of a message stop reaching all others.
	MaxBurstNodes = RetransmitMult + 1
	// burstRounds empties memberlist's queue even if there is only one peer.
	burstRounds = RetransmitMult + 1
)

// Bursts replace memberlist's gossip timer in a small cluster. It fires even with nothing to send, and would cause most
// of an idle node's wake-ups. News of the membership goes out on pings instead, which also carry queued broadcasts.
type Bursts struct {
	interval time.Duration
	news     chan struct{} // nil where memberlist's own timer is fast
}

// NewBursts slows down the profile's gossip, so it must be called before memberlist starts.
func NewBursts(p Profile, nodes int) (b Bursts) {
	if nodes <= MaxBurstNodes {
		b = Bursts{p.GossipInterval, make(chan struct{}, 1)}
		p.GossipInterval = p.ProbeInterval
	}
	return b
}

// Begin follows news that memberlist has queued.
func (b Bursts) Begin() { async.Signal(b.news) }

// Run calls pingPeers for each round of a burst. That reports whether there was a peer.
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
