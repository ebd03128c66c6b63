package sim

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/prose"
)

// setup describes a network and a cluster.
type setup struct {
	Network

	Nodes         []string // in takeover order; the first letter is the site. By default a1, a2, b1 and b2
	Init          bool     // the configuration is what `rhid init` writes for the nodes, with the keys of Service
	Deployment    bool     // likewise, but for the reference deployment; see deploymentConfiguration
	Services      int      // s0 prefers site a, s1 site b, and so on in turn; 0 is one
	VIPs          int      // of each service; 0 is one
	Order         string   // replaces the takeover order of s0
	Cluster       string   // more keys of the configuration
	Service       string
	Kernel        string
	Site          string
	Group         string // makes all services one group
	Ports         int    // how many of the clients' ports the services list for service probes
	Family        family
	AreaPerSite   bool // each site has its own OSPF area, and the file says so
	TwoRouters    bool // each host has a session with both routers of its site, which forward as one
	BFD           bool
	StandbyProbes bool // also with Init, so that the other worlds show the failover rules alone
	Defaults      bool // The file leaves out all_down and standby_probes. Other worlds state them, to stay comparable with the scorecard.
	ExtraBGP      bool // with HostOSPF, the last service uses BGP, and routers reflect its route
	Timers        timers
}

// network returns the network with what follows from the configuration.
func (s setup) network() Network {
	network := s.Network
	network.OwnAreaFirst = s.AreaPerSite
	if s.Deployment {
		network.OwnAreaFirst = s.Policy == HostOSPF
		network.KeptLSAs = s.Policy == HostOSPF
		network.Gateway = s.Policy != HostOSPF
		network.ServersBehindRouters = true
	}
	return network
}

// family is the address family of a service's VIPs.
type family string

const (
	ipv4Only  family = ""
	ipv6Only  family = "ipv6" // the sessions use IPv6 too
	dualStack family = "dual" // the second VIP is an IPv6 address, and the sessions use IPv4
)

// vips returns the VIPs of the service with an index.
func (s setup) vips(service int) (vips []string) {
	count := max(1, s.VIPs)
	if s.Family == dualStack {
		count = 2
	}
	for i := range count {
		if s.Family == ipv6Only || (s.Family == dualStack && i == 1) {
			vips = append(vips, fmt.Sprintf("'fd00:255:%d::%d/128'", service, i+1))
		} else {
			vips = append(vips, fmt.Sprintf("10.255.%d.%d/32", service, i+1))
		}
	}
	return vips
}

func (s setup) nodes() []string {
	if s.Nodes == nil {
		return []string{"a1", "a2", "b1", "b2"}
	}
	return s.Nodes
}

func (s setup) sites() (names []string) {
	for _, node := range s.nodes() {
		names = append(names, node[:1])
	}
	return slices.Compact(names)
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
	asn := 65001
	if !s.SameAS {
		asn += int(site[0] - 'a')
	}
	routers := s.router(netip.AddrFrom4([4]byte{10, 1, site[0], 254}), asn)
	if s.TwoRouters {
		routers += ", " + s.router(netip.AddrFrom4([4]byte{10, 1, site[0], 253}), asn)
	}
	return routers
}

func (s setup) router(address netip.Addr, asn int) string {
	keys := fmt.Sprintf("address: %s, asn: %d", address, asn)
	if s.Family == ipv6Only {
		keys = fmt.Sprintf("address: '%s', asn: %d", inIPv6(address), asn)
	}
	if s.Family == dualStack {
		keys += ", next_hop6: '${hop}'" // required, although simulated routers know where a route comes from
	}
	if s.BFD {
		keys += ", bfd: {interval: 300ms}"
	}
	return "{" + keys + "}"
}

func (s setup) configuration() (string, error) {
	if s.Deployment {
		text, err := s.deploymentConfiguration()
		return s.Timers.apply(text), err
	}
	if s.Init {
		text, err := s.initConfiguration()
		return s.Timers.apply(text), err
	}
	return s.Timers.apply(s.plainConfiguration()), nil
}

