package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/probemark"
	"rhid/internal/sys/sockets"
)

// Node is the host that this program runs on.
type Node struct {
	Name   string
	Config *config.Config  // It lists no nodes if rhid has no configuration here.
	Status *control.Status // nil if no daemon runs
}

func (n *Node) self() *config.Node {
	if self, found := n.Config.Node(n.Name); found {
		return self
	}
	return &config.Node{}
}

// Uplinks returns the addresses from which the node sends its probes.
func (n *Node) Uplinks(ctx context.Context) ([]netip.Addr, error) {
	sessions, err := n.sessions(ctx)
	return uplinksOf(sessions), err
}

// uplinksOf returns the host's addresses towards its routers, in both families.
func uplinksOf(sessions []session) (all []netip.Addr) {
	for _, s := range sessions {
		for _, ipv6 := range []bool{false, true} {
			suits := func(a netip.Addr) bool { return a.Is6() == ipv6 && a.IsGlobalUnicast() }
			uplink := s.local
			if !suits(uplink) {
				uplink = addressOn(s.link, suits)
			}
			if uplink.IsValid() && !slices.Contains(all, uplink) {
				all = append(all, uplink)
			}
		}
	}
	return all
}

// Needs lists the flows of everything that the node runs. peerUplinks are the Uplinks of the other nodes.
func (n *Node) Needs(ctx context.Context, peerUplinks []netip.Addr) ([]Flow, error) {
	sessions, err := n.sessions(ctx)
	if err != nil {
		return nil, err
	}
	listeners, err := n.listenerFlows()
	if err != nil {
		return nil, fmt.Errorf("listing the daemon's connections: %w", err)
	}
	nameServer := userNamed("rhid-dns", n.daemonUser())
	all := slices.Concat(n.peerFlows(), sentBy(nameServer, n.dnsFlows()...), n.routingFlows(sessions), listeners)
	for _, own := range uplinksOf(sessions) {
		for _, remote := range peerUplinks {
			if p, found := n.findPath(own, remote); found {
				all = append(all, n.probeFlows(p)...)
			}
		}
	}
	seen := map[Flow]bool{}
	return slices.DeleteFunc(all, func(f Flow) bool {
		isRepeated := seen[f]
		seen[f] = true
		return isRepeated
	}), nil
}

// inbound returns a flow that the other machine begins.
func (p path) inbound(purpose string, protocol Protocol, port int) Flow {
	return Flow{
		Purpose: purpose, Protocol: protocol, Link: p.link, From: p.remote, To: p.local, ToPort: uint16(port), IsInbound: true,
		NeedsReply: protocol == TCP || protocol == Echo, User: p.user,
	}
}

func bothWays(f Flow) []Flow { return []Flow{f, f.reversed()} }

// betweenPorts returns the flows of a UDP protocol that sends from the port on which it listens.
func (p path) betweenPorts(purpose string, port int) []Flow {
	f := p.inbound(purpose, UDP, port)
	f.FromPort = f.ToPort
	return bothWays(f)
}

// peerFlows returns the flows between the nodes' own addresses.
func (n *Node) peerFlows() (all []Flow) {
	self := n.self()
	if !self.Address.IsValid() {
		return nil
	}
	cluster := &n.Config.Cluster
	for i := range n.Config.Nodes {
		peer := &n.Config.Nodes[i]
		p, found := n.findPath(self.Address, peer.Address)
		if !found || peer == self {
			continue
		}
		all = slices.Concat(all, bothWays(p.inbound("gossip", TCP, cluster.Port)), p.betweenPorts("gossip", cluster.Port))
		if cluster.PathProbes {
			all = append(all, p.betweenPorts("a path probe", cluster.ProbePort)...)
		}
		if n.Config.AsksToKeepConnections() { // By default the tunnel is optional, and doctor reports a closed port.
			all = append(all, sentBy(kernel, bothWays(p.inbound("the tunnel of kept connections", UDP, n.Config.Tunnel().Port))...)...)
		}
	}
	localhost := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	local := path{link: loopback, local: localhost, remote: localhost, user: n.daemonUser()}
	return append(all, local.inbound("a health check on this host", TCP, firstFreePort))
}

// dnsFlows returns the queries to the node's name server. The other nodes stand for the resolvers, which rhid does not know.
func (n *Node) dnsFlows() (all []Flow) {
	self := n.self()
	if n.Config.DNS == nil || !self.Address.IsValid() {
		return nil
	}
	for _, listen := range n.Config.DNS.ListenAddresses(self) {
		local := listen.Addr()
		if local.IsUnspecified() {
			local = self.Address
		}
		for i := range n.Config.Nodes {
			peer := &n.Config.Nodes[i]
			if p, found := n.findPath(local, peer.Address); found && peer != self && !local.IsLoopback() {
				all = append(all, p.inbound("DNS steering", UDP, int(listen.Port())), p.inbound("DNS steering", TCP, int(listen.Port())))
			}
		}
	}
	return all
}

