package failover

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// ForwardingObserved carries the state of connection forwarding on this host.
type ForwardingObserved struct {
	Connections map[netip.Prefix]int      // has an entry for each VIP that was counted
	CountedAt   time.Time                 // when that count began; zero means now
	Installed   map[netip.Prefix][]string // the nodes in each VIP's rules
	Answering   []string                  // the peers that answer through the tunnel
}

// Chains has, for each service with keep_connections, the other nodes that may have its connections, sorted by name.
type Chains map[string][]string

// forwardingState is the engine's state of keep_connections that is not specific to one service.
type forwardingState struct {
	observed ForwardingObserved
	chains   Chains
	services []*service // the local ones with keep_connections
	// synced is set once the peers' states are known. Until then the rules of the previous run stay unchanged.
	synced bool
}

func (ev ForwardingObserved) apply(e *Engine) {
	ev.CountedAt = cmp.Or(ev.CountedAt, e.node.Now)
	e.forwarding.observed = ev
	for _, s := range e.forwarding.services {
		old := s.retention
		e.readForwarding(s)
		r := &s.retention
		countMatters := r.awaitsCount || r.role != cluster.ChainActive && r.connections != old.connections
		if countMatters || r.counted != old.counted || !slices.Equal(r.forwardsTo, old.forwardsTo) {
			e.markDirty(s)
		}
	}
}

// readForwarding summarises the last observation over the VIPs of a service.
func (e *Engine) readForwarding(s *service) {
	r, seen, vips := &s.retention, &e.forwarding.observed, s.Model.Conf.VIPs
	r.connections, r.counted, r.forwardsTo = 0, true, nil
	for _, vip := range vips {
		count, counted := seen.Connections[vip]
		r.connections, r.counted = r.connections+count, r.counted && counted
	}
	for _, node := range seen.Installed[vips[0]] { // the rules of all VIPs change together
		if node != e.node.Self() {
			r.forwardsTo = append(r.forwardsTo, node)
		}
	}
	s.Connections = r.connections
}

func (e *Engine) keepsConnections(s *service) bool {
	return s.Model.Conf.KeepConnections && e.node.Clustered()
}

// replaceChains follows a new model.
func (e *Engine) replaceChains() {
	f := &e.forwarding
	old := f.chains
	f.chains, f.services = Chains{}, nil
	for _, s := range e.local {
		if !e.keepsConnections(s) {
			s.retention, s.Connections, s.Chain = retention{}, 0, nil
			continue
		}
		if s.retention.role == "" {
			s.retention = retention{role: cluster.ChainStarting, since: e.node.Now}
		}
		e.readForwarding(s)
		f.chains[s.name], f.services = old[s.name], append(f.services, s)
	}
	switchedOff := len(old) > 0 && len(f.chains) == 0
	if switchedOff || f.synced && len(f.chains) > 0 {
		e.effects.Chains = f.chains
	}
}

// updateChain selects the peers that this node forwards unknown connections to.
func (e *Engine) updateChain(s *service) {
	f := &e.forwarding
	if !f.synced && e.node.Cluster.Certainty == cluster.Settling {
		return
	}
	var chain []string
	for n := range e.node.Peers {
		if e.isChainMember(s, n) {
			chain = append(chain, n.Name)
		}
	}
	slices.Sort(chain)
	if !f.synced || !slices.Equal(chain, f.chains[s.name]) {
		f.chains[s.name], f.synced = chain, true
		e.effects.Chains = f.chains
	}
	s.Chain = chain
}

// isChainMember goes by the last role that a peer published. Its host serves while its daemon is down,
// and the forwarder bypasses a host that stops answering, so liveness only starts the time limit.
func (e *Engine) isChainMember(s *service, n *cluster.NodeView) bool {
	role := n.Says(s.name).Forwarding.Role
	member := role.IsMember()
	if n.State == nil || role == cluster.ChainStarting {
		member = slices.Contains(e.forwarding.chains[s.name], n.Name)
	}
	alive, since := n.Liveness == cluster.Alive, &s.candidate(n.Name).retainingSince
	e.node.TrackSince(since, member && (!alive || role == cluster.ChainRetaining))
	return member && (alive || !s.view.Elapsed(*since, s.Model.Conf.RetentionLimit()))
}

// isForwardedTo reports whether a live peer's rules include this node.
func (e *Engine) isForwardedTo(s *service) bool {
	for n := range e.node.LivePeers {
		if slices.Contains(n.Says(s.name).Forwarding.To, e.node.Self()) {
			return true
		}
	}
	return false
}

// followsStoppedNode reports that this node is the next hop of a chain member whose daemon is down. That
// member cannot change its rules, so the rest of the chain is reachable only through this node's tunnel.
func (e *Engine) followsStoppedNode(s *service) bool {
	for n := range e.node.Peers {
		if n.Liveness == cluster.Alive || !slices.Contains(s.Chain, n.Name) || !slices.Contains(e.forwarding.observed.Answering, n.Name) {
			continue
		}
		to := n.Says(s.name).Forwarding.To
		if next, _ := slices.BinarySearch(to, n.Name); next < len(to) && to[next] == e.node.Self() {
			return true
		}
	}
	return false
}

// awaitsChain reports that this node's first route should wait until it and the active nodes forward to each
// other. It waits only while a healthy node serves the clients, so a failover is never delayed.
func (e *Engine) awaitsChain(s *service) bool {
	r := &s.retention
	if s.Plan.Verdict != services.Announce || s.route.Action == announce.Announce || e.hasRoute(s) {
		r.electedAt = time.Time{}
		return false
	}
	e.node.TrackSince(&r.electedAt, true)
	pending := false
	for i := range s.Plan.Candidates {
		c := &s.Plan.Candidates[i]
		n := e.node.Peer(c.Node)
		if n == nil || c.Node == e.node.Self() {
			continue
		}
		switch peer := n.Says(s.name); {
		case !peer.Out():
		case !c.Alive || c.Fitness < services.Drained:
			return false
		case peer.Forwarding.Role == cluster.ChainActive:
			pending = pending || !slices.Contains(peer.Forwarding.To, e.node.Self()) || !slices.Contains(r.forwardsTo, c.Node)
		}
	}
	return pending && s.view.Within(r.electedAt, min(timing.ChainJoin, e.exportTimeout(s)/4))
}
