package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/pathprobe"
)

// A node that is alone in its site has no neighbour to compare its lost probes with, so its routers stand in: each
// announcer pings them from the VIP, and their replies take the route of the site's clients. Script: lone-standby-probes-dropped.

// UpdateReverseProbes returns the routers to ping, for each VIP where they have changed.
func (s *Service) UpdateReverseProbes(announcing bool) (changed map[netip.Prefix][]netip.Addr) {
	for vip, path := range s.paths {
		var routers []netip.Addr
		for peer := range s.view.Node.LivePeers {
			if announcing && s.HasLoss() && !s.isNeighbour(peer.Name) {
				theirs, _ := peer.Service(s.view.Name).PathTo(vip)
				routers = append(routers, theirs.Routers...)
			}
		}
		if slices.Equal(routers, path.pinged) {
			continue
		}
		if changed == nil {
			changed = map[netip.Prefix][]netip.Addr{}
		}
		path.pinged = routers
		changed[vip] = routers
	}
	return changed
}

// ApplyReverseProbe takes the result for one router.
func (s *Service) ApplyReverseProbe(target pathprobe.Target, result pathprobe.Result) {
	path := s.paths[target.VIP]
	path.routedFrom = slices.DeleteFunc(slices.Clone(path.routedFrom), func(router netip.Addr) bool { return router == target.Router })
	if len(result.Nodes) > 0 {
		path.routedFrom = append(path.routedFrom, target.Router)
	}
}

// routedFrom returns the routers whose replies arrive. They skip a router's rules for forwarding, so the clients overrule them.
// They are read before this host's firewall, so they count only if the peers' probes pass that, or do not get as far.
// Scripts: lone-sites-router-drops-vip, lone-nodes-host-firewall.
func (s *sources) routedFrom(vip netip.Prefix) []netip.Addr {
	if s.fellSilent {
		return nil
	}
	path := s.paths[vip]
	if len(path.routedFrom) == 0 || !path.raw.Service.Received {
		return path.routedFrom
	}
	for node, theirs := range s.allPaths(vip) {
		if node != s.view.Node.Self() && (!theirs.Lost() || theirs.Filtered) && slices.Contains(theirs.Nodes, s.view.Node.Self()) {
			return path.routedFrom
		}
	}
	return nil
}

// isLostAlone reports that no probe of this node is answered, and that no other node of its site confirms or contradicts that.
func (s *sources) isLostAlone(vip netip.Prefix) bool {
	knows := func(p cluster.Path, _ string) bool { return p.Suspect || !p.Lost() }
	return s.paths[vip].credible && s.paths[vip].routeLost() && !s.view.Model.SpreadsFlows() && !s.localPeerReports(vip, knows)
}

// routersToPing is empty unless an announcer of another site could reach them.
func (s *sources) routersToPing(vip netip.Prefix) []netip.Addr {
	canPing := func(peer *cluster.NodeView) bool { return !s.isNeighbour(peer.Name) && s.net.hasPathTo(peer) }
	if !s.isLostAlone(vip) || !slices.ContainsFunc(s.view.Announcers(), canPing) {
		return nil
	}
	return s.paths[vip].Routers
}

// isSoleObserver reports a loss that this node's routers do not share. That outlasts a move, until the successor has pinged them.
func (r reachability) isSoleObserver(vip netip.Prefix) bool {
	path := r.paths[vip]
	alone := r.isLostAlone(vip)
	routed := alone && len(path.Routers) > 0 && !slices.ContainsFunc(path.Routers, func(router netip.Addr) bool {
		return !slices.ContainsFunc(r.view.Announcers(), func(peer *cluster.NodeView) bool {
			theirs, _ := peer.Service(r.view.Name).PathTo(vip)
			return slices.Contains(theirs.RoutedFrom, router)
		})
	})
	renewed := path.portLost() && !path.Lost && len(path.Nodes) == 0 // a peer's return has discarded the path probes' result
	r.view.TrackSince(&path.unroutedSince, (alone || renewed) && !routed)
	return routed || (path.soleObserver && (r.view.Within(path.unroutedSince, timing.RecoveryNoticed) || (alone && !r.routesSettled())))
}
