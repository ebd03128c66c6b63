package cluster

// CapabilityDNSRestart means that the node honours services.State.KeepsClients. It depends on
// the configuration, so Capabilities does not list it.
const CapabilityDNSRestart = "dns-restart"

// DNSState is what a node publishes for DNS steering. Each node times its own hold-downs and shedding steps,
// so all nodes derive the same answers without comparing clocks. It must not be modified once published.
type DNSState struct {
	Links map[string]LinkState `json:"links,omitempty"` // those that answers depend on, once they have a result
	Shed  int                  `json:"shed,omitempty"`  // percent of clients that it asks to be sent to other sites

	Clients string `json:"clients,omitempty"` // digest of its client data; empty until that is loaded, and from older versions

	// Missing has the nodes of its site that it has lost. If it falls silent too, its last report is later than theirs.
	Missing []string `json:"missing,omitempty"`

	Stopping bool `json:"stopping,omitempty"` // its daemon is being stopped gracefully
	// Restarting has the peers that stopped gracefully a moment ago, each with the services for which it was
	// not taking DNS clients then. A restarted peer learns from it that the others need no hold-down.
	Restarting map[string][]string `json:"restarting,omitempty"`
}

// LinkState is a node's report on a tracked link.
type LinkState string

// The states of a link.
const (
	LinkUp       LinkState = "up"
	LinkHoldDown LinkState = "hold-down" // up, but for less than the hold-down time
	LinkDown     LinkState = "down"
)
