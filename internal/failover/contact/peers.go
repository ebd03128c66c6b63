package contact

import (
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file corrects what the election takes from a peer that is silent, or whose report is out of date.
//
// Capability: silent host.

// AwaitsSilentPeer decides how long the remaining route of a peer whose heartbeat is lost delays a takeover.
//
// While the routers still have that route, the peer is probably only partitioned. The standbys wait for `witness_hold` (10 s). After that
// they wait only while the peer is known to serve (see unheardPeerStillServes). They do not wait if the route has gone.
//
// Without this rule, each short loss of gossip would make a second node active, and could move clients that are served.
//
// Scripts: gossip-partition, long-pause.
func (s *Tracker) AwaitsSilentPeer(peer *cluster.NodeView, clock *timing.Clock) bool {
	return clock.Within(peer.Since, s.view.Node.Config().Cluster.WitnessHold) || s.unheardPeerStillServes(peer)
}

// PeerCutOffIsOutdated decides whether the election ignores a peer's report that it is cut off.
//
// A node is cut off if it cannot reach a healthy active node. When this node's own cut-off ends, that of the other nodes in its site has
// ended too, but their gossip is still on its way. So for LossConfirm (0.3 s) the election ignores their reports of a cut-off, and counts
// those nodes as at least as fit as this node.
//
// Without this rule, each node of the site would consider itself the only fit node, and all of them would announce.
//
// Script: crash-onto-host-firewall.
func (s *Tracker) PeerCutOffIsOutdated(peer *cluster.NodeView, state *services.State, clock *timing.Clock) bool {
	return state.Code == services.CodeCutOff && !s.view.Node.IsRemote(peer.Name) && s.fitness.CutOffJustEnded(clock)
}
