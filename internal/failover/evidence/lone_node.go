package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// A node that is alone in its site has no site peer to compare its lost probes with, so the node's routers are used instead. Each announcer
// pings those routers from the VIP, which is called a reverse probe. The routers' replies take the same route as the site's clients.
//
// Capability: lone node.

// isLostAlone reports whether no probe of this node is answered, and no other node of its site confirms or contradicts that.
func (s *Analyser) isLostAlone(vip netip.Prefix) bool {
	hasOpinion := func(report cluster.Path, _ string) bool { return report.Suspect || !report.Lost() }
	lost := s.lossVerdicts[vip].credible && s.path(vip).RouteLost()
	return lost && !s.view.Model.SpreadsFlows() && !s.anySitePeerReports(vip, hasOpinion)
}

// routersToPing returns the routers that this node asks the announcers to ping. The list is empty unless this node has a loss that no node
// of its site can confirm or contradict, and the routers have a path to an announcer in another site.
func (s *Analyser) routersToPing(vip netip.Prefix) []netip.Addr {
	canPing := func(peer *cluster.NodeView) bool { return !s.countsAsSitePeer(peer.Name) && s.net.HasPathTo(peer) }
	if !s.isLostAlone(vip) || !slices.ContainsFunc(s.view.Announcers(), canPing) {
		return nil
	}
	return s.path(vip).Routers
}

// UpdateReverseProbes returns the routers that the peers ask this node to ping from a VIP. The result has only the VIPs whose list has
// changed.
func (s *Analyser) UpdateReverseProbes(announcing bool) (changed map[netip.Prefix][]netip.Addr) {
	for vip, path := range s.facts.Paths {
		var routers []netip.Addr
		for peer := range s.view.Node.LivePeers {
			if announcing && s.HasLoss() && !s.countsAsSitePeer(peer.Name) {
				theirs, _ := s.ReportOf(peer, vip)
				routers = append(routers, theirs.Routers...)
			}
		}
		if slices.Equal(routers, path.Pinged) {
			continue
		}
		if changed == nil {
			changed = map[netip.Prefix][]netip.Addr{}
		}
		path.Pinged = routers
		changed[vip] = routers
	}
	return changed
}

// routedFrom decides which routers' replies an announcer reports as proof that their site reaches it.
//
// An announcer pings the routers of a node that is alone in its site, from the VIP, and normally reports every router that replies. It
// reports no router in two cases. First, its busy terminals have stopped sending: a router's own replies bypass the router's forwarding
// rules, which may drop the clients. Second, the peers' service probes arrive at this host, but no peer's probes pass the host's firewall:
// the replies are read before that firewall, which may drop the clients too.
//
// Without this rule, the replies would hide a router or a host firewall that drops the clients' packets.
//
// Scripts: lone-sites-router-drops-vip, lone-nodes-host-firewall.
func (s *Analyser) routedFrom(vip netip.Prefix) []netip.Addr {
	if s.terminalsFellSilent {
		return nil
	}
	path := s.path(vip)
	if len(path.RoutedFrom) == 0 || !path.Raw.Service.Received {
		return path.RoutedFrom
	}
	for peer := range s.view.Node.LivePeers {
		theirs, _ := s.ReportOf(peer, vip)
		if (!theirs.Lost() || theirs.Filtered) && slices.Contains(theirs.Nodes, s.self()) {
			return path.RoutedFrom
		}
	}
	return nil
}

// isSoleObserver decides whether the loss at a node that is alone in its site is only a filter against that node's probes.
//
// The loss is only a filter if an announcer pings this node's routers from the VIP, and all of them reply. The conclusion holds for
// RecoveryNoticed (0.75 s) after the replies stop. During a move it holds until the successor has pinged the routers.
//
// Without this rule, the node would announce a backup route, which its router prefers, and move its site's working clients.
//
// Script: lone-standby-probes-dropped.
func (j judge) isSoleObserver(vip netip.Prefix) bool {
	path := j.path(vip)
	verdict := j.lossVerdicts[vip]
	alone := j.isLostAlone(vip)
	routed := alone && j.announcersHearAllRouters(vip)
	// When a peer returns, the prober discards its result for the path probes, and only the lost ports remain. The loss has not ended then, so
	// the timer must keep running.
	restarted := path.PortLost() && !path.Lost && len(path.Nodes) == 0
	j.view.TrackSince(&verdict.unroutedSince, (alone || restarted) && !routed)
	if routed {
		return true
	}
	return verdict.soleObserver && (j.view.Within(verdict.unroutedSince, timing.RecoveryNoticed) || (alone && !j.routesSettled()))
}

func (s *Analyser) announcersHearAllRouters(vip netip.Prefix) bool {
	routers := s.path(vip).Routers
	for _, router := range routers {
		hears := func(peer *cluster.NodeView) bool {
			theirs, _ := s.ReportOf(peer, vip)
			return slices.Contains(theirs.RoutedFrom, router)
		}
		if !slices.ContainsFunc(s.view.Announcers(), hears) {
			return false
		}
	}
	return len(routers) > 0
}

// needsAnotherActiveNode decides whether a loss that a node in another site reports is a reason to hand the service over.
//
// Suppose that a1 is active, and b1 in another site reports a loss. That is normally a reason. It is no reason if the site of b1 has its
// own election and its own announcer. It is also no reason if three things hold: b1 is alone in its site, its probes stayed lost even when
// it announced a backup route itself, and its router cannot be pinged to check the report. A filter against the probes of b1 is then the
// likelier cause.
//
// Without this rule, such a filter would move every site's clients. Without the condition about the router, a real loss would be ignored
// too: if the router of b1 refuses the backup route, the site of b1 would stay dark.
//
// Scripts: lone-standby-without-icmp, lone-site-cannot-back-up.
func (s *Analyser) needsAnotherActiveNode(node string, report *cluster.Path) bool {
	peer := s.view.Node.Peer(node)
	if peer == nil {
		return false
	}
	inItsSite := func(other *cluster.NodeView) bool { return other.Site == peer.Site }
	if !s.view.SameScope(peer) && slices.ContainsFunc(s.view.Announcers(), inItsSite) {
		return false
	}
	state := peer.Service(s.view.Name)
	backupDrewNothing := state.LastAttempt().Tried && state.Code != services.CodeSteppedDown
	routerAgrees := len(report.Routers) > 0 && s.net.ProbesOf(node).RouterSeen
	return !backupDrewNothing || s.hasCompany(peer) || routerAgrees
}

// hasCompany reports whether another live node, possibly this one, is in a peer's site.
func (s *Analyser) hasCompany(peer *cluster.NodeView) bool {
	for other := range s.view.Node.LivePeers {
		if other != peer && other.Site == peer.Site {
			return true
		}
	}
	return !s.view.Node.IsRemote(peer.Name)
}
