package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// setup describes a network and a cluster with the default timers. Sites a, b and c have two nodes each: a1, a2, b1 and so on.
type setup struct {
	Network

	ThirdSite bool
	Services  int    // s0 prefers site a, s1 site b, and so on in turn; 0 is one
	VIPs      int    // of each service; 0 is one
	Order     string // replaces the takeover order of s0
	Cluster   string // more keys of the configuration
	Service   string
	Site      string
	Group     string // makes all services one group
	Ports     bool   // the services have a port for service probes
	ExtraBGP  bool   // with HostOSPF, the last service uses BGP, and routers reflect its route
}

func (s setup) sites() []string {
	if s.ThirdSite {
		return []string{"a", "b", "c"}
	}
	return []string{"a", "b"}
}

func (s setup) nodes() (names []string) {
	for _, site := range s.sites() {
		names = append(names, site+"1", site+"2")
	}
	return names
}

func (s setup) services() (names []string) {
	for i := range max(1, s.Services) {
		names = append(names, fmt.Sprint("s", i))
	}
	return names
}

func (s setup) routersOf(site string) string {
	if s.Policy == RouterPair {
		return "{address: 10.1.0.253, asn: 65001}, {address: 10.1.0.254, asn: 65001}"
	}
	return fmt.Sprintf("{address: 10.1.%d.254, asn: 65001}", site[0])
}

// configuration sets no timer. Damping is off only so that a run can come to rest in minutes.
func (s setup) configuration() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster: {insecure: true, %s}\nbgp: {asn: 65010, port: -1}\nsites:\n", cmp.Or(s.Cluster, "name: rhid"))
	for _, site := range s.sites() {
		fmt.Fprintf(&b, "  - {name: %s, routers: [%s], %s}\n", site, s.routersOf(site), cmp.Or(s.Site, "min_neighbours: 1"))
	}
	b.WriteString("nodes:\n")
	nodes := s.nodes()
	for _, node := range nodes {
		fmt.Fprintf(&b, "  - {name: %s, site: %s, address: 10.7.%d.%d}\n", node, node[:1], node[0], node[1])
	}
	b.WriteString("services:\n")
	for i, service := range s.services() {
		var vips []string
		for j := range max(1, s.VIPs) {
			vips = append(vips, fmt.Sprintf("10.255.%d.%d/32", i, j+1))
		}
		first, backend := 2*i%len(nodes), "bgp"
		order := strings.Join(slices.Concat(nodes[first:], nodes[:first]), ", ")
		if i == 0 {
			order = cmp.Or(s.Order, order)
		}
		if s.Policy == HostOSPF && (!s.ExtraBGP || i < s.Services-1) {
			backend = "kernel"
		}
		keys := cmp.Or(s.Service, "scope: cluster")
		if s.Ports {
			keys += ", ports: [443]"
		}
		fmt.Fprintf(&b, "  - {name: %s, vips: [%s], order: [%s], via: [%s], damping: {penalty: 0}, check: %s, %s}\n",
			service, strings.Join(vips, ", "), order, backend, fmt.Sprintf(checkFormat, i), keys)
	}
	if s.Group != "" {
		fmt.Fprintf(&b, "groups: [{name: all, services: [%s], %s}]\n", strings.Join(s.services(), ", "), s.Group)
	}
	return b.String()
}

// checkFormat is the health check of the service with an index.
const checkFormat = "{type: tcp, address: 'self:8%d'}"
