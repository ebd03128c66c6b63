package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/probemark"
	"rhid/internal/sys/sockets"
	"rhid/internal/sys/sysctl"
	"rhid/internal/sys/vrf"
)

// checkReturnRoutes finds replies from a VIP that would not leave towards the routers.
func (h *Host) checkReturnRoutes(r *report) {
	if !h.mayHaveVIPs() {
		return
	}
	tables := routeTables{}
	uplinks := h.findUplinks(tables)
	if len(uplinks) == 0 {
		return
	}
	policies := map[int][]netlink.Rule{}
	judged := map[string]bool{}
	for _, vip := range h.eachVIP {
		family := ipaddr.Family(vip.Addr())
		if policies[family] == nil {
			policies[family] = listRules(family, h.vrf)
		}
		rules := slices.DeleteFunc(slices.Clone(policies[family]), func(rule netlink.Rule) bool { return !h.mayMatchReplies(&rule, vip.Addr()) })
		key := fmt.Sprint(family)
		for i := range rules {
			key += fmt.Sprint(" ", rules[i].Table, rules[i].Mark, rules[i].Dst)
		}
		if !judged[key] {
			judged[key] = true
			h.judgeReturnRoute(r, vip, uplinks, rules, tables)
		}
	}
	h.checkStalledHandshakes(r, uplinks)
}

// uplinks maps the index of each interface on which clients' packets arrive to the gateways that are known on it.
type uplinks map[int][]netip.Addr

// add records a gateway on an interface, unless that is the loopback. The zero address stands for an unknown
// gateway.
func (u uplinks) add(index int, gateway netip.Addr) {
	if index > loopback && !slices.Contains(u[index], gateway) {
		u[index] = append(u[index], gateway)
	}
}

func (u uplinks) carry(route *netlink.Route) bool {
	return route.Type == unix.RTN_UNICAST && slices.ContainsFunc(linksOf(route), func(index int) bool { _, is := u[index]; return is })
}

func (u uplinks) names() string { return linkNames(slices.Sorted(maps.Keys(u))) }

// routeCorrection returns the commands that route all replies from a VIP over the first uplink.
func (h *Host) routeCorrection(u uplinks, vip netip.Prefix) string {
	index := slices.Min(slices.Collect(maps.Keys(u)))
	ip := "ip"
	gateway := "ROUTER"
	if vip.Addr().Is6() {
		ip = "ip -6"
	}
	if i := slices.IndexFunc(u[index], func(a netip.Addr) bool { return a.BitLen() == vip.Addr().BitLen() }); i >= 0 {
		gateway = u[index][i].WithZone("").String()
	}
	if h.vrf.Name != "" {
		return fmt.Sprintf("%s route replace default via %s dev %s vrf %s # at boot",
			ip, gateway, Quote(linkNames([]int{index})), Quote(string(h.vrf.Name)))
	}
	return fmt.Sprintf("%[1]s route replace default via %s dev %s table 151 && %[1]s rule add from %[4]s lookup 151 # each VIP, at boot",
		ip, gateway, Quote(linkNames([]int{index})), vip)
}

func (h *Host) findUplinks(tables routeTables) uplinks {
	found := uplinks{}
	addresses, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) //nolint:errcheck // they only add uplinks
	for _, router := range h.Model.Routers {
		conf := &router.Conf
		routes, err := netlink.RouteGetWithOptions(conf.Address.AsSlice(), h.vrf.Lookup(conf.Address))
		if err == nil && len(routes) > 0 && routes[0].Type == unix.RTN_UNICAST {
			found.add(routes[0].LinkIndex, cmp.Or(ipaddr.Of(routes[0].Gw), conf.Address))
		}
		for i := range addresses {
			if own := ipaddr.Of(addresses[i].IP); own == conf.NextHop || own == conf.NextHop6 {
				found.add(addresses[i].LinkIndex, netip.Addr{})
			}
		}
	}
	if main := h.vrf.MainTable(); h.Model.ViaKernel() {
		for _, route := range slices.Concat(tables.of(unix.AF_INET)[main], tables.of(unix.AF_INET6)[main]) {
			for _, index := range linksOf(&route) {
				if pathprobe.FromRoutingDaemon(route.Protocol) {
					found.add(index, ipaddr.Of(route.Gw))
				}
			}
		}
	}
	return found
}

