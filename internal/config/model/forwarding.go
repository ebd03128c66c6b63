package model

import (
	"net/netip"
	"slices"

	"rhid/announce/forward"
	"rhid/internal/config"
	"rhid/internal/sys/hostnet"
)

// FindLAN returns the subnet in which this host has a node's address, for Extra.LAN. It is zero if the host lacks the address.
func FindLAN(cfg *config.Config, node string) netip.Prefix {
	self, ok := cfg.Node(node)
	if !ok {
		return netip.Prefix{}
	}
	addresses, _ := hostnet.ReadAddresses() //nolint:errcheck // the address may be among those that were read
	for _, own := range addresses {
		if own.Prefix.Addr() == self.Address.Unmap() && !own.Prefix.IsSingleIP() {
			return own.Prefix.Masked()
		}
	}
	return netip.Prefix{}
}

// tunnelPeers returns the nodes with which this node keeps a service's connections. They include nodes that are not its candidates,
// because a reload may have taken one out of the takeover order while it had connections.
func (m *Model) tunnelPeers(s *config.Service) (peers []string) {
	if !s.AsksToKeepConnections() && !m.extra.LAN.IsValid() {
		return nil
	}
	hasCandidate := false
	for i := range m.Config.Nodes {
		n := &m.Config.Nodes[i]
		isWithinReach := s.AsksToKeepConnections() || m.extra.LAN.Contains(n.Address.Unmap())
		if isWithinReach && m.Config.MayKeepConnections(s, m.Self.Name, n.Name) {
			peers = append(peers, n.Name)
			hasCandidate = hasCandidate || slices.Contains(s.Order, n.Name)
		}
	}
	if !hasCandidate && !s.AsksToKeepConnections() {
		return nil
	}
	return peers
}

// KeepsConnections reports whether the service's connections may survive a move from or to this node.
func (s *Service) KeepsConnections() bool { return len(s.TunnelPeers) > 0 }

// PortsBoundToLink returns the service's TCP ports whose listeners take no packet from the tunnel, so that a move resets their connections.
func (s *Service) PortsBoundToLink(listeners *hostnet.Listeners) (ports []uint16) {
	for _, number := range s.Ports() {
		isBound := func(vip netip.Prefix) bool { return listeners.IsBoundToLink(hostnet.Port{VIP: vip, Number: number}) }
		if slices.ContainsFunc(s.Conf.VIPs, isBound) {
			ports = append(ports, number)
		}
	}
	return ports
}

// KeepsConnections reports whether this node has a tunnel to other nodes.
func (m *Model) KeepsConnections() bool {
	return slices.ContainsFunc(m.Services, (*Service).KeepsConnections)
}

// ForwardingOptions returns the tunnel settings of this node.
func (m *Model) ForwardingOptions() forward.Options {
	tunnel := m.Config.Tunnel()
	return forward.Options{
		Self: forward.Peer{Name: m.Self.Name, Address: m.Self.Address},
		Port: uint16(tunnel.Port), VNI: uint32(tunnel.VNI), Mark: 0b11 << tunnel.MarkBit, VRF: string(m.VRF),
	}
}

// DesiredForwarding expands the forwarding chains of services to their VIPs.
func (m *Model) DesiredForwarding(chains map[string][]string) forward.Desired {
	var desired forward.Desired
	for i := range m.Config.Nodes {
		n := &m.Config.Nodes[i]
		if !slices.ContainsFunc(m.Services, func(s *Service) bool { return slices.Contains(s.TunnelPeers, n.Name) }) {
			continue
		}
		desired.Peers = append(desired.Peers, forward.Peer{Name: n.Name, Address: n.Address})
		if n.Site != m.Self.Site {
			desired.Remote = append(desired.Remote, n.Name)
		}
	}
	for _, s := range m.Services {
		if chain, keeps := chains[s.Name]; keeps {
			for _, vip := range s.Conf.VIPs {
				desired.VIPs = append(desired.VIPs, forward.VIP{Prefix: vip, Chain: chain})
			}
		}
	}
	return desired
}
