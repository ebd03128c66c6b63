//go:build integration

package twodc

import "strings"

// servers ends all business servers, and has them back.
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

// wayToServers gives hosts their way to the servers back, or takes it.
func (d *dc) wayToServers(hosts []string, there bool) {
	d.t.Helper()
	do := "add"
	if there {
		do = "del"
	}
	for _, h := range hosts {
		d.Node(h).Must("ip", "route", do, "unreachable", "10.9.0.0/16")
	}
}
