//go:build integration

package twodc

import "strings"

// servers stops or restarts all backend servers.
func (d *dc) servers(up bool) {
	d.t.Helper()
	for _, name := range []string{"srv-a", "srv-b"} {
		n := d.Node(name)
		if !up {
			n.KillAll("haproxy")
			continue
		}
		for _, line := range d.Topology.Topology.Nodes[name].Exec {
			if strings.Contains(line, "haproxy") {
				n.Must("sh", "-c", line)
			}
		}
	}
}

// routeToServers restores or blocks the hosts' route to the servers.
func (d *dc) routeToServers(hosts []string, there bool) {
	d.t.Helper()
	do := "add"
	if there {
		do = "del"
	}
	for _, h := range hosts {
		d.Node(h).Must("ip", "route", do, "unreachable", "10.9.0.0/16")
	}
}
