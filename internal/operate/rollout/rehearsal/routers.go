package rehearsal

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/announce/bfd"
	"rhid/announce/kernel/readback"
	"rhid/internal/sys/sockets"
)

// This file finds a host's routing sessions. It asks the kernel and the routing daemons, because they may run before rhid does.

const (
	bgpPort         = 179
	bfdPort         = 3784
	multihopBFDPort = 4784

	inspectTimeout = 5 * time.Second
)

// path is the way between one of the host's addresses and another machine's.
type path struct {
	link          string
	local, remote netip.Addr
	isDirect      bool
	user          UserID // of the host's program that uses it
}

// session is a BGP session or an OSPF adjacency.
type session struct {
	path

	isOSPF  bool
	bfdPort uint16 // 0 without BFD
}

// findPath asks the host's routes. It chooses the local address unless that is valid, and reports whether there is a route.
// The path's user is that of rhid's daemon.
func (n *Node) findPath(local, remote netip.Addr) (path, bool) {
	options := &netlink.RouteGetOptions{VrfName: n.vrfOf(local), Oif: remote.Zone()}
	if remote.Zone() != "" {
		options.VrfName = ""
	}
	routes, err := netlink.RouteGetWithOptions(remote.AsSlice(), options)
	if err != nil || len(routes) == 0 {
		return path{}, false
	}
	link, err := net.InterfaceByIndex(routes[0].LinkIndex)
	if err != nil {
		return path{}, false
	}
	if !local.IsValid() {
		local, _ = netip.AddrFromSlice(routes[0].Src)
	}
	p := path{link: link.Name, local: local.Unmap(), remote: remote.WithZone(""), isDirect: routes[0].Gw == nil, user: n.daemonUser()}
	return p, p.local.IsValid() && p.local.Is6() == remote.Is6()
}

// vrfOf returns the VRF that has an address, or "". Without an address, it returns the VRF of the node's routing.
func (n *Node) vrfOf(local netip.Addr) string {
	if !local.IsValid() {
		return n.self().VRF
	}
	if link, err := netlink.LinkByName(linkOf(local)); err == nil {
		if master, err := netlink.LinkByIndex(link.Attrs().MasterIndex); err == nil && master.Type() == "vrf" {
			return master.Attrs().Name
		}
	}
	return ""
}

// linkOf returns the name of the interface that has an address, or "".
func linkOf(address netip.Addr) string {
	all, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) //nolint:errcheck // it is then not found
	for _, a := range all {
		if link, err := net.InterfaceByIndex(a.LinkIndex); a.IP.Equal(address.AsSlice()) && err == nil {
			return link.Name
		}
	}
	return ""
}

// addressOn returns an interface's first address that passes a test. It is invalid if there is none.
func addressOn(name string, suits func(netip.Addr) bool) netip.Addr {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return netip.Addr{}
	}
	all, _ := netlink.AddrList(link, netlink.FAMILY_ALL) //nolint:errcheck // it then has none
	for _, a := range all {
		if address, _ := netip.AddrFromSlice(a.IP); suits(address.Unmap()) {
			return address.Unmap()
		}
	}
	return netip.Addr{}
}

func (n *Node) sessions(ctx context.Context) ([]session, error) {
	bgp, err := n.bgpSessions()
	if err != nil {
		return nil, fmt.Errorf("listing the BGP sessions: %w", err)
	}
	return append(bgp, n.ospfSessions(ctx)...), nil
}

