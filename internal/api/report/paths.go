package report

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// liveNodes iterates over the nodes that are up. The last state of any other node is stale.
func (s *Snapshot) liveNodes(yield func(*cluster.NodeView) bool) {
	if s.View == nil {
		return
	}
	for i := range s.View.Nodes {
		if n := &s.View.Nodes[i]; n.Liveness == cluster.Alive && !yield(n) {
			return
		}
	}
}

// sites returns the sites that have nodes, in the order of their first node.
func (s *Snapshot) sites() []string {
	if s.View == nil {
		return []string{s.Model.Self.Site}
	}
	var sites []string
	for i := range s.View.Nodes {
		if site := s.View.Nodes[i].Site; !slices.Contains(sites, site) {
			sites = append(sites, site)
		}
	}
	return sites
}

// Paths merges the live nodes' probe results of a service, by VIP and site.
func (s *Snapshot) Paths(r *Service) control.Paths {
	sites := s.sites()
	paths := make(control.Paths, 0, len(sites)*len(r.Model.Conf.VIPs))
	for _, vip := range r.Model.Conf.VIPs {
		for _, site := range sites {
			paths = append(paths, s.pathFrom(site, r.Model, vip))
		}
	}
	return paths
}

// pathFrom merges the probe results of a site's nodes. The VIP is unreachable from the site if any one node cannot
// reach it, because the clients behind that node's router cannot reach it either.
func (s *Snapshot) pathFrom(site string, m *model.Service, vip netip.Prefix) control.Path {
	service := m.Name
	path := control.Path{VIP: vip, Site: site, State: control.PathUnverified}
	for n := range s.liveNodes {
		if n.Site != site {
			continue
		}
		result, _ := n.Service(service).PathTo(vip)
		path.Nodes = append(path.Nodes, result.Nodes...)
		path.Port = max(path.Port, int(result.Port))
		if result.Unreachable {
			path.SoleObserver = result.SoleObserver && path.UnreachableFrom == nil
			path.UnreachableFrom = append(path.UnreachableFrom, n.Name)
		}
	}
	slices.Sort(path.Nodes)
	path.Nodes = slices.Compact(path.Nodes)
	path.ServiceVerified = s.isServiceVerified(service, &path, m.SpreadsFlows())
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
func (s *Snapshot) isServiceVerified(service string, path *control.Path, shared bool) bool {
	verified := false
	fromElsewhere := false
	sharesAll := shared && s.allAnnounce(service, path.Site)
	if s.mayReachSilentNode(service, path) {
		return false
	}
	for n := range s.liveNodes {
		state := n.Service(service)
		if mayFailClients(&state, slices.Contains(path.Nodes, n.Name)) {
			return false // every active node must be shown to work
		}
		result, known := state.PathTo(path.VIP)
		probesItself := !sharesAll && (slices.Equal(result.Nodes, []string{n.Name}) || (result.Service == "" && state.Announcing))
		works := result.Service == cluster.ServiceVerified
		switch {
		case n.Site != path.Site:
			if works && s.inSite(result.Nodes, path.Site) {
				fromElsewhere = true
			}
		case works:
			if !state.Announcing || s.hasOtherAnnouncer(service, n.Name) {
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
func (s *Snapshot) hasOtherAnnouncer(service, node string) bool {
	for n := range s.liveNodes {
		if n.Name != node && n.Service(service).Announcing {
			return true
		}
	}
	return false
}

// allAnnounce reports whether a site has several nodes and all of them announce the service. With no standby to probe
// them, each node is tested only by the service probes of the other announcing nodes.
func (s *Snapshot) allAnnounce(service, site string) bool {
	announcers := 0
	for n := range s.liveNodes {
		if n.Site != site {
			continue
		}
		if state := n.Service(service); !state.Announcing || state.Handover != cluster.HandoverNone {
			return false
		}
		announcers++
	}
	return announcers > 1
}

// mayReachSilentNode reports whether the service probes may be answered by a node that gossip does not reach,
// so that the health of its proxy is unknown.
func (s *Snapshot) mayReachSilentNode(service string, path *control.Path) bool {
	if s.View == nil {
		return false
	}
	silent := false   // a dead node's route may still be in the routers
	replaced := false // a live node of the site has exported a route of the best rank
	for i := range s.View.Nodes {
		n := &s.View.Nodes[i]
		state := n.Service(service)
		alive := n.Liveness == cluster.Alive
		if !alive && slices.Contains(path.Nodes, n.Name) {
			return true
		}
		if n.Liveness == cluster.Dead && state.IsExported() {
			silent = true
		}
		hasBestRoute := state.IsExported() && state.Rank == 0 && !state.Tentative
		if alive && n.Site == path.Site && hasBestRoute {
			replaced = true
		}
	}
	return silent && !replaced && len(path.Nodes) == 0
}

func (s *Snapshot) inSite(nodes []string, site string) bool {
	return slices.ContainsFunc(s.View.Nodes, func(n cluster.NodeView) bool { return n.Site == site && slices.Contains(nodes, n.Name) })
}

func (s *Snapshot) handovers(r *Service) []control.Handover {
	var handovers []control.Handover
	for n := range s.liveNodes {
		if state := n.Service(r.Model.Name); state.Handover != cluster.HandoverNone {
			handovers = append(handovers, control.Handover{
				Node: n.Name, State: string(state.Handover), Since: state.HandoverSince, Detail: state.HandoverDetail,
			})
		}
	}
	return handovers
}
