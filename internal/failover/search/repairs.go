package search

// This file says what ends a step-down. Each sign that the cause has ended is one function, and causeHasEnded lists them.
//
// Capability: step-down.

// causeHasEnded decides whether a step-down ends without an operator's command.
//
// A step-down ends when there is a sign that its cause has ended, and never by a timer. The signs are as follows. (1) A listener that was
// missing at the step-down is back. This does not count if the clients got no answer at all, since a closed port would have refused them.
// (2) The node's health checks recover, if the packets reached the host during the fault. (3) A BGP session returns, or a link that did not
// work recovers, if the packets did not reach the host. (4) Standby probes pass a firewall that had dropped them ever since the step-down.
// (5) The loss of some flows that caused the step-down ends. (6) The service works at this node again. (7) The failure followed the service
// to another node, and has ended there. When the step-down ends, the node starts a hold-down, so the fail-back policy decides whether the
// node gets the service back.
//
// Without this rule, a repaired node would remain a last resort, or the service would fail back to a node that is still broken.
//
// Scripts: failed-move-not-repeated, proxy-restart-ends-step-down, silent-link-with-gossip, flap-repairs-no-black-hole,
// listener-repairs-no-black-hole, standby-probe-ends-step-down.
func (t *transition) causeHasEnded() bool {
	return t.isRepaired() || t.worksHere() || t.hasEndedAtFollower()
}

// isRepaired reports whether something that may have caused this node's failure has recovered, such as a session, a link or a listener. A
// recovery of anything that worked when the attempt failed does not count. Otherwise any flap would send the clients back into a black
// hole.
func (t *transition) isRepaired() bool {
	current := t.in.Repairs
	atFailure := t.seen.repairsAtFailure
	if t.AwaitsListener() && current.Listener != atFailure.Listener {
		return true
	}
	if t.SteppedDown() && (current.Firewall != atFailure.Firewall || current.Flows != atFailure.Flows) {
		return true
	}
	if t.StepDown.Arrived {
		return current.Service != atFailure.Service
	}
	hasFailed := t.SteppedDown() || t.Attempt.Tried
	sessionReturned := current.Session != atFailure.Session
	linkReturned := current.Link != atFailure.Link && !t.seen.linkWorkedAtFailure
	return hasFailed && (sessionReturned || linkReturned)
}

// AwaitsListener reports whether a missing listener may be why this node has stepped down, so that its sockets must be watched. After a
// restart, the daemon no longer knows whether a listener was missing, and assumes so if the packets got to the host.
func (m *Machine) AwaitsListener() bool {
	isRestored := m.seen.roundAt.IsZero()
	return m.SteppedDown() && (m.seen.lackedListener || (isRestored && m.StepDown.Arrived))
}

// worksHere reports whether this node's own route has been seen to work for loss_time. The node's own probes show no more than that packets
// reach this host. So they do not count if packets reached the host during the fault too. The pause between two gaps of a
// recurring fault does not call off a handover either.
func (t *transition) worksHere() bool {
	if t.in.Recurs && t.in.Role == Leaving {
		return false
	}
	networkRepaired := t.in.Delivered && !t.StepDown.Arrived
	works := t.in.Role.hasRoute() && !t.Attempt.Uncovers && (t.in.Reached || networkRepaired)
	return works && t.clock.Elapsed(t.seen.worksSince, t.in.LossTime)
}
