package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/cluster/internal/wire"
	"rhid/services"
)

// Limits of a State.
const (
	MaxServices = 4096
	maxEvidence = 256 // bytes; longer text is truncated

	maxConfigKeys = 64
)

// State is what a node publishes about itself.
type State struct {
	Site     string                  `json:"site,omitempty"`
	Version  string                  `json:"version,omitempty"` // of the program
	Digest   string                  `json:"digest,omitempty"`  // of the configuration
	Keys     map[string]string       `json:"keys,omitempty"`    // digest of each configuration key that must match across nodes
	Capacity int                     `json:"capacity,omitempty"`
	Load     int                     `json:"load,omitempty"`
	Services map[string]ServiceState `json:"services,omitempty"`

	ProbedSites  []ProbedSites `json:"probed_sites,omitempty"`   // where path probes are known to pass
	InterSiteIGP bool          `json:"inter_site_igp,omitempty"` // its routers appear to learn other sites' VIPs from an IGP

	DNS *DNSState `json:"dns,omitempty"` // nil without DNS steering

	// Capabilities are the optional features that the node's version supports; see Has.
	Capabilities []string `json:"capabilities,omitempty"`
}

// ServiceState is what a node publishes about one service.
type ServiceState struct {
	services.State

	Places int      `json:"exported,omitempty"` // routers or local routing daemons that have the route
	Of     int      `json:"of,omitempty"`       // total number of export targets
	Sent   bool     `json:"sent,omitempty"`     // the route is in transit, but no target has it yet
	Left   string   `json:"left,omitempty"`     // describes where a withdrawn route may remain
	Misses []string `json:"misses,omitempty"`   // announcing nodes whose route no router advertises to this node

	Maintenance bool `json:"maintenance,omitempty"` // a maintenance file is present, so failing checks are expected
	// Serving means that its clients do not fail although no other node reaches the service there.
	Serving bool `json:"serving,omitempty"`
	// Clients is what it sees of them while a loss of probes is confirmed, the worst verdict first.
	Clients []ClientEvidence `json:"clients,omitempty"`
	// NoListener has the ports that nothing listens on, and Listens means that all have a socket.
	// Both are set only while some Path is Closed or Proxied.
	NoListener []uint16 `json:"no_listener,omitempty"`
	Listens    bool     `json:"listens,omitempty"`
	// Unprobed means that it is active, and that no service probe of another node arrives there.
	Unprobed bool `json:"unprobed,omitempty"`
	// Refused means that its routers did not use its route at the last attempt.
	Refused bool `json:"refused,omitempty"`
	// Undelivered means that its BGP route has got to no router, so it is not merely hidden by another.
	Undelivered bool `json:"undelivered,omitempty"`

	Attempt *Attempt `json:"attempt,omitempty"` // nil unless it has a part in a recovery; never modified

	Forwarding Forwarding `json:"forwarding,omitzero"`

	Paths          []Path    `json:"paths,omitempty"` // of the VIPs that have a probe result
	Handover       Handover  `json:"handover,omitempty"`
	Backup         bool      `json:"backup,omitempty"`          // its route began as a backup, also during a guarded withdrawal
	HandoverDetail string    `json:"handover_detail,omitempty"` // what it waits for, or why it stays
	HandoverSince  time.Time `json:"handover_since,omitzero"`   // by the node's wall clock; only shown
}

// IsExported reports whether the node announces the service and a router has its route. Unlike the
// Exported field, which is a local observation, it is derived from the published state.
func (s ServiceState) IsExported() bool { return s.Announcing && s.Places > 0 }

type stateBody struct {
	State
	Leaving string `json:"leaving,omitempty"` // the reason for a graceful leave

	overlay   *overlay // replaces Services in a state that results from deltas
	disturbed disturbedIndex
}

// IsLeaving, ReadsDeltas and NodeList implement replication.State.
func (b *stateBody) IsLeaving() bool   { return b.Leaving != "" }
func (b *stateBody) ReadsDeltas() bool { return b.Has(CapabilityStateDeltas) }
func (b *stateBody) NodeList() string  { return b.Keys[nodeListKey] }

