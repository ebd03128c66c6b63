package web

import "rhid/internal/monitoring/report"

// servers exports the state of each server at this node's HAProxy.
func (e exposition) servers(snap *report.Snapshot) {
	state := e.gauge("server_state", "A server behind this node's HAProxy: up, down, draining, maintenance or unchecked. Always 1.",
		"service", "backend", "server", "role", "state")
	isExported := map[[3]string]bool{}
	for _, s := range snap.ProxyServers() {
		role := "active"
		if s.Backup {
			role = "backup"
		}
		if key := [3]string{s.Service, s.Backend, s.Name}; !isExported[key] {
			isExported[key] = true
			state.set(1, s.Service, s.Backend, s.Name, role, string(s.State))
		}
	}
}
