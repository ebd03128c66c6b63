package config

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// kernelMetrics is the number of usable kernel metrics. The top byte stays zero, because FRR reads it as the
// administrative distance.
const kernelMetrics = 1 << 24

// The metrics of the routes that routing daemons put into the kernel: zebra's
// is fixed, BIRD's the default of its kernel protocol.
const (
	frrMetric  = 20
	birdMetric = 32
)

func (v *validator) services() {
	names := map[string]strict.Path{}
	for i := range v.cfg.Services {
		s := &v.cfg.Services[i]
		p := strict.Path{"services", i}
		v.name(p.With("name"), s.Name)
		v.description(p, s.Description)
		unique(v, names, p.With("name"), s.Name, "there is a service %q already", s.Name)
		v.serviceVIPs(p, s)
		v.ports(p.With("ports"), s.Ports)
		v.ports(p.With("udp_ports"), s.UDPPorts)
		v.refuse(len(s.UDPPorts) > 0 && s.DNSOnly(), p.With("udp_ports"),
			"is for watching the clients of VIPs, and the service has none; remove it, or add vips")
		v.parts(p, s, names)
		v.order(p, s)
		d := s.Damping
		v.refuse(d.Penalty > 0 && d.Reuse >= d.Suppress, p.With("damping", "reuse"), "%d must be below suppress, %d", d.Reuse, d.Suppress)
		v.announcers(p, s)
		v.serviceCheck(p, s)
		v.preference(p.With("preference"), s)
		if !s.DNSOnly() {
			v.via(p, s)
		}
		v.metric(p, s)
		v.communityList(p.With("communities"), s.Communities)
		v.bandwidths(p.With("link_bandwidth"), s)
		v.ramp(p.With("failback", "ramp"), s)
	}
	n := len(v.cfg.Parts())
	v.refuse(n > MaxServices && len(v.cfg.Nodes) > 1, strict.Path{"services"},
		"there are %d, counting each part of a per-VIP or per-family service; the gossip limit is %d", n, MaxServices)
}

// MaxPorts is how many ports of each protocol a service may list. It bounds the service probes of a VIP, and the filter of its clients.
const MaxPorts = 64

func (v *validator) ports(at strict.Path, ports []int) {
	v.refuse(len(ports) > MaxPorts, at,
		"has %d ports, and the limit is %d; list one port of each range that a single listener serves, or give some ports a VIP of their own",
		len(ports), MaxPorts)
	seen := map[int]strict.Path{}
	for i, port := range ports {
		unique(v, seen, at.With(i), port, "port %d is listed twice", port)
	}
}

func (v *validator) order(p strict.Path, s *Service) {
	at := p.With("order")
	if len(v.cfg.Nodes) == 0 { // reported already
		return
	}
	if len(s.Order) == 0 {
		v.fail(at, "must not be empty")
		return
	}
	if s.Main != "" { // must agree with the order, if there is one
		v.known(p.With("main"), "node", s.Main, v.nodeNames)
		v.refuse(s.Order[0] != s.Main, p.With("main"), "is %s, but the order begins with %s; leave one of them out", s.Main, s.Order[0])
	}
	seen := map[string]strict.Path{}
	for i, name := range s.Order {
		v.known(at.With(i), "node", name, v.nodeNames)
		unique(v, seen, at.With(i), name, "node %q is in the order twice", name)
	}
}

func (v *validator) announcers(p strict.Path, s *Service) {
	at := p.With("announcers")
	n, err := strconv.Atoi(s.Announcers)
	v.refuse(s.Announcers != announcersAll && (err != nil || n < 1), at, "%q is neither a number from 1 nor all", s.Announcers)
	v.refuse(s.Exclusive && (s.Announcers == announcersAll || n > 1), at, "must be 1 with exclusive, since only one node can serve")
	v.refuse(len(s.Order) > 0 && n > len(s.Order), at, "%d is more than the %d of the order", n, len(s.Order))
}

// metric validates the metrics of all ranks. There is one more rank than nodes, because a draining node
// ranks after all others.
func (v *validator) metric(p strict.Path, s *Service) {
	worst := uint64(s.Metric.Base) + uint64(s.Metric.Step)*uint64(max(1, len(s.Order)))
	at := p.With("metric")
	kernel := s.HasVia(ViaKernel)
	v.refuse(kernel && worst >= kernelMetrics,
		at, "the worst rank would have metric %d; a kernel metric must be below %d, or FRR reads part of it as the administrative distance",
		worst, kernelMetrics)
	v.refuse(kernel && s.Metric.Base == 0, at.With("base"), "must be at least 1 for the kernel, which treats 0 as 1024 in IPv6")
	inVRF := func(n Node) bool { return VRFDevice(n.VRF, v.cfg.VRF) != "" }
	v.refuse(kernel && s.Metric.Base == 1 && slices.ContainsFunc(v.cfg.Nodes, inVRF), at.With("base"),
		"must be at least 2 in a VRF, where the VIP's local route has metric 1")
	v.refuse(worst > math.MaxUint32, at, "the worst rank would have metric %d, more than a MED can hold", worst)
	if kernel && v.cfg.Kernel.Table == tableMain {
		v.metricOfDaemon(at, s)
	}
}