// bgpSessions returns the sessions of any program, and also those of rhid that are down.
func (n *Node) bgpSessions() (all []session, _ error) {
	isBound := map[uint16]bool{}
	if err := sockets.EachUDP(func(s sockets.Socket) { isBound[s.Local.Port()] = true }); err != nil {
		return nil, err
	}
	var connections []sockets.Socket
	if err := sockets.EachTCP(sockets.Established, func(s sockets.Socket) {
		if s.Local.Port() == bgpPort || s.Remote.Port() == bgpPort {
			connections = append(connections, s)
		}
	}); err != nil {
		return nil, err
	}
	for _, c := range connections {
		remote := c.Remote.Addr()
		if link, err := net.InterfaceByIndex(c.Interface); err == nil && remote.IsLinkLocalUnicast() {
			remote = remote.WithZone(link.Name)
		}
		if p, found := n.findPath(c.Local.Addr(), remote); found {
			s := session{path: p}
			if c.Owned {
				s.user = UserID(c.Owner)
			}
			if p.isDirect && isBound[bfdPort] {
				s.bfdPort = bfdPort
			} else if !p.isDirect && isBound[multihopBFDPort] {
				s.bfdPort = multihopBFDPort
			}
			all = append(all, s)
		}
	}
	return n.addDaemonsNeighbours(all), nil
}

// addDaemonsNeighbours corrects a list of sessions by what the daemon knows about its own.
func (n *Node) addDaemonsNeighbours(all []session) []session {
	if n.Status == nil {
		return all
	}
	for i := range n.Status.Neighbours {
		neighbour := &n.Status.Neighbours[i]
		remote, err := netip.ParseAddr(neighbour.Address)
		if err != nil {
			continue
		}
		at := slices.IndexFunc(all, func(s session) bool { return s.remote == remote.WithZone("") })
		if at < 0 {
			p, found := n.findPath(netip.Addr{}, remote)
			if !found {
				continue
			}
			at = len(all)
			all = append(all, session{path: p})
		}
		switch {
		case neighbour.BFD == nil:
			all[at].bfdPort = 0
		case neighbour.BFD.Hops == bfd.HopsMulti.String():
			all[at].bfdPort = multihopBFDPort
		default:
			all[at].bfdPort = bfdPort
		}
	}
	return all
}

func (n *Node) ospfSessions(ctx context.Context) (all []session) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	conf := n.Config.Kernel.Readback
	settings := readback.Settings{FRRDirectory: conf.FRRDirectory, BIRDSocket: conf.BIRDSocket, VRF: n.self().VRF}
	settings.From = settings.DetectDaemons()
	for _, ipv6 := range []bool{false, true} {
		for _, instance := range readback.Inspect(ctx, settings, ipv6) {
			for _, link := range instance.Interfaces {
				for _, p := range ospfPaths(&link, ipv6) {
					s := session{path: p, isOSPF: true}
					s.user = ospfUser(settings, &instance)
					if instance.BFDUp {
						s.bfdPort = bfdPort
					}
					all = append(all, s)
				}
			}
		}
	}
	return all
}

// ospfPaths returns the paths to an interface's neighbours.
func ospfPaths(link *readback.Interface, ipv6 bool) (all []path) {
	local := addressOn(link.Name, func(a netip.Addr) bool { return a.Is6() == ipv6 && a.IsLinkLocalUnicast() == ipv6 })
	var remotes []netip.Addr
	for _, neighbour := range link.Neighbours {
		if neighbour.Address.IsValid() {
			remotes = append(remotes, neighbour.Address)
		} else if ipv6 {
			remotes = linkLocalNeighbours(link.Name)
		}
	}
	for _, remote := range remotes {
		if local.IsValid() && remote.Is6() == ipv6 {
			all = append(all, path{link: link.Name, local: local, remote: remote, isDirect: true})
		}
	}
	return all
}

// linkLocalNeighbours returns the link-local addresses that the kernel has talked to on an interface.
func linkLocalNeighbours(name string) (all []netip.Addr) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return nil
	}
	entries, _ := netlink.NeighList(link.Index, netlink.FAMILY_V6) //nolint:errcheck // there are then none
	for _, entry := range entries {
		if address, _ := netip.AddrFromSlice(entry.IP); address.IsLinkLocalUnicast() {
			all = append(all, address)
		}
	}
	return all
}
