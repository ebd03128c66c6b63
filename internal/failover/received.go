package failover

import (
	"net/netip"
	"slices"

	"rhid/services"
)

func (e *Engine) applyReceivedRoutes(changed ReceivedRoutesChanged) {
	for vip, routes := range changed {
		e.countReceived(routes, 1)
		e.countReceived(e.routers.received[vip], -1)
		if e.routers.received[vip] = routes; len(routes) == 0 {
			delete(e.routers.received, vip)
		}
		if s := e.byVIP[vip]; s != nil {
			s.probing.changedAt = e.node.Now
			e.markDirty(s)
		}
	}
}

// countReceived keeps track of which routers reflect routes, and from which peers.
func (e *Engine) countReceived(routes []ReceivedRoute, delta int) {
	for _, route := range routes {
		if delta > 0 && !route.Withdrawn && route.Node != "" {
			remote := e.node.IsRemote(route.Node)
			e.learnReflection(reflection{local: !remote, remote: remote})
		}
		if !e.fromPeer(route) {
			continue
		}
		if e.routers.routesFrom[route.Node] == 0 || !e.routers.reflecting[route.Router] {
			e.markAllDirty()
		}
		e.routers.routesFrom[route.Node] += delta
		e.routers.reflecting[route.Router] = true
	}
}

func (e *Engine) fromPeer(route ReceivedRoute) bool {
	return !route.Withdrawn && route.Rank >= 0 && route.Node != e.node.Self()
}

// routedElsewhere finds the services for which the routers advertise another node's route.
func (e *Engine) routedElsewhere(electing []services.Service) map[string]string {
	routed := map[string]string{}
	for i := range electing {
		if s := e.services[electing[i].Name]; s.isLocal() && e.anyReceived(s, e.fromPeer) {
			routed[s.name] = "another node"
		}
	}
	return routed
}

func (e *Engine) anyReceived(s *service, match func(ReceivedRoute) bool) bool {
	for _, vip := range s.Model.Conf.VIPs {
		if slices.ContainsFunc(e.routers.received[vip], match) {
			return true
		}
	}
	return false
}

// isReflected reports that a router advertises a route of the cluster for a VIP.
func (e *Engine) isReflected(vip netip.Prefix) bool {
	return slices.ContainsFunc(e.routers.received[vip], func(r ReceivedRoute) bool { return !r.Withdrawn && r.Rank >= 0 })
}
