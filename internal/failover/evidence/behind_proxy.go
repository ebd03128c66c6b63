package evidence

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// This file acts on the clients that a proxy accepts, and cannot serve. No probe sees that, because the handshake completes.
//
// Capability: fitness.

// PortLacksServers decides when a node gives way because one of its proxy's backends has no working server.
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
func (s *Service) PortLacksServers(hasGivenWay bool) string {
	own := s.neededBackendsWithoutServers(s.view.Reported(s.self()).BehindProxy)
	isBetter := func(next successor) bool {
		return next.isWorthTrying() && len(s.neededBackendsWithoutServers(next.BehindProxy)) < len(own)
	}
	hasBetter := len(own) > 0 && slices.ContainsFunc(s.successorsOf(s.self()), isBetter)
	s.view.TrackSince(&s.lacksServersSince, hasBetter)
	givesWay := func(peer *cluster.NodeView) bool { return peer.Service(s.view.Name).OnBackups }
	needsNoWait := hasGivenWay || slices.ContainsFunc(s.view.Announcers(), givesWay)
	if hasBetter && (needsNoWait || s.view.Elapsed(s.lacksServersSince, s.behindProxyWait())) {
		return own[0].String()
	}
	return ""
}

// behindProxyWait is how long a node waits from the first report of a failure, so that a quick restart of a server moves nothing.
func (s *Service) behindProxyWait() time.Duration {
	return max(timing.OnBackups, s.stallTime()) - timing.ProxyFailureNoticed
}

// neededBackendsWithoutServers returns the backends among a node's failures that lack servers, except those that get no clients.
func (s *Service) neededBackendsWithoutServers(all []cluster.ProxyFailure) []cluster.ProxyFailure {
	return slices.DeleteFunc(slices.Clone(all), func(f cluster.ProxyFailure) bool { return !f.LacksServers() || s.isUnused(f.Backend) })
}

// isUnused reports whether a backend gets no clients. Only an announcer can tell, so a standby takes the word of one.
func (s *Service) isUnused(backend string) bool {
	saysUnused := func(state cluster.ServiceState) bool {
		return slices.ContainsFunc(state.BehindProxy, func(f cluster.ProxyFailure) bool { return f.Backend == backend && f.Unused })
	}
	if own := s.view.Reported(s.self()); own.Announcing {
		return saysUnused(own)
	}
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool { return saysUnused(peer.Service(s.view.Name)) })
}

// trackIndirectFailures records the nodes whose health checks have failed for an indirect sign while they had the service.
func (s *Service) trackIndirectFailures() {
	for _, node := range s.view.Model.Conf.Order {
		for _, failure := range s.view.Reported(node).BehindProxy {
			if failure.IsIndirect() {
				s.recordSign(control.Sign(failure.Cause), node)
			}
		}
	}
}

// HasFollowedHere reports whether an indirect failure has followed the service to this node, and allows no further attempt.
func (s *Service) HasFollowedHere(cause cluster.ProxyFailureCause) bool {
	return s.hasRunOutOfPlaces(control.Sign(cause))
}
