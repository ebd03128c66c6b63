//go:build integration

// Package wan tests failover when a route fails beyond a host's own router. The routers are
// FRR and BIRD, and a client at a branch judges the result over IPv4 and IPv6.
//
//	a1 ─1─┐                                ┌─3─ b1
//	      router-a ──5── wan ──6── router-b
//	a2 ─2─┘               7                └─4─ b2
//	                    branch
//
// Link N is ethN at both ends, with 10.0.N.0/24 and fd00:N::/64. Gossip has its own network.
// In a design with a third site, link 4 ends at router-c instead, and link 8 joins that router to wan.
package wan

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

type routing int

const (
	ebgp        routing = iota // on every link
	ospf                       // on every link, with a routing daemon on each host
	bgpIntoOSPF                // the site routers redistribute their hosts' BGP routes
)

const (
	frr  = "frr"
	bird = "bird"
)

// design is a variant of the network and of rhid's configuration. The templates in testdata read it.
type design struct {
	Routing      routing
	OnlyDaemon   string        // by default router-b runs BIRD, and everything else FRR
	WANInterval  time.Duration // BGP advertisement interval between routers; FRR only
	HostInterval time.Duration // the same towards the hosts
	PreferSiteA  bool          // by local preference, on every router
	NoReflection bool          // the routers advertise nothing to the hosts
	OneAS        bool          // the routers speak iBGP, and wan reflects their routes
	EqualCosts   bool          // of all OSPF links
	ThirdSite    bool          // b2 is alone in site c

	Order                        string // takeover order; a1, a2, b1, b2 by default
	ClusterOption, ServiceOption string // a line of YAML each
	RouterOption                 string // likewise
	ServiceProbes                bool   // the service lists its TCP port, for service probes
	SlowFailback                 bool   // leaves the fail-back delay at its default
	FastCheck                    bool   // for tests in which the health check is part of the outage
	DefaultTimers                bool   // leaves convergence_time at its default
}

func hosts() []string { return []string{"a1", "a2", "b1", "b2"} }

func routers() []string { return []string{"router-a", "router-b", "wan"} }

const thirdRouter = "router-c"

func (d *design) UsesOSPF() bool { return d.Routing != ebgp }

func (d *design) Devices() []device {
	var devices []device
	for _, name := range slices.Concat(hosts(), routers(), []string{"branch"}) {
		devices = append(devices, device{d, name})
	}
	if d.ThirdSite {
		devices = append(devices, device{d, thirdRouter})
	}
	return devices
}

// device is a host, a router or the branch client.
type device struct {
	*design

	Name string
}

func (d device) IsHost() bool { return slices.Contains(hosts(), d.Name) }

func (d device) IsRouter() bool { return slices.Contains(routers(), d.Name) || d.Name == thirdRouter }

// Site returns the site of a host, which is that of its router.
func (d device) Site() string { return strings.TrimPrefix(d.Ports()[0].Peer.Name, "router-") }

// ASN is 65000 for all hosts. Each router has one of its own, unless the design says otherwise.
func (d device) ASN() int {
	if d.OneAS && d.IsRouter() {
		return 65001
	}
	return 65001 + slices.Index(append(routers(), thirdRouter), d.Name)
}

func (d device) RouterID() string { return d.Ports()[0].Local(4) }

// Daemon returns the device's routing daemon, or "" if it has only a default route.
func (d device) Daemon() string {
	switch {
	case d.Name == "branch", d.IsHost() && d.Routing != ospf:
		return ""
	case d.OnlyDaemon != "":
		return d.OnlyDaemon
	case d.Name == "router-b":
		return bird
	}
	return frr
}

func (d device) Ports() []port {
	links := [][]string{
		{"a1", "router-a"}, {"a2", "router-a"}, {"b1", "router-b"}, {"b2", "router-b"},
		{"router-a", "wan"}, {"router-b", "wan"}, {"branch", "wan"},
	}
	if d.ThirdSite {
		links[3] = []string{"b2", thirdRouter}
		links = append(links, []string{thirdRouter, "wan"})
	}
	var ports []port
	for i, ends := range links {
		if end := slices.Index(ends, d.Name); end >= 0 {
			ports = append(ports, port{Link: i + 1, Peer: device{d.design, ends[1-end]}, owner: d, end: end})
		}
	}
	return ports
}

func (d device) BGPPorts() []port {
	return slices.DeleteFunc(d.Ports(), func(p port) bool {
		if p.Peer.IsHost() {
			return d.Routing == ospf
		}
		return d.Routing != ebgp || !p.Peer.IsRouter()
	})
}

// port is one end of a link.
type port struct {
	Link  int
	Peer  device
	owner device
	end   int // 0 on an uplink, 1 at the other end
}

func (p port) Uplink() bool { return p.end == 0 }

func (p port) Internal() bool { return p.owner.ASN() == p.Peer.ASN() }

// Passive reports whether this end leaves it to the other router to open the BGP session. If two FRR routers connect at
// the same moment, one of them can stay in OpenSent and refuse every further attempt.
func (p port) Passive() bool { return !p.Uplink() && p.Peer.IsRouter() && p.Peer.Daemon() == frr }

func (p port) Interface() string { return fmt.Sprint("eth", p.Link) }

func (p port) Local(family int) string { return p.address(family, p.end) }

func (p port) Remote(family int) string { return p.address(family, 1-p.end) }

func (p port) address(family, end int) string {
	if family == 4 {
		return fmt.Sprintf("10.0.%d.%d", p.Link, end+1)
	}
	return fmt.Sprintf("fd00:%d::%d", p.Link, end+1)
}

// Cost differs between links, so that the branch has equal-cost paths only if the design asks for them.
func (p port) Cost() int {
	if p.owner.EqualCosts {
		return 1
	}
	return p.Link
}

func (p port) AdvertisementInterval() time.Duration {
	if p.Peer.IsHost() {
		return p.owner.HostInterval
	}
	return p.owner.WANInterval
}

func (p port) LocalPreference() int {
	towardsSiteA := strings.HasPrefix(p.Peer.Name, "a") || p.Peer.Name == "router-a"
	if p.owner.Name == "router-b" {
		towardsSiteA = p.Uplink()
	}
	if p.owner.PreferSiteA && towardsSiteA {
		return 200
	}
	return 100
}
