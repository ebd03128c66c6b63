package failover

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
)

// retention is this node's role in a service's forwarding chain, which decides how long it keeps the VIPs.
type retention struct {
	role        cluster.ChainRole // empty without keep_connections
	since       time.Time
	electedAt   time.Time // zero unless the first route is still to be announced
	withdrawnAt time.Time // zero while a router may have a route

	connections int
	counted     bool
	awaitsCount bool // the last count found no connection, but is too old to rely on
	forwardsTo  []string

	publishedCount int
	publishedAt    time.Time
}

// keepConnections updates the chain and this node's role in it, and adjusts the route that the election asks for.
func (e *Engine) keepConnections(s *service, route model.RouteAction) model.RouteAction {
	if !e.keepsConnections(s) {
		return route
	}
	r := &s.retention
	e.updateChain(s)
	e.node.TrackSince(&r.withdrawnAt, route.Action != announce.Announce && !e.hasRoute(s))
	if role := e.nextChainRole(s, route.Action); role != r.role {
		e.recordRetention(s, role)
		r.role, r.since, r.publishedAt = role, e.node.Now, time.Time{}
		e.markDirty(s)
	}
	e.requestCountIfStale(s)
	e.refreshPublishedCount(s)
	if e.awaitsChain(s) && route.Action == announce.Announce {
		route.Action, route.Prebind = announce.Withdraw, true
	}
	route.Retain = route.Action != announce.Announce && r.role != cluster.ChainStandby
	return route
}

// nextChainRole keeps a node in the chain only while it has the VIPs.
func (e *Engine) nextChainRole(s *service, action announce.Action) cluster.ChainRole {
	r, conf := &s.retention, s.Model.Conf
	bound, known := e.vipsBound(s)
	if action == announce.Announce && bound {
		return cluster.ChainActive
	}
	switch r.role {
	case cluster.ChainStarting:
		return e.roleAfterStart(s, bound, known)
	case cluster.ChainActive:
		if action == announce.Withdraw {
			return cluster.ChainRetaining
		}
	case cluster.ChainRetaining:
		idle := r.counted && r.connections == 0 && s.view.Elapsed(r.withdrawnAt, s.retentionGrace()) && !e.countIsStale(s)
		if idle || known && !bound || s.view.Elapsed(r.since, conf.RetentionLimit()) {
			return cluster.ChainLeaving
		}
	case cluster.ChainLeaving:
		if !bound || !e.isForwardedTo(s) || s.view.Elapsed(r.since, timing.ChainLeave) {
			return cluster.ChainStandby
		}
	case cluster.ChainStandby:
	}
	return r.role
}

func (s *service) retentionGrace() time.Duration {
	return max(s.Model.Conf.VIP.Linger, timing.MinRetention)
}

// countIsStale reports that the last count began before the withdrawal or, once the grace period
// has ended, before that end. On a busy host a count can be seconds old.
func (e *Engine) countIsStale(s *service) bool {
	since := s.retention.withdrawnAt
	if graceEnd := since.Add(s.retentionGrace()); !since.IsZero() && !e.node.Now.Before(graceEnd) {
		since = graceEnd
	}
	return since.IsZero() || e.forwarding.observed.CountedAt.Before(since)
}

// requestCountIfStale confirms that a retaining node has no connections, before it says so or leaves the chain.
func (e *Engine) requestCountIfStale(s *service) {
	r := &s.retention
	r.awaitsCount = r.role == cluster.ChainRetaining && r.counted && r.connections == 0 && e.countIsStale(s)
	if r.awaitsCount && !r.withdrawnAt.IsZero() {
		e.effects.Recount = true
	}
}

// roleAfterStart adopts the connections that the previous run left, once they are counted.
func (e *Engine) roleAfterStart(s *service, bound, known bool) cluster.ChainRole {
	r := &s.retention
	if bound && r.connections > 0 {
		return cluster.ChainRetaining
	}
	undetermined := !known || !e.forwarding.synced || bound && !r.counted
	if !undetermined || s.view.Elapsed(r.since, e.node.SettleTimeout()+timing.Ready) {
		return cluster.ChainLeaving
	}
	return cluster.ChainStarting
}

// vipsBound reports whether the host has a VIP of the service, and whether that has been read back.
func (e *Engine) vipsBound(s *service) (bound, known bool) {
	known = true
	for _, vip := range s.Model.Conf.VIPs {
		readBack, reported := e.vips[vip]
		if readBack.Local.Here || !s.Model.Binds() {
			return true, true
		}
		known = known && reported && readBack.Local.Released()
	}
	return false, known
}

// hasRoute reports whether a backend has a route of the service, possibly from the previous run.
func (e *Engine) hasRoute(s *service) bool {
	return slices.ContainsFunc(s.Model.Conf.VIPs, func(vip netip.Prefix) bool {
		return slices.ContainsFunc(s.Model.Conf.Via, func(backend string) bool { return e.vips[vip].Routes[backend].Here })
	})
}

// refreshPublishedCount rate-limits the count, except a change from or to zero, which operators wait for.
func (e *Engine) refreshPublishedCount(s *service) {
	switch r := &s.retention; {
	case r.role != cluster.ChainRetaining:
		r.publishedCount = 0
	case r.connections == r.publishedCount:
	case r.connections == 0 || r.publishedCount == 0 || !s.view.Within(r.publishedAt, timing.CountInterval):
		r.publishedCount, r.publishedAt = r.connections, e.node.Now
	}
}

func (r *retention) published() cluster.Forwarding {
	if r.role == cluster.ChainStandby {
		return cluster.Forwarding{Role: r.role}
	}
	return cluster.Forwarding{Role: r.role, To: r.forwardsTo, Connections: r.publishedCount}
}

func (e *Engine) recordRetention(s *service, next cluster.ChainRole) {
	r := &s.retention
	level, event := slog.LevelInfo, control.Event{Kind: "connections", Subject: s.name, Service: s.name}
	switch {
	case next == cluster.ChainRetaining && r.connections > 0:
		event.What, event.Detail = "kept", fmt.Sprintf("%d open, for at most %s", r.connections, s.Model.Conf.RetentionLimit())
	case r.role != cluster.ChainRetaining || next != cluster.ChainLeaving || r.publishedAt.IsZero():
		return
	case r.connections > 0:
		level = slog.LevelWarn
		event.What, event.Detail = "dropped", fmt.Sprintf("%d still open after %s", r.connections, e.node.Now.Sub(r.since).Round(time.Second))
	default:
		event.What, event.Detail = "closed", "no connection is left"
	}
	e.node.Record(level, event)
}

// outlivesDaemon reports that the service's VIPs and rules must stay in the kernel when the daemon exits.
func (s *service) outlivesDaemon() bool {
	r := &s.retention
	return r.role == cluster.ChainStarting || r.role.IsMember() && r.connections > 0
}

// NeedsForwarding reports whether connections depend on the tunnel and rules of this host.
func (e *Engine) NeedsForwarding() bool {
	return slices.ContainsFunc(e.forwarding.services, (*service).outlivesDaemon) ||
		slices.ContainsFunc(e.forwarding.services, e.followsStoppedNode)
}