// metricOfDaemon refuses a metric that a routing daemon uses for its own routes: the kernel has one route per
// prefix, metric and table, and rhid never replaces a foreign route.
func (v *validator) metricOfDaemon(p strict.Path, s *Service) {
	for rank := range max(1, len(s.Order)) + 1 {
		metric := s.Metric.Base + s.Metric.Step*uint32(rank)
		owner, taken := map[uint32]string{frrMetric: "FRR", birdMetric: "BIRD"}[metric]
		v.refuse(taken, p, "rank %d would have metric %d, which %s gives to its own routes: while it has one to another node, "+
			"the kernel accepts none of rhid's", rank, metric, owner)
	}
}

func needsTarget(c *Check) bool {
	k := c.NeedsTarget()
	return k == checks.TargetHost || k == checks.TargetPort
}

// lacksTarget reports whether a check needs a target and has no address. It is false for a missing or unreadable
// check, which is reported already.
func lacksTarget(c *Check) bool {
	return c != nil && c.Options != nil && c.Address == "" && needsTarget(c)
}

func (v *validator) via(p strict.Path, s *Service) {
	at := p.With("via")
	v.refuse(len(s.Via) == 0, at, "must not be empty")
	refuseDuplicates(v, at, s.Via)
	frr := slices.Contains(v.cfg.Kernel.Readback.From, "frr")
	v.refuse(frr && s.HidesRouteFromFRR(), at,
		"kernel with vip.mode address: FRR, in kernel.readback.from, prefers the connected route of the address and exports nothing; use anyip")
	if !s.HasVia(ViaBGP) || v.viaBGP(p, s) {
		v.attributes(p, s)
	}
}

// viaBGP verifies that each node of the order can announce each VIP to a router.
func (v *validator) viaBGP(p strict.Path, s *Service) bool {
	var noASN, noRouter []string
	for _, name := range s.Order {
		n, known := v.cfg.Node(name)
		if !known { // reported already
			continue
		}
		switch {
		case n.ASN == 0:
			noASN = append(noASN, name)
		case len(v.cfg.RoutersOf(name)) == 0 && (n.Site == "" || slices.Contains(v.siteNames, n.Site)):
			noRouter = append(noRouter, name)
		}
	}
	if noASN != nil && v.doc.Failed(strict.Path{"bgp", "asn"}) { // reported already
		return false
	}
	switch {
	case noASN != nil:
		v.fail(p.With("via"), "bgp needs an AS number: set bgp.asn, or asn of %s", strings.Join(noASN, ", "))
	case noRouter != nil:
		v.fail(p.With("via"), "bgp needs a router, and these nodes and their sites have none: %s", strings.Join(noRouter, ", "))
	default:
		return v.families(p, s)
	}
	return false
}

// families requires, for every VIP, a router with its address family and a next hop.
func (v *validator) families(p strict.Path, s *Service) bool {
	ok := true
	for _, name := range s.Order {
		i := slices.Index(v.nodeNames, name)
		if i < 0 {
			continue
		}
		routers := v.placedRouters(strict.Path{"nodes", i}, &v.cfg.Nodes[i])
		for j := range s.VIPs {
			at := p.With("vips", j)
			if !v.doc.Failed(at) && !v.vipReaches(at, s, j, name, routers) {
				ok = false
			}
		}
	}
	return ok
}

func (v *validator) vipReaches(p strict.Path, s *Service, index int, node string, routers []placedRouter) bool {
	vip := s.VIPs[index]
	family := familyIPv4
	if vip.Addr().Is6() {
		family = familyIPv6
	}
	reached := len(routers) == 0 // reported already
	for _, r := range routers {
		if v.doc.Failed(r.path.With("families")) {
			reached = true
		}
		if !slices.Contains(r.Families, family) || !r.Tells(s.Name) {
			continue
		}
		reached = true
		v.refuse(family == familyIPv6 && r.Address.Is4() && !r.NextHop6.IsValid(),
			r.path.With("next_hop6"), "is required: the session is IPv4 and service %q has the IPv6 VIP %s; or leave ipv6 out of families",
			s.Name, vip.Addr())
	}
	v.refuse(!reached, p, "no router of node %q takes %s of this service", node, family)
	return reached
}

// attributes refuses BGP attributes that no neighbour would ever see.
func (v *validator) attributes(p strict.Path, s *Service) {
	bgp := s.HasVia(ViaBGP)
	pref, prepend := p.With("local_preference"), p.With("prepend")
	v.refuse(!bgp && v.doc.Has(pref), pref, "is for bgp, which is not in via")
	v.refuse(s.LocalPref > 0 && !v.cfg.anyRouter(s, true), pref, "is for iBGP, and no router of the order's nodes is in the node's own AS")
	v.refuse(!bgp && *s.Prepend > 0, prepend, "is for bgp, which is not in via")
	v.refuse(*s.Prepend > 0 && !v.cfg.anyRouter(s, false),
		prepend, "is for eBGP, and all routers of the order's nodes are in the node's own AS")
	v.refuse(!bgp && len(s.Communities) > 0, p.With("communities"), "are for bgp, which is not in via")
}
