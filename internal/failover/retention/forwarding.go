// Package retention keeps a node's TCP connections after it has withdrawn a route (`keep_connections`). The nodes that may have connections
// of a service form a chain. If a node gets a packet of a connection that it does not have, it forwards the packet through a tunnel to the
// next node of the chain.
package retention

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/view"
)

// Observation is the state of connection forwarding on this host.
type Observation struct {
	Connections map[netip.Prefix]int      // the number of connections of each VIP; a VIP that was not counted has no entry
	Incomplete  bool                      // the count was cut short, so there may be more connections
	CountedAt   time.Time                 // when the count of connections began; zero means now
	Installed   map[netip.Prefix][]string // the nodes that each VIP's forwarding rules name
	Answering   []string                  // the peers that answer through the tunnel, or are presumed to
	Proven      []string                  // those of Answering that have really answered

	CannotForward  bool                  // the kernel or the firewall keeps this host from forwarding
	DropsForwarded map[netip.Prefix]bool // the VIPs at which the firewall drops the packets that are forwarded to this host
}

// Chains has, for each service that keeps connections, the other nodes that may have its connections, sorted by name.
type Chains map[string][]string

// Forwarding is the part of keep_connections that all services of a node share.
type Forwarding struct {
	observed Observation
	chains   Chains
	// For each service, the peers in its chain that are silent, but may be paused and not dead. Their connections must not be reset yet.
	awaited  Chains
	services map[string]*Retainer
	// synced is set once the peers' states are known. Until then, the forwarding rules that the daemon's previous run installed stay
	// unchanged.
	synced  bool
	changed bool // the chains have changed since TakeEffects
	recount bool // a service has asked for a new count of connections since TakeEffects
}

// NewForwarding starts from the chains that the daemon's previous run stored.
func NewForwarding(stored Chains) *Forwarding { return &Forwarding{chains: stored} }

// Configure applies a new configuration. The argument `all` has the services for which this node is a candidate.
func (f *Forwarding) Configure(all iter.Seq[*view.Service]) {
	oldChains := f.chains
	oldServices := f.services
	f.chains = Chains{}
	f.awaited = Chains{}
	f.services = map[string]*Retainer{}
	for v := range all {
		if !v.Model.KeepsConnections() {
			continue
		}
		s := oldServices[v.Name]
		if s == nil {
			s = &Retainer{
				view: v, host: f, role: cluster.ChainStarting, since: v.Node.Now,
				peerRetainsSince: map[string]time.Time{}, ports: map[cluster.FailingPort]portHealth{},
			}
		}
		maps.DeleteFunc(s.peerRetainsSince, func(node string, _ time.Time) bool { return !v.Node.IsConfigured(node) })
		s.readObservation()
		f.chains[v.Name] = slices.DeleteFunc(slices.Clone(oldChains[v.Name]), func(node string) bool { return !s.isTunnelPeer(node) })
		f.services[v.Name] = s
	}
	switchedOff := len(oldChains) > 0 && len(f.chains) == 0
	inUse := f.synced && len(f.chains) > 0
	if switchedOff || inUse {
		f.changed = true
	}
}

// Service returns the state of a service, or nil unless it keeps connections.
func (f *Forwarding) Service(name string) *Retainer { return f.services[name] }

// Observe takes the forwarder's state, and returns the services that it affects.
func (f *Forwarding) Observe(o Observation, now time.Time) (affected []string) {
	o.CountedAt = cmp.Or(o.CountedAt, now)
	tunnelChanged := !slices.Equal(o.Proven, f.observed.Proven) || o.CannotForward != f.observed.CannotForward ||
		!maps.Equal(o.DropsForwarded, f.observed.DropsForwarded)
	f.observed = o
	for name, s := range f.services {
		old := *s
		s.readObservation()
		countMatters := s.awaitsCount || (s.role != cluster.ChainActive && s.connections != old.connections)
		certaintyChanged := s.counted != old.counted || s.incomplete != old.incomplete
		if countMatters || certaintyChanged || tunnelChanged || !slices.Equal(s.forwardsTo, old.forwardsTo) {
			affected = append(affected, name)
		}
	}
	return affected
}

// TakeEffects returns what the forwarder must be told since the last call. The result `changed` has the chains, and `awaited` has the
// silent peers whose connections must not be reset yet, because those peers may be paused and not dead. Both are nil if nothing has
// changed. The result `recount` says whether the connections must be counted again.
func (f *Forwarding) TakeEffects() (changed Chains, awaited []string, recount bool) {
	if f.changed {
		changed = f.chains
		awaited = slices.Concat(slices.Collect(maps.Values(f.awaited))...)
		slices.Sort(awaited)
		awaited = slices.Compact(awaited)
	}
	recount = f.recount
	f.changed = false
	f.recount = false
	return changed, awaited, recount
}

// IsAtRest reports whether no service is moving, and no connection depends on this node's tunnel; see forward.Forwarder.SetResting.
func (f *Forwarding) IsAtRest() bool {
	for _, s := range f.services {
		if !s.resting {
			return false
		}
	}
	return f.synced
}

// Needed reports whether connections depend on the tunnel and the forwarding rules of this host.
func (f *Forwarding) Needed() bool {
	for _, s := range f.services {
		if s.OutlivesDaemon() || s.followsStoppedNode() {
			return true
		}
	}
	return false
}
