package membership

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"rhid/internal/sys/async"
)

// heartbeats show peers that an overloaded node still runs. memberlist's packets cannot: they wait for
// its locks, and reach each peer only now and then.
type heartbeats struct {
	neededUntil time.Time // monotonic
	plan        atomic.Pointer[heartbeatPlan]
	wake        chan struct{}
}

// heartbeatPlan lists the peers that get heartbeats. It expires, so that a node whose main loop hangs stops sending them.
type heartbeatPlan struct {
	peers   []netip.AddrPort
	expires time.Time
}

func (t *Table) planHeartbeats(now time.Time) {
	if t.Prober == nil {
		return
	}
	if t.needsHeartbeats(now) {
		t.heartbeats.neededUntil = now.Add(LagWindow)
	}
	if now.After(t.heartbeats.neededUntil) {
		t.answerHeartbeats(now)
		return
	}
	plan := &heartbeatPlan{expires: now.Add(t.Profile.Stall)}
	for _, p := range t.Peers {
		if p.Alive { // packets for a lost host would fill the socket's buffer while they wait for ARP
			plan.peers = append(plan.peers, p.Address())
			p.heartbeatSentAt = plan.expires
		}
	}
	t.heartbeats.plan.Store(plan)
	async.Signal(t.heartbeats.wake)
}

// answerHeartbeats answers the heartbeats of overloaded peers, to show them that this node runs. A heartbeat that
// arrives soon after one from this node may itself be an answer, so it is not answered.
func (t *Table) answerHeartbeats(now time.Time) {
	for _, p := range t.Peers {
		if _, received := t.Prober.LastPacket(p.Node.Address); received.Sub(p.heartbeatSentAt) > TickEvery+t.Profile.ProbeTimeout {
			p.heartbeatSentAt = now
			t.Prober.SendHeartbeat(p.Address())
		}
	}
}

// needsHeartbeats reports whether this node is overloaded, or may soon be: a suspicion or a
// synchronisation causes work on every node.
func (t *Table) needsHeartbeats(now time.Time) bool {
	for _, p := range t.Peers {
		if !p.suspectedAt.IsZero() {
			return true
		}
	}
	return t.Gossip.IsSettling() || t.LagAllowance(now) > 0
}

// SendHeartbeats sends the planned heartbeats until ctx ends. It takes no lock, so that only a lack of CPU time delays it.
func (t *Table) SendHeartbeats(ctx context.Context) {
	for {
		var next <-chan time.Time
		wake := t.heartbeats.wake
		if plan := t.heartbeats.plan.Load(); plan != nil && time.Now().Before(plan.expires) {
			next = time.After(t.Profile.ProbeTimeout)
			wake = nil
			for _, to := range plan.peers {
				t.Prober.SendHeartbeat(to)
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
