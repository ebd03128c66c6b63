package serving

import (
	"slices"
	"time"

	"rhid/internal/failover/clients"
	"rhid/internal/failover/timing"
)

// This file has the rules for an unheard node: a node that runs, but that gossip does not reach. This node learns about an unheard node
// only from probes, and from the routed answers to those probes (see package failover).
//
// Capability: lost gossip.

// gossipLoss is the state of the rules about unheard nodes.
type gossipLoss struct {
	// These are the facts. Each time is zero while its condition is false.
	undisputedSince time.Time // since when a loss is confirmed, and this node's clients are not seen to be served

	// acceptsLoss is true if a confirmed loss has lasted for ClientVerdict (1 s) without a sign that the clients are served. This node then
	// tells unheard standbys that it cannot serve.
	acceptsLoss bool
}

// trackUndisputedLoss sets acceptsLoss when a loss has been confirmed for ClientVerdict (1 s), and the clients' traffic has not shown in
// that time that the service works.
func (s *Judge) trackUndisputedLoss(losses []clients.Loss) {
	g := &s.gossipLoss
	confirmed := slices.ContainsFunc(losses, func(l clients.Loss) bool { return l.Confirmed })
	s.view.TrackSince(&g.undisputedSince, confirmed && !s.clients.decision.Stays && s.evidence.LANFault() == "")
	g.acceptsLoss = s.view.Elapsed(g.undisputedSince, timing.ClientVerdict)
}
