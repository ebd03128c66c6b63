package sim

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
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

// The routers' access lists. Both admit the services' TCP ports, and so the service probes of those ports.
const (
	AtVIPs           Firewall = "vips"       // Nothing else gets to a VIP, not even an echo request.
	OnlyServicePorts Firewall = "ports-only" // No other probe gets to a VIP, to a host or to the router itself.
)

// The other firewalls.
const (
	NoFirewall   Firewall = ""
	AtHosts      Firewall = "hosts"
	AtB1         Firewall = "b1"
	AtRouters    Firewall = "routers"
	BetweenSites Firewall = "wan"
	TowardsA     Firewall = "into-a"        // only from the other sites to site a
	B1ProbesOff  Firewall = "b1-probes-off" // b1 could not open its probe port, so it neither sends nor answers path probes
)

// Network is everything between the hosts.
type Network struct {
	Policy          Policy
	Reflect         bool // routers advertise their best path to the hosts
	BMP             bool // routers report a filtered route to its host
	InBandGossip    bool
	Gateway         bool          // BGP hosts have a gateway besides their routers; bare engines only
	GossipLag       time.Duration // on top of the measured delay; bare engines only
	Firewall        Firewall
	Loss            float64 // of probes and of answers
	NoICMP          bool    // echo requests are dropped everywhere
	ECMP            bool    // routers share the flows between equal routes
	TwoFlows        bool    // each branch has clients of both flows even without ECMP
	SameAS          bool    // the routers are in one AS, so the MED counts in every site
	OwnAreaFirst    bool    // an OSPF router prefers the routes of its own site's area at any cost
	KeptLSAs        bool    // the hosts' FRR keeps flushed LSAs for as long as the engine asks; bare engines only
	SYNProxy        SYNProxy
	NoRoutedAnswers bool // no routed answer reaches an unheard peer; bare engines only

	// ServersBehindRouters lets a proxy lose its servers with its host's link, gateway or router; bare engines only.
	ServersBehindRouters bool

	// CheckDelay is how long a service must have failed, or have worked again, before its health check says so; bare engines only.
	CheckDelay time.Duration

	// PortList has the ports that clients use; by default firstPort and secondPort. They are among servicePorts.
	// A fault that names no port strikes secondPort, so its place in the list decides which port is the faulty one.
	PortList      []uint16
	Traffic       Traffic
	SecondPortUDP bool
	IdleSecondVIP bool // it has no clients
	SYNFlood      bool // spoofed SYNs get to every host that other packets do

	// ConnectionInterval, if set, is the time between a branch's new connections to a port, whether Traffic calls them busy or quiet.
	ConnectionInterval time.Duration
}

func (n *Network) clientPorts() []uint16 {
	if n.PortList == nil {
		return []uint16{firstPort, secondPort}
	}
	return n.PortList
}

// SYNProxy is what answers every SYN in the server's place.
type SYNProxy string

// The SYN proxies.
const (
	NoProxy         SYNProxy = ""
	ProxyAtRouters  SYNProxy = "routers"
	ProxyAtHosts    SYNProxy = "hosts"
	ProxyWithWindow SYNProxy = "appliance" // at the routers, and its answers look like a server's
)

const (
	wanRouter  = "wan"
	pairRouter = "pair"

	linkDelay             = 10 * time.Millisecond
	spfDelay              = 200 * time.Millisecond
	advertisementInterval = 30 * time.Second
	routerHoldTime        = 9 * time.Second
	reconnectDelay        = time.Second
	// firstConnectDelay is shorter than gossip's: a host that boots while its port blocks has a session before it hears a peer.
	firstConnectDelay = 200 * time.Millisecond
	// pairExportDelay is how long an announcement takes to a RouterPair. Everything else there is immediate.
	pairExportDelay = 20 * time.Millisecond
)

// flow stands for the hash of a packet's addresses and ports. With ECMP, routers send the two values different ways.
type flow uint8

// path is where the packets of some clients enter the network.
type path struct {
	branch string
	flow   flow
}

// filter drops a host's routes at a router: all, or those of one VIP. The host cannot see it without BMP or reflection.
type filter struct {
	router, origin string
	vip            netip.Prefix
}

