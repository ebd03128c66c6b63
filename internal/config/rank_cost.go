package config

import (
	"net/netip"
	"slices"
)

// This file says whether the routers can tell two ranks of a service apart. Everything that depends on that asks here.

// takeoverRank stands for the route that displaces a silent node's, and so must be better than rank 0.
const takeoverRank = -1

// RanksDiffer reports that the route of every VIP has another MED or OSPF cost at one rank than at the other.
// It is false if that depends on the version of FRR, which the configuration does not state.
func (k *Kernel) RanksDiffer(s *Service, rank, other int) bool {
	if s.HasVia(ViaKernel) && k.whySameCost(s, rank, other) != "" {
		return false
	}
	needsOtherMED := s.HasVia(ViaBGP) || !s.HasVia(ViaKernel)
	return !needsOtherMED || s.metricsDiffer(rank, other)
}

// WorstRank returns the rank of a route that routers should use only if they have no other.
func (s *Service) WorstRank() int { return len(s.Order) }

func (s *Service) metricsDiffer(rank, other int) bool {
	return rank != other && (s.Metric.Step > 0 || min(rank, other) == takeoverRank)
}

// whySameCost explains why two ranks may have the same OSPF cost, with the correction, or returns "".
//
// BIRD copies the kernel metric into the cost. FRR does so only from 9.0 on, so it is relied on only with tiers. A routing
// daemon that the configuration does not name is assumed to copy the metric, but is given no takeover route.
func (k *Kernel) whySameCost(s *Service, rank, other int) string {
	isBIRD := k.IsBIRD()
	hasTiers := k.NextHop == "tier" && !isBIRD
	hasIPv6 := slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.Addr().Is6() })
	switch {
	case min(rank, other) == takeoverRank && !isBIRD && (!hasTiers || !k.TakeoverTier):
		return "a takeover route has no better cost; with FRR set kernel.next_hop: tier and kernel.takeover_tier, " +
			"with BIRD name it in kernel.readback.from"
	case hasTiers && hasIPv6 && len(k.TierDevices) == 0:
		return "all IPv6 routes have the same cost; set kernel.tier_devices"
	case hasTiers && k.tierOf(rank) == k.tierOf(other):
		return "both ranks have the same tier; add another to kernel.tiers"
	case hasTiers:
		return ""
	case slices.Contains(k.Readback.From, "frr"):
		return "FRR before 9.0 gives all routes the same cost; set kernel.next_hop: tier"
	case !s.metricsDiffer(rank, other):
		return "both ranks have the same metric; raise metric.step"
	default:
		return ""
	}
}

// tierOf returns the tier of a rank. The last tier also covers all worse ranks.
func (k *Kernel) tierOf(rank int) int {
	if k.TakeoverTier {
		rank++
	}
	return k.Tiers[min(rank, len(k.Tiers)-1)]
}

// IsBIRD reports that BIRD is known to be the hosts' only routing daemon.
func (k *Kernel) IsBIRD() bool { return slices.Equal(k.Readback.From, []string{"bird"}) }
