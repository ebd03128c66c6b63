package pathprobe

import (
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/vrf"
)

// maxGateways bounds the routers through which one VIP is probed.
const maxGateways = 4

// Gateways implements Network with the kernel's routing and neighbour tables.
func (h *Host) Gateways(vip netip.Prefix, settings Settings) (gateways []Gateway, complete bool) {
	egress := settings.VIPs[vip]
	var hops []Gateway
	for _, router := range egress.Routers {
		if hop, ok := h.firstHop(router); ok {
			hops = append(hops, hop)
		}
	}
	complete = len(hops) == len(egress.Routers)
	if egress.IGP {
		neighbours := h.igpGateways(vip, settings)
		hops = append(hops, neighbours...)
		complete = complete && len(neighbours) > 0
	}
	gateways, resolved := h.resolve(hops, vip, settings)
	return gateways, complete && resolved
}

// resolve completes next hops with their MAC and source addresses, and drops duplicates.
func (h *Host) resolve(hops []Gateway, vip netip.Prefix, settings Settings) (gateways []Gateway, complete bool) {
	complete = true
	for _, hop := range hops {
		link, err := h.netlink.LinkByIndex(hop.Interface)
		if err != nil || !h.resolveMAC(&hop, link) || !h.chooseSource(&hop, link, vip, settings) {
			complete = false
			continue
		}
		if len(gateways) < maxGateways && !slices.ContainsFunc(gateways, hop.sameRouter) {
			gateways = append(gateways, hop)
		}
	}
	return gateways, complete
}

// firstHop returns the first hop towards a BGP neighbour, which is the neighbour itself
// unless the session is multihop. A neighbour on this host has no first hop.
func (h *Host) firstHop(router netip.Addr) (Gateway, bool) {
	routes, err := h.netlink.RouteGetWithOptions(router.AsSlice(), h.vrf.Lookup(router))
	if err != nil || len(routes) == 0 || routes[0].Type != unix.RTN_UNICAST {
		return Gateway{}, false
	}
	hop := Gateway{Interface: routes[0].LinkIndex, Address: router.WithZone("")}
	if next := nextHops(&routes[0]); len(next) > 0 {
		hop = next[0]
	}
	hop.Source = ipaddr.Of(routes[0].Src)
	return hop, true
}

// igpGateways returns the next hops of most of the routes that routing daemons have installed: other
// hosts on the link are next hops too, but only for their own prefixes. If the daemons install nothing,
// it returns those of the longest static route that covers the VIP.
func (h *Host) igpGateways(vip netip.Prefix, settings Settings) []Gateway {
	routes, err := h.netlink.RouteListFiltered(ipaddr.Family(vip.Addr()), &netlink.Route{Table: h.vrf.MainTable()}, netlink.RT_FILTER_TABLE)
	if err != nil {
		return nil
	}
	nodes := slices.Collect(maps.Values(settings.Nodes))
	learned := map[Gateway]int{}
	most := 0
	var covering []Gateway
	longest := -1
	for i := range routes {
		route := &routes[i]
		hops := slices.DeleteFunc(nextHops(route), func(g Gateway) bool { return slices.Contains(nodes, g.Address) })
		destination := ipaddr.PrefixOf(route.Dst)
		if _, isVIP := settings.VIPs[destination]; isVIP || len(hops) == 0 {
			continue
		}
		covers := destination.Contains(vip.Addr())
		switch {
		case FromRoutingDaemon(route.Protocol) && covers: // a default route or a summary comes from a router
			return hops
		case FromRoutingDaemon(route.Protocol):
			for _, hop := range hops {
				learned[hop]++
				most = max(most, learned[hop])
			}
		case covers && destination.Bits() > longest:
			covering = hops
			longest = destination.Bits()
		}
	}
	if most == 0 {
		return covering
	}
	maps.DeleteFunc(learned, func(_ Gateway, count int) bool { return 2*count <= most })
	return slices.SortedFunc(maps.Keys(learned), func(a, b Gateway) int { return a.Address.Compare(b.Address) })
}

// FromRoutingDaemon reports a route that FRR or BIRD has installed.
func FromRoutingDaemon(protocol netlink.RouteProtocol) bool {
	return slices.Contains([]netlink.RouteProtocol{
		unix.RTPROT_ZEBRA, unix.RTPROT_BIRD, unix.RTPROT_BGP, unix.RTPROT_ISIS, unix.RTPROT_OSPF,
	}, protocol)
}

func nextHops(route *netlink.Route) []Gateway {
	var hops []Gateway
	add := func(index int, gateway net.IP, via netlink.Destination) {
		if other, ok := via.(*netlink.Via); ok { // RFC 8950
			gateway = other.Addr
		}
		if gateway != nil {
			hops = append(hops, Gateway{Interface: index, Address: ipaddr.Of(gateway)})
		}
	}
	add(route.LinkIndex, route.Gw, route.Via)
	for _, hop := range route.MultiPath {
		add(hop.LinkIndex, hop.Gw, hop.Via)
	}
	return hops
}

// resolveMAC sets a hop's MAC address from the neighbour table, and reports success. Probes bypass
// that table, so the kernel is asked to refresh a missing or stale entry.
func (h *Host) resolveMAC(hop *Gateway, link netlink.Link) bool {
	if link.Attrs().RawFlags&unix.IFF_NOARP != 0 {
		return true
	}
	entries, err := h.netlink.NeighList(hop.Interface, ipaddr.Family(hop.Address))
	i := slices.IndexFunc(entries, func(n netlink.Neigh) bool { return ipaddr.Of(n.IP) == hop.Address && len(n.HardwareAddr) > 0 })
	if i >= 0 {
		hop.MAC = string(entries[i].HardwareAddr)
	}
	if err == nil && (i < 0 || entries[i].State == unix.NUD_STALE) {
		use := &netlink.Neigh{LinkIndex: hop.Interface, IP: hop.Address.AsSlice(), Flags: unix.NTF_USE}
		_ = h.netlink.NeighSet(use) // if it fails, the entry is still missing at the next attempt
	}
	return i >= 0
}

// chooseSource sets a hop's source address, and reports success. It prefers an
// address of the uplink, which passes the router's reverse-path check.
func (h *Host) chooseSource(hop *Gateway, uplink netlink.Link, vip netip.Prefix, settings Settings) bool {
	usable := func(a netip.Addr) bool {
		_, isVIP := settings.VIPs[netip.PrefixFrom(a, a.BitLen())]
		return a.IsGlobalUnicast() && a.Is4() == vip.Addr().Is4() && !isVIP
	}
	if usable(hop.Source) {
		return true
	}
	addresses, err := h.netlink.AddrList(nil, ipaddr.Family(vip.Addr()))
	if err != nil {
		return false
	}
	var onUplink, node, elsewhere []netip.Addr
	layout := vrf.ReadLayout()
	for i := range addresses {
		a := ipaddr.Of(addresses[i].IP)
		link := addresses[i].LinkIndex
		switch {
		case link == uplink.Attrs().Index:
			onUplink = append(onUplink, a)
		case layout.OfLink(link) != h.vrf:
			continue
		case a == h.address:
			node = append(node, a)
		default:
			elsewhere = append(elsewhere, a)
		}
	}
	for _, address := range slices.Concat(onUplink, node, elsewhere) {
		hop.Source = address
		if usable(address) {
			return true
		}
	}
	return false
}
