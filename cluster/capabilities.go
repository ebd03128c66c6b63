package cluster

import "slices"

// A capability names a feature that depends on a node's configuration or host. The names are part of the gossip protocol.
const (
	// CapabilityPathProbes means that the node sends and answers path probes.
	CapabilityPathProbes = "path-probes"
	// CapabilityStandbyProbes means that the node sends standby probes when a peer asks for them.
	CapabilityStandbyProbes = "standby-probes"
	// CapabilityKeptLSAs means that the node reads back from FRR, and has it keep its flushed LSAs as long as all nodes do.
	CapabilityKeptLSAs = "kept-lsas"
	// CapabilityDNSRestart means that the node steers DNS names, and so honours services.State.KeepsClients.
	CapabilityDNSRestart = "dns-restart"
)

const maxCapabilities = 256

// Has reports whether the node advertises a capability. A nil State has none.
func (s *State) Has(capability string) bool {
	return s != nil && slices.Contains(s.Capabilities, capability)
}