// differsFrom describes how two configurations differ in settings that must match. It returns "" if they do not, or b is nil.
func (b *stateBody) differsFrom(other *State) string {
	if b == nil || b.Digest == "" || b.Digest == other.Digest {
		return ""
	}
	if b.Keys == nil || other.Keys == nil {
		return fmt.Sprintf("its configuration has digest %q, this node's %q", other.Digest, b.Digest)
	}
	var keys []string
	for k, digest := range b.Keys {
		if other.Keys[k] != digest {
			keys = append(keys, k)
		}
	}
	for k := range other.Keys {
		if _, both := b.Keys[k]; !both {
			keys = append(keys, k)
		}
	}
	if keys == nil {
		return ""
	}
	slices.Sort(keys)
	return wire.Truncate("its configuration differs from this node's in "+strings.Join(keys, ", "), maxEvidence)
}

var errState = errors.New("state out of bounds")

func (b *stateBody) check() error {
	if len(b.Services) > MaxServices {
		return fmt.Errorf("%w: %d services, at most %d", errState, len(b.Services), MaxServices)
	}
	if len(b.Capabilities) > maxCapabilities {
		return fmt.Errorf("%w: %d capabilities, at most %d", errState, len(b.Capabilities), maxCapabilities)
	}
	for _, word := range append([]string{b.Site, b.Version, b.Digest, b.Leaving}, b.Capabilities...) {
		if len(word) > wire.MaxWord {
			return fmt.Errorf("%w: %.20q… has %d bytes, at most %d", errState, word, len(word), wire.MaxWord)
		}
	}
	if len(b.Keys) > maxConfigKeys {
		return fmt.Errorf("%w: %d keys of the configuration, at most %d", errState, len(b.Keys), maxConfigKeys)
	}
	for name, v := range b.Services {
		words := []string{name, string(v.Code), string(v.Forwarding.Role), v.TookOverFrom, v.TakesBackFrom, string(v.LastAttempt().Next)}
		for _, word := range append(words, v.Forwarding.To...) {
			if len(word) > wire.MaxWord {
				return fmt.Errorf("%w: service %.20q: %.20q… has %d bytes, at most %d", errState, name, word, len(word), wire.MaxWord)
			}
		}
		if len(v.Misses) > wire.MaxNodes || slices.ContainsFunc(v.Misses, func(n string) bool { return len(n) > wire.MaxWord }) {
			return fmt.Errorf("%w: service %q misses the routes of %d nodes", errState, name, len(v.Misses))
		}
		n := max(len(v.Evidence), len(v.Left), len(v.HandoverDetail), len(v.Handover), len(v.Shift.Unshared), len(v.LastAttempt().Result))
		if n > maxEvidence {
			return fmt.Errorf("%w: service %q: a sentence of %d bytes, at most %d", errState, name, n, maxEvidence)
		}
	}
	return nil
}

// truncated returns s with its free-text fields limited to maxEvidence.
func (s ServiceState) truncated() ServiceState {
	s.Evidence = wire.Truncate(s.Evidence, maxEvidence)
	s.Left = wire.Truncate(s.Left, maxEvidence)
	s.Shift.Unshared = wire.Truncate(s.Shift.Unshared, maxEvidence)
	s.HandoverDetail = wire.Truncate(s.HandoverDetail, maxEvidence)
	if attempt := s.LastAttempt(); s.Attempt != nil {
		attempt.Result = wire.Truncate(attempt.Result, maxEvidence)
		s.Attempt = new(attempt)
	}
	return s
}

// own builds and encodes this node's state body, copying the caller's maps.
func (s State) own(leaving string) (*stateBody, []byte, error) {
	b := &stateBody{State: s, Leaving: wire.Truncate(leaving, wire.MaxWord)}
	b.Capabilities, b.ProbedSites, b.Keys = slices.Clone(s.Capabilities), slices.Clone(s.ProbedSites), maps.Clone(s.Keys)
	b.Services = make(map[string]ServiceState, len(s.Services))
	for name, v := range s.Services {
		b.Services[name] = v.truncated()
	}
	if err := b.check(); err != nil {
		return nil, nil, err
	}
	text, err := json.Marshal(b)
	if err != nil {
		return nil, nil, fmt.Errorf("write the state: %w", err)
	}
	return b, text, nil
}
