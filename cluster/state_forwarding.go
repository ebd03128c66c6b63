package cluster

import "net/netip"

// Forwarding is a node's part in keeping the connections of a service. It is zero if the node keeps none.
type Forwarding struct {
	Role ChainRole `json:"role,omitempty"`
	// To names the peers in the node's installed rules. A standby gets no traffic, and leaves it empty.
	To []string `json:"to,omitempty"`
	// Connections is set only with ChainRetaining, and refreshed every few seconds.
	Connections int `json:"connections,omitempty"`
	// Incomplete means that the node could not count all of its connections, so it may have more.
	Incomplete bool `json:"incomplete,omitempty"`
	// Failing has the ports at which the node no longer serves its connections. The other nodes reset those connections
	// instead of forwarding them.
	Failing []FailingPort `json:"failing,omitempty"`
	// CannotForward means that the node's kernel or firewall keeps it from forwarding, so a move to it resets the connections.
	CannotForward bool `json:"cannot_forward,omitempty"`
	// DropsForwarded means that the node's firewall drops what is forwarded to it, so a move from it resets the connections.
	DropsForwarded bool `json:"drops_forwarded,omitempty"`
}

// LongLived describes a node's long-lived connections to a service. It is zero unless a fail-back could reset some.
type LongLived struct {
	// Count is kept up to date only while a fail-back waits. Otherwise it only shows that there are some.
	Count int `json:"count"`
	// KeptBy names the nodes that would keep these connections if they took the service.
	KeptBy []string `json:"kept_by,omitempty"`
}

// FailingPort is a TCP port of a VIP.
type FailingPort struct {
	VIP netip.Prefix `json:"vip"`
	// Port is 0 for all ports that the service does not list.
	Port uint16 `json:"port,omitempty"`
}

// ChainRole is a node's role in the forwarding chain: the nodes that may have connections to a service.
type ChainRole string

// The values of ChainRole.
const (
	ChainStarting  ChainRole = "starting"  // its connections are not counted yet, so its previous role applies
	ChainStandby   ChainRole = "standby"   // outside the chain, with its rules in place
	ChainActive    ChainRole = "active"    // it has the VIPs and announces them, or is about to
	ChainRetaining ChainRole = "retaining" // it has withdrawn the VIPs, and keeps them for its connections
	ChainLeaving   ChainRole = "leaving"   // it keeps the VIPs until no peer forwards to it
)

// IsMember reports whether other nodes should forward to a node with this role.
func (r ChainRole) IsMember() bool { return r == ChainActive || r == ChainRetaining }
