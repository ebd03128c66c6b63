package control

import (
	"fmt"
	"net/netip"
	"slices"

	"rhid/services"
)

// AlarmStandbyBlocked means that a standby would not accept the clients of a service.
const AlarmStandbyBlocked = "standby-blocked"

// ReadinessState says whether a standby would accept a client.
type ReadinessState string

// The states of a standby.
const (
	StandbyReady    ReadinessState = "ready"
	StandbyBlocked  ReadinessState = "blocked"
	StandbyUntested ReadinessState = "untested"
)

// Readiness is what standby probes show about a running node that does not announce a service.
type Readiness struct {
	Node   string          `json:"node"`
	State  ReadinessState  `json:"state"`            // of its worst port
	Reason string          `json:"reason,omitempty"` // a code that says why that port is not ready
	Detail string          `json:"detail"`
	Ports  []PortReadiness `json:"ports,omitempty"`
}

// PortReadiness is the readiness of a standby for one port of a VIP.
type PortReadiness struct {
	VIP    netip.Prefix   `json:"vip"`
	Port   int            `json:"port"`
	UDP    bool           `json:"udp,omitempty"`
	State  ReadinessState `json:"state"`
	Reason string         `json:"reason,omitempty"`
}

// Name returns the port and its VIP in words.
func (p *PortReadiness) Name() string {
	return (&Evidence{Port: p.Port, UDP: p.UDP}).PortName() + " of " + p.VIP.String()
}

// BlockedStandbys returns a sentence for each blocked standby of the service that the filter selects by its name.
func (s *Service) BlockedStandbys(selects func(node string) bool) (sentences []string) {
	for _, r := range s.Readiness {
		if r.State == StandbyBlocked && selects(r.Node) {
			sentences = append(sentences, fmt.Sprintf("%s would not accept the clients of %s: %s", r.Node, s.Name, r.Detail))
		}
	}
	return sentences
}

// AddBlockedStandbys notes in a forecast where a service would move to a blocked standby.
func (s *Status) AddBlockedStandbys(outlook *services.Outlook) {
	effects := make(map[string]*services.Effect, len(outlook.Services))
	for i := range outlook.Services {
		effects[outlook.Services[i].Service] = &outlook.Services[i]
	}
	for i := range s.Services {
		if e := effects[s.Services[i].Name]; e != nil {
			e.Blocked = s.Services[i].BlockedStandbys(func(node string) bool { return slices.Contains(e.After, node) })
		}
	}
}
