package report

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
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

func (s *Snapshot) paths(r *Service) control.Paths {
	sites := s.sites()
	paths := make(control.Paths, 0, len(sites)*len(r.Model.Conf.VIPs))
	for _, vip := range r.Model.Conf.VIPs {
		for _, site := range sites {
			paths = append(paths, s.pathFrom(site, r.Model.Name, vip))
		}
	}
	return paths
}

// pathFrom merges the probe results of a site's nodes. One node that cannot reach
// the VIP decides, because the clients behind its router cannot either.
func (s *Snapshot) pathFrom(site, service string, vip netip.Prefix) control.Path {
	path := control.Path{VIP: vip, Site: site, State: control.PathUnverified}
	for n := range s.liveNodes {
		if n.Site != site {
			continue
		}
		result, _ := n.Says(service).PathTo(vip)
		path.Nodes = append(path.Nodes, result.Nodes...)
		if result.Unreachable {
			path.UnreachableFrom = append(path.UnreachableFrom, n.Name)
		}
	}
	slices.Sort(path.Nodes)
	path.Nodes = slices.Compact(path.Nodes)
	switch {
	case len(path.UnreachableFrom) > 0:
		path.State = control.PathUnreachable
	case len(path.Nodes) > 0:
		path.State = control.PathReached
	}
	return path
}

func (s *Snapshot) handovers(r *Service) []control.Handover {
	var handovers []control.Handover
	for n := range s.liveNodes {
		if state := n.Says(r.Model.Name); state.Handover != cluster.HandoverNone {
			handovers = append(handovers, control.Handover{
				Node: n.Name, State: string(state.Handover), Since: state.HandoverSince, Detail: state.HandoverDetail,
			})
		}
	}
	return handovers
}
