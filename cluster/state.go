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
	"rhid/internal/sys/prose"
	"rhid/services"
)

// Limits of a State.
const (
	MaxServices = 4096
	maxEvidence = 256 // bytes; longer text is truncated

	maxConfigKeys = 64
)

// State is what a node publishes about itself. The comments of the published types call that node the sender.
type State struct {
	// Site is the name of the sender's site.
	Site string `json:"site,omitempty"`
	// Version is the version of rhid that the sender runs.
	Version string `json:"version,omitempty"`
	// Digest is a hash of the sender's configuration.
	Digest string `json:"digest,omitempty"`
	// Keys holds a hash of each configuration key that must match on all nodes.
	Keys map[string]string `json:"keys,omitempty"`
	// Capacity is how many services the sender may announce besides its main one; 0 means no limit.
	Capacity int `json:"capacity,omitempty"`
	// Load is how many services the sender announces besides its main one.
	Load int `json:"load,omitempty"`
	// Services holds the sender's state of each service, by name.
	Services map[string]ServiceState `json:"services,omitempty"`
	// ProbedSites lists the pairs of sites between which path probes are known to pass.
	ProbedSites []ProbedSites `json:"probed_sites,omitempty"`
	// InterSiteIGP is the sender's verdict that its routers learn the VIPs of other sites from an IGP: they have
	// a route to another site, but advertise to the sender only the VIPs of its own site.
	InterSiteIGP bool `json:"inter_site_igp,omitempty"`
	// DNS is the sender's state for DNS steering, or nil if it has no DNS steering.
	DNS *DNSState `json:"dns,omitempty"`

	// Capabilities are the optional features that are switched on at the sender; see Has.
	Capabilities []string `json:"capabilities,omitempty"`
}