func (w *World) connectRouters() {
	w.neighbours = map[string][]string{}
	for _, h := range w.Hosts {
		h.router = h.Site
		if w.Policy == RouterPair {
			h.router = pairRouter
		}
		w.neighbours[h.router] = append(w.neighbours[h.router], h.Name)
	}
	if w.Policy == RouterPair {
		w.routers = []string{pairRouter}
	} else {
		for _, site := range w.sites {
			w.neighbours[site] = append(w.neighbours[site], wanRouter)
		}
		w.routers = append(slices.Clone(w.sites), wanRouter)
		w.neighbours[wanRouter] = w.sites
	}
	for _, router := range w.routers {
		w.paths = append(w.paths, path{router, 0})
		if w.ECMP || w.TwoFlows {
			w.paths = append(w.paths, path{router, 1})
		}
	}
}

// probeFlow returns the ECMP flow of a probe, from a hash of its sender and source port.
func (w *World) probeFlow(from *Host, port uint16) flow {
	const golden = 0x9e3779b97f4a7c15
	return flow((w.seed<<24 | uint64(from.index)<<16 | uint64(port)) * golden >> 63) //nolint:gosec // an index; one bit
}

func (w *World) isHost(name string) bool { return w.byName[name] != nil }

func (w *World) filtered(router, origin string, vip netip.Prefix) bool {
	return w.filters[filter{router: router, origin: origin}] || w.filters[filter{router, origin, vip}]
}

func (w *World) linkUp(l link) bool {
	for _, end := range []string{l.from, l.to} {
		if h := w.byName[end]; h != nil {
			return h.On && h.hasSession() && !w.lacksLANRoutes(h)
		}
	}
	return !w.cut[l.from] && !w.cut[l.to] && !w.timedOut[l.from] && !w.timedOut[l.to]
}

func (h *Host) hasSession() bool {
	return slices.ContainsFunc(h.Sessions, func(s Session) bool { return !s.Down })
}

