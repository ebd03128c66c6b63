package sim

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/pathprobe"
)

// Policy is how the routers are connected, and how they carry and select VIP routes.
type Policy string

// All policies but RouterPair have one router for each site, in a star around a WAN router.
const (
	PlainBGP       Policy = "ebgp"
	SlowWAN        Policy = "slow-wan"        // a 30 s advertisement interval towards the WAN
	SlowReflection Policy = "slow-reflection" // the same towards the hosts
	PreferSiteA    Policy = "prefer-site-a"   // local preference for the first site
	Redistribution Policy = "bgp-into-ospf"
	HostOSPF       Policy = "host-ospf"
	RouterPair     Policy = "router-pair" // all hosts peer with the same two routers, which act as one
)

// Firewall is where path probes are dropped.
type Firewall string

// The firewalls.
const (
	NoFirewall   Firewall = ""
	AtHosts      Firewall = "hosts"
	AtB1         Firewall = "b1"
	AtRouters    Firewall = "routers"
	BetweenSites Firewall = "wan"
	B1IsOlder    Firewall = "b1-older" // b1 runs a release without path probes
)

// Network is everything between the hosts.
type Network struct {
	Policy       Policy
	Reflect      bool // routers advertise their best path to the hosts
	BMP          bool // routers report a filtered route to its host
	InBandGossip bool
	GossipLag    time.Duration // on top of the measured delay; bare engines only
	Firewall     Firewall
	Loss         float64 // of path probes and of answers
}

const (
	wanRouter  = "wan"
	pairRouter = "pair"

	linkDelay             = 10 * time.Millisecond
	spfDelay              = 200 * time.Millisecond
	advertisementInterval = 30 * time.Second
	// pairExportDelay is how long an announcement takes to a RouterPair. Everything else there is immediate.
	pairExportDelay = 20 * time.Millisecond
)

// filter drops a host's routes at a router: all, or those of one VIP. The host cannot see it without BMP or reflection.
type filter struct {
	router, origin string
	vip            netip.Prefix
}

func (w *World) connectRouters() {
	w.neighbours = map[string][]string{}
	for _, h := range w.Hosts {
		if h.router = h.Site; w.Policy == RouterPair {
			h.router = pairRouter
		}
		w.neighbours[h.router] = append(w.neighbours[h.router], h.Name)
	}
	if w.Policy == RouterPair {
		w.routers = []string{pairRouter}
		return
	}
	for _, site := range w.sites {
		w.neighbours[site] = append(w.neighbours[site], wanRouter)
	}
	w.routers, w.neighbours[wanRouter] = append(slices.Clone(w.sites), wanRouter), w.sites
}

func (w *World) isHost(name string) bool { return w.byName[name] != nil }

func (w *World) filtered(router, origin string, vip netip.Prefix) bool {
	return w.filters[filter{router: router, origin: origin}] || w.filters[filter{router, origin, vip}]
}

func (w *World) linkUp(l link) bool {
	for _, end := range []string{l.from, l.to} {
		if h := w.byName[end]; h != nil {
			return h.On && h.hasSession()
		}
	}
	return !w.cut[l.from] && !w.cut[l.to]
}

func (h *Host) hasSession() bool {
	return slices.ContainsFunc(h.Sessions, func(s Session) bool { return !s.Down })
}

// delay is how long a routing update takes over a link.
func (w *World) delay(l link) time.Duration {
	switch {
	case w.Policy == RouterPair:
		return 0
	case w.Policy == HostOSPF, w.Policy == Redistribution && !w.isHost(l.from) && !w.isHost(l.to):
		return spfDelay
	default:
		return linkDelay
	}
}

func (w *World) topologyChanged() {
	for _, vip := range w.VIPs {
		vip.refresh()
	}
	w.driver.TopologyChanged()
}

func (w *World) routed(a, b *Host) bool { return a.Site == b.Site || !w.cut[a.Site] && !w.cut[b.Site] }

// GossipPasses reports that the network carries gossip from one host to another.
func (w *World) GossipPasses(from, to *Host) bool {
	return !w.gossipDrops[[2]*Host{from, to}] && (!w.InBandGossip || w.routed(from, to))
}

// Connected reports that gossip passes in both directions.
func (w *World) Connected(a, b *Host) bool { return w.GossipPasses(a, b) && w.GossipPasses(b, a) }

// SendsProbes reports that the release on a host has path probes.
func (w *World) SendsProbes(h *Host) bool { return w.Firewall != B1IsOlder || h.Name != "b1" }

// Gateways returns the routers that a host sends its path probes through.
func (w *World) Gateways(h *Host) []pathprobe.Gateway {
	if w.Policy == RouterPair { // no source address, so no uplink is probed
		return []pathprobe.Gateway{{Interface: 1}}
	}
	return []pathprobe.Gateway{{Address: h.Sessions[0].Router, Source: h.uplink}}
}

// SendDirect carries a path probe or its answer to a node's address, along the path of gossip.
func (w *World) SendDirect(from *Host, to netip.Addr, deliver func(*Host)) {
	if target := w.hostAt(to); target != nil && w.GossipPasses(from, target) {
		w.transmit(from, target, deliver)
	}
}

// SendRouted carries a path probe through the sender's router to a VIP or an uplink address.
func (w *World) SendRouted(from *Host, to netip.Addr, deliver func(*Host)) {
	target := w.hostAt(to)
	if vip := w.VIP(to); vip != nil {
		target = vip.arrival(from.router)
	}
	if target == nil {
		return
	}
	dropped := w.Firewall == AtRouters || w.Firewall == BetweenSites && target.Site != from.Site
	if !dropped && w.routed(from, target) {
		w.transmit(from, target, deliver)
	}
}

func (w *World) transmit(from, to *Host, deliver func(*Host)) {
	dropped := to != from && (w.Firewall == AtHosts || w.Firewall == AtB1 && to.Name == "b1")
	if dropped || w.rand.Float64() < w.Loss {
		return
	}
	w.after(min(linkDelay, w.delay(link{from.Name, from.router})), func() { deliver(to) })
}

func (w *World) hostAt(address netip.Addr) *Host {
	for _, h := range w.Hosts {
		if h.Address == address || h.uplink == address {
			return h
		}
	}
	return nil
}