const loopback = 1

// listRules returns the routing rules as they apply in a VRF. The l3mdev rules get the VRF's table. In the default
// VRF they match nothing, and are left out.
func listRules(family int, in vrf.Device) []netlink.Rule {
	rules, err := hostnet.ReadRoutingRules(family)
	if err != nil || len(rules) == 0 { // a kernel without policy routing
		return []netlink.Rule{{Table: unix.RT_TABLE_MAIN, SuppressPrefixlen: -1}}
	}
	l3mdev := vrf.RulePriorities(family)
	isL3mdev := func(rule netlink.Rule) bool { return rule.Table == 0 && slices.Contains(l3mdev, rule.Priority) }
	if in.Name == "" {
		return slices.DeleteFunc(rules, isL3mdev)
	}
	for i := range rules {
		if isL3mdev(rules[i]) {
			rules[i].Table = in.MainTable()
		}
	}
	return rules
}

func (h *Host) mayMatchReplies(rule *netlink.Rule, vip netip.Addr) bool {
	byDevice := cmp.Or(rule.IifName, "lo") == "lo" && (rule.OifName == "" || rule.OifName == string(h.vrf.Name))
	fromVIP := byDevice && (rule.Src == nil || ipaddr.PrefixOf(rule.Src).Contains(vip))
	if rule.Table == unix.RT_TABLE_LOCAL {
		return false
	}
	if rule.Invert { // an inverted rule matches the replies that fail any of its conditions
		return !fromVIP || isConditional(rule)
	}
	return fromVIP
}

// isConditional reports a rule that applies to only some replies.
func isConditional(rule *netlink.Rule) bool {
	byPacket := rule.Mark != 0 || rule.Dst != nil || rule.Tos != 0 || rule.IPProto != 0 || rule.Sport != nil || rule.Dport != nil
	return byPacket || rule.UIDRange != nil || rule.SuppressPrefixlen >= 0
}

// judgeReturnRoute checks that replies from a VIP leave by an uplink. It follows the routing rules itself, because
// the kernel refuses a lookup from a VIP that this host, as a standby, does not have. The clients' networks are
// unknown, so the fault is certain only if no route at all leads over an uplink.
func (h *Host) judgeReturnRoute(r *report, vip netip.Prefix, via uplinks, rules []netlink.Rule, tables routeTables) {
	policy := func(rule netlink.Rule) bool {
		return !slices.Contains([]int{h.vrf.MainTable(), unix.RT_TABLE_MAIN, unix.RT_TABLE_DEFAULT}, rule.Table)
	}
	defaultRoute := routeTo(documentationAddress(vip.Addr()), netip.Addr{}, h.vrf)
	if defaultRoute != nil && via.carry(defaultRoute) && !slices.ContainsFunc(rules, policy) {
		checkReversePath(r, vip, via, defaultRoute)
		return // the usual case, without reading a table that may be large
	}
	last, covered := h.followRules(via, rules, tables.of(ipaddr.Family(vip.Addr())))
	switch {
	case last != nil && via.carry(last):
		checkReversePath(r, vip, via, last)
	case last == nil && covered != nil:
		checkReversePath(r, vip, via, covered...)
	case covered != nil:
		checkReversePath(r, vip, via, covered...)
		var networks []string
		for _, route := range covered[:min(len(covered), 3)] {
			networks = append(networks, route.Dst.String())
		}
		r.warn("return-route", h.routeCorrection(via, vip), "replies from %s leave by %s only towards %s; for other clients %s",
			vip.Addr(), via.names(), strings.Join(networks, ", "), describeRoute(last))
	case last == nil:
		r.problem("return-route", h.routeCorrection(via, vip), "replies from %s have no route to clients behind the routers", vip.Addr())
	default:
		r.problem("return-route", h.routeCorrection(via, vip), "requests for %s arrive on %s, but for replies %s",
			vip.Addr(), via.names(), describeRoute(last)).Alarm = true
	}
}

