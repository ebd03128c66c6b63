package model

import "rhid/announce/forward"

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
