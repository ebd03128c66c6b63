package search

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// This file says when a node that has failed is tried again.
//
// Capability: step-down.

// allowsAnotherRound decides whether the nodes that have failed may be tried again in this outage.
//
// Another round is allowed while no client is served anywhere. It is also allowed while no client is served in this node's site, unless
// this node's backup route has made things worse. No other partial outage allows another round. In every case, no round begins while
// established connections work at a failing port.
//
// Without this rule, each round would reset the connections of the clients that are still served.
//
// Script: last-resort-serves-most.
func (t *transition) allowsAnotherRound() bool {
	nobodyServed := t.in.Served == 0
	siteHasNothingToLose := t.in.SiteServed == 0 && !t.backupDidHarm
	connectionsWork := t.failsSomeClients(nil) || t.isKnownFailure()
	return (nobodyServed || siteHasNothingToLose) && !connectionsWork
}

// joinOrBeginRound decides when this node enters the next round.
//
// If a peer is in a later round, this node joins that round at once. Otherwise this node begins a round RoundBackoff (30 s) after its own
// failure or the start of its round. The 30 s double with each round, up to 16 minutes, and grow by twice loss_time for each place in the
// takeover order. The routes must also have been settled for loss_time.
//
// Without this rule, a repair that no node can see would never be found, and the clients would stay unserved.
//
// Scripts: fault-on-every-node, dead-backups-take-turns.
func (t *transition) joinOrBeginRound() (entered bool) {
	in := t.in
	round := t.latestRound()
	backoffEnds := t.seen.roundAt.Add(backoff(round) + t.delayByPlace())
	due := times.Max(backoffEnds, in.SettledAt.Add(in.LossTime))
	if round == t.Attempt.Round && t.isStepDue(cluster.StepRetry, due) && !in.SettledAt.IsZero() {
		round++
	}
	entered = round > t.Attempt.Round
	t.Attempt.Round = round
	return entered
}

// enterRound gives this node a new attempt. The exception is the last resort: its route has been failing all along, so it counts as already
// tried in the new round.
func (t *transition) enterRound() {
	t.Attempt.Tried = t.in.Role == Active
	t.seen.roundAt = t.clock.Now
	t.seen.uncoveredAt = time.Time{}
}

// latestRound returns the highest round of this node and its peers.
func (t *transition) latestRound() int {
	round := t.Attempt.Round
	for _, p := range t.in.Peers {
		round = max(round, p.Round)
	}
	return round
}

// delayByPlace returns a delay that grows with this node's position in the takeover order. The delay keeps the two sides of a partition
// from acting at the same time, although they cannot hear each other.
func (t *transition) delayByPlace() time.Duration {
	return time.Duration(t.in.Place) * 2 * t.in.LossTime
}

// backoff returns the wait after a round. The wait doubles with each round, because routers would damp a route that kept changing.
func backoff(round int) time.Duration {
	const maxDoublings = 10
	doublings := min(max(round, 0), maxDoublings)
	return min(timing.RoundBackoff<<doublings, timing.MaxRoundBackoff)
}

// mayRetry decides whether a node that has stepped down is to be tried again.
//
// Three things must hold: a site is dark, no peer is fit, and this node has not been tried in the current round. In the first round of a
// new outage that is enough, so the node is tried without a back-off. In a later round, the node is tried only if no client is served at
// all.
//
// Without this rule, a node that was repaired unnoticed would stay unused while the clients of its successor fail.
//
// Script: second-black-hole.
func (t *transition) mayRetry() bool {
	untried := t.SteppedDown() && !t.Attempt.Tried
	worthAMove := t.Attempt.Round == 0 || t.in.Served == 0
	needed := t.in.Dark && !t.anyPeer(isFit)
	return untried && worthAMove && needed && !t.isKnownFailure() && t.listenersAllowRetry()
}

// retry ends this node's step-down at its turn, so that the election can choose it. The node waits one more turn for each standby that is
// earlier in the takeover order and is to be tried again too.
func (t *transition) retry() {
	var wait time.Duration
	for _, p := range t.in.Peers {
		if p.Earlier && !p.Announces && t.awaitsAttempt(p) {
			wait += timing.Turn
		}
	}
	if t.isTurn(cluster.StepRetry, wait, time.Time{}) {
		t.StepDown = StepDown{}
		t.action.HoldDown = true
	}
}

// awaitsAttempt decides whether a peer that has stepped down has yet to be tried in this node's round.
//
// A peer has yet to be tried if its gossip says so. The same holds if the peer's gossip still names an earlier round, because the peer
// has not joined the new round yet.
//
// Without this rule, the last resort could begin a new round, and take the peers' results from the old round for new ones. It would
// conclude that every peer has failed again, and withdraw in case its route hides that of an unheard node (see mayHideUnheardNode). The
// clients would wait longer for a peer that has been repaired.
//
// Script: uncovering-ends-the-round.
func (t *transition) awaitsAttempt(p Peer) bool {
	return p.SteppedDown && (!p.Tried || p.Round < t.Attempt.Round)
}
