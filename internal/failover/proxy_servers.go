package failover

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/health"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file acts on the servers behind the proxy, whose state a health check with `watch_servers` takes from the proxy. The proxy has
// already applied its own rise and fall counts, so rhid does not apply them again.
//
// Capability: fitness.

// proxyServers is what this node has concluded about the servers behind the service's proxy.
type proxyServers struct {
	areMissing bool      // the fitness is Out for lack of servers
	changedAt  time.Time // since when a change of areMissing has been delayed; zero if no change waits

	onBackupsSince time.Time // since when only backup servers are up; zero otherwise
	yields         bool      // only backup servers have been up for so long that other nodes are preferred
	// awaitsFailback applies with `scope: site`. It is true from when this site has left its clients to another site, for lack of active
	// servers, until the hold-down after the servers' return has ended.
	awaitsFailback bool
}

// awaitsOtherProxies decides when the failure or the return of a proxy's last server counts for the election.
//
// A proxy with clients notices dead servers sooner than a standby's proxy does. So a node that announces counts a failure only after
// ServerSpread (0.65 s), by when the standbys' first checks have failed too (see doubtServers). While a peer announces, a standby counts a
// return only after ServerReturnSpread (1.3 s). The result is true while this node waits.
//
// Without this rule, the service would move to a node that has not yet noticed the same failure, and then move again.
//
// Scripts: site-loses-its-servers, shared-servers-fail.
func (s *service) awaitsOtherProxies(result health.Result) bool {
	servers := &s.servers
	isAlive := func(peer *cluster.NodeView) bool { return peer.Liveness == cluster.Alive }
	fails := result.LacksServers && !servers.areMissing && s.act.Announcing()
	returns := result.Health > services.HealthDown && servers.areMissing && !s.act.Announcing() &&
		slices.ContainsFunc(s.view.Announcers(), isAlive)
	s.view.Node.TrackSince(&servers.changedAt, fails || returns) // The service's own clock stands still between evaluations.
	wait := timing.ServerSpread
	if returns {
		wait = timing.ServerReturnSpread
	}
	if s.view.Within(servers.changedAt, wait) {
		return true
	}
	servers.changedAt = time.Time{}
	servers.areMissing = result.LacksServers
	return false
}

// doubtServers decides whether a standby may take over while the last servers of its proxy fail their checks.
//
// From the first failed check until the proxy's verdict, the standby is Out if no fit node announces in its election. Otherwise it is Trial,
// which raises no alarm. No hold-down follows if the servers pass their next check.
//
// Without this rule, a site's dead servers would take the service from a1 to a2, whose proxy is still counting, and only then to b1.
//
// Script: standbys-notice-servers-late.
func (s *service) doubtServers(state *services.State) {
	if s.act.Announcing() || !s.health.ServersFailing() {
		return
	}
	const why = "its proxy's servers have begun to fail their checks"
	isFit := func(peer *cluster.NodeView) bool {
		return peer.Liveness == cluster.Alive && s.view.SameScope(peer) && peer.Service(s.view.Name).Fitness >= services.Trial
	}
	if slices.ContainsFunc(s.view.Announcers(), isFit) {
		state.Impair(services.Reason{Code: services.CodeDegraded, Evidence: why})
	} else {
		state.Limit(services.Out, services.Reason{Code: services.CodeCheckDown, Evidence: why})
	}
}

// yieldsOnBackups decides when a node whose proxy has only backup servers left gives way to the other nodes.
//
// A standby gives way after OnBackups (4 s), and an announcer SilentServerSpread (2.5 s) later. While a site peer has not given way, the
// announcer waits for SlowProxy (30 s), because that peer may only be slow to notice, and the backups serve the clients. A node that
// gives way has the fitness Trial, and is elected only if no node with active servers is fit, in any site. A hold-down starts when the
// active servers return. The result is the reason, or the zero value.
//
// Without this rule, every client would cross the WAN between the proxy and its server until somebody repaired the servers.
//
// Scripts: site-runs-on-backups, backups-are-last-resort, anycast-site-runs-on-backups, standbys-notice-servers-late.
func (s *service) yieldsOnBackups() services.Reason {
	servers := &s.servers
	onBackups := s.health.OnBackups()
	s.view.TrackSince(&servers.onBackupsSince, onBackups)
	var wait time.Duration
	switch {
	case !onBackups || !s.act.Announcing():
		wait = timing.OnBackups
	case s.sitePeerCountsOnServers():
		wait = timing.SlowProxy
	default:
		wait = timing.OnBackups + timing.SilentServerSpread
	}
	servers.yields = onBackups && (servers.yields || !s.view.Within(servers.onBackupsSince, wait))
	if !servers.yields {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: "its proxy has only backup servers left"}
}

// sitePeerCountsOnServers reports whether a standby of this site is fit, and has not given way for lack of active servers.
func (s *service) sitePeerCountsOnServers() bool {
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		isFit := s.plan.Candidate(peer.Name).Fitness >= services.Trial
		if isFit && !s.view.Node.IsRemote(peer.Name) && !state.Announcing && !state.OnBackups {
			return true
		}
	}
	return false
}

// awaitsFailbackOfSite decides when a site that has left its clients to another site, for lack of servers, takes them back.
//
// With `scope: site`, a node normally skips its hold-down if its own site has no active node. The exception is a node that has given way
// because its proxy had only backup servers left. While another site announces, that node waits for the end of its hold-down. The result is
// true while the election must still skip this node.
//
// Without this rule, servers that fail again and again would move their site's clients twice each time.
//
// Script: anycast-site-runs-on-backups.
func (s *service) awaitsFailbackOfSite() bool {
	servers := &s.servers
	servesElsewhere := func(peer *cluster.NodeView) bool { return peer.Liveness == cluster.Alive && !s.view.SameScope(peer) }
	hasLeft := s.act.Verdict != services.Announce && slices.ContainsFunc(s.view.Announcers(), servesElsewhere)
	servers.awaitsFailback = hasLeft && (servers.yields || (servers.awaitsFailback && s.state.Fitness < services.Ready))
	return servers.awaitsFailback
}
