package route

import (
	"net/netip"
	"slices"

	"rhid/internal/config/model"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/takeover"
	"rhid/services"
)

// This file has the takeover rules that differ for a service that is not announced through BGP.
//
// Capability: OSPF.

// hasOnlyRanks reports whether the service's routes have no MED, so only the costs of their ranks order them.
func (s *Controller) hasOnlyRanks() bool { return !s.view.Via(model.ViaBGP) }

// hasTakeoverCost decides whether an OSPF route may displace a stale route, with a cost below that of rank 0.
//
// The route gets this takeover cost if the configuration shows two things: the cost wins against the stale route, and it takes effect
// before the OSPF dead interval has passed. There is only one takeover cost. If a2 has displaced a1 and then goes silent too, the route of
// a3 therefore only ties with that of a2, but it beats that of a1.
//
// Without this rule, the successor's route would only tie with the stale route, and clients would wait for the dead interval.
//
// Script: ospf-takeover-cost.
func (s *Controller) hasTakeoverCost(stale *takeover.Stale) bool {
	node := s.view.Node
	return stale.Node != "" && node.Config().DisplacesOverOSPF(s.view.Model.Conf, stale.Node, node.Self())
}

// awaitsSecondOSPF6Route decides whether a healthy node that hands over keeps the cost of its OSPFv3 route for now.
//
// The node keeps the cost until a peer has exported a route too. FRR's ospf6d applies a new cost by deleting the route and adding it again,
// so a router that has no second route briefly has no route at all.
//
// Without this rule, a drain would now and then refuse an IPv6 client's connection as unreachable.
//
// Script: ospf-ipv6-drain.
func (s *Controller) awaitsSecondOSPF6Route() bool {
	hasIPv6 := slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return vip.Addr().Is6() })
	stillHasRank := s.handover.State == handover.AwaitingSuccessor && s.act.Announcing() && s.act.Rank < s.view.WorstRank()
	if !s.hasOnlyRanks() || !hasIPv6 || !stillHasRank || s.state.Fitness < services.Trial {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		if peer.Service(s.view.Name).IsExported() {
			return false
		}
	}
	return true
}
