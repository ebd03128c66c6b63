package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/hostnet"
)

// checkGateways finds the static routes that would keep a dead next hop. Linux does that even for a link without carrier,
// and no sysctl can see a dead router behind a link that stays up.
func (h *Host) checkGateways(r *report) {
	if !h.mayHaveVIPs() {
		return
	}
	var routers []netip.Addr
	for _, router := range h.Model.Routers {
		routers = append(routers, router.Conf.Address)
	}
	destinations, err := hostnet.ReadStaticRoutes(routers)
	if err != nil {
		r.unchecked("the static routes", err)
		return
	}
	via := h.findUplinks(routeTables{})
	for _, d := range destinations {
		hasVIP := false
		for _, vip := range h.eachVIP {
			hasVIP = hasVIP || vip.Addr().Is4() == d.Prefix.Addr().Is4()
		}
		if hasVIP && !d.Prefix.IsSingleIP() && via.carry(&d.Routes[0].Route) {
			judgeGateways(r, d, via, h.Model.Config.BGP.TrackGateways)
		}
	}
}

// judgeGateways judges the routes to one destination, of which the first leaves by an uplink.
func judgeGateways(r *report, d hostnet.Destination, via uplinks, isTracked bool) {
	const track = "rhid rollout rhid.yaml --dry-run # after removing track_gateways: false under bgp"
	var routers []netip.Addr
	for i := range d.Routes {
		for _, hop := range d.Routes[i].NextHops {
			if hop.Router.IsValid() && !slices.Contains(routers, hop.Router) {
				routers = append(routers, hop.Router)
			}
		}
	}
	used := d.Routes[0].NextHops
	untracked := slices.IndexFunc(used, func(hop hostnet.NextHop) bool { return !hop.Router.IsValid() })
	name := describeDestination(d)
	switch {
	case len(used) > 1 && untracked >= 0:
		r.warn("dead-next-hop", "ip route show table all # use one gateway that VRRP protects, or only BGP neighbours",
			"%s has several next hops, and would keep %s if that router failed; a share of the clients would then get no replies",
			name, used[untracked].Gateway)
	case untracked >= 0: // VRRP may protect the gateway.
	case len(routers) > 1 && !isTracked:
		r.warn("dead-next-hop", track,
			"%s would keep its next hop through a router that has failed, so clients would get no replies although another router works", name)
	case len(routers) == 1 && d.Prefix.Bits() == 0:
		if hops := nextHopsOfUplinks(via, d.Prefix.Addr()); len(hops) > 1 {
			r.warn("dead-next-hop", fmt.Sprintf("ip route replace %s table %d %s # also at boot",
				d.Prefix, d.Table, strings.Join(hops, " ")),
				"%s leads only through %s, so clients would get no replies if that router failed, although another one works",
				name, used[0].Gateway)
		}
	}
}

// nextHopsOfUplinks returns a next hop for each uplink that has a router of an address family, as ip route takes them.
func nextHopsOfUplinks(via uplinks, family netip.Addr) (hops []string) {
	for index, gateways := range via {
		if i := slices.IndexFunc(gateways, func(a netip.Addr) bool { return a.BitLen() == family.BitLen() }); i >= 0 {
			hops = append(hops, fmt.Sprintf("nexthop via %s dev %s", gateways[i].WithZone(""), Quote(linkNames([]int{index}))))
		}
	}
	slices.Sort(hops)
	return hops
}

func describeDestination(d hostnet.Destination) string {
	name := "the route to " + d.Prefix.String()
	if d.Prefix.Bits() == 0 && d.Prefix.Addr().Is4() {
		name = "the default route"
	}
	if d.Table != unix.RT_TABLE_MAIN {
		name += fmt.Sprint(" in table ", d.Table)
	}
	return name
}
