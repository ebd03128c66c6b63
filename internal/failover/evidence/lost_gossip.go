package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
)

// Nodes that lose each other's gossip still answer each other's path probes through the routers. Such a routed answer says two things about
// a service: whether the node can serve the service, and whether the node's probes of the service are lost. That is enough for the nodes to
// work as they do with gossip: a standby reports its loss, and the active node then examines its clients' traffic.
//
// Capability: lost gossip.

// HasLostProbes reports whether this node's probes used to pass, and do not now. This node's routed answers carry the result.
func (s *Analyser) HasLostProbes() bool {
	return s.facts.AnyPath(func(p *observed.Path) bool { return p.PortLost() || (p.EverAnswered && p.RouteLost()) })
}

// SaysAble reports whether an unheard node says that it can take the service, or says that its clients are served.
func (s *Analyser) SaysAble(node string) bool {
	probes := s.net.ProbesOf(node)
	if probes.Troubles == nil || probes.Troubles.MayHave(pathprobe.Unable, s.view.Name) {
		return false
	}
	return probes.RunsUnheard() || s.facts.Reaches(node)
}

// servesUnheard decides whether to trust a silent announcer that reports in its routed answers that it can serve.
//
// The announcer's report rests on its clients' traffic, so it is trusted only if those clients take the same path as this node's probes.
// That is so if the probes arrive at the announcer, or if the announcer is a site peer and no other node has replaced it. The trust ends
// once a loss is confirmed. The clients then move to a successor, so the announcer no longer sees any traffic that could show its fault.
//
// Without this rule, lost gossip together with a filter against probes would move the clients of a node that works.
//
// Script: filter-in-partition.
func (s *Analyser) servesUnheard(peer *cluster.NodeView) bool {
	if !s.isSilentAnnouncer(peer) || !s.SaysAble(peer.Name) {
		return false
	}
	silent := &s.verdictOn(peer.Name).silent
	stillHasClients := !silent.superseded || s.view.Model.SpreadsFlows()
	sameWay := s.facts.Reaches(peer.Name) || (s.countsAsSitePeer(peer.Name) && stillHasClients)
	return sameWay && !silent.lost
}

// mayServeUnheard decides whether it is too early for lost probes to confirm that a silent peer has failed.
//
// It is too early while the peer's routed answers report that it can serve, and are trusted (see servesUnheard). If a filter against probes
// is already known, the probes were lost before the peer went silent, and so prove nothing. This node then also waits for the peer's first
// routed answer, for `timing.Listen` (1.8 s) after the lost heartbeat.
//
// Without this rule, an old filter would confirm the loss at the moment that gossip fails.
//
// Script: filter-before-partition.
func (s *Analyser) mayServeUnheard(peer *cluster.NodeView) bool {
	return s.servesUnheard(peer) || (s.wasFiltered() && s.view.Within(peer.Since, timing.Listen))
}

// isAskingItsClients decides how long a standby waits before it acts on a loss, if an unheard announcer reports in its routed answers that
// it can serve.
//
// The standby waits for loss_time plus ClientVerdict (3 s in all) from the start of the loss. By then the announcer has learned of the loss
// from the routed answers, has checked its clients' traffic, and has withdrawn its route if the clients fail.
//
// Without this rule, a standby b1 would take over before the unheard announcer a1 has noticed its own fault. b1 would attract only the
// clients of its own site, and those in the site of a1 would stay with the black hole.
//
// Script: unheard-node-asks-its-clients.
func (s *Analyser) isAskingItsClients(peer *cluster.NodeView, vip netip.Prefix) bool {
	return s.SaysAble(peer.Name) && s.view.Within(s.path(vip).LostAt, s.lossTime()+timing.ClientVerdict)
}

// mayAwaitItsGateway decides how long a standby waits for a site that has gone silent as a whole, behind a filter against path probes.
//
// Gossip may leave a site through the hosts' gateway. While that gateway fails over, the announcer's routed answers would say that it still
// runs, but the filter drops them. So with BGP the loss is confirmed only after twice loss_time (4 s), which is the wait for a gateway.
// A standby does not wait if the routers report that the route has gone, or if the announcer's router has stopped answering too.
//
// Without this rule, the standby would announce after loss_time, and reset connections that would have survived the gateway's failover.
//
// Scripts: gateway-fails-over-behind-access-list, standby-router-stalls-behind-access-list.
func (s *Analyser) mayAwaitItsGateway(peer *cluster.NodeView, vip netip.Prefix) bool {
	probes := s.net.ProbesOf(peer.Name)
	isSiteSilent := !s.net.Lines[peer.Site].SilentSince.IsZero() && !s.countsAsSitePeer(peer.Name)
	isRouterLost := probes.RouterSeen && probes.RouterLost
	if !isSiteSilent || isRouterLost || !s.usesBGP() || !s.lacksPathProbes(vip) {
		return false
	}
	lostAt := s.path(vip).LostAt
	uplinkWasLost := !probes.UplinkLostAt.IsZero() && lostAt.Sub(probes.UplinkLostAt) > s.lossTime()
	// If the filter guards only the VIPs, the routed answers still tell a gateway's failure from that of the site.
	mayRun := !probes.UplinkSeen || uplinkWasLost || s.SaysAble(peer.Name)
	return mayRun && s.view.Within(lostAt, s.stallTime()-timing.LossNoticed)
}

