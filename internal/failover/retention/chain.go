package retention

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// updateChain updates the service's chain: the peers that may have connections of the service. This node forwards a packet to those peers
// if the packet belongs to a connection that this host does not have.
func (s *Retainer) updateChain(paused func(*cluster.NodeView) bool) {
	f := s.host
	if !f.synced && s.view.Node.Cluster.Certainty == cluster.Settling {
		return
	}
	s.chain = nil
	var awaited []string
	for peer := range s.view.Node.Peers {
		if !s.isChainMember(peer) {
			continue
		}
		s.chain = append(s.chain, peer.Name)
		if paused(peer) {
			awaited = append(awaited, peer.Name)
		}
	}
	if !slices.Equal(awaited, f.awaited[s.view.Name]) {
		f.awaited[s.view.Name] = awaited
		f.changed = true
	}
	slices.Sort(s.chain)
	if !f.synced || !slices.Equal(s.chain, f.chains[s.view.Name]) {
		f.chains[s.view.Name] = s.chain
		f.synced = true
		f.changed = true
	}
}

// isChainMember reports whether a peer may have connections of the service, according to the last role that it published. A peer whose
// daemon is down stays in the chain for at most `keep_connections_for`. That peer's host goes on serving, and the forwarder bypasses a host
// that stops answering.
func (s *Retainer) isChainMember(peer *cluster.NodeView) bool {
	state := peer.Service(s.view.Name).Forwarding
	if !s.isTunnelPeer(peer.Name) || state.DropsForwarded {
		return false
	}
	role := state.Role
	member := role.IsMember()
	if peer.State == nil || role == cluster.ChainStarting {
		member = slices.Contains(s.host.chains[s.view.Name], peer.Name)
	}
	alive := peer.Liveness == cluster.Alive
	since := s.peerRetainsSince[peer.Name]
	s.view.TrackSince(&since, member && (!alive || role == cluster.ChainRetaining))
	s.peerRetainsSince[peer.Name] = since
	return member && (alive || !s.view.Elapsed(since, s.view.Model.Conf.RetentionLimit()))
}

// isAtRest reports whether no move is under way, and no connection depends on this node's tunnel. That holds for an active node if no peer
// may have connections. It holds for a standby if all the peers that may have connections are alive and active. Several active nodes
// forward to each other whenever a router changes its choice among them, so they are never at rest.
func (s *Retainer) isAtRest(plan *services.Decision) bool {
	if plan.Verdict == services.Announce {
		return s.role == cluster.ChainActive && len(s.chain) == 0
	}
	return s.role == cluster.ChainStandby && !slices.ContainsFunc(s.chain, func(name string) bool {
		peer := s.view.Node.Peer(name)
		return peer == nil || peer.Liveness != cluster.Alive || peer.Service(s.view.Name).Forwarding.Role != cluster.ChainActive
	})
}

// isForwardedTo reports whether a live peer's forwarding rules send packets of the service to this node.
func (s *Retainer) isForwardedTo() bool {
	for peer := range s.view.Node.LivePeers {
		if slices.Contains(peer.Service(s.view.Name).Forwarding.To, s.view.Node.Self()) {
			return true
		}
	}
	return false
}

// followsStoppedNode reports whether this node is the next hop for the packets that a peer forwards although that peer's daemon is down.
// The peer cannot change its forwarding rules, so its packets can reach the later nodes of the chain only through this node's tunnel.
func (s *Retainer) followsStoppedNode() bool {
	for peer := range s.view.Node.Peers {
		forwards := slices.Contains(s.chain, peer.Name) && slices.Contains(s.host.observed.Answering, peer.Name)
		if peer.Liveness == cluster.Alive || !forwards {
			continue
		}
		to := peer.Service(s.view.Name).Forwarding.To
		if next, _ := slices.BinarySearch(to, peer.Name); next < len(to) && to[next] == s.view.Node.Self() {
			return true
		}
	}
	return false
}

// awaitsChain reports whether this node's first route should wait until this node and the active nodes forward to each other. The route
// waits only while a healthy node serves the clients, so a failover is never delayed.
func (s *Retainer) awaitsChain(in Input) bool {
	first := in.Plan.Verdict == services.Announce && !in.Announced && !in.HasRoute
	s.view.TrackSince(&s.electedAt, first)
	if !first {
		return false
	}
	pending := false
	for i := range in.Plan.Candidates {
		c := &in.Plan.Candidates[i]
		peer := s.view.Node.Peer(c.Node)
		if peer == nil {
			continue
		}
		state := peer.Service(s.view.Name)
		if !state.Announcing { // IsExported would be too strict, because a route may have clients before the peer has confirmed its export.
			continue
		}
		if !c.Alive || c.Fitness < services.Drained {
			return false
		}
		canJoin := s.isTunnelPeer(c.Node) && !state.Forwarding.DropsForwarded && !s.dropsForwarded()
		if canJoin && state.Forwarding.Role == cluster.ChainActive {
			mutual := slices.Contains(state.Forwarding.To, s.view.Node.Self()) && slices.Contains(s.forwardsTo, c.Node)
			pending = pending || !mutual
		}
	}
	return pending && s.view.Within(s.electedAt, min(timing.ChainJoin, in.ExportTimeout/4))
}