// checkReversePath finds strict rp_filter on an uplink that the route for the replies does not use. The setting applies to IPv4 only.
func checkReversePath(r *report, vip netip.Prefix, via uplinks, replies ...*netlink.Route) {
	var dropping []int
	for _, index := range slices.Sorted(maps.Keys(via)) {
		avoids := func(route *netlink.Route) bool { return !slices.Contains(linksOf(route), index) }
		strict := max(sysctl.Read("net/ipv4/conf/all/rp_filter"), sysctl.Read("net/ipv4/conf/"+linkNames([]int{index})+"/rp_filter")) == "1"
		if vip.Addr().Is4() && strict && slices.ContainsFunc(replies, avoids) {
			dropping = append(dropping, index)
		}
	}
	if dropping != nil {
		r.problem("sysctl", persistSysctl("net.ipv4.conf.all.rp_filter", "2"),
			"rp_filter is strict on %s, and replies from %s leave by another uplink: requests that arrive there are dropped",
			linkNames(dropping), vip.Addr()).Alarm = true
	}
}

// followRules walks the routing rules in order. last is the first default route that they reach, or nil. covered
// has the more specific routes over an uplink that they reach until then.
func (h *Host) followRules(
	via uplinks, rules []netlink.Rule, tables map[int][]netlink.Route,
) (last *netlink.Route, covered []*netlink.Route) {
	for i := range rules {
		rule := &rules[i]
		if rule.Table == 0 && rule.Goto <= 0 && !isConditional(rule) {
			return &netlink.Route{Type: unix.RTN_UNREACHABLE}, covered
		}
		for j := range tables[rule.Table] {
			route := &tables[rule.Table][j]
			switch destination := ipaddr.PrefixOf(route.Dst); {
			case destination.Bits() <= 0 && !isConditional(rule):
				if route.Type != unix.RTN_THROW && (last == nil || route.Priority < last.Priority) {
					last = route
				}
			case hasGateway(route) && via.carry(route) && !h.isVIP(destination.Addr()):
				covered = append(covered, route)
			}
		}
		if last != nil {
			break
		}
	}
	return last, covered
}

// checkStalledHandshakes finds a client whose TCP handshake with a VIP is stalled because the route back to that
// client does not leave by an uplink.
func (h *Host) checkStalledHandshakes(r *report, via uplinks) {
	const maxLookups = 100
	lookups := 0
	found := false
	_ = sockets.EachTCP(sockets.Opening, func(s sockets.Socket) { //nolint:errcheck // checkListeners reports it
		if found || lookups == maxLookups || s.Retransmits == 0 || probemark.IsAbandonedHandshake(s) {
			return
		}
		lookups++
		vip := s.Local.Addr()
		if route := routeTo(s.Remote.Addr(), vip, h.vrf); route != nil && hasGateway(route) && !via.carry(route) && h.isVIP(vip) {
			found = true
			r.problem("return-route", h.routeCorrection(via, netip.PrefixFrom(vip, vip.BitLen())),
				"a client's handshake with %s is stalled: requests arrive on %s, but for replies %s",
				vip, via.names(), describeRoute(route)).Alarm = true
		}
	})
}

// checkSubnets finds a VIP that the hosts on a link would look for with ARP, which the node must not answer.
func (h *Host) checkSubnets(r *report) {
	addresses, _ := hostnet.ReadAddresses() //nolint:errcheck // an interrupted list is still of use
	// Drop the bound VIPs first: there may be thousands.
	hasNoSubnet := func(a hostnet.Address) bool { return a.Link == loopback || a.Prefix.IsSingleIP() }
	addresses = slices.DeleteFunc(addresses, hasNoSubnet)
	for s, vip := range h.eachVIP {
		for i := range addresses {
			if subnet := addresses[i].Prefix; subnet.Contains(vip.Addr()) && h.layout.OfLink(addresses[i].Link) == h.vrf {
				correction := fmt.Sprintf("ss -tn src %s dst %s # on each such client, run: ip route add %[1]s via ROUTER", vip, subnet.Masked())
				r.warn("vip-in-subnet", correction,
					"%s of service %s lies in %s on %s: clients in that subnet need a host route to it, because rhid does not answer for it on the link",
					vip.Addr(), s.Name, subnet.Masked(), linkNames([]int{addresses[i].Link}))
				break
			}
		}
	}
}

