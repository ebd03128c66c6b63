package config

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/config/strict"
)

// Forwarding is the tunnel between the nodes for services with keep_connections.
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

// KeepsConnections reports whether any service forwards connections between nodes.
func (c *Config) KeepsConnections() bool {
	return len(c.Nodes) > 1 && slices.ContainsFunc(c.Services, func(s Service) bool { return s.KeepConnections })
}

// RetentionLimit is how long a node keeps its connections after it has withdrawn the service.
func (s *Service) RetentionLimit() time.Duration { return cmp.Or(s.KeepConnectionsFor, 24*time.Hour) }

func (v *validator) forwarding() {
	for i := range v.cfg.Services {
		s := &v.cfg.Services[i]
		at := strict.Path{"services", i}
		v.refuse(s.KeepConnectionsFor != 0 && !v.doc.Has(at.With("keep_connections")),
			at.With("keep_connections_for"), "has no effect without keep_connections; add keep_connections: true")
	}
	if !v.cfg.KeepsConnections() {
		return
	}
	const clash = "the tunnel's port %d is also cluster.%s; set forwarding.port to a free UDP port"
	port := v.cfg.Tunnel().Port
	at := strict.Path{"forwarding", "port"}
	c := &v.cfg.Cluster
	v.refuse(port == c.Port, at, clash, port, "port")
	v.refuse(port == c.ProbePort && c.PathProbes, at, clash, port, "probe_port")
}
