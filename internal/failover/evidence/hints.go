package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// A hint is what the routers pass on about a peer's route, through BGP or the kernel's table. A hint arrives within milliseconds, so it
// starts a takeover sooner than probes or gossip can. A hint is also weaker evidence, so probe results override it.
//
// Capability: BGP hints.

// peerVerdict is what this node concludes about one peer's route.
type peerVerdict struct {
	hint   hint
	silent silentVerdict
}

// hint is this node's conclusion about whether a peer's route is in the routers.
type hint struct {
	verdict   services.Witness // the conclusion that the election reads: the route is there, is gone, or nothing is known
	pending   bool             // A router that both nodes use should advertise the route, and still has time to do so.
	goneSince time.Time        // since when the routers say that the route is gone
	expired   bool             // The routers still lack the route, but the hint no longer counts.
	confirmed bool             // The routers lack the route, and the probes of every node arrive at this node instead.

	bgp    bgpHint
	kernel kernelHint
}

func (s *Analyser) verdictOn(node string) *peerVerdict {
	if verdict := s.peerVerdicts[node]; verdict != nil {
		return verdict
	}
	return new(peerVerdict) // TrackPeers has not seen that node.
}

// PeerRoute is this node's conclusion about a peer's route, for the election.
type PeerRoute struct {
	Witness       services.Witness
	Pending       bool // A router that both nodes use should advertise the route, and still has time to do so.
	ExportedSince time.Time
}

// PeerRoute returns the conclusion about a peer's route, as of the last Update.
func (s *Analyser) PeerRoute(node string) PeerRoute {
	current := &s.verdictOn(node).hint
	return PeerRoute{Witness: current.verdict, Pending: current.pending, ExportedSince: s.facts.Peer(node).ExportedSince}
}

// judgePeerRoutes takes each peer's hint from BGP and the kernel, and then lets the probes correct the hint.
func (j judge) judgePeerRoutes() {
	inKernelTable := j.soleAnnouncer()
	for peer := range j.view.Node.Peers {
		current := &j.verdictOn(peer.Name).hint
		fromBGP, pending := j.hintFromBGP(peer)
		current.verdict = max(fromBGP, j.hintFromKernel(peer, peer == inKernelTable))
		current.pending = pending

		gone := current.verdict == services.RouteGone
		if gone && current.goneSince.IsZero() {
			j.RoutesChanged()
		}
		j.view.TrackSince(&current.goneSince, gone)
		current.expired = false
		current.confirmed = gone && (current.confirmed || j.hasClientsOf(peer))
		if gone && peer.Liveness == cluster.Alive {
			j.weighHint(peer, current)
			if j.awaitsGossipOf(peer, current) {
				current.verdict = services.Abstains
			}
		}
		j.judgeSilentPeer(peer)
	}
}

// awaitsGossipOf decides whether a standby waits for a live successor to say why its route has gone during a planned move.
//
// The routers may pass a withdrawal on sooner than gossip brings its reason. The clients meanwhile return to the old node, which is healthy
// and still has its route. So the standby ignores the hint for LossConfirm (0.3 s).
//
// Without this rule, a standby would attract the clients for a moment when the successor steps down, and reset their connections.
//
// Scripts: withdrawal-overtakes-gossip, successor-loses-its-route.
func (j judge) awaitsGossipOf(successor *cluster.NodeView, current *hint) bool {
	stillServes := func(peer *cluster.NodeView) bool {
		state := peer.Service(j.view.Name)
		isHandingOver := state.Handover == cluster.HandoverAwaitingSuccessor || state.Handover == cluster.HandoverAwaitingProof
		isHealthy := peer.Liveness == cluster.Alive && state.Fitness >= services.Drained
		return peer.Name != successor.Name && j.view.SameScope(peer) && isHandingOver && isHealthy && state.IsExported()
	}
	return !j.own.Act.Announcing() && slices.ContainsFunc(j.view.Announcers(), stillServes) &&
		j.view.Within(current.goneSince, timing.LossConfirm)
}

// weighHint decides how long the hint that a live peer's route is gone keeps that peer from being elected.
//
// Suppose that a hint shows the route of a1 to be gone. From that moment a1 is not elected, and b1 replaces it. After HintRefute (1 s), the
// hint is discarded if a probe still reaches a1. If path probes can test a1, the hint expires after HintLifetime (5 s). b1 then becomes a
// backup at the worst rank, so that the probes reach a1 as soon as its route returns; at rank 0, b1 would go on attracting them. If path
// probes cannot test a1, a BGP hint lasts until the routers advertise the route of a1 again.
//
// Without this rule, b1 would go on competing with a healthy a1 whose route had only flapped.
//
// Scripts: probe-overrules-hint, hint-expires.
func (j judge) weighHint(peer *cluster.NodeView, current *hint) {
	if j.facts.Reaches(peer.Name) && j.view.Elapsed(current.goneSince, timing.HintRefute) {
		*current = hint{}
		return
	}
	if !j.view.Elapsed(current.goneSince, timing.HintLifetime) {
		return
	}
	probed := func(vip netip.Prefix) bool { return j.path(vip).EverAnswered && j.canProbe(peer, vip) }
	// While this node announces, its own route hides all others in the kernel's table. The table could then never show that the peer's route
	// is back, so the hint must expire.
	neverEnds := current.kernel != nil && j.own.Act.Announcing()
	if slices.ContainsFunc(j.view.VIPs(), probed) || neverEnds {
		current.verdict = services.Abstains
		current.expired = true
	}
}

// hasClientsOf reports whether this node is the active node, and the probes of every node arrive here, even the probes of the given peer,
// which announces too. The peer's link then works, so the routers really do not use the peer's route.
func (j judge) hasClientsOf(peer *cluster.NodeView) bool {
	arrivesHere := func(report cluster.Path) bool { return slices.Contains(report.Nodes, j.self()) }
	replacesPeer := !j.own.ActiveSince.IsZero() && !j.hasSeveralAnnouncers() && peer.Liveness == cluster.Alive
	return replacesPeer && slices.ContainsFunc(peer.Service(j.view.Name).Paths, arrivesHere) && j.HasAllClients(j.own, j.self(), 0)
}

// missedPeers returns the peers whose route has been absent for accept_timeout from the routers that they share with this node. A peer that
// has lost all its clients to this node is included at once, so that it withdraws before its route can return and attract the clients
// again.
func (s *Analyser) missedPeers() (peers []string) {
	for peer := range s.view.Node.LivePeers {
		current := &s.verdictOn(peer.Name).hint
		overdue := s.view.Elapsed(current.goneSince, s.view.Node.Config().BGP.AcceptTimeout) && s.sharesRouters(peer.Name)
		if (overdue && s.usesBGP()) || current.confirmed {
			peers = append(peers, peer.Name)
		}
	}
	slices.Sort(peers)
	return peers
}
