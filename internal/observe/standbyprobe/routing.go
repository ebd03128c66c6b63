package standbyprobe

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/owned"
	"rhid/internal/sys/probemark"
)

// A standby does not have the VIP, so its kernel would not pass a probe to the input filters. One routing rule and one
// route for each family deliver the probes, and nothing else: the host's own clients of the VIP still reach the active node.

func routingRule(family int) *netlink.Rule {
	rule := netlink.NewRule()
	rule.Family = family
	rule.Table = routingTable
	rule.Priority = owned.StandbyRulePriority
	rule.Mark = deliverMark
	rule.Mask = new(uint32(deliverMark))
	rule.Sport = netlink.NewRulePortRange(probemark.StandbyPort, probemark.StandbyPort)
	return rule
}

func localRoute(family int) *netlink.Route {
	const loopbackIndex = 1
	size := net.IPv6len
	if family == unix.AF_INET {
		size = net.IPv4len
	}
	everything := &net.IPNet{IP: make(net.IP, size), Mask: make(net.IPMask, size)}
	return &netlink.Route{Table: routingTable, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST, LinkIndex: loopbackIndex, Dst: everything}
}

// ensureRouting adds what is missing. systemd-networkd, for one, removes the rules and routes that it does not know.
func ensureRouting(family int) error {
	if err := netlink.RuleAdd(routingRule(family)); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("adding the routing rule for table %d: %w", routingTable, err)
	}
	if err := netlink.RouteAdd(localRoute(family)); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("adding the route in table %d: %w", routingTable, err)
	}
	return nil
}

func hasRoutingRule(family int) bool {
	rules, _ := netlink.RuleList(family) //nolint:errcheck // a kernel that cannot list rules has none
	return slices.ContainsFunc(rules, func(rule netlink.Rule) bool { return owned.IsRoutingRule(rule.Table, rule.Mark) })
}

// removeRouting describes each object that it has removed.
func removeRouting(family int, familyName string) (removed []string, err error) {
	if hasRoutingRule(family) {
		if err := netlink.RuleDel(routingRule(family)); err != nil {
			return nil, fmt.Errorf("removing the %s routing rule for table %d: %w", familyName, routingTable, err)
		}
		removed = append(removed, fmt.Sprintf("%s routing rule for table %d", familyName, routingTable))
	}
	if netlink.RouteDel(localRoute(family)) == nil { // It fails if there is no such route.
		removed = append(removed, fmt.Sprintf("%s route in table %d", familyName, routingTable))
	}
	return removed, nil
}
