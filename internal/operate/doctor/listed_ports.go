package doctor

import "rhid/internal/sys/prose"

// checkListedPorts names the services that stay unverified because they list no port.
func (h *Host) checkListedPorts(r *report) {
	const mostNames = 5
	names := h.Model.Config.ServicesWithoutPorts()
	if names == nil {
		return
	}
	finding := r.warn("no-ports", "ss -ltunp # shows the ports to list in the service's ports or udp_ports",
		"no ports or udp_ports are listed for %s, so the state is at best unverified, and a blocked port causes no failover",
		prose.List(names, mostNames))
	finding.Advice = "List the ports that the clients use. A service that uses neither TCP nor UDP has none, so test it from a client."
}
