package evidence

import (
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file acts on the clients that a proxy accepts, and cannot connect to a server. No probe sees that, because the handshake completes.
//
// Capability: fitness.

// behindProxy is what this node has concluded from the failures behind the nodes' proxies.
type behindProxy struct {
	failingSince map[string]time.Time // by announcer: since when its servers have failed its clients
	leftSiteFor  string               // the failure for which this node gives way with its site; empty if it does not

	lacksPortSince time.Time // since when another node has had servers for more ports than this one
}

// trackFailingServers records the announcers whose servers fail their clients. The sign counts from half the wait on, so that all nodes
// agree before the first one acts.
func (s *Service) trackFailingServers() {
	since := s.behindProxy.failingSince
	maps.DeleteFunc(since, func(node string, _ time.Time) bool { return s.serversFailureAt(node) == nil })
	for _, node := range s.view.Model.Conf.Order {
		if s.serversFailureAt(node) == nil {
			continue
		}
		if since[node].IsZero() {
			since[node] = s.view.Now
		}
		if s.view.Elapsed(since[node], s.behindProxyWait()/2) {
			s.recordSign(control.SignServersFailClients, node)
		}
	}
}

// serversFailureAt returns how servers that pass their checks fail an announcer's clients, or nil.
func (s *Service) serversFailureAt(node string) *cluster.ProxyFailure {
	state := s.view.Reported(node)
	at := slices.IndexFunc(state.BehindProxy, func(f cluster.ProxyFailure) bool { return f.Cause == cluster.ProxyCannotConnect })
	if _, fails := state.FailsBehindProxy(); !fails || at < 0 {
		return nil
	}
	return &state.BehindProxy[at]
}

// behindProxyWait is how long a node waits from the first report of a failure, so that a quick restart of a server moves nothing.
func (s *Service) behindProxyWait() time.Duration {
	return max(timing.OnBackups, s.stallTime()) - timing.ProxyFailureNoticed
}

// ServersFailClients decides when a site gives way because its servers pass their checks, and fail the clients.
//
// Only a node with clients can see that, and its site peers use the same servers. So when an announcer has reported it for 3 s, all nodes
// of its site give way, if mayMoveFor allows an attempt in another site. The announcer goes last, so that no site peer is elected in its
// place. They give way until the record of attempts forgets the site, because nothing shows a repair to a node without clients. The result
// is the failure, or "".
//
// Without this rule, every client would fail beside a healthy site, or the service would wander between the nodes of one site.
//
// Scripts: servers-fail-clients, servers-fail-clients-in-both-sites, servers-fail-clients-of-one-site.
func (s *Service) ServersFailClients() string {
	state := &s.behindProxy
	isInThisSite := func(a attempt) bool { return a.sign == control.SignServersFailClients && !s.view.Node.IsRemote(a.node) }
	if !slices.ContainsFunc(s.attempts, isInThisSite) {
		state.leftSiteFor = ""
		return ""
	}
	for _, node := range s.view.Model.Conf.Order {
		isDue := !s.view.Node.IsRemote(node) && s.view.Elapsed(state.failingSince[node], s.behindProxyWait())
		awaitsPeer := node == s.self() && s.hasWillingSitePeer()
		if isDue && !awaitsPeer && state.leftSiteFor == "" && s.mayLeaveSiteFor(control.SignServersFailClients) {
			state.leftSiteFor = "at " + node + ", " + s.serversFailureAt(node).String()
		}
	}
	return state.leftSiteFor
}

// hasWillingSitePeer reports whether a standby of this site would take the service if this node gave way.
func (s *Service) hasWillingSitePeer() bool {
	return slices.ContainsFunc(s.successorsOf(s.self()), func(next successor) bool {
		return !s.view.Node.IsRemote(next.node) && next.Fitness >= services.Trial && !next.Announcing && !next.OnBackups
	})
}

// PortLacksServers decides when a node gives way because its proxy has no server for one of the service's ports.
//
// A node gives way when a fit node has had servers for more ports for 3 s, by when all proxies have noticed a fault that they share. A
// standby does not wait if the announcer has given way. A port that is dead at every node moves nothing. The result is the failure, or "".
//
// Without this rule, the clients of that port would fail beside a site that could serve them.
//
// Script: port-loses-its-servers.
func (s *Service) PortLacksServers() string {
	own := portsWithoutServers(s.view.Reported(s.self()).BehindProxy)
	isBetter := func(next successor) bool {
		return next.isWorthTrying() && len(portsWithoutServers(next.BehindProxy)) < len(own)
	}
	hasBetter := len(own) > 0 && slices.ContainsFunc(s.successorsOf(s.self()), isBetter)
	since := &s.behindProxy.lacksPortSince
	s.view.TrackSince(since, hasBetter)
	givesWay := func(peer *cluster.NodeView) bool { return peer.Service(s.view.Name).OnBackups }
	if hasBetter && (s.view.Elapsed(*since, s.behindProxyWait()) || slices.ContainsFunc(s.view.Announcers(), givesWay)) {
		return own[0].String()
	}
	return ""
}

func portsWithoutServers(all []cluster.ProxyFailure) []cluster.ProxyFailure {
	return slices.DeleteFunc(slices.Clone(all), func(f cluster.ProxyFailure) bool { return f.Cause != cluster.ProxyLacksServers })
}
