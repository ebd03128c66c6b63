package cluster

import (
	"net/netip"
	"slices"
	"time"
)

// Readiness is what standby probes have shown about the sender's own host: whether it would accept a service's
// clients. An active node has one too, for comparison. The election reads only services.State.Blocked.
type Readiness struct {
	// Ports has an entry for each VIP and port, or a single one without a VIP if they are all alike.
	Ports []PortTest `json:"ports"`
	// BlockedSince is when a port became blocked, by the sender's wall clock. It is for display only.
	BlockedSince time.Time `json:"blocked_since,omitzero"`
}

// ServicePort is one port of a VIP.
type ServicePort struct {
	VIP  netip.Prefix `json:"vip,omitzero"`
	Port uint16       `json:"port,omitempty"`
	UDP  bool         `json:"udp,omitempty"`
}

// PortTest is the result of the standby probes of one port.
type PortTest struct {
	ServicePort

	// Finding is an observation.
	Finding StandbyFinding `json:"finding"`
	// Blocked is the sender's verdict that the finding is a fault which clients would meet too.
	Blocked bool `json:"blocked,omitempty"`
	// ClientsFailed means that the verdict Blocked rests on clients that have failed at another node.
	ClientsFailed bool `json:"clients_failed,omitempty"`
}

// StandbyFinding is what became of a standby probe. Each value but those below names a reason why the port is untested.
type StandbyFinding string

// The findings of a complete test.
const (
	StandbyAccepts    StandbyFinding = "accepts"       // the probe passed every filter, and a socket listens
	StandbyDrops      StandbyFinding = "host-firewall" // the probe arrived, and a filter dropped or rejected it
	StandbyNoListener StandbyFinding = "no-listener"   // no socket listens on the port
)

// The findings of a host that would fail a share of the clients at every port, whatever becomes of a standby probe.
const (
	StandbyLossyLink     StandbyFinding = "lossy-link"     // its link to the routers loses some flows
	StandbyConntrackFull StandbyFinding = "conntrack-full" // its table of tracked connections is full
)

// Of returns the test of a port, or the zero value. A nil Readiness has none.
func (r *Readiness) Of(port ServicePort) PortTest {
	if r == nil {
		return PortTest{}
	}
	for _, test := range r.Ports {
		if test.ServicePort == port || !test.VIP.IsValid() {
			return test
		}
	}
	return PortTest{}
}

// IsBlocked reports that some port is blocked.
func (r *Readiness) IsBlocked() bool {
	return r != nil && slices.ContainsFunc(r.Ports, func(test PortTest) bool { return test.Blocked })
}

func sameReadiness(a, b *Readiness) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Ports, b.Ports) && a.BlockedSince.Equal(b.BlockedSince)
}
