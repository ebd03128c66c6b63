package search

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file covers a failure that follows the service to the next node. Such a failure is not a node's fault: a router has closed the
// port, for example, or some clients have no return path.
//
// Capability: step-down.

// follower is the peer to which this node's failure has followed the service: the peer announces now, and fails in the same way. The zero
// value means that there is none.
type follower struct {
	name        string
	steppedDown bool // The peer has concluded that its own attempt has failed.
	losesProbes bool // This node's service probes have been lost at the peer for longer than a move of the service takes.

	dropsStrangers bool // Some connection attempts have failed at the peer too, while it serves other clients. They may come from scanners.

	lostSince    time.Time // When the service probes began to be lost at the peer.
	refutedSince time.Time // Since when the peer's clients have been served although those service probes are lost.
}

// partialFailure is a failure of some clients at a port at which established connections work.
type partialFailure struct {
	ports cluster.FailedPorts // The ports at which this node failed. A failure at any other port is a new failure.

	seenAt       time.Time // When the failure was last seen, here or at a node that took over. It is zero if there is none.
	isOngoing    bool      // The failure is seen now.
	isEverywhere bool      // No fit node is left that might serve those clients.
}

// trackLoss records the end of the probe loss during which this node failed. Any later loss is another incident.
func (t *transition) trackLoss() {
	remembersFailure := t.SteppedDown() || t.AwaitsProbes || !t.partial.seenAt.IsZero()
	// While no node has a route, no probe counts as lost, so the service must also be seen to work. That is not required if this node takes no
	// part in a search (Idle), because the Input then has no evidence unless some probes are lost.
	passing := !t.in.ProbesLost && (t.in.Works || t.Idle())
	t.clock.TrackSince(&t.seen.passingSince, remembersFailure && passing)
	if t.probesPass() {
		t.seen.lossHasEnded = true
	}
}

// probesPass reports whether no probes have been lost for loss_time.
func (t *transition) probesPass() bool { return t.clock.Elapsed(t.seen.passingSince, t.in.LossTime) }

// trackFollower looks for a follower: a peer that has taken the service over, and fails in the same way as this node did. It forgets a
// follower that gives the service up, because the next node may work simply because it does not have the same fault.
func (t *transition) trackFollower() {
	if !t.SteppedDown() || t.in.Role == Active {
		t.follower = follower{}
		return
	}
	peer, found := t.findPeer(t.isFollower)
	if !found {
		t.follower = follower{}
		if peer, found = t.findPeer(t.mayFollow); !found {
			return
		}
		t.follower.name = peer.Name
	}
	f := &t.follower
	t.clock.TrackSince(&f.lostSince, t.losesSameProbes(peer))
	t.clock.TrackSince(&f.refutedSince, peer.ServesLostPorts)
	if t.failsAlike(peer) {
		f.steppedDown = true
	}
	if peer.DropsStrangers {
		f.dropsStrangers = true
	}
	if t.clock.Elapsed(f.lostSince, timing.LossNoticed) {
		f.losesProbes = true
	}
	if t.clock.Elapsed(f.refutedSince, t.in.LossTime) {
		t.seen.lossWasRefuted = true
	}
}

func (t *transition) isFollower(p Peer) bool {
	f := &t.follower
	showedFailure := f.steppedDown || f.losesProbes
	return p.Announces && p.Name == f.name && (showedFailure || t.mayFollow(p))
}

func (t *transition) mayFollow(p Peer) bool { return t.failsAlike(p) || t.losesSameProbes(p) }

// failsAlike reports whether a peer announces although it has stepped down, and every port that failed at this node fails at the peer too.
func (t *transition) failsAlike(p Peer) bool {
	hasFailed := p.Announces && p.SteppedDown && p.Tried && t.in.Dark
	return hasFailed && !t.seen.lossHasEnded && p.Served <= t.Attempt.Served && p.FailedPorts.MayInclude(t.FailedPorts...)
}

// losesSameProbes reports whether the loss of probes that made this node fail goes on now that a peer announces. The service probes of
// every TCP port that failed here must be lost at the peer too.
func (t *transition) losesSameProbes(p Peer) bool {
	passes := func(port cluster.ServicePort) bool { return !port.UDP && !slices.Contains(p.LostPorts, port) }
	losesSamePorts := len(p.LostPorts) > 0 && !slices.ContainsFunc(t.FailedPorts, passes)
	return p.Announces && losesSamePorts && !t.seen.lossHasEnded && t.in.Served <= t.Attempt.Served
}

