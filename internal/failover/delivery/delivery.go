// Package delivery determines whether the clients of a service are served, for each port and site, from what the nodes gossip about their
// probes and clients. The state of a service and the result of a drill both come from this package, so that they cannot disagree. The
// functions are pure, and no failover rule reads their results.
package delivery

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
)

// Witness is a live node, with what it reports about a service.
type Witness struct {
	Name, Site string
	State      cluster.ServiceState
}

// Reports is what the nodes of a cluster say about one service.
type Reports struct {
	// Live has the nodes that are up. Other nodes are left out, because their last state is out of date.
	Live []Witness

	service *model.Service
	nodes   []cluster.NodeView // all nodes; nil for a single node
}

// Gather collects the reports on a service from the nodes of a cluster.
func Gather(service *model.Service, nodes []cluster.NodeView) Reports {
	r := Reports{Live: make([]Witness, 0, len(nodes)), service: service, nodes: nodes}
	for i := range nodes {
		if n := &nodes[i]; n.Liveness == cluster.Alive {
			r.Live = append(r.Live, Witness{Name: n.Name, Site: n.Site, State: n.Service(service.Name)})
		}
	}
	return r
}

// OfSingleNode is like [Gather], for a node that is in no cluster.
func OfSingleNode(service *model.Service, own *Witness) Reports {
	return Reports{Live: []Witness{*own}, service: service}
}

// OfView is like [Gather], for the engine's view of a service.
func OfView(s *view.Service) Reports {
	own := Witness{Name: s.Node.Self(), Site: s.Node.Model.Self.Site, State: s.Reported(s.Node.Self())}
	if !s.Node.Clustered() {
		return OfSingleNode(s.Model, &own)
	}
	reports := Gather(s.Model, s.Node.Cluster.Nodes)
	for i := range reports.Live {
		if reports.Live[i].Name == own.Name { // The cluster's copy of this node's state is one step behind.
			reports.Live[i] = own
		}
	}
	return reports
}

func (r Reports) liveNodes(yield func(*Witness) bool) {
	for i := range r.Live {
		if !yield(&r.Live[i]) {
			return
		}
	}
}

// sites returns the sites that have nodes, in the order of their first node.
func (r Reports) sites() (sites []string) {
	if r.nodes == nil && len(r.Live) == 1 {
		return []string{r.Live[0].Site}
	}
	for i := range r.nodes {
		if site := r.nodes[i].Site; !slices.Contains(sites, site) {
			sites = append(sites, site)
		}
	}
	return sites
}