func (n *Node) routingFlows(sessions []session) (all []Flow) {
	for _, s := range sessions {
		if s.isOSPF {
			all = append(all, s.ospfFlows()...)
		} else {
			all = append(all, s.inbound("BGP", TCP, bgpPort).reversed())
			if port := cmp.Or(n.Config.BGP.Port, bgpPort); port > 0 {
				all = append(all, s.inbound("BGP", TCP, port))
			}
		}
		if s.bfdPort != 0 {
			all = append(all, bothWays(s.inbound("BFD", UDP, int(s.bfdPort)))...)
		}
		if s.isDirect && s.local.Is6() {
			all = append(all, s.discoveryFlows()...)
		}
		if n.Config.Cluster.PathProbes && n.self().Address.IsValid() {
			all = append(all, sentBy(n.daemonUser(), s.inbound("the test of a router", Echo, 0).reversed())...)
		}
	}
	return all
}

// discoveryFlows returns the neighbour solicitations. The first one goes to the target's group (RFC 4291, 2.7.1), and later ones do not.
func (p path) discoveryFlows() []Flow {
	all := sentBy(kernel, bothWays(p.inbound("IPv6", Discovery, 0))...)
	for _, f := range slices.Clone(all) {
		group := netip.MustParseAddr("ff02::1:ff00:0").As16()
		copy(group[13:], f.To.AsSlice()[13:])
		f.To = netip.AddrFrom16(group)
		all = append(all, f)
	}
	return all
}

// ospfFlows returns the hellos and updates, which go to groups, and the exchange of the databases, which does not.
func (p path) ospfFlows() []Flow {
	allRouters, designatedRouters := netip.MustParseAddr("224.0.0.5"), netip.MustParseAddr("224.0.0.6")
	if p.local.Is6() {
		allRouters, designatedRouters = netip.MustParseAddr("ff02::5"), netip.MustParseAddr("ff02::6")
	}
	exchange := p.inbound("OSPF", OSPF, 0)
	to := func(f Flow, group netip.Addr) Flow {
		f.To = group
		return f
	}
	sent := exchange.reversed()
	return []Flow{exchange, sent, to(exchange, allRouters), to(sent, allRouters), to(sent, designatedRouters)}
}

// probeFlows returns what comes from another node's uplink, also to the VIPs for which this node is only a standby.
func (n *Node) probeFlows(uplinks path) (all []Flow) {
	cluster := &n.Config.Cluster
	if !cluster.PathProbes {
		return nil
	}
	for i := range n.Config.Services {
		service := &n.Config.Services[i]
		for _, vip := range service.VIPs {
			if vip.Addr().Is6() == uplinks.local.Is6() && n.mayServe(service) {
				all = slices.Concat(all, uplinks.betweenPorts("a path probe", cluster.ProbePort), n.vipFlows(service, vip.Addr(), uplinks))
			}
		}
	}
	return all
}

func (n *Node) mayServe(service *config.Service) bool {
	isOnlyReported := func(s control.Service) bool { return s.Name == service.Name && s.Remote }
	return n.Status == nil || !slices.ContainsFunc(n.Status.Services, isOnlyReported)
}

func (n *Node) vipFlows(service *config.Service, vip netip.Addr, p path) []Flow {
	p.local = vip
	pathProbe := p.inbound("a path probe", UDP, n.Config.Cluster.ProbePort)
	pathProbe.FromPort = pathProbe.ToPort
	all := append(sentBy(kernel, p.inbound(pathProbe.Purpose, Echo, 0)), pathProbe)
	_, err := net.InterfaceByName(owned.TunnelDevice)
	isForwarded := service.AsksToKeepConnections() && err == nil
	for _, port := range service.Ports {
		f := p.inbound("a service probe of "+service.Name, TCP, port)
		f.FromPort = probemark.FirstPort
		f.NeedsReply = false // The rules may redirect the port, and the reply then comes from another.
		all = append(all, f)
		if isForwarded {
			f.Purpose = "a kept connection of " + service.Name
			f.Link = owned.TunnelDevice
			f.FromPort = 0
			all = append(all, f)
		}
	}
	for _, port := range service.UDPPorts {
		all = append(all, p.inbound("a client of "+service.Name, UDP, port))
	}
	return all
}

// listenerFlows returns a flow for each machine that is connected to one of the daemon's optional listeners.
func (n *Node) listenerFlows() (all []Flow, _ error) {
	purposes := map[string]string{} // by port
	add := func(listen, key string) {
		if _, port, err := net.SplitHostPort(listen); err == nil {
			purposes[port] = "a connected client of " + key
		}
	}
	if web := n.Config.Web; web != nil {
		add(web.Listen, "web.listen")
	}
	if report := n.Config.Control.Report; report != nil {
		add(report.Listen, "control.report.listen")
	}
	if bmp := n.Config.BMP; bmp != nil {
		add(bmp.Listen.String(), "bmp.listen")
	}
	err := sockets.EachTCP(sockets.Established, func(s sockets.Socket) {
		port := int(s.Local.Port())
		if purpose := purposes[strconv.Itoa(port)]; purpose != "" {
			if p, found := n.findPath(s.Local.Addr(), s.Remote.Addr()); found && p.link != loopback {
				all = append(all, p.inbound(purpose, TCP, port))
			}
		}
	})
	return all, err
}
