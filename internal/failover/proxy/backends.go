package proxy

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/services"
)

// This file acts on the backends to which this node's proxy cannot connect clients, and asks for the tests of their servers.
//
// Capability: fitness.

// clientsBehindProxy is what this node keeps about the clients that fail behind its proxy.
type clientsBehindProxy struct {
	announcingSince time.Time // zero on a standby
	yieldsFor       string    // the failure for which this node gives way; empty if it does not
	lacksSince      time.Time // since when another node has had servers for more backends than this one
	yieldsSince     time.Time

	suspected []string // the backends that UpdateSuspects found in the last evaluation

	restored  []string  // the backends that had failed the test before a restart, until this daemon has its own result
	healthyAt time.Time // since when the health checks have passed
}

// TrackFailingBackends returns why this node gives way for a backend without servers, or the zero value.
func (s *Monitor) TrackFailingBackends() services.Reason {
	behind := &s.behindProxy
	behind.yieldsFor = s.portLacksServers(behind.yieldsFor != "")
	if len(behind.restored) > 0 && !s.last.Act.Announcing() {
		behind.yieldsFor = "its servers failed rhid's test before the restart, and are being tested again"
	}
	s.view.TrackSince(&behind.yieldsSince, behind.yieldsFor != "")
	if behind.yieldsFor == "" {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: behind.yieldsFor}
}

// FailuresBehindProxy returns what this node gossips about the clients that its proxy cannot serve.
func (s *Monitor) FailuresBehindProxy() []cluster.ProxyFailure {
	failures := append(s.indirect.published(), s.health.FailuresBehindProxy(s.behindProxy.announcingSince)...)
	return failures[:min(len(failures), cluster.MaxProxyFailures)]
}

// UpdateSuspects returns each backend that has newly failed the test at an announcer, at a site peer, or here before a restart.
// A standby has no clients whose failures could raise the suspicion, and must not take over with the same dead servers.
func (s *Monitor) UpdateSuspects(stored []string) (backends []string) {
	behind := &s.behindProxy
	suspected := slices.Clone(stored)
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		for _, f := range state.BehindProxy {
			isRelevant := (state.Announcing && !f.Unused) || (!state.Announcing && !s.view.Node.IsRemote(peer.Name))
			if f.HasFailedTest() && isRelevant && !slices.Contains(suspected, f.Backend) {
				suspected = append(suspected, f.Backend)
			}
		}
	}
	for _, backend := range suspected {
		if !slices.Contains(behind.suspected, backend) {
			backends = append(backends, backend)
		}
	}
	behind.suspected = suspected
	return backends
}

// UpdateFailedBackends returns the backends that fail this node's test, if that is known. They must be stored: after a restart the node
// gives way until it has tested them again, because nothing else would keep the service from failing back to their servers.
func (s *Monitor) UpdateFailedBackends() (failed []string, isKnown bool) {
	behind := &s.behindProxy
	isHealthy := s.health.Counted() > services.HealthDown
	s.view.TrackSince(&behind.healthyAt, isHealthy)
	if !isHealthy || (len(behind.restored) > 0 && s.view.Within(behind.healthyAt, timing.ServerRetest)) {
		return nil, false // A health check that is down reports no tests.
	}
	if behind.restored != nil {
		behind.restored = nil
		s.view.Recheck()
	}
	for _, f := range s.view.Reported(s.view.Node.Self()).BehindProxy {
		if f.HasFailedTest() {
			failed = append(failed, f.Backend)
		}
	}
	return failed, true
}

// portLacksServers decides when a node gives way because one of its proxy's backends has no working server.
//
// The servers may fail the proxy's checks, or rhid's own test at the clients' port. A node gives way when a fit node has had servers for
// more backends for 3 s, by when all nodes have noticed a fault that they share. It does not wait if it or an announcer has given
// way already. A backend that is dead at every node moves nothing, and neither does one that gets no clients. The result is the failure,
// or "".
//
// Without this rule, the clients of that backend would fail beside a site that could serve them.
//
// Scripts: port-loses-its-servers, servers-fail-clients, servers-fail-clients-in-both-sites, servers-fail-clients-of-one-site,
// unused-backend-moves-nothing.
func (s *Monitor) portLacksServers(hasGivenWay bool) string {
	own := s.neededBackendsWithoutServers(s.view.Reported(s.view.Node.Self()).BehindProxy)
	isBetter := func(next tried.Successor) bool {
		return next.IsWorthTrying() && len(s.neededBackendsWithoutServers(next.BehindProxy)) < len(own)
	}
	hasBetter := len(own) > 0 && slices.ContainsFunc(s.tried.SuccessorsOf(s.view.Node.Self()), isBetter)
	s.view.TrackSince(&s.behindProxy.lacksSince, hasBetter)
	givesWay := func(peer *cluster.NodeView) bool { return peer.Service(s.view.Name).OnBackups }
	needsNoWait := hasGivenWay || slices.ContainsFunc(s.view.Announcers(), givesWay)
	if hasBetter && (needsNoWait || s.view.Elapsed(s.behindProxy.lacksSince, s.behindProxyWait())) {
		return own[0].String()
	}
	return ""
}

// behindProxyWait is how long a node waits from the first report of a failure, so that a quick restart of a server moves nothing.
func (s *Monitor) behindProxyWait() time.Duration {
	return max(timing.OnBackups, s.routersTime()) - timing.ProxyFailureNoticed
}

// neededBackendsWithoutServers returns the backends among a node's failures that lack servers, except those that get no clients.
func (s *Monitor) neededBackendsWithoutServers(all []cluster.ProxyFailure) []cluster.ProxyFailure {
	return slices.DeleteFunc(slices.Clone(all), func(f cluster.ProxyFailure) bool { return !f.LacksServers() || s.isUnused(f.Backend) })
}

// isUnused reports whether a backend gets no clients. Only an announcer can tell, so a standby takes the word of one.
func (s *Monitor) isUnused(backend string) bool {
	saysUnused := func(state cluster.ServiceState) bool {
		return slices.ContainsFunc(state.BehindProxy, func(f cluster.ProxyFailure) bool { return f.Backend == backend && f.Unused })
	}
	if own := s.view.Reported(s.view.Node.Self()); own.Announcing {
		return saysUnused(own)
	}
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool { return saysUnused(peer.Service(s.view.Name)) })
}
