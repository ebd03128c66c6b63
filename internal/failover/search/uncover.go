package search

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file has the rules of uncovering: an attempt in which no node of this election announces, so that the routers can use the route of a
// node whose gossip is lost. With `scope: site`, the same attempt lets the routers use another site's route; see site_scope.go.
//
// Capability: lost gossip.

// mayUncover reports whether this node now withdraws its route, so that the routers can use another node's route that it may be hiding. The
// node does so at most once in a round, and only if it has stepped down for a fault of its own and no peer is fit.
func (t *transition) mayUncover() bool {
	onlyLastResorts := t.SteppedDown() && !t.Serves && !t.anyPeer(isFit)
	hasUncovered := !t.seen.uncoveredAt.IsZero()
	if !onlyLastResorts || hasUncovered {
		return false
	}
	return t.mayHideOtherSite() || t.mayHideUnheardNode()
}

// mayHideUnheardNode decides when the last resort withdraws in favour of a candidate whose gossip is lost.
//
// The unheard node may announce a route that works, which the last resort's route hides. So the round ends with an attempt in which the
// last resort withdraws, and no node that it hears announces. That attempt begins once every peer has been tried, no client is served, and
// no established connection works here. The last resort first waits twice loss_time for each place in the takeover order, so that the sides
// of a partition withdraw at different times. If no packet has arrived and the unheard node gives no sign of life, the last resort waits
// ClientRetry (5 s) more, in case a quiet client sends a packet.
//
// Without this rule, a dead last resort would attract the clients for as long as the gossip is lost.
//
// Scripts: black-hole-in-partition, last-route-awaits-quiet-client.
func (t *transition) mayHideUnheardNode() bool {
	in := t.in
	failsAsLastResort := in.Role == Active && in.Fault.exists() && t.Attempt.Tried
	nothingToLose := in.Served == 0 && !in.Connections
	if !in.Unheard || !failsAsLastResort || !nothingToLose || t.anyPeer(t.awaitsAttempt) {
		return false
	}
	wait := t.delayByPlace()
	if !in.Fault.Arrived && !in.UnheardRuns {
		wait += timing.ClientRetry
	}
	return t.clock.Elapsed(t.seen.roundAt, wait)
}

func (t *transition) beginUncovering() {
	t.Attempt.Uncovers = true
	t.seen.uncoveredAt = t.clock.Now
}

// electionUncovers reports whether this node must have no route, so that the routers can use a route that the last resort was hiding. That
// is so if this node began that attempt, or if it has stepped down and a peer reports such an attempt.
func (t *transition) electionUncovers() bool {
	peerUncovers := t.anyPeer(func(p Peer) bool { return p.Uncovers })
	return t.Attempt.Uncovers || (t.SteppedDown() && peerUncovers)
}

// continueUncovering decides when the attempt in which no node announces ends.
//
// In this attempt the last resort has withdrawn, so that the routers can use a route that it may have been hiding. The attempt lasts for as
// long as such a route serves this site. It ends when a peer is fit again. It also ends when the site has been unserved for loss_time or
// IGPPropagation (2.2 s), whichever is longer. The last resort then announces again.
//
// Without this rule, the clients would be left without any route if the last resort was hiding no route.
//
// Scripts: site-without-working-node, uncovering-ends-the-round.
func (t *transition) continueUncovering() {
	t.clock.TrackSince(&t.seen.unservedSince, t.in.SiteServed == 0)
	failed := false
	if since := t.seen.unservedSince; !since.IsZero() {
		wait := max(t.in.LossTime, timing.IGPPropagation)
		failed = t.isStepDue(cluster.StepReturn, since.Add(wait))
	}
	if t.anyPeer(isFit) {
		t.seen.uncoveredAt = time.Time{} // If that peer fails too, this node may withdraw its route in this way again.
	}
	if failed || t.seen.uncoveredAt.IsZero() {
		t.Attempt.Uncovers = false
		t.seen.unservedSince = time.Time{}
	}
}