// willYield decides whether a displaced peer is told to give way when it is heard again.
//
// The peer is told to give way, unless it reports in its routed answers that it can serve.
//
// Without this rule, a node that has kept its own site's clients would start a hold-down when gossip returns, and move those clients.
//
// Script: able-node-is-not-superseded.
func (s *Analyser) willYield(peer *cluster.NodeView) bool {
	return peer.State != nil && !s.SaysAble(peer.Name)
}

// hasDemotedRoute decides whether a silent peer has signalled through its route that it must be replaced.
//
// The peer has signalled that if the routers advertise its route at the worst rank, and the route had a better rank when the peer was last
// heard. The peer is then still running, but has failed.
//
// Without this rule, a standby would wait for witness_hold while the failed node keeps the clients.
//
// Script: kept-route-seen-in-partition.
func (s *Analyser) hasDemotedRoute(peer *cluster.NodeView) bool {
	worst := len(s.view.Model.Conf.Order)
	demoted := func(r observed.ReceivedRoute) bool { return !r.Withdrawn && r.Node == peer.Name && r.Rank >= worst }
	return peer.Service(s.view.Name).Rank < worst && s.facts.AnyReceived(demoted)
}

// ReachesWorkingHost decides whether every VIP works at a host that gossip may not reach.
//
// The probes must arrive at a node that reports in its routed answers that it can serve, or every port must answer. The ports' answers do
// not count with `all_down: keep` or `max_withdrawals`, because a failed node then keeps its route and may answer too.
//
// Without this rule, a standby in another site would take over after witness_hold, and move its site's clients for nothing.
//
// Script: gossip-lost-between-sites.
func (s *Analyser) ReachesWorkingHost() bool {
	failedNodeMayAnswer := s.view.Model.Conf.KeepsRoute() || s.view.Node.Config().Cluster.MaxWithdrawals != 0
	return s.facts.AllPaths(func(p *observed.Path) bool {
		// No service probe may be lost, not even the echo request. A SYN proxy in front of a dead host answers for the ports, but leaves the echo
		// request unanswered.
		portsAnswer := !failedNodeMayAnswer && p.KnowsAllPorts() && p.PortsWork() && p.Service.Lost.IsEmpty()
		return !p.IsLost() && (portsAnswer || slices.ContainsFunc(p.Nodes, s.SaysAble))
	})
}

// TakenOverUnheard reports whether an unheard node has taken the service over: the service works at that node, although the node did not
// announce when it was last heard.
func (s *Analyser) TakenOverUnheard() bool {
	expected := func(node string) bool {
		peer := s.view.Node.Peer(node)
		return peer == nil || peer.Liveness == cluster.Alive || s.isSilentAndUnreplaced(peer)
	}
	leadsToUnexpectedNode := func(p *observed.Path) bool { return len(p.Nodes) > 0 && !slices.ContainsFunc(p.Nodes, expected) }
	return s.ReachesWorkingHost() && s.facts.AllPaths(leadsToUnexpectedNode)
}

// AnotherHostAnswers reports whether another host answers every service probe and echo request.
func (s *Analyser) AnotherHostAnswers() bool {
	answers := func(p *observed.Path) bool { return p.KnowsAllPorts() && p.PortsWork() && p.Service.Lost.IsEmpty() }
	return len(s.view.VIPs()) > 0 && s.facts.AllPaths(answers)
}

// ReachesAnyNode reports whether some node answers the path probes.
func (s *Analyser) ReachesAnyNode() bool {
	return s.facts.AnyPath(func(p *observed.Path) bool { return len(p.Nodes) > 0 })
}

// HasLostPort reports whether a port has stopped answering this node's service probes.
func (s *Analyser) HasLostPort() bool { return s.facts.AnyPath((*observed.Path).PortLost) }