// ServiceState is what a node, the sender, publishes about one service.
//
// An observation is something that the sender has seen itself. A verdict is a conclusion that the sender has drawn from
// its observations, and sometimes from what its peers publish. The other fields describe what the sender is doing.
type ServiceState struct {
	services.State

	// Places is the number of routers or local routing daemons that have the sender's route (an observation). It is 0
	// unless the sender announces the service and the routes of all its VIPs are exported.
	Places int `json:"exported,omitempty"`
	// Of is the number of routers or local routing daemons that should have the route.
	Of int `json:"of,omitempty"`
	// Sent means that the sender has sent its route, but the export is not confirmed yet (an observation).
	Sent bool `json:"sent,omitempty"`
	// Left says, for people, why the sender's withdrawal is not complete: for example, which router may still have the
	// route. It is empty once the withdrawal is complete.
	Left string `json:"left,omitempty"`
	// Misses names the announcing peers whose route no router has advertised to the sender for bgp.accept_timeout (an
	// observation).
	Misses []string `json:"misses,omitempty"`

	// Maintenance means that the sender has found a maintenance file (an observation), so failing health checks are expected.
	Maintenance bool `json:"maintenance,omitempty"`
	// ProxyDown means that the sender's health check gets no answer from the HAProxy on its host (an observation).
	// Only reports read it.
	ProxyDown bool `json:"proxy_down,omitempty"`
	// Rising means that the sender has kept its route, and that its health checks pass again but are not up yet (an observation).
	// Only reports read it.
	Rising bool `json:"rising,omitempty"`
	// UnsteadyServers means that the sender's proxy has lost its active servers at least twice in quick succession (an observation).
	UnsteadyServers bool `json:"unsteady_servers,omitempty"`
	// NeverFailed means that the sender is in its first hold-down, and has not failed since its start or since it got
	// the service. Only reports read it.
	NeverFailed bool `json:"never_failed,omitempty"`
	// Serving is the sender's verdict that its clients do not fail, although other nodes lose their probes of the
	// service. Those nodes then treat their lost probes as filtered.
	// It is also true if clients fail only because the sender is overloaded: the load would follow the service.
	Serving bool `json:"serving,omitempty"`
	// LANFault is the sender's verdict that the routers of its LAN have a fault, or have just had one, which explains lost
	// probes and failing clients. It is set only while the sender announces. Other sites then wait as for a stalled router.
	LANFault LANFault `json:"lan_fault,omitempty"`
	// Clients holds the sender's verdicts on its own client traffic, one for each port, the worst first. It is set only
	// while a loss of probes is confirmed.
	Clients []ClientEvidence `json:"clients,omitempty"`
	// SpotChecks holds what the sender has seen of its clients at the ports that no service probe tests, the worst first.
	// A port at which no client has been seen has no entry, unless it has a Symptom.
	SpotChecks []SpotCheck `json:"spot_checks,omitempty"`
	// BehindProxy says which clients the sender's proxy cannot serve; see OutagesBehindProxy. It must not be modified.
	BehindProxy []ProxyFailure `json:"behind_proxy,omitempty"`
	// NoListener lists the service's ports on which no socket listens on the sender's host (an observation).
	// The sender looks only while some Path is Closed or Proxied, or at the ports of its spot checks.
	NoListener []uint16 `json:"no_listener,omitempty"`
	// Listens means that a socket listens on each of the service's ports (an observation). Like NoListener, it is
	// set only while some Path is Closed or Proxied.
	Listens bool `json:"listens,omitempty"`
	// Unprobed means that the sender is active, but the service probes that it expects from other nodes do not arrive
	// (an observation). Something else, such as a SYN proxy, may be answering them.
	Unprobed bool `json:"unprobed,omitempty"`
	// ConntrackFull means that the sender's table of tracked connections is full (an observation).
	ConntrackFull bool `json:"conntrack_full,omitempty"`
	// LastOutage is the latest brief outage that the sender has seen (an observation). Each node misses some, so they share them.
	LastOutage BriefOutage `json:"last_outage,omitzero"`
	// Refused is the sender's verdict that its routers did not use its route when it last announced the service.
	Refused bool `json:"refused,omitempty"`
	// Undelivered means that no router has received the sender's BGP route (an observation). So the route is really
	// missing, and not merely hidden behind a better route of another node.
	Undelivered bool `json:"undelivered,omitempty"`
	// ContinuesLSAs means that the sender's OSPF routes have continued the sequence numbers of their last withdrawal (an
	// observation). So no router takes them for old ones.
	ContinuesLSAs bool `json:"continues_lsas,omitempty"`

	// Owner says where another program, such as keepalived, has the service's VIP as an address on a LAN (an observation).
	Owner Owner `json:"owner,omitempty"`

	// Readiness is nil unless the sender tests itself with standby probes. The value must not be modified.
	Readiness *Readiness `json:"standby_probes,omitempty"`

	// Attempt is the sender's part in a search, or nil if it has none. The value must not be modified.
	Attempt *Attempt `json:"attempt,omitempty"`
	// FailedPorts says where that attempt has failed (an observation). It tells one fault that the nodes share from several faults.
	FailedPorts FailedPorts `json:"failed_ports,omitempty"`

	// Forwarding is the sender's part in keeping connections alive when the service moves.
	Forwarding Forwarding `json:"forwarding,omitzero"`
	// LongLived has the sender's connections for which a fail-back waits.
	LongLived LongLived `json:"long_lived,omitzero"`

	// Paths holds the sender's observations and verdicts for each VIP that has a result of path probes.
	Paths []Path `json:"paths,omitempty"`
	// Handover is the sender's handover state: why it still has a route, or may announce one again, although it is not elected.
	Handover Handover `json:"handover,omitempty"`
	// Backup means that the sender's route began as a backup route, not as the route of the active node. It stays true
	// during a guarded withdrawal of that route.
	Backup bool `json:"backup,omitempty"`
	// HandoverDetail says, for people, what the handover waits for or why the sender keeps its route.
	HandoverDetail string `json:"handover_detail,omitempty"`
	// HandoverSince is when the handover state began, by the sender's wall clock. It is for display only.
	HandoverSince time.Time `json:"handover_since,omitzero"`
}

