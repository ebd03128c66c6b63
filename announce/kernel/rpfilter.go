package kernel

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/sysctl"
)

// CheckReversePathFilter reports strict rp_filter on a host with several uplinks, which drops the
// packets that arrive on another uplink than their replies leave by. The uplinks are the named
// interfaces, those that lead to the routers, and those of the IPv4 default route. It only reads,
// and ignores routing rules, which can make such a host work.
func CheckReversePathFilter(routers []netip.Addr, interfaces []string) []string {
	viaDefaultRoute := netip.AddrFrom4([4]byte{203, 0, 113, 1}) // RFC 5737: no network has a route of its own for it
	uplinks := slices.Concat(interfaces, egressInterfaces(viaDefaultRoute))
	for _, router := range routers {
		uplinks = append(uplinks, egressInterfaces(router)...)
	}
	slices.Sort(uplinks)
	uplinks = slices.Compact(uplinks)
	if len(uplinks) < 2 {
		return nil
	}
	// The kernel applies the higher of the two values.
	strict := slices.DeleteFunc(slices.Clone(uplinks), func(name string) bool { return max(rpFilter("all"), rpFilter(name)) != "1" })
	if len(strict) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("rp_filter is strict on %s, and the host has %d uplinks: requests that arrive on another uplink "+
		"than their replies leave by are dropped; set net.ipv4.conf.all.rp_filter to 2", strings.Join(strict, ", "), len(uplinks))}
}

// rpFilter returns an interface's rp_filter setting, or "" if the interface is gone.
func rpFilter(name string) string { return sysctl.Read("net/ipv4/conf/" + name + "/rp_filter") }

// egressInterfaces looks an address up in the routing table, and names the interfaces of all next hops.
func egressInterfaces(to netip.Addr) []string {
	routes, err := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	if err != nil || len(routes) == 0 {
		return nil
	}
	indexes := []int{routes[0].LinkIndex}
	for _, hop := range routes[0].MultiPath {
		indexes = append(indexes, hop.LinkIndex)
	}
	var names []string
	for _, index := range indexes {
		if index <= loopback {
			continue
		}
		if found, err := netlink.LinkByIndex(index); err == nil {
			names = append(names, found.Attrs().Name)
		}
	}
	return names
}
