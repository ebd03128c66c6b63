package web

import (
	"fmt"

	"rhid/internal/monitoring/report"
)

// defaultGossipPort is the default of cluster.port.
const defaultGossipPort = 7946

// clusterInfo exports the labels by which the alert rules tell clusters apart. The cluster's name is not enough, because
// most clusters keep the default, so the ID also has the first node's address. With last_node the rules recognise a cluster
// whose first node was removed. A single node leaves both empty, and the rules name it after its Prometheus target.
func (e exposition) clusterInfo(s *report.Snapshot) {
	info := e.gauge("cluster_info", "Identifies the cluster; the labels are empty for a single node. Always 1.", "cluster_id", "last_node")
	nodes := len(s.Model.Config.Nodes)
	if nodes < 2 {
		info.set(1, "", "")
		return
	}
	info.set(1, gossipID(s, 0), gossipID(s, nodes-1))
}

// gossipID names the node at an index of the configuration, as in rhid@10.1.0.11.
func gossipID(s *report.Snapshot, index int) string {
	cfg := s.Model.Config
	id := fmt.Sprintf("%s@%s", cfg.Cluster.Name, cfg.Nodes[index].Address)
	if cfg.Cluster.Port != defaultGossipPort {
		id += fmt.Sprintf("#%d", cfg.Cluster.Port)
	}
	return id
}