// initConfiguration renames the one site to "a", and leaves out the password, whose file a node would read.
func (s setup) initConfiguration() (string, error) {
	answers := starter.Setup{
		Service: "s0", Vendor: "frr", Routers: []netip.Addr{netip.AddrFrom4([4]byte{10, 1, 'a', 254})}, RouterASN: 65001, ASN: 65010,
		VIPs: []netip.Prefix{netip.MustParsePrefix("10.255.0.1/32")}, Ports: []uint16{firstPort, secondPort},
	}
	for _, node := range s.nodes() {
		answers.Nodes = append(answers.Nodes, starter.Node{Name: node, Address: netip.AddrFrom4([4]byte{10, 7, node[0], node[1]})})
	}
	files, err := answers.Files()
	if err != nil {
		return "", err
	}
	keys := s.withAllDown(s.Service)
	if s.Policy == HostOSPF {
		keys = prose.Join(", ", "via: [kernel]", keys)
	}
	service := "  - name: s0\n"
	if keys != "" {
		service += "    <<: {" + keys + "}\n"
	}
	cluster := "cluster: {" + s.withStandbyProbes("key_file: "+starter.KeyFile) + "}"
	text := regexp.MustCompile(`(?m)^cluster: .*$`).ReplaceAllLiteralString(files[0].Content, cluster)
	return strings.NewReplacer(": main", ": a", "password_file:", "#", "  - name: s0\n", service).Replace(text), nil
}

// withAllDown adds `all_down: withdraw` to the keys of a service, unless they or Defaults choose otherwise.
func (s setup) withAllDown(keys string) string {
	if s.Defaults || strings.Contains(keys, "all_down:") {
		return keys
	}
	return prose.Join(", ", keys, "all_down: withdraw")
}

// withStandbyProbes adds the value of StandbyProbes to the keys of the cluster, unless they or Defaults choose otherwise.
func (s setup) withStandbyProbes(keys string) string {
	if s.Defaults || strings.Contains(keys, "standby_probes:") {
		return keys
	}
	return prose.Join(", ", keys, fmt.Sprint("standby_probes: ", s.StandbyProbes))
}

// plainConfiguration sets no timer. Damping is off only so that a run can come to rest in minutes.
func (s setup) plainConfiguration() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster: {insecure: true, %s}\nbgp: {asn: 65010, port: -1}\nconfirm_removals: false\nsites:\n",
		s.withStandbyProbes(s.Cluster))
	for _, site := range s.sites() {
		keys := cmp.Or(s.Site, "min_neighbours: 1")
		if s.AreaPerSite {
			keys += fmt.Sprintf(", ospf: {area: %d}", site[0])
		}
		fmt.Fprintf(&b, "  - {name: %s, routers: [%s], %s}\n", site, s.routersOf(site), keys)
	}
	if s.Kernel != "" {
		fmt.Fprintf(&b, "kernel: {%s}\n", s.Kernel)
	}
	b.WriteString("nodes:\n")
	nodes := s.nodes()
	for _, node := range nodes {
		vars := ""
		if s.Family == dualStack {
			vars = fmt.Sprintf(", vars: {hop: 'fd00::%s'}", node)
		}
		fmt.Fprintf(&b, "  - {name: %s, site: %s, address: 10.7.%d.%d%s}\n", node, node[:1], node[0], node[1], vars)
	}
	b.WriteString("services:\n")
	for i, service := range s.services() {
		first := 2 * i % len(nodes)
		backend := "bgp"
		order := strings.Join(slices.Concat(nodes[first:], nodes[:first]), ", ")
		if i == 0 {
			order = cmp.Or(s.Order, order)
		}
		if s.Policy == HostOSPF && (!s.ExtraBGP || i < s.Services-1) {
			backend = "kernel"
		}
		keys := s.withAllDown(cmp.Or(s.Service, "scope: cluster"))
		if s.SecondPortUDP {
			keys += fmt.Sprintf(", udp_ports: [%d]", secondPort)
		}
		if ports := s.clientPorts(); s.Ports > 0 {
			keys += ", ports: " + strings.ReplaceAll(fmt.Sprint(ports[:min(s.Ports, len(ports))]), " ", ", ")
		}
		if !strings.Contains(keys, "damping:") {
			keys += ", damping: {penalty: 0}"
		}
		fmt.Fprintf(&b, "  - {name: %s, vips: [%s], order: [%s], via: [%s], check: %s, %s}\n",
			service, strings.Join(s.vips(i), ", "), order, backend, fmt.Sprintf(checkFormat, i), keys)
	}
	if s.Group != "" {
		fmt.Fprintf(&b, "checks: {%s: {type: tcp, address: 'self:79'}}\n", groupCheck)
		fmt.Fprintf(&b, "groups: [{name: all, services: [%s], check: %s, %s}]\n", strings.Join(s.services(), ", "), groupCheck, s.Group)
	}
	return b.String()
}

// checkFormat is the health check of the service with an index.
const checkFormat = "{type: tcp, address: 'self:8%d'}"
