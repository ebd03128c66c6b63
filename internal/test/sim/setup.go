package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// policy is how the routers carry and select VIP routes.
type policy string

const (
	plainBGP       policy = "eBGP"
	slowWAN        policy = "eBGP, 30 s advertisement interval towards the WAN"
	slowReflection policy = "eBGP, 30 s advertisement interval towards the hosts"
	preferSiteA    policy = "eBGP, local preference for site a"
	redistribution policy = "BGP into OSPF"
	hostOSPF       policy = "OSPF on the hosts"
)

var policies = []policy{plainBGP, slowWAN, slowReflection, preferSiteA, redistribution, hostOSPF}

// firewall is where path probes are dropped.
type firewall string

const (
	noFirewall   firewall = ""
	atHosts      firewall = "hosts"
	atB1         firewall = "b1"
	atRouters    firewall = "routers"
	betweenSites firewall = "WAN"
	b1IsOlder    firewall = "b1 runs a release without probes"
)

var firewalls = []firewall{atHosts, atB1, atRouters, betweenSites, b1IsOlder}

// setup describes a network and the cluster in it. Each site has two nodes.
type setup struct {
	Policy       policy
	ThirdSite    bool
	TwoServices  bool // s0 prefers site a, and s1 site b
	TwoVIPs      bool
	Reflect      bool // routers advertise their best path to the hosts
	BMP          bool // routers report a filtered route to its host
	InBandGossip bool
	GossipLag    time.Duration // on top of the measured delay
	Firewall     firewall
	Loss         float64 // of probes and of answers
	Cluster      string  // more keys of the configuration
	Service      string
}

func randomSetup(r *rand.Rand) setup {
	s := setup{
		Policy: oneOf(r, policies...), ThirdSite: r.IntN(8) == 0, TwoServices: r.IntN(2) == 0, TwoVIPs: r.IntN(5) == 0,
		Reflect: r.IntN(3) > 0, BMP: r.IntN(4) == 0, InBandGossip: r.IntN(3) == 0, Loss: oneOf(r, 0, 0, 0, 0.05),
		Cluster: oneOf(r, "", "", "", "max_withdrawals: 1"),
		Service: oneOf(r, "", "", "", "all_down: keep", "all_down: keep", "failback: {mode: never}", "scope: site", "announcers: 2"),
	}
	if r.IntN(8) == 0 && s.Policy != slowWAN && s.Policy != slowReflection && s.Policy != preferSiteA { // these need probes
		s.Firewall, s.Service = oneOf(r, firewalls...), ""
	}
	return s
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func count(two bool) int {
	if two {
		return 2
	}
	return 1
}

func (s setup) sites() []string { return []string{"a", "b", "c"}[:1+count(s.ThirdSite)] }

func (s setup) nodes() (names []string) {
	for _, site := range s.sites() {
		names = append(names, site+"1", site+"2")
	}
	return names
}

func (s setup) services() []string { return []string{"s0", "s1"}[:count(s.TwoServices)] }

func (s setup) vips(service string) (vips []netip.Prefix) {
	for i := range count(s.TwoVIPs) {
		vips = append(vips, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 255, service[1] - '0', byte(i + 1)}), 32))
	}
	return vips
}

func nodeAddress(node string) netip.Addr   { return netip.AddrFrom4([4]byte{10, 7, node[0], node[1]}) }
func uplinkAddress(node string) netip.Addr { return netip.AddrFrom4([4]byte{10, 1, node[0], node[1]}) }
func routerAddress(site string) netip.Addr { return netip.AddrFrom4([4]byte{10, 1, site[0], 254}) }

// configuration sets no timer. Damping is off only so that a run can come to rest in minutes.
func (s setup) configuration() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster: {insecure: true, %s}\nbgp: {asn: 65010}\nsites:\n", cmp.Or(s.Cluster, "name: rhid"))
	for _, site := range s.sites() {
		fmt.Fprintf(&b, "  - {name: %s, routers: [{address: %s, asn: 65001}]}\n", site, routerAddress(site))
	}
	b.WriteString("nodes:\n")
	for _, node := range s.nodes() {
		fmt.Fprintf(&b, "  - {name: %s, site: %s, address: %s}\n", node, node[:1], nodeAddress(node))
	}
	b.WriteString("services:\n")
	for i, service := range s.services() {
		order := slices.Concat(s.nodes()[2*i:], s.nodes()[:2*i])
		fmt.Fprintf(&b, "  - {name: %s, vips: %s, order: [%s], via: [%s], damping: {penalty: 0}, check: {type: tcp, address: 'self:8%d'}, %s}\n",
			service, strings.ReplaceAll(fmt.Sprint(s.vips(service)), " ", ", "), strings.Join(order, ", "), s.backend(), i,
			cmp.Or(s.Service, "scope: cluster"))
	}
	return b.String()
}

func (s setup) backend() string {
	if s.Policy == hostOSPF {
		return "kernel"
	}
	return "bgp"
}