func (h *Host) checkTunnelMTU(r *report) {
	const ethernet = 1500
	underlay := h.vrfOfNode()
	for i := range h.Model.Config.Nodes {
		peer := &h.Model.Config.Nodes[i]
		route := routeTo(peer.Address, netip.Addr{}, underlay)
		if !h.hasTunnelTo(peer.Name) || h.Running || route == nil || route.Type != unix.RTN_UNICAST { // a running daemon measures the MTU itself
			continue
		}
		if link, err := netlink.LinkByIndex(linksOf(route)[0]); err == nil && cmp.Or(route.MTU, link.Attrs().MTU) < ethernet {
			r.add(noteUnless(h.asksToKeepConnections()), "tunnel-mtu",
				fmt.Sprintf("ip link set %s mtu %d # if the network allows it", Quote(link.Attrs().Name), ethernet),
				"the route to %s has an MTU of %d, so forwarded packets need fragments or a smaller MSS",
				peer.Name, cmp.Or(route.MTU, link.Attrs().MTU))
		}
	}
}

// routeTables reads each family's routes once, by table.
type routeTables map[int]map[int][]netlink.Route

func (t routeTables) of(family int) map[int][]netlink.Route {
	if t[family] == nil {
		t[family] = map[int][]netlink.Route{}
		routes, err := netlink.RouteListFiltered(family, &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
		if errors.Is(err, netlink.ErrDumpInterrupted) {
			// Try once more, and use that dump even if it is interrupted too.
			routes, _ = netlink.RouteListFiltered(family, &netlink.Route{}, netlink.RT_FILTER_TABLE) //nolint:errcheck // see above
		}
		for i := range routes {
			t[family][routes[i].Table] = append(t[family][routes[i].Table], routes[i])
		}
	}
	return t[family]
}

// routeTo returns nil if there is no route. from may be the zero address.
func routeTo(to, from netip.Addr, in vrf.Device) *netlink.Route {
	options := &netlink.RouteGetOptions{SrcAddr: from.AsSlice(), OifIndex: in.Index, FIBMatch: true}
	routes, err := netlink.RouteGetWithOptions(to.AsSlice(), options)
	if err != nil || len(routes) == 0 {
		return nil
	}
	return &routes[0]
}

// documentationAddress returns an address of the same family from a range that is reserved for documentation. No
// network has a specific route to it, so a lookup finds the default route.
func documentationAddress(like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.MustParseAddr("203.0.113.1")
	}
	return netip.MustParseAddr("2001:db8:ffff:ffff::1")
}

func describeRoute(route *netlink.Route) string {
	if route.Type != unix.RTN_UNICAST {
		return "a route or rule discards them"
	}
	return "the route leaves by " + linkNames(linksOf(route))
}

func hasGateway(route *netlink.Route) bool {
	return route.Gw != nil || route.Via != nil || len(route.MultiPath) > 0
}

func linksOf(route *netlink.Route) (indexes []int) {
	for _, hop := range route.MultiPath {
		indexes = append(indexes, hop.LinkIndex)
	}
	if indexes == nil {
		return []int{route.LinkIndex}
	}
	return indexes
}

func linkNames(indexes []int) string {
	names := make([]string, len(indexes))
	for i, index := range indexes {
		names[i] = fmt.Sprint("interface ", index)
		if link, err := netlink.LinkByIndex(index); err == nil {
			names[i] = link.Attrs().Name
		}
	}
	return strings.Join(names, ", ")
}
