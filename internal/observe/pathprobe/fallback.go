package pathprobe

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// maxFallbackGateways bounds the routers that are tried besides the BGP neighbours.
const maxFallbackGateways = 2

// FallbackNetwork is a Network that knows other first hops than the BGP neighbours,
// which may be route reflectors or route servers that forward nothing.
type FallbackNetwork interface {
	// FallbackGateways resolves those other first hops for vip. Its results mean the same as those of Network.Gateways.
	FallbackGateways(vip netip.Prefix, settings Settings) (gateways []Gateway, complete bool)
}

var _ FallbackNetwork = (*Host)(nil)

// forwarding is what is known of whether the BGP neighbours of a group forward its probes.
type forwarding uint8

const (
	forwardingUnknown forwarding = iota
	forwardingDoubted            // probes are lost and none has ever passed, so the fallback gateways are used too
	forwardingProven             // a probe has passed; this is final, so that no other gateway hides a later outage
)

// noteLoss starts the use of the fallback gateways.
func (e *egressTable) noteLoss(group *egressGroup) {
	if group.forwarding == forwardingUnknown {
		group.forwarding = forwardingDoubted
		e.stale = true
	}
}

// noteAnswer ends the use of the fallback gateways, if the probe of a VIP has passed a BGP neighbour.
func (e *egressTable) noteAnswer(group *egressGroup, via Gateway) {
	if via.Fallback {
		return
	}
	e.stale = e.stale || group.forwarding == forwardingDoubted
	group.forwarding = forwardingProven
}

// withFallback adds the fallback gateways that are not among gateways. They come
// first, because the first gateway's source address is given to the peers as this node's uplink.
func withFallback(gateways, fallback []Gateway) (all []Gateway) {
	for _, gateway := range fallback {
		if !slices.ContainsFunc(gateways, gateway.sameRouter) && len(all) < maxFallbackGateways {
			gateway.Fallback = true
			all = append(all, gateway)
		}
	}
	return append(all, gateways...)
}

// FallbackGateways implements FallbackNetwork with the next hops of the host's routes over the links that clients arrive on.
// Any other link, such as a management network, says nothing about the clients' path.
func (h *Host) FallbackGateways(vip netip.Prefix, settings Settings) (gateways []Gateway, complete bool) {
	uplinks := h.clientLinks(settings.VIPs[vip])
	if len(uplinks) == 0 {
		return nil, true
	}
	// Replies from a VIP often have a routing table of their own.
	routes, err := h.netlink.RouteListFiltered(ipaddr.Family(vip.Addr()), &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
	gateways, complete = h.resolve(hopsTowards(vip, routes, uplinks, settings), vip, settings)
	return gateways, complete && err == nil
}

// clientLinks returns the indexes of the interfaces that have the announced next hop.
func (h *Host) clientLinks(egress Egress) (links []int) {
	if len(egress.NextHops) == 0 {
		for _, router := range egress.Routers {
			if hop, ok := h.firstHop(router); ok {
				links = append(links, hop.Interface)
			}
		}
		return links
	}
	addresses, _ := h.netlink.AddrList(nil, netlink.FAMILY_ALL) //nolint:errcheck // an interrupted list is still of use
	for i := range addresses {
		if slices.Contains(egress.NextHops, ipaddr.Of(addresses[i].IP)) {
			links = append(links, addresses[i].LinkIndex)
		}
	}
	return links
}

// hopsTowards returns the next hops of the longest routes that cover vip, or of all routes if none covers it.
// It considers only next hops on the given links that are not nodes of the cluster.
func hopsTowards(vip netip.Prefix, routes []netlink.Route, links []int, settings Settings) []Gateway {
	nodes := slices.Collect(maps.Values(settings.Nodes))
	unfit := func(g Gateway) bool { return !slices.Contains(links, g.Interface) || slices.Contains(nodes, g.Address) }
	best := map[Gateway]bool{}
	longest := -1
	for i := range routes {
		hops := slices.DeleteFunc(nextHops(&routes[i]), unfit)
		destination := ipaddr.PrefixOf(routes[i].Dst)
		length := -1
		if destination.Contains(vip.Addr()) {
			length = destination.Bits()
		}
		if _, isVIP := settings.VIPs[destination]; isVIP || len(hops) == 0 || length < longest {
			continue
		}
		if length > longest {
			best = map[Gateway]bool{}
			longest = length
		}
		for _, hop := range hops {
			best[hop] = true
		}
	}
	return slices.SortedFunc(maps.Keys(best), func(a, b Gateway) int { return cmp.Or(a.Address.Compare(b.Address), a.Interface-b.Interface) })
}
