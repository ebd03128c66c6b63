package daemon

import "rhid/internal/observe/clientwatch"

// excusedClients leaves out the connection attempts that a reload of the host's firewall has dropped. Those clients
// repeat their SYN and connect a moment later, whereas a move would reset all the others.
type excusedClients struct {
	Clients

	firewallReloading func() bool
}

// Collect implements Clients.
func (c excusedClients) Collect() clientwatch.Reports {
	reports := c.Clients.Collect()
	for _, report := range reports {
		for port, counts := range report.Ports {
			if counts.Failed > 0 && c.firewallReloading() {
				counts.Failed = 0
				counts.Repeated = 0
				counts.Misaddressed = 0
				counts.Silent = 0
				counts.Ignored = counts.Ignored && counts.Stalled > 0
				report.Ports[port] = counts
			}
		}
	}
	return reports
}
