package daemons

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// The timers of every world. They are shorter than the defaults, so that a world converges sooner, but keep the same order.
const (
	drainTime    = time.Second
	handover     = 4 * time.Second
	settle       = 3 * time.Second
	failback     = 8 * time.Second
	stopTimeout  = 20 * time.Second
	witnessHold  = 6 * time.Second
	detection    = 3 * time.Second  // bounds the detection of a failure and the reaction to it
	rest         = 30 * time.Second // the longest wait for convergence
	calm         = 12 * time.Second // longer than any of these timers or a timed override
	gossipToDead = 35 * time.Second // how long nodes keep gossiping to a peer that they consider dead
	routersCount = 2
)

// Shape describes a simulated cluster.
type Shape struct {
	Nodes, Sites, Services int
	Announcers             int // 0 is all
	PerSite                bool
	Apart                  bool   // each service has two VIPs with fate: per-vip
	Failback               string // auto, manual, never
	Keep                   bool   // all_down: keep
	Brake                  int    // max_withdrawals
	Quorum                 bool
	Capacity               int
	Far                    bool          // detection: lan, which notices a dead node later than fast
	Blind                  bool          // routers do not reflect routes
	Probes                 bool          // hosts send path probes
	Damped                 bool          // with the default damping
	Uplink                 string        // keys of the link; effect: standby by default
	Depends                string        // the checks' dependency; auto by default
	Busy                   bool          // adds the overload check "load"
	Group                  string        // keys of a group of all services; empty for no group
	DrainTime              time.Duration // 0 is drainTime
	Ramp                   time.Duration // failback.ramp
	Delay                  time.Duration // of gossip, one way
	Loss                   float64       // of gossip packets
	KeepConnections        bool
	DNS                    bool // see dnsText
	TwoDC                  bool // the takeover orders and fail-back delay of the two-dc lab; default timers and VIP binding

	edit *strings.Replacer // changes the text of the configuration, if set
}

// randomShape returns a cluster of 2 to 6 nodes.
func randomShape(r *rand.Rand) Shape {
	s := Shape{
		Nodes: 2 + r.IntN(3), Services: 1 + r.IntN(2), Sites: 1 + r.IntN(2),
		Announcers: []int{1, 1, 1, 2, 0}[r.IntN(5)], PerSite: r.IntN(4) == 0,
		Failback: []string{"auto", "auto", "manual", "never"}[r.IntN(4)],
		Keep:     r.IntN(4) == 0, Quorum: r.IntN(8) == 0, Blind: r.IntN(3) == 0, Damped: r.IntN(8) == 0,
	}
	if r.IntN(6) == 0 {
		s.Nodes = 5 + r.IntN(2)
	}
	s.Apart = r.IntN(6) == 0
	if r.IntN(8) == 0 {
		s.Brake = 1
	}
	if r.IntN(6) == 0 {
		s.Capacity = 1
	}
	if r.IntN(3) == 0 {
		s.Delay, s.Loss = time.Duration(r.IntN(50))*time.Millisecond, float64(r.IntN(10))/100
	}
	s.Far = r.IntN(2) == 0
	s.Probes = r.IntN(4) > 0
	return s
}

func (s Shape) String() string {
	return fmt.Sprintf("%d nodes, %d sites, %d services, announcers %d, per site %v, apart %v, failback %s, keep %v, "+
		"brake %d, quorum %v, capacity %d, far %v, blind %v, damped %v, delay %s, loss %g, probes %v",
		s.Nodes, s.Sites, s.Services, s.Announcers, s.PerSite, s.Apart, s.Failback, s.Keep, s.Brake, s.Quorum,
		s.Capacity, s.Far, s.Blind, s.Damped, s.Delay, s.Loss, s.Probes)
}

func nodeName(i int) string    { return fmt.Sprintf("n%d", i) }
func serviceName(i int) string { return fmt.Sprintf("s%d", i) }
func routerAddr(i int) string  { return fmt.Sprintf("10.0.0.%d", 250+i) }

// checkName names a service's ith check. It starts with the service's name.
func checkName(service string, i int) string { return fmt.Sprintf("%s-c%d", service, i) }

func nodeAddr(name string) netip.Addr {
	var i int
	fmt.Sscanf(name, "n%d", &i) //nolint:errcheck // the names are of this package
	return netip.AddrFrom4([4]byte{10, 0, 1, byte(i + 1)})
}

// units returns the subjects of elections: the services or, with Apart, their parts.
func (s Shape) units() []string {
	var out []string
	for i := range s.Services {
		for vip := range s.vips() {
			out = append(out, s.unit(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 255, byte(vip), byte(i + 1)}), 32)))
		}
	}
	return out
}

func (s Shape) vips() int {
	if s.Apart {
		return 2
	}
	return 1
}

// unit returns rhid's name for the service or part that has a VIP.
func (s Shape) unit(vip netip.Prefix) string {
	name := serviceName(int(vip.Addr().As4()[3]) - 1)
	if s.Apart {
		name += "-" + vip.Addr().String()
	}
	return name
}

// vipOf is the VIP of a unit.
func vipOf(unit string) netip.Prefix {
	service, vip, apart := strings.Cut(unit, "-")
	if apart {
		return netip.PrefixFrom(netip.MustParseAddr(vip), 32)
	}
	var i int
	fmt.Sscanf(service, "s%d", &i) //nolint:errcheck // the names are of this package
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 255, 0, byte(i + 1)}), 32)
}

