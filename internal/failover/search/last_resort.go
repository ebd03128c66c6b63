package search

import "rhid/cluster"

// This file says which node announces when every candidate has stepped down.
//
// Capability: step-down.

// yieldsLastResort reports whether this node has stepped down, and leaves the role of last resort to a peer.
func (t *transition) yieldsLastResort() bool {
	return t.SteppedDown() && !t.keepsBackupBesideLastResort() && t.hasBetterLastResort()
}

// hasBetterLastResort decides whether a peer is a better last resort than this node.
//
// Once every node has been tried, the best last resort is the node whose attempt served the most ports. If no node served any port, it is
// the node at which the fewest ports have failed, and among equals the first node in the takeover order, to which a fail-back would lead.
// If the nodes served equally many ports, the node that was tried last keeps the service, so that no client is reset. If a1 and a2 of one
// site both announce as last resorts, their counts are equal, because each counts the ports that work at that moment, whichever node serves
// them. The better of those two is the node at which fewer ports have failed.
//
// While a peer is still untried, the results are not compared. In a later round, a node without a route then yields to
// the node that announces, which keeps its route until the untried peer takes over.
//
// Without this rule, the service would stay at the node that was tried last, even if another node served more clients.
//
// Script: last-resort-serves-most.
func (t *transition) hasBetterLastResort() bool {
	own := t.Attempt
	if t.isKnownFailure() { // The next node would fail in the same way, and the move would reset the connections that work.
		return false
	}
	if t.anyPeer(isUntried) {
		return own.Round > 0 && !t.in.Role.hasRoute() && t.anyPeer(announces)
	}
	isBetter := func(p Peer) bool {
		switch {
		case !p.SteppedDown || !p.Tried:
			return false
		case p.Served != own.Served:
			return p.Served > own.Served
		case own.Served == 0:
			theirs, ours := countFailedPorts(p.FailedPorts), countFailedPorts(t.FailedPorts)
			return theirs < ours || (theirs == ours && p.Earlier)
		default:
			wouldAnnounce := t.in.Role == Active || t.Yields
			return p.ActiveHere && wouldAnnounce && failsAtFewerPorts(p.FailedPorts, t.FailedPorts)
		}
	}
	hasResult := own.Tried || own.Round > 0
	return hasResult && t.anyPeer(isBetter)
}

// countFailedPorts returns the number of failed ports. A node that does not know them counts as having failed at the most.
func countFailedPorts(ports cluster.FailedPorts) int {
	if len(ports) == 0 {
		return cluster.MaxFailedPorts
	}
	return len(ports)
}

// failsAtFewerPorts reports whether the failed ports of one node are a proper subset of the failed ports of another node.
func failsAtFewerPorts(one, other cluster.FailedPorts) bool {
	return len(other) > 0 && other.MayInclude(one...) && !one.MayInclude(other...)
}

// isUntried reports whether a peer can still make an attempt.
func isUntried(p Peer) bool { return p.Fit || (p.SteppedDown && !p.Tried) }