// hasEndedAtFollower decides whether a failure that has followed the service was the fault of no node, so that the step-downs end.
//
// Suppose that a1 has stepped down, and a2 has the service. No node is at fault if the same failure appeared at a2, and ended while a2 kept
// the service. Either of two signs shows that the failure appeared at a2. (1) a2 has stepped down too, and every port that failed at a1
// failed at a2. (2) While a2 announced, a1 lost its service probes of those ports for LossNoticed (0.5 s), and the clients of a2 have not
// shown that only the probes are filtered. No node is at fault either if only new connections failed at a1, and some fail at a2 too while
// a2 serves other clients. The firewalls are then assumed to drop only unwanted senders, such as scanners. In every case, a1 stays stepped
// down while its own listener is still missing, provided that the packets reached a1 when it failed.
//
// The node that has the service becomes fit first. The others wait until the service has worked for loss_time, plus
// HoldDownStagger (0.3 s) for each place in the takeover order, so that they do not all announce.
//
// Without this rule, a port that the routers close for a minute would leave every node but one stepped down.
//
// Scripts: port-closed-everywhere, filter-ends-no-step-down, different-faults-count-apart, common-fault-ends-in-order,
// strangers-at-new-filter, closed-port-outlasts-common-fault, different-ports-count-apart.
func (t *transition) hasEndedAtFollower() bool {
	if t.AwaitsListener() && t.StepDown.Arrived && t.in.PortClosed {
		return false
	}
	f := &t.follower
	probesReturned := f.losesProbes && !t.seen.lossWasRefuted && t.probesPass()
	if !f.steppedDown && !probesReturned && !t.failedForFilter() {
		return false
	}
	peer, _ := t.findPeer(t.isFollower)
	wait := t.in.LossTime + time.Duration(t.in.Place)*timing.HoldDownStagger
	return peer.Fit && t.clock.Elapsed(t.seen.worksSince, wait)
}

// failedForFilter reports whether this node has stepped down merely because a firewall rule drops probes and unwanted senders, such as
// scanners. That is assumed if only new connections failed here, and if some also fail at the peer that took over, while that peer serves
// other clients.
func (t *transition) failedForFilter() bool {
	return t.Attempt.OnlyNewConnections && t.seen.lossWasRefuted && t.follower.dropsStrangers
}

// trackFailbackBehindFilter decides when the service may fail back to a node that lost the service because of a filter against probes.
//
// Suppose that a new allow list on every host drops the probes and some senders, so a1 steps down. a2 takes over and serves the real
// clients behind the allow list, so the step-down of a1 ends. But nothing has shown that the firewall of a1 admits those clients too. The
// hold-down of a1 therefore begins only when the probes pass again, and there is no fail-back until then. a1 still takes over at once if it
// is needed, or if an operator asks.
//
// Without this rule, the failed connections of an external monitor that the allow list blocks would move the service to a2, and a fail-back
// would move it to a1 again. The terminals would be reset twice.
//
// Script: strangers-at-new-filter.
func (t *transition) trackFailbackBehindFilter() {
	if t.AwaitsProbes && (t.probesPass() || t.in.Role == Active) {
		t.AwaitsProbes = false
		t.action.HoldDown = t.in.Role != Active
	}
}

// trackPartialFailure remembers a failure of only some clients for as long as that failure recurs. It forgets the failure when the probes
// pass again, or when the failure has not been seen for timing.MaxRoundBackoff (16 min).
func (t *transition) trackPartialFailure() {
	isOutdated := !t.partial.isOngoing && !t.clock.Within(t.partial.seenAt, timing.MaxRoundBackoff)
	if t.probesPass() || isOutdated {
		t.partial = partialFailure{}
	}
	wasOngoing := t.partial.isOngoing
	t.partial.isOngoing = !t.partial.seenAt.IsZero() && t.failsSomeClients(t.partial.ports)
	if wasOngoing || t.partial.isOngoing {
		t.partial.seenAt = t.clock.Now
	}
	if !t.partial.isOngoing {
		return
	}
	hasSteppedDown := func(p Peer) bool { return p.SteppedDown }
	if t.SteppedDown() && t.anyPeer(hasSteppedDown) && !t.anyPeer(isFit) {
		t.partial.isEverywhere = true
	}
}

// isKnownFailure decides whether a failure of only some clients is already known, so that the nodes are not tried again.
//
// Suppose that some clients failed at a1 while its established connections worked. The failure is known if a2, which has the service now,
// fails in the same way at the same ports. Then a1 is not tried again. Once every node has failed in that way, the service stays where it
// is. The failure stops counting as known when the probes pass, when the established connections fail too, when it has not been seen for
// MaxRoundBackoff (16 min), or when an operator asks for a retry.
//
// Without this rule, behind a filter against probes each return of the failure would be a new outage, and reset the working clients.
//
// Scripts: partial-failure-is-searched-once, another-port-is-searched-again.
func (t *transition) isKnownFailure() bool {
	// When the failure ends, the peers go on reporting a dark site for a moment.
	justEnded := t.partial.isEverywhere && t.clock.Within(t.partial.seenAt, t.in.LossTime)
	return t.partial.isOngoing || justEnded
}

// failsSomeClients reports whether some clients fail, here or at a peer, at a port at which established connections work. If the argument
// ports is not empty, the result is false when clients also fail at a port outside that list.
func (t *transition) failsSomeClients(ports cluster.FailedPorts) bool {
	failsHere := t.in.Fault.exists() && t.in.Connections && ports.MayInclude(t.in.FailingPorts...)
	return failsHere || t.anyPeer(func(p Peer) bool { return p.Announces && p.FailsSome && ports.MayInclude(p.FailingPorts...) })
}

func (t *transition) findPeer(match func(Peer) bool) (peer Peer, found bool) {
	i := slices.IndexFunc(t.in.Peers, match)
	if i < 0 {
		return Peer{}, false
	}
	return t.in.Peers[i], true
}
