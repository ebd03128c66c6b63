package config

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/config/strict"
)

// Forwarding is the tunnel through which the nodes forward the connections that they keep.
type Forwarding struct {
	// The nodes forward connections to each other by VXLAN on this UDP port. It must be the same on every node.
	Port int `yaml:"port" default:"4151" min:"1" max:"65535"`

	// The tunnel has this VXLAN network identifier. Change it if another tunnel on the hosts uses the same one.
	VNI int `yaml:"vni" default:"151" min:"1" max:"16777215"`

	// rhid uses this bit of the kernel's packet mark, and the next higher one. Change it if your firewall or policy routing uses
	// them.
	MarkBit int `yaml:"mark_bit" default:"24" min:"0" max:"30"`
}

// Tunnel returns the forwarding section, or its defaults if it is absent.
func (c *Config) Tunnel() Forwarding {
	if c.Forwarding == nil {
		return Forwarding{Port: 4151, VNI: 151, MarkBit: 24}
	}
	return *c.Forwarding
}

// KeepsConnections reports whether the nodes may forward connections to each other, so that the tunnel's port must be open.
func (c *Config) KeepsConnections() bool {
	for i := range c.Services {
		s := &c.Services[i]
		for _, node := range s.Order {
			if slices.ContainsFunc(s.Order, func(peer string) bool { return c.MayKeepConnections(s, node, peer) }) {
				return true
			}
		}
	}
	return false
}

// AsksToKeepConnections reports whether a service of a cluster states `keep_connections: true`.
func (c *Config) AsksToKeepConnections() bool {
	return len(c.Nodes) > 1 && slices.ContainsFunc(c.Services, func(s Service) bool { return s.AsksToKeepConnections() })
}

// AsksToKeepConnections reports whether the service states `keep_connections: true`. The operator then vouches for the network
// between all its nodes, and wants an alarm if connections cannot be kept.
func (s *Service) AsksToKeepConnections() bool { return s.KeepConnections != nil && *s.KeepConnections }

// KeepsConnectionsByDefault reports whether the service leaves `keep_connections` out, and may have TCP connections at a VIP.
func (s *Service) KeepsConnectionsByDefault() bool {
	hasOnlyUDP := len(s.Ports) == 0 && len(s.UDPPorts) > 0
	return s.KeepConnections == nil && !s.DNSOnly() && !hasOnlyUDP
}

// MayKeepConnections reports whether the file lets two nodes forward a service's connections to each other. If the service does not
// ask for it, the nodes must also find each other in their own subnet, which only a host can tell.
func (c *Config) MayKeepConnections(s *Service, node, peer string) bool {
	if node == peer {
		return false
	}
	return s.AsksToKeepConnections() || (s.KeepsConnectionsByDefault() && c.mayShareLAN(node, peer) && !c.TunnelPortIsTaken())
}

// mayShareLAN reports whether two nodes are in one site, and the file shows no routed link of their own. Routers see no difference
// between the nodes of one LAN. Over a routed link, a check of the source address would drop the answers of the previous node.
func (c *Config) mayShareLAN(node, peer string) bool {
	a, isKnown := c.Node(node)
	b, isAlsoKnown := c.Node(peer)
	if !isKnown || !isAlsoKnown || a.Site != b.Site || !a.Address.IsGlobalUnicast() || !b.Address.IsGlobalUnicast() {
		return false
	}
	isSameRouter := func(x, y Router) bool { return x.Address == y.Address && x.Interface == "" && y.Interface == "" }
	sharesRouter := slices.ContainsFunc(c.RoutersOf(node), func(own Router) bool {
		return slices.ContainsFunc(c.RoutersOf(peer), func(other Router) bool { return isSameRouter(own, other) })
	})
	hasRouters := len(c.RoutersOf(node))+len(c.RoutersOf(peer)) > 0
	isPointToPoint := c.OSPFLinkOf(node).Network == NetworkPointToPoint || c.OSPFLinkOf(peer).Network == NetworkPointToPoint
	return (sharesRouter || !hasRouters) && !isPointToPoint
}

// TunnelPortIsTaken reports whether rhid uses the tunnel's port for something else.
func (c *Config) TunnelPortIsTaken() bool {
	port := c.Tunnel().Port
	return port == c.Cluster.Port || (port == c.Cluster.ProbePort && c.Cluster.PathProbes)
}

// RetentionLimit is how long a node keeps its connections after it has withdrawn the service.
func (s *Service) RetentionLimit() time.Duration { return cmp.Or(s.KeepConnectionsFor, 24*time.Hour) }

func (v *validator) forwarding() {
	if !v.cfg.AsksToKeepConnections() {
		return
	}
	const clash = "the tunnel's port %d is also cluster.%s; set forwarding.port to a free UDP port"
	port := v.cfg.Tunnel().Port
	at := strict.Path{"forwarding", "port"}
	c := &v.cfg.Cluster
	v.refuse(port == c.Port, at, clash, port, "port")
	v.refuse(port == c.ProbePort && c.PathProbes, at, clash, port, "probe_port")
}
