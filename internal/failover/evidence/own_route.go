package evidence

import (
	"fmt"
	"net/netip"
	"slices"
)

// This file collects what the network shows about this node's own route, for package export.
//
// Capability: BGP hints.

// OwnRoute is what the network shows about this node's own route.
type OwnRoute struct {
	Reached        []netip.Prefix // the VIPs whose probes arrive at this node
	RoutedToPeer   []netip.Prefix // the VIPs for which a router advertises another node's route
	SitePreference bool           // The routers may merely prefer another site's route, and need not have filtered this one.
	MissedByPeer   string         // a message if a peer reports that the routers lack this node's route; otherwise empty
}

// OwnRoute returns the evidence that confirms or overrules what the routers report about this node's route. The argument `doubted` is true
// if those reports put the route in doubt. The fields RoutedToPeer and SitePreference are filled in only then.
func (s *Analyser) OwnRoute(doubted bool) (own OwnRoute) {
	for _, vip := range s.view.VIPs() {
		if slices.Contains(s.path(vip).Nodes, s.self()) {
			own.Reached = append(own.Reached, vip)
		}
		if doubted && slices.ContainsFunc(s.facts.Received(vip), s.net.IsFromPeer) {
			own.RoutedToPeer = append(own.RoutedToPeer, vip)
		}
	}
	own.SitePreference = doubted && s.mayBeSitePreference(s.self())
	if own.Reached == nil {
		own.MissedByPeer = s.missedByPeer()
	}
	return own
}

// missedByPeer decides whether to trust a peer that cannot see this node's route in their shared routers.
//
// Suppose that a2 reports to a1 that the route of a1 is missing. With BGP, a1 trusts the report and withdraws only if the routers advertise
// routes of a2 to a1, which shows that they do pass routes between the two nodes. If neither node sees the other's routes, the filter may
// affect either of them, so neither withdraws. With OSPF a1 trusts the report, because a2 makes it only if the path probes of every node
// prove that the route is missing. The exception is OSPF with automatic fail-back: a1 then ignores the report and keeps its route. If a1
// withdrew, it would fail back to the filtered route again and again, and interrupt the clients each time.
//
// Without this rule, a node without path probes or BMP could not learn that its router filters its route, and would raise no alarm.
//
// Scripts: refusal-seen-by-peer, ospf-filter-awaits-failback.
func (s *Analyser) missedByPeer() string {
	if !s.usesBGP() && s.view.Model.Rules.Failback.IsAutomatic() {
		return ""
	}
	for peer := range s.view.Node.LivePeers {
		if !slices.Contains(peer.Service(s.view.Name).Misses, s.self()) {
			continue
		}
		if !s.usesBGP() {
			return fmt.Sprintf("the routers send the path probes of every node to %s: a route filter, or a link that flaps", peer.Name)
		}
		if s.net.BGP.RoutesFrom[peer.Name] > 0 {
			return fmt.Sprintf("no router sends its route to %s: a link that is down or flaps, an import filter, no policy (RFC 8212), dampening%s",
				peer.Name, s.nextHopCause())
		}
	}
	return ""
}

// nextHopCause returns a further possible cause for the message of missedByPeer: a router may have no route to the configured next hop. It
// returns "" if no next hop is configured.
func (s *Analyser) nextHopCause() string {
	for _, router := range s.view.Node.Config().RoutersOf(s.self()) {
		hop := router.NextHop6
		if s.view.VIPs()[0].Addr().Is4() {
			hop = router.NextHop
		}
		if hop.IsValid() && router.Tells(s.view.Model.Conf.Of()) {
			return ", or no route to the next hop " + hop.String()
		}
	}
	return ""
}
