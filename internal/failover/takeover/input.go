package takeover

import "time"

// Input is all that a transition depends on, besides the machine and the time.
type Input struct {
	Evidence

	// Rank is the rank that the election gives this node. The best is 0.
	Rank int
	// Earlier means that this node announced before the stale route's node did, so in a partition the other node is the one that worsens its
	// MED to lose the tie.
	Earlier bool
	// RankOnly means that this node's routes have no BGP attributes, as with OSPF.
	RankOnly bool
	// TakeoverCost means that a route without BGP attributes can still displace the stale route, with a cost below that of rank 0.
	TakeoverCost bool
	// Contending means that the peer whose route this node has displaced is heard again, and still announces at rank 0.
	Contending bool
	// HandsOver means that this node is no longer elected, but can still serve.
	HandsOver bool
	// Relieved means that a successor displaces the stale route too, or that an operator insists on the handover.
	Relieved bool
	// SharesAS means that, with `scope: site`, the routers compare this node's MED with that of another site's active node.
	SharesAS bool
	// LossTime is the configured loss_time.
	LossTime time.Duration
}

// Evidence is what the elected node knows about its peers and its probes.
type Evidence struct {
	// Stale describes the stale route that matters most, if there is any.
	Stale Stale
	// PeerMissing means that a candidate's heartbeat is lost, so that candidate may have taken over.
	PeerMissing bool
	// PeerAnnounces means that a live peer is active or answers the probes, and that the silent node does not answer them.
	PeerAnnounces bool
	// Selected means that this node's path probes come back to it, so its routers use its route.
	Selected bool
	// Answered means that some host answers the probes of the service.
	Answered bool
}

// Stale is a peer's route that may still be in the routers although it serves nobody. The zero value means that there is none.
type Stale struct {
	// Node names the peer.
	Node string
	// Term is the term in which the peer announced the route.
	Term uint64
	// Level is the level of the route's own takeover attributes, or 0 if it has none. A route with a higher level beats one with a lower
	// level.
	Level uint32
	// Lifetime is how long the peer's routers keep the route after the peer has gone silent.
	Lifetime time.Duration

	// Silent means that the peer's heartbeat is lost. Otherwise the peer is heard, and has failed or stepped down.
	Silent bool
	// Permanent means that Lifetime does not apply: the peer's routers have no hold timer, or the peer's sessions are still up.
	Permanent bool
	// Probed means that this node's probes can tell whether the peer serves.
	Probed bool
	// Confirmed means that those probes have been lost for loss_time, that another node has displaced the route,
	// or that the peer itself says that it has failed.
	Confirmed bool
	// SiteAlive means that the peer's site shows a sign of life, so this is not a partition.
	SiteAlive bool
	// Superseded means that another node has been active since the peer went silent.
	Superseded bool
	// Yields means that the peer will leave the service to this node when it returns, because the peer does not say that it can serve.
	Yields bool
}