// holdsUpdates reports that a link is silent while its sessions last, so that no update crosses it and its routes go stale.
func (w *World) holdsUpdates(l link) bool {
	if h := cmp.Or(w.byName[l.from], w.byName[l.to]); h != nil {
		return h.linkSilent() && w.linkUp(l)
	}
	return !w.joined(l.from, l.to) && w.linkUp(l)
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

// convergenceTime is how long the routers need to replace one route by another.
func (w *World) convergenceTime() time.Duration {
	const hops = 3 // from a host to another site's router
	switch w.Policy {
	case SlowWAN:
		return advertisementInterval + sampleInterval
	case HostOSPF, Redistribution:
		return hops * spfDelay
	default:
		return sampleInterval
	}
}

func (w *World) topologyChanged() {
	w.topology++
	for _, vip := range w.VIPs {
		vip.refresh()
	}
	w.driver.TopologyChanged()
}

// routed reports that packets get from one host's uplink to another's. Hosts of one router share a subnet.
func (w *World) routed(a, b *Host) bool {
	return !a.linkSilent() && !b.linkSilent() && (a.router == b.router || w.forwards(a.router, b.router))
}

// forwards reports that packets pass from one router to the hosts of another.
func (w *World) forwards(a, b string) bool {
	return w.joined(a, b) && !w.stalled[a] && !w.stalled[b] && !w.crossesSilentLine(a, b)
}

// crossesSilentLine reports that the nodes' packets between two routers are lost on the line between the sites.
func (w *World) crossesSilentLine(a, b string) bool { return w.lineSilent && a != b }

// joined reports that the links between two routers work.
func (w *World) joined(a, b string) bool {
	return a == b || (!w.cut[a] && !w.cut[b] && !w.silentUplinks[a] && !w.silentUplinks[b])
}

// GossipPasses reports that the network carries gossip from one host to another.
func (w *World) GossipPasses(from, to *Host) bool {
	if from == to {
		return true
	}
	hasPath := !w.InBandGossip || (w.routed(from, to) && w.answerReaches(from, to))
	hasPath = hasPath && !w.crossesSilentLine(from.router, to.router)
	return hasPath && !w.gossipDrops[[2]*Host{from, to}] && !from.frozen && !to.frozen
}

// Connected reports that gossip passes in both directions.
func (w *World) Connected(a, b *Host) bool { return w.GossipPasses(a, b) && w.GossipPasses(b, a) }

// SendsProbes reports whether a host has path probes.
func (w *World) SendsProbes(h *Host) bool { return w.Firewall != B1ProbesOff || h.Name != "b1" }

// Gateways returns the routers that a host sends its path probes through.
func (w *World) Gateways(h *Host) []pathprobe.Gateway {
	if w.Policy == RouterPair { // no source address, so no uplink is probed
		return []pathprobe.Gateway{{Interface: 1}}
	}
	return []pathprobe.Gateway{{Address: h.Sessions[0].Router, Source: h.uplink}}
}

// gatewaysFor returns a gateway for each of a host's routers, in the address family of a VIP.
func (w *World) gatewaysFor(h *Host, vip netip.Prefix) []pathprobe.Gateway {
	if w.Policy == RouterPair {
		return w.Gateways(h)
	}
	gateways := make([]pathprobe.Gateway, len(h.Sessions))
	for i, session := range h.Sessions {
		gateways[i] = pathprobe.Gateway{Address: session.Router, Source: h.uplink}
		if vip.Addr().Is6() {
			gateways[i] = pathprobe.Gateway{Address: inIPv6(session.Router), Source: inIPv6(h.uplink)}
		}
	}
	return gateways
}

// inIPv6 returns the IPv6 address of the interface that has an address. It ends with the four bytes of the IPv4 address.
func inIPv6(address netip.Addr) netip.Addr {
	if address.Is6() {
		return address
	}
	bytes := [16]byte{0: 0xfd}
	copy(bytes[12:], address.AsSlice())
	return netip.AddrFrom16(bytes)
}

// hasIPv6 reports that the sessions and routing tables also carry IPv6, because a VIP needs it.
func (w *World) hasIPv6() bool {
	return slices.ContainsFunc(w.VIPs, func(v *VIP) bool { return v.Prefix.Addr().Is6() })
}

// SendDirect carries a path probe or its answer to a node's address, along the path of gossip.
func (w *World) SendDirect(from *Host, to netip.Addr, deliver func(*Host)) {
	if target := w.hostAt(to); target != nil && w.GossipPasses(from, target) {
		w.transmit(from, target, deliver)
	}
}

// SendRouted carries a path probe through the sender's router to a VIP or an uplink address.
func (w *World) SendRouted(from *Host, sourcePort uint16, to netip.Addr, deliver func(*Host)) {
	target := w.hostAt(to)
	vip := w.VIP(to)
	if vip != nil {
		target = vip.probeArrival(from, 0)
	}
	if target == nil || w.losesProbe(from, target, sourcePort) {
		return
	}
	crosses := target.Site != from.Site && (w.Firewall == BetweenSites || (w.Firewall == TowardsA && target.Site == w.sites[0]))
	isDenied := w.Firewall == AtRouters || w.Firewall == OnlyServicePorts || (w.Firewall == AtVIPs && vip != nil)
	if isDenied || crosses || !w.routed(from, target) || !w.forwards(from.router, target.router) {
		return
	}
	if vip != nil {
		vip.captures[target.index].packets = true
	}
	if vip == nil || target == from || !vip.blackHolesAt(target).has(HostDropsVIPs) {
		w.transmit(from, target, deliver)
	}
}

// SendService carries a service probe through the sender's router, and gives the sender what comes back.
func (w *World) SendService(from *Host, source netip.Addr, packet pathprobe.ServicePacket, answer func(pathprobe.ServicePacket)) {
	drops := func() bool { return w.rand.Float64() < w.Loss }
	lost := drops()
	lost = lost || drops() // the answer
	if lost || (packet.Port == 0 && w.NoICMP) || from.linkSilent() || w.serviceProbesDropped || w.accessListDrops(packet) {
		return
	}
	if kind, answered := w.answerService(from, source, packet); answered && packet.Kind == pathprobe.Request {
		packet.Kind = kind
		w.after(min(linkDelay, w.delay(link{from.Name, from.router})), func() { answer(packet) })
	}
}

// accessListDrops reports whether the routers' access list denies a service probe or an echo request.
func (w *World) accessListDrops(packet pathprobe.ServicePacket) bool {
	if w.VIP(packet.Server) == nil {
		return w.Firewall == OnlyServicePorts
	}
	return packet.Port == 0 && (w.Firewall == AtVIPs || w.Firewall == OnlyServicePorts)
}

func (w *World) answerService(from *Host, source netip.Addr, packet pathprobe.ServicePacket) (kind pathprobe.PacketKind, answered bool) {
	vip := w.VIP(packet.Server)
	if vip == nil && packet.Port != 0 { // a survey of the host's own link
		returns := w.forwards(from.router, from.router) && !from.BlackHoles.has(RouterDropsProbesOfHost)
		return pathprobe.Request, returns && !w.losesProbe(from, from, packet.ClientPort)
	}
	if vip == nil {
		return pathprobe.Accept, w.routerAnswers(from, source, packet.Server)
	}
	switch {
	case packet.Port != 0 && w.SYNProxy == ProxyAtRouters:
		return pathprobe.Proxy, true
	case packet.Port != 0 && w.SYNProxy == ProxyWithWindow:
		return pathprobe.Accept, true
	}
	target := vip.probeArrival(from, packet.ClientPort)
	if target == nil || !target.BlackHoles.arrives(packet.Port) || (target.BlackHoles.has(RouterDropsServiceProbes) && packet.Port != 0) {
		return 0, false
	}
	if packet.Port != 0 && w.losesProbe(from, target, packet.ClientPort) {
		return 0, false
	}
	vip.captures[target.index].note(packet.Port, clientwatch.Probes)
	if packet.Kind != pathprobe.Request {
		return 0, false
	}
	if target == from {
		return pathprobe.Request, true
	}
	w.driver.ServiceProbeArrived(target, packet)
	return w.answerAtHost(from, target, vip, packet)
}

// answerAtHost returns what a host answers to another host's service probe.
func (w *World) answerAtHost(from, target *Host, vip *VIP, packet pathprobe.ServicePacket) (kind pathprobe.PacketKind, answered bool) {
	switch holes := vip.blackHolesAt(target); {
	case w.hostDropsProbe(from, target, packet):
		return 0, false
	case !holes.admit(packet.Port, false), holes.has(HostDropsServiceProbes) && packet.Port != 0, !w.answerReaches(target, from):
		return 0, false
	case packet.Port != 0 && w.SYNProxy == ProxyAtHosts:
		return pathprobe.Proxy, true
	case !holes.listens(packet.Port):
		return pathprobe.Refuse, true
	default: // the listener is a proxy, which accepts connections even if its health checks fail
		return pathprobe.Accept, true
	}
}

// routerAnswers reports that a host gets the reply to its echo request. A reply to a VIP goes wherever the router's table leads.
func (w *World) routerAnswers(from *Host, source, router netip.Addr) bool {
	return slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		isItsRouter := inIPv6(h.Sessions[0].Router) == inIPv6(router)
		arrives := isItsRouter && (h.router == from.router || w.forwards(from.router, h.router))
		vip := w.VIP(source)
		return arrives && (vip == nil || vip.accepting(vip.deliverOwn(h.router, 0)) == from)
	})
}

// probeArrival returns the host that accepts a probe from a source port, or nil.
func (v *VIP) probeArrival(from *Host, port uint16) *Host {
	if from.BlackHoles.has(RouterDropsProbesOfHost) {
		return nil
	}
	target := v.arrival(from.router, v.w.probeFlow(from, port))
	if target == nil || v.w.crossesSilentLine(from.router, target.router) {
		return nil
	}
	return target
}

func (w *World) transmit(from, to *Host, deliver func(*Host)) {
	dropped := to != from && (w.Firewall == AtHosts || (w.Firewall == AtB1 && to.Name == "b1"))
	if dropped || w.rand.Float64() < w.Loss {
		return
	}
	w.after(min(linkDelay, w.delay(link{from.Name, from.router})), func() { deliver(to) })
}

func (w *World) hostAt(address netip.Addr) *Host {
	for _, h := range w.Hosts {
		if h.Address == address || h.uplink == address || (address.Is6() && inIPv6(h.uplink) == address) {
			return h
		}
	}
	return nil
}
