package gateways

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/sysctl"
)

// Cleanup removes all detours, and describes each.
func Cleanup() (removed []string, err error) {
	done, err := apply(nil)
	return done.removed, err
}

// changes describes the detours that were added or replaced, and those that were removed.
type changes struct{ added, removed []string }

// reconcile makes the kernel's detours those that the routers' states ask for.
func reconcile(routers routerStates) (changes, error) {
	if !routers.needsDetours() {
		return apply(nil)
	}
	destinations, err := hostnet.ReadStaticRoutes(slices.Collect(maps.Keys(routers)))
	if err != nil {
		return changes{}, err
	}
	wanted := map[place]*netlink.Route{}
	for _, d := range destinations {
		route, hops := routers.chooseNextHops(d.Routes)
		if route == nil {
			continue
		}
		for _, half := range halves(d.Prefix) {
			wanted[place{d.Table, half}] = newDetour(route, half, hops)
		}
	}
	return apply(wanted)
}

// chooseNextHops takes the operator's routes to one destination, the lowest metric first. It returns the first route
// through one of the best routers, and that route's next hops without the worse routers. It returns nil if the kernel
// uses just those already, or if its route leads through no router.
func (r routerStates) chooseNextHops(routes []hostnet.StaticRoute) (*netlink.Route, []hostnet.NextHop) {
	if !slices.ContainsFunc(routes[0].NextHops, func(hop hostnet.NextHop) bool { return hop.Router.IsValid() }) {
		return nil, nil
	}
	best := down
	for i := range routes {
		for _, hop := range routes[i].NextHops {
			best = max(best, r.stateOf(hop))
		}
	}
	isBest := func(hop hostnet.NextHop) bool { return r.stateOf(hop) == best }
	isWorse := func(hop hostnet.NextHop) bool { return lacksCarrier(hop) || (hop.Router.IsValid() && !isBest(hop)) }
	if best == down || !slices.ContainsFunc(routes[0].NextHops, isWorse) {
		return nil, nil
	}
	i := slices.IndexFunc(routes, func(route hostnet.StaticRoute) bool { return slices.ContainsFunc(route.NextHops, isBest) })
	return &routes[i].Route, slices.DeleteFunc(slices.Clone(routes[i].NextHops), isWorse)
}

func (r routerStates) stateOf(hop hostnet.NextHop) state {
	switch {
	case lacksCarrier(hop):
		return down
	case r[hop.Router] == returning && hasStrictReversePath(hop):
		return up // The host would drop the clients that this router brings in during the hold-down.
	}
	return r[hop.Router]
}

func lacksCarrier(hop hostnet.NextHop) bool {
	return hop.Flags&(unix.RTNH_F_DEAD|unix.RTNH_F_LINKDOWN) != 0
}

func hasStrictReversePath(hop hostnet.NextHop) bool {
	link, err := net.InterfaceByIndex(hop.LinkIndex)
	return err == nil && max(sysctl.Read("net/ipv4/conf/all/rp_filter"), sysctl.Read("net/ipv4/conf/"+link.Name+"/rp_filter")) == "1"
}

// halves returns the two prefixes that together override a prefix. A host route has none.
func halves(p netip.Prefix) []netip.Prefix {
	if p.IsSingleIP() {
		return nil
	}
	bytes := p.Addr().AsSlice()
	bytes[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	upper, _ := netip.AddrFromSlice(bytes)
	return []netip.Prefix{netip.PrefixFrom(p.Addr(), p.Bits()+1), netip.PrefixFrom(upper, p.Bits()+1)}
}

// newDetour copies the operator's route, so that the source address, the MTU and the other attributes stay the same.
func newDetour(original *netlink.Route, to netip.Prefix, hops []hostnet.NextHop) *netlink.Route {
	detour := *original
	detour.Dst = &net.IPNet{IP: to.Addr().AsSlice(), Mask: net.CIDRMask(to.Bits(), to.Addr().BitLen())}
	detour.Protocol = owned.DetourProtocol
	detour.Priority = owned.DetourMetric
	detour.LinkIndex = 0
	detour.Flags = 0
	detour.Gw, detour.Via, detour.Encap = nil, nil, nil
	detour.MultiPath = nil
	for _, hop := range hops {
		hop.Flags &= unix.RTNH_F_ONLINK // The kernel refuses the flags by which it reports a state.
		detour.MultiPath = append(detour.MultiPath, &hop.NexthopInfo)
	}
	return &detour
}

// place identifies a detour.
type place struct {
	table  int
	prefix netip.Prefix
}

func (p place) String() string { return fmt.Sprintf("detour to %s in table %d", p.prefix, p.table) }

// apply adds, replaces and removes detours until the kernel has the wanted ones.
func apply(wanted map[place]*netlink.Route) (done changes, err error) {
	present, err := listDetours()
	if err != nil {
		return done, err
	}
	for at, route := range wanted {
		if old := present[at]; old != nil && describeNextHops(old) == describeNextHops(route) {
			continue
		}
		if failed := netlink.RouteReplace(route); failed != nil {
			err = errors.Join(err, fmt.Errorf("adding the %s: %w", at, failed))
			continue
		}
		done.added = append(done.added, fmt.Sprintf("%s, %s", at, describeNextHops(route)))
	}
	for at, route := range present {
		if wanted[at] != nil {
			continue
		}
		key := &netlink.Route{Dst: route.Dst, Table: route.Table, Protocol: route.Protocol, Priority: route.Priority}
		if failed := netlink.RouteDel(key); failed != nil && !errors.Is(failed, unix.ESRCH) {
			err = errors.Join(err, fmt.Errorf("removing the %s: %w", at, failed))
			continue
		}
		done.removed = append(done.removed, at.String())
	}
	slices.Sort(done.added)
	slices.Sort(done.removed)
	return done, err
}

func listDetours() (map[place]*netlink.Route, error) {
	present := map[place]*netlink.Route{}
	if !hostnet.HasRoutesOf(owned.DetourProtocol) { // The kernel filters this search, so it is cheap beside a large table.
		return present, nil
	}
	filter := &netlink.Route{Protocol: owned.DetourProtocol}
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, filter, netlink.RT_FILTER_TABLE|netlink.RT_FILTER_PROTOCOL)
	if err != nil {
		return nil, fmt.Errorf("listing routes: %w", err)
	}
	for i := range routes {
		if route := &routes[i]; route.Priority == owned.DetourMetric {
			present[place{route.Table, ipaddr.PrefixOf(route.Dst)}] = route
		}
	}
	return present, nil
}

func describeNextHops(route *netlink.Route) string {
	hops := route.MultiPath
	if hops == nil {
		hops = []*netlink.NexthopInfo{{LinkIndex: route.LinkIndex, Gw: route.Gw, Via: route.Via}}
	}
	var texts []string
	for _, hop := range hops {
		gateway := hop.Gw
		if via, ok := hop.Via.(*netlink.Via); ok {
			gateway = via.Addr
		}
		texts = append(texts, fmt.Sprintf("via %s on interface %d", gateway, hop.LinkIndex))
	}
	slices.Sort(texts)
	if route.Src != nil {
		texts = append(texts, "from "+route.Src.String())
	}
	return strings.Join(texts, ", ")
}
