package control

// AlarmForwarding means that keep_connections does not work on this node, or towards one peer.
const AlarmForwarding = "forwarding"

// Connections counts the TCP connections that one node has to a service that keeps its connections.
type Connections struct {
	Node  string `json:"node"`
	Count int    `json:"count"`
	// Retained means that the node has withdrawn the service, and gets these connections' packets from other nodes.
	Retained bool `json:"retained,omitempty"`
	// Stale means that the node's daemon is down while its host still serves; Count is the last one that it published.
	Stale bool `json:"stale,omitempty"`
	// Incomplete means that the node could not count all of its connections, so it may have more than Count.
	Incomplete bool `json:"incomplete,omitempty"`
}

// FailbackWait is a fail-back that waits, because it would reset long-lived connections.
type FailbackWait struct {
	Node        string `json:"node"` // that would take the service back
	Connections int    `json:"connections"`
}

// ForwardingNotice is the suffix of a forwarding alarm's subject if forwarding still works despite the condition.
const ForwardingNotice = " (notice)"
