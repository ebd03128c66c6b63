package delivery

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// Paths merges the live nodes' probe results of a service, by VIP and site.
func (r Reports) Paths() control.Paths {
	sites := r.sites()
	paths := make(control.Paths, 0, len(sites)*len(r.service.Conf.VIPs))
	for _, vip := range r.service.Conf.VIPs {
		for _, site := range sites {
			paths = append(paths, r.PathFrom(site, vip))
		}
	}
	return paths
}

// PathFrom merges the probe results of a site's nodes. The VIP is unreachable from the site if any one node cannot
// reach it, because the clients behind that node's router cannot reach it either.
func (r Reports) PathFrom(site string, vip netip.Prefix) control.Path {
	path := control.Path{VIP: vip, Site: site, State: control.PathUnverified}
	for n := range r.liveNodes {
		if n.Site != site {
			continue
		}
		result, _ := n.State.PathTo(vip)
		path.Nodes = append(path.Nodes, result.Nodes...)
		path.Port = max(path.Port, int(result.Port))
		if result.Unreachable {
			path.SoleObserver = result.SoleObserver && path.UnreachableFrom == nil
			path.UnreachableFrom = append(path.UnreachableFrom, n.Name)
		}
	}
	slices.Sort(path.Nodes)
	path.Nodes = slices.Compact(path.Nodes)
	path.ServiceVerified = r.isServiceVerified(&path, r.service.SpreadsFlows())
	switch {
	case len(path.UnreachableFrom) > 0:
		path.State = control.PathUnreachable
	case len(path.Nodes) > 0:
		path.State = control.PathReached
	}
	return path
}

// isServiceVerified reports whether the service's ports accept connections from a site. A node cannot send a service
// probe to itself, so for a node that is alone in its site, the service probes of the other sites count.
func (r Reports) isServiceVerified(path *control.Path, shared bool) bool {
	verified := false
	fromElsewhere := false
	sharesAll := shared && r.allAnnounce(path.Site)
	if r.mayReachSilentNode(path) {
		return false
	}
	for n := range r.liveNodes {
		state := n.State
		if mayFailClients(&state, slices.Contains(path.Nodes, n.Name)) {
			return false // every active node must be shown to work
		}
		result, known := state.PathTo(path.VIP)
		probesItself := !sharesAll && (slices.Equal(result.Nodes, []string{n.Name}) || (result.Service == "" && state.Announcing))
		works := result.Service == cluster.ServiceVerified
		switch {
		case n.Site != path.Site:
			if works && r.inSite(result.Nodes, path.Site) {
				fromElsewhere = true
			}
		case works:
			if !state.Announcing || r.hasOtherAnnouncer(n.Name) {
				verified = true
			}
		case known && !probesItself:
			return false
		case result.Service == cluster.ServiceLost: // with ECMP, a node that probes itself also probes other nodes
			return false
		}
	}
	return verified || (fromElsewhere && len(path.Nodes) > 0)
}

// mayFailClients reports whether clients may fail at a node: it is not probed, it sees its clients fail, or it has
// failed and still gets traffic. reached means that path probes arrive there, which can continue after a withdrawal.
func mayFailClients(state *cluster.ServiceState, reached bool) bool {
	clientsFail := len(state.Clients) > 0 && state.Clients[0].IsOutage()
	hasFailed := state.Fitness == services.Out || (state.Code == services.CodeSteppedDown && !state.FailedPartly)
	return state.Unprobed || clientsFail || ((state.Announcing || reached) && hasFailed)
}

// hasOtherAnnouncer reports whether another live node announces the service. If none does, the answers to this node's
// service probes can only come from a host that gossip does not reach.
func (r Reports) hasOtherAnnouncer(node string) bool {
	for n := range r.liveNodes {
		if n.Name != node && n.State.Announcing {
			return true
		}
	}
	return false
}

// allAnnounce reports whether a site has several nodes and all of them announce the service. With no standby to probe
// them, each node is tested only by the service probes of the other announcing nodes.
func (r Reports) allAnnounce(site string) bool {
	announcers := 0
	for n := range r.liveNodes {
		if n.Site != site {
			continue
		}
		if state := n.State; !state.Announcing || state.Handover != cluster.HandoverNone {
			return false
		}
		announcers++
	}
	return announcers > 1
}

// mayReachSilentNode reports whether the service probes may be answered by a node that gossip does not reach,
// so that the health of its proxy is unknown.
func (r Reports) mayReachSilentNode(path *control.Path) bool {
	silent := false // a dead node's route may still be in the routers
	for i := range r.nodes {
		n := &r.nodes[i]
		if n.Liveness != cluster.Alive && slices.Contains(path.Nodes, n.Name) {
			return true
		}
		if n.Liveness == cluster.Dead && n.Service(r.service.Name).IsExported() {
			silent = true
		}
	}
	hasBestRoute := func(w Witness) bool {
		return w.Site == path.Site && w.State.IsExported() && w.State.Rank == 0 && !w.State.Tentative
	}
	return silent && len(path.Nodes) == 0 && !slices.ContainsFunc(r.Live, hasBestRoute)
}

func (r Reports) inSite(nodes []string, site string) bool {
	return slices.ContainsFunc(r.nodes, func(n cluster.NodeView) bool { return n.Site == site && slices.Contains(nodes, n.Name) })
}