// serviceOf is the service of a unit.
func serviceOf(unit string) string {
	service, _, _ := strings.Cut(unit, "-")
	return service
}

func (s Shape) site(node string) string {
	var i int
	fmt.Sscanf(node, "n%d", &i) //nolint:errcheck // the names are of this package
	return string(rune('A' + i*s.Sites/s.Nodes))
}

// order returns a service's takeover order, rotated so that each service prefers another node.
func (s Shape) order(service int) []string {
	out := make([]string, s.Nodes)
	for i := range out {
		out[i] = nodeName((i + service) % s.Nodes)
		if s.TwoDC { // both nodes of one site, then both of the other
			out[i] = nodeName(i ^ service)
		}
	}
	return out
}

// file is one version of the configuration; nodes may have different ones for a
// while.
type file struct {
	shape  Shape
	orders map[string][]string // of services; one that is missing is not configured
	checks map[string]int      // how many checks a service has
}

func newFile(s Shape) *file {
	f := &file{shape: s, orders: map[string][]string{}, checks: map[string]int{}}
	for i := range s.Services {
		f.orders[serviceName(i)], f.checks[serviceName(i)] = s.order(i), 1
	}
	return f
}

func (f *file) clone() *file {
	out := newFile(f.shape)
	clear(out.orders)
	for name, o := range f.orders {
		out.orders[name], out.checks[name] = slices.Clone(o), f.checks[name]
	}
	return out
}

// text is the configuration, without the paths of a node.
func (f *file) text() string {
	s := f.shape
	var b strings.Builder
	partition := "announce"
	allDown := "withdraw"
	scope := "cluster"
	detection := "fast"
	if s.Far {
		detection = "lan"
	}
	if s.Quorum {
		partition = "quorum"
	}
	if s.Keep {
		allDown = "keep"
	}
	if s.PerSite {
		scope = "site"
	}
	timers := ""
	delay := twoDCFailback
	if !s.TwoDC {
		timers = fmt.Sprintf("settle_timeout: %s, handover_timeout: %s, witness_hold: %s, ", settle, handover, witnessHold)
		delay = failback
		fmt.Fprintf(&b, "vip: {bind: never}\nstop: {drain_time: %s, timeout: %s}\n", cmp.Or(s.DrainTime, drainTime), stopTimeout)
	}
	b.WriteString("confirm_removals: false\n")
	fmt.Fprintf(&b, "cluster: {name: sim, detection: %s, %smax_withdrawals: %d, partition: %s, insecure: true, standby_probes: false}\n",
		detection, timers, s.Brake, partition)
	b.WriteString("bgp: {asn: 65010, port: -1}\nsites:\n")
	for i := range s.Sites {
		fmt.Fprintf(&b, "  - {name: %c, routers: [", 'A'+i)
		for r := range routersCount {
			fmt.Fprintf(&b, "{name: r%d, address: %s, asn: 65000},", r, routerAddr(r))
		}
		fmt.Fprintf(&b, "], links: [{name: uplink, check: {type: icmp}, addresses: [10.9.0.9], %s}]}\n", cmp.Or(s.Uplink, "effect: standby"))
	}
	b.WriteString("nodes:\n")
	for i := range s.Nodes {
		n := nodeName(i)
		fmt.Fprintf(&b, "  - {name: %s, site: %s, address: %s, capacity: %d}\n", n, s.site(n), nodeAddr(n), s.Capacity)
	}
	if s.Busy {
		b.WriteString("overload: load\n")
	}
	b.WriteString("checks:\n")
	if s.Busy {
		b.WriteString("  load: {type: tcp, address: \"10.9.0.1:81\"}\n")
	}
	for _, name := range slices.Sorted(maps.Keys(f.orders)) {
		for c := range f.checks[name] {
			address := ", address: \"10.9.0.1:80\""
			if s.Apart {
				address = ""
			}
			fmt.Fprintf(&b, "  %s: {type: tcp%s, dependency: %s}\n", checkName(name, c), address, cmp.Or(s.Depends, "auto"))
		}
	}
	if s.Group != "" {
		b.WriteString("  " + groupCheck + ": {type: tcp, address: \"10.9.0.1:82\"}\n" + f.groupText())
	}
	b.WriteString("services:\n")
	for i := range s.Services {
		name := serviceName(i)
		if f.orders[name] == nil {
			continue
		}
		var all []string
		for c := range f.checks[name] {
			all = append(all, checkName(name, c))
		}
		vips := vipOf(name).String()
		servers := ""
		if s.Apart {
			vips = fmt.Sprintf("10.255.0.%d/32, 10.255.1.%d/32", i+1, i+1)
			servers = ", fate: per-vip, servers: {addresses: [\"vip:80\"]}"
		}
		servers += s.connectionKeys()
		penalty := 0
		if s.Damped {
			penalty = 1000
		}
		fmt.Fprintf(&b, "  - {name: %s, vips: [%s], order: [%s], announcers: %s, scope: %s, failback: {mode: %s, delay: %s, ramp: %s}, "+
			"all_down: %s, damping: {penalty: %d}, check: {all: [%s]}%s}\n",
			name, vips, strings.Join(f.orders[name], ", "), cmp.Or(strings.Trim(fmt.Sprint(s.Announcers), "0"), "all"), scope,
			s.Failback, delay, s.Ramp, allDown, penalty, strings.Join(all, ", "), servers)
	}
	text := b.String() + f.dnsText()
	if s.edit != nil {
		return s.edit.Replace(text)
	}
	return text
}
