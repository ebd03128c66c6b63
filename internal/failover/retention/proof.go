package retention

import (
	"net/netip"
	"slices"

	"rhid/cluster"
)

// This file finds out with which nodes this node's connections are really kept. Elsewhere a move resets them.

func (s *Retainer) isTunnelPeer(node string) bool {
	return slices.Contains(s.view.Model.TunnelPeers, node)
}

// dropsForwarded reports whether this host's firewall drops the packets that are forwarded to a VIP of the service.
func (s *Retainer) dropsForwarded() bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return s.host.observed.DropsForwarded[vip] })
}

// KeptBy returns the nodes that are proved to keep this node's connections if they take the service.
func (s *Retainer) KeptBy() (nodes []string) {
	if s == nil {
		return nil
	}
	for peer := range s.view.Node.LivePeers {
		if s.canForwardHere(peer) {
			nodes = append(nodes, peer.Name)
		}
	}
	return nodes
}

// canForwardHere reports whether a peer has its forwarding rules in place, answers through the tunnel, and no firewall is in the way.
func (s *Retainer) canForwardHere(peer *cluster.NodeView) bool {
	state := peer.Service(s.view.Name).Forwarding
	hasRules := state.Role != "" && !state.CannotForward
	return hasRules && s.isTunnelPeer(peer.Name) && slices.Contains(s.host.observed.Proven, peer.Name) && !s.dropsForwarded()
}

// trackAbandonment finds out whether the service has moved to nodes that reset this node's connections instead of forwarding them. The
// sockets then remain until the proxy's keepalives end them, but no client depends on them. A tunnel that has worked since the move may
// only be interrupted, and idle connections survive that, so it does not count.
func (s *Retainer) trackAbandonment() {
	if s.role != cluster.ChainRetaining {
		s.wasForwarded = false
		s.view.TrackSince(&s.abandonedSince, false)
		return
	}
	successors := slices.DeleteFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool { return peer.Liveness != cluster.Alive })
	s.wasForwarded = s.wasForwarded || slices.ContainsFunc(successors, s.canForwardHere)
	mayForward := s.wasForwarded && slices.ContainsFunc(successors, func(peer *cluster.NodeView) bool { return s.isTunnelPeer(peer.Name) })
	s.view.TrackSince(&s.abandonedSince, len(successors) > 0 && !mayForward && !s.withdrawnAt.IsZero())
}
