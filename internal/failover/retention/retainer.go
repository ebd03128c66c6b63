package retention

import (
	"fmt"
	"log/slog"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Retainer has this node's role in a service's chain, which is the list of nodes that may have the service's connections. The role decides
// how long this node keeps the VIPs. A nil *Retainer stands for a service that keeps no connection. The exported methods accept nil,
// except for Adjust and ObserveLAN.
type Retainer struct {
	view *view.Service
	host *Forwarding

	role        cluster.ChainRole
	since       time.Time
	electedAt   time.Time // when this node was elected; zero unless its first route is still to be announced
	withdrawnAt time.Time // since when this node has had no route; zero while a router may have one

	wasForwarded   bool      // since this node's withdrawal, an active node has been able to forward to it
	abandonedSince time.Time // see trackAbandonment

	chain []string // the peers that may have connections; nil until the peers' states are known
	// Since when each peer in the chain has been down, or has kept connections without a route; otherwise zero.
	peerRetainsSince map[string]time.Time

	connections int
	counted     bool
	incomplete  bool // the last count of connections was cut short
	awaitsCount bool // the last count found no connection, but is too old to rely on
	forwardsTo  []string
	resting     bool // no move is under way; see isAtRest

	ports   map[cluster.FailingPort]portHealth // only the ports with a sign of trouble
	failing []cluster.FailingPort              // this node's failing ports, as they are published
	elected bool                               // the last election has chosen this node
	skips   Skips                              // the ports that are not forwarded to certain peers, because they fail there
	lan     lanTrouble

	publishedCount int
	publishedAt    time.Time
}

// Input is what the rest of the engine knows about the service.
type Input struct {
	Plan          *services.Decision
	Announced     bool // the last instruction to the BGP speaker or kernel backend was to announce
	HasRoute      bool // the BGP speaker or kernel backend has a route, possibly from the daemon's previous run
	Bound         bool // the host has one of the VIPs
	BindingKnown  bool // the host's addresses have been read, so Bound is valid
	ExportTimeout time.Duration
	Paused        func(*cluster.NodeView) bool // reports whether a silent peer might be paused or cut off, rather than dead
}

// Adjust updates the chain and this node's role in it. It returns the given route action with two changes. The VIPs stay on this host for
// as long as its connections need them. And a first announcement waits until this node and the active nodes forward to each other.
func (s *Retainer) Adjust(route model.RouteAction, in Input) model.RouteAction {
	s.updateChain(in.Paused)
	s.updateSkips()
	s.view.TrackSince(&s.withdrawnAt, route.Action != announce.Announce && !in.HasRoute)
	s.trackAbandonment()
	if role := s.nextRole(route.Action, in); role != s.role {
		s.recordRole(role)
		s.role = role
		s.since = s.view.Now
		s.publishedAt = time.Time{}
		s.view.Recheck()
	}
	// A node that keeps connections after its withdrawal needs a recent count of zero before it reports that none is left, or leaves the
	// chain.
	s.awaitsCount = s.role == cluster.ChainRetaining && s.counted && s.connections == 0 && s.countIsStale()
	if s.awaitsCount && !s.withdrawnAt.IsZero() {
		s.host.recount = true
	}
	s.refreshPublishedCount()
	s.updateFailing(in.Plan)
	s.resting = s.isAtRest(in.Plan)
	if s.awaitsChain(in) && route.Action == announce.Announce {
		route.Action = announce.Withdraw
		route.Prebind = true
	}
	route.Retain = route.Action != announce.Announce && s.role != cluster.ChainStandby
	return route
}

// nextRole returns this node's role in the chain. A node is Active while it announces, and Retaining after its withdrawal, until its
// connections have ended, no active node forwards them, or `keep_connections_for` has passed. It is then Leaving until no peer forwards to
// it, and finally Standby. It stays in the chain only while it has the VIPs.
func (s *Retainer) nextRole(action announce.Action, in Input) cluster.ChainRole {
	if action == announce.Announce && in.Bound {
		return cluster.ChainActive
	}
	switch s.role {
	case cluster.ChainStarting:
		return s.roleAfterStart(in)
	case cluster.ChainActive:
		if action == announce.Withdraw {
			return cluster.ChainRetaining
		}
	case cluster.ChainRetaining:
		idle := s.counted && s.connections == 0 && s.view.Elapsed(s.withdrawnAt, s.grace()) && !s.countIsStale()
		lostVIPs := in.BindingKnown && !in.Bound
		if idle || lostVIPs || s.view.Elapsed(s.abandonedSince, s.grace()) || s.view.Elapsed(s.since, s.view.Model.Conf.RetentionLimit()) {
			return cluster.ChainLeaving
		}
	case cluster.ChainLeaving:
		if !in.Bound || !s.isForwardedTo() || s.view.Elapsed(s.since, timing.ChainLeave) {
			return cluster.ChainStandby
		}
	case cluster.ChainStandby:
	}
	return s.role
}

// roleAfterStart returns this node's role after the daemon has started. Once the connections are counted, the node keeps any that remain
// from the daemon's previous run.
func (s *Retainer) roleAfterStart(in Input) cluster.ChainRole {
	if in.Bound && s.mayHaveConnections() {
		return cluster.ChainRetaining
	}
	undetermined := !in.BindingKnown || !s.host.synced || (in.Bound && !s.counted)
	if !undetermined || s.view.Elapsed(s.since, s.view.Node.SettleTimeout()+timing.Ready) {
		return cluster.ChainLeaving
	}
	return cluster.ChainStarting
}

// mayHaveConnections reports whether the last count has found a connection, or was cut short before it could find one.
func (s *Retainer) mayHaveConnections() bool { return s.connections > 0 || s.incomplete }

// grace is how long after a withdrawal new connections may still arrive.
func (s *Retainer) grace() time.Duration {
	return max(s.view.Model.Conf.VIP.Linger, timing.MinRetention)
}

// countIsStale reports whether the last count began before the withdrawal or, once the grace period has ended, before the end of that
// period. On a busy host a count can be seconds old.
func (s *Retainer) countIsStale() bool {
	since := s.withdrawnAt
	if s.view.Elapsed(since, s.grace()) {
		since = since.Add(s.grace())
	}
	return since.IsZero() || s.host.observed.CountedAt.Before(since)
}

// readObservation summarises the forwarder's last state over the VIPs of the service.
func (s *Retainer) readObservation() {
	seen := &s.host.observed
	vips := s.view.VIPs()
	s.connections = 0
	s.counted = true
	s.incomplete = seen.Incomplete
	s.forwardsTo = nil
	for _, vip := range vips {
		count, counted := seen.Connections[vip]
		s.connections += count
		s.counted = s.counted && counted
	}
	for _, node := range seen.Installed[vips[0]] { // The first VIP is enough, because the forwarding rules of all VIPs change together.
		if node != s.view.Node.Self() {
			s.forwardsTo = append(s.forwardsTo, node)
		}
	}
}

// refreshPublishedCount updates the number of connections that this node gossips, at most once in timing.CountInterval. A change from or to
// zero is published at once, because operators wait for it.
func (s *Retainer) refreshPublishedCount() {
	if s.role != cluster.ChainRetaining {
		s.publishedCount = 0
		return
	}
	if s.connections == s.publishedCount {
		return
	}
	urgent := s.connections == 0 || s.publishedCount == 0
	if urgent || !s.view.Within(s.publishedAt, timing.CountInterval) {
		s.publishedCount = s.connections
		s.publishedAt = s.view.Now
	}
}

func (s *Retainer) recordRole(next cluster.ChainRole) {
	level := slog.LevelInfo
	event := control.Event{Kind: "connections", Subject: s.view.Name, Service: s.view.Name}
	switch {
	case next == cluster.ChainRetaining && s.connections > 0:
		event.What = "kept"
		event.Detail = fmt.Sprintf("%d open, for at most %s", s.connections, s.view.Model.Conf.RetentionLimit())
	case s.role != cluster.ChainRetaining || next != cluster.ChainLeaving || s.publishedAt.IsZero():
		return
	case s.connections > 0 && !s.abandonedSince.IsZero():
		event.What = "dropped"
		event.Detail = fmt.Sprintf("%d are reset, because the active node does not forward them to this node", s.connections)
	case s.connections > 0:
		level = slog.LevelWarn
		event.What = "dropped"
		event.Detail = fmt.Sprintf("%d still open after %s", s.connections, s.view.Now.Sub(s.since).Round(time.Second))
	case s.incomplete:
		level = slog.LevelWarn
		event.What = "dropped"
		event.Detail = "some may still be open; they could not be counted"
	default:
		event.What = "closed"
		event.Detail = "no connection is left"
	}
	s.view.Node.Record(level, event)
}

// Published returns what the other nodes need to know, and whether the count of connections is still to be confirmed.
func (s *Retainer) Published() (state cluster.Forwarding, counting bool) {
	if s == nil {
		return state, false
	}
	state = cluster.Forwarding{Role: s.role, CannotForward: s.host.observed.CannotForward, DropsForwarded: s.dropsForwarded()}
	if s.role == cluster.ChainStandby {
		return state, false
	}
	state.To = s.forwardsTo
	state.Connections = s.publishedCount
	state.Incomplete = s.incomplete
	state.Failing = s.failing
	// An incomplete count of zero does not show the end of a drain, and neither does a count of connections that are being reset.
	zeroIsUnproven := s.role == cluster.ChainRetaining && s.incomplete && s.connections == 0
	return state, s.awaitsCount || zeroIsUnproven || !s.abandonedSince.IsZero()
}

// Status returns the connections on this host, and the peers that may have some.
func (s *Retainer) Status() (connections int, chain []string) {
	if s == nil {
		return 0, nil
	}
	return s.connections, s.chain
}

// InChain reports whether peers forward connections to this node.
func (s *Retainer) InChain() bool { return s != nil && s.role.IsMember() }

// OutlivesDaemon reports whether the service's VIPs and forwarding rules must stay in the kernel when the daemon exits.
func (s *Retainer) OutlivesDaemon() bool {
	return s != nil && (s.role == cluster.ChainStarting || (s.InChain() && s.mayHaveConnections()))
}
