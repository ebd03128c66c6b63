package evidence

import (
	"net/netip"
	"slices"
)

// This file detects the router faults of stalled_router.go at a node that does not announce. With `keep_connections`, such a node may still
// serve old connections, and needs to know whether the routers are the reason that they fail.
//
// Capability: stalled router.

// LANIsInTrouble reports whether this LAN's routers fail now, so that they may lose the replies of any node here. A router that returns no
// probes counts only while no peer in this site reaches the VIP. If a peer does, this host's own link may be the cause.
func (s *Analyser) LANIsInTrouble() bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		routerStalls := s.hasSilentRouter(vip) && !s.anySitePeerReports(vip, isAnswered)
		return routerStalls || s.gatewayGap(vip).Lasts() || s.routeGap(vip).Lasts()
	})
}