// Owner is the host on which another program has a VIP. It is empty if the sender knows of none.
type Owner string

// The owners.
const (
	OwnerIsSender    Owner = "sender"
	OwnerIsOtherHost Owner = "other-host"
)

// BriefOutage is gossiped at the moment when a brief outage ends.
type BriefOutage struct {
	Number       uint32 `json:"number"` // It rises with each outage.
	Milliseconds uint32 `json:"ms"`
}

// IsExported reports whether the node announces the service and a router has its route. Unlike the
// Exported field, which is a local observation, it is derived from the published state.
func (s ServiceState) IsExported() bool { return s.Announcing && s.Places > 0 }

// stateBody is the body of a state record: a State, and what this package adds to it.
type stateBody struct {
	State
	Leaving string `json:"leaving,omitempty"` // the reason for a graceful leave

	overlay   *overlay // replaces Services in a state that results from deltas
	disturbed disturbedIndex
}

// IsLeaving and NodeList implement replication.State.
func (b *stateBody) IsLeaving() bool  { return b.Leaving != "" }
func (b *stateBody) NodeList() string { return b.Keys[nodeListKey] }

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
	return prose.Truncate("its configuration differs from this node's in "+strings.Join(keys, ", "), maxEvidence)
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
		for _, word := range slices.Concat(words, v.Forwarding.To, v.LongLived.KeptBy) {
			if len(word) > wire.MaxWord {
				return fmt.Errorf("%w: service %.20q: %.20q… has %d bytes, at most %d", errState, name, word, len(word), wire.MaxWord)
			}
		}
		if len(v.Misses) > wire.MaxNodes || slices.ContainsFunc(v.Misses, func(n string) bool { return len(n) > wire.MaxWord }) {
			return fmt.Errorf("%w: service %q misses the routes of %d nodes", errState, name, len(v.Misses))
		}
		n := max(len(v.Evidence), len(v.Brief), len(v.Left), len(v.HandoverDetail), len(v.Handover), len(v.Shift.Unshared),
			len(v.LastAttempt().Result))
		if n > maxEvidence {
			return fmt.Errorf("%w: service %q: a sentence of %d bytes, at most %d", errState, name, n, maxEvidence)
		}
	}
	return nil
}

// truncated returns s with its free-text fields limited to maxEvidence.
func (s ServiceState) truncated() ServiceState {
	s.Evidence = prose.Truncate(s.Evidence, maxEvidence)
	s.Brief = prose.Truncate(s.Brief, maxEvidence)
	s.Left = prose.Truncate(s.Left, maxEvidence)
	s.Shift.Unshared = prose.Truncate(s.Shift.Unshared, maxEvidence)
	s.HandoverDetail = prose.Truncate(s.HandoverDetail, maxEvidence)
	if attempt := s.LastAttempt(); s.Attempt != nil {
		attempt.Result = prose.Truncate(attempt.Result, maxEvidence)
		s.Attempt = new(attempt)
	}
	return s
}

// encodeOwn builds and encodes the body of this node's state record. It copies the caller's maps.
func (s State) encodeOwn(leaving string) (*stateBody, []byte, error) {
	b := &stateBody{State: s, Leaving: prose.Truncate(leaving, wire.MaxWord)}
	b.Capabilities = slices.Clone(s.Capabilities)
	b.ProbedSites = slices.Clone(s.ProbedSites)
	b.Keys = maps.Clone(s.Keys)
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

// LANFault is a fault of a LAN's routers that leaves their sessions with the nodes up. It is empty if there is none.
type LANFault string

// The faults of a LAN.
const (
	GatewayLost LANFault = "gateway" // The hosts' gateway forwards nothing, while another router still brings clients in.
	RoutesLost  LANFault = "routes"  // OSPF has no routes to or from the LAN, as when its designated router changes.
)
