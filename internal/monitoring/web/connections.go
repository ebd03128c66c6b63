package web

import (
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// connections exports only this node's counts, so that a sum over the cluster is the total.
func (e exposition) connections(snap *report.Snapshot, st *control.Status) {
	open := e.gauge("service_connections", "TCP connections of this host to a service that keeps its connections.", "service")
	retained := e.gauge("service_connections_retained", "Those that it keeps after withdrawing the service.", "service")
	for i := range snap.Services {
		r := &snap.Services[i]
		if r.Remote || !r.Model.KeepsConnections() {
			continue
		}
		var own control.Connections
		for _, c := range st.Services[i].Connections {
			if c.Node == st.Node {
				own = c
			}
		}
		open.set(float64(own.Count), r.Model.Name)
		retained.set(float64(own.Count)*boolValue(own.Retained), r.Model.Name)
	}
}
