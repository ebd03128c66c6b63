package route

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file has the rules for `scope: site`, where each site elects its own active node. A takeover in one site must not move the clients
// of another site.
//
// Capability: several announcers.

// otherSitesInAS returns the active nodes of the other sites' elections whose routers share an AS with this node's routers.
func otherSitesInAS(v *view.Service) []*cluster.NodeView {
	if v.Model.Conf.Scope != "site" || !v.Via(model.ViaBGP) {
		return nil
	}
	return slices.DeleteFunc(v.Announcers(), func(peer *cluster.NodeView) bool {
		sharesAS := v.Node.Config().RoutersShareAS(v.Node.Self(), peer.Name)
		return v.SameScope(peer) || peer.Service(v.Name).Rank > 0 || !sharesAS
	})
}

// takeoverLevel decides which level of takeover attributes this node's route has.
//
// Each level lowers the route's MED by one. The level is 0 unless this node displaces a stale route. With `scope: site`, routers within one
// AS compare the MEDs of all sites, so an active node also copies the highest level that another site's active node gossips. A node that
// displaces a route uses its new level only when the other sites have copied it, or after one Turn (0.5 s).
//
// Without this rule, the takeover MED of one site would attract the clients of the other sites.
//
// Script: silent-host-with-site-scope.
func (s *Controller) takeoverLevel() (level uint32) {
	if !s.takeover.AwaitsOtherSites {
		level = s.takeover.Level
	}
	if s.plan.Rank == 0 && !s.takeover.activeSince.IsZero() {
		for _, peer := range otherSitesInAS(s.view) {
			level = max(level, peer.Service(s.view.Name).Takeover)
		}
	}
	return level
}

// canLoseByMED decides whether a tentative route keeps its rank, and loses to the silent node's route by its MED alone.
//
// Suppose that a2 takes over from the silent node a1, with `scope: site` and BGP. The tentative route of a2 must lose to the route of a1,
// but still beat the route of the other site's active node. So a2 keeps its elected rank, and gets only a worse MED than a1. That requires
// a1 and a2 to be in one AS, because only then do the routers compare their MEDs.
//
// Without this rule, the tentative route would have a worse rank than the other site's route. The clients of site a would go to the other
// site for a moment when the session of a1 expires.
//
// Script: paused-daemon-with-site-scope.
func canLoseByMED(v *view.Service, silent string) bool {
	peer, known := v.Node.Config().Node(silent)
	return known && v.Model.Conf.Scope == "site" && v.Via(model.ViaBGP) && peer.ASN == v.Node.Model.Self.ASN
}

// awaitsOSPFRouteInSite decides whether a node keeps its rank while OSPF routers may lack its successor's route.
//
// This rule applies with `scope: site`. Suppose that a2 hands over to a1 in the same site, while b1 announces in another site. Then a2
// keeps its rank until the route of a1 is exported. If a1 has withdrawn that route only recently, routers may mistake the new LSA for the
// old one and reject it; a2 then keeps its rank for up to RejectedLSA (20 s). The routers that have both routes divide the clients between
// a1 and a2 meanwhile. If the proxy of a2 has exited, a2 waits only until a1 announces, and for at most one Turn (0.5 s).
//
// Without this rule, a router that lacks the route of a1 would prefer b1 to the worst rank of a2. The site's clients would go to b1, and
// their connections would be reset when they return.
//
// Script: site-awaits-rejected-lsa.
func (s *Controller) awaitsOSPFRouteInSite(d *services.Decision) bool {
	stillHasRank := s.act.Announcing() && s.act.Rank < s.view.WorstRank()
	isHealthy := s.state.Fitness >= services.Drained
	hasJustLostProxy := s.view.Via(model.ViaKernel) && s.view.Within(s.proxy.ExitedSince(), timing.Turn)
	if s.view.Model.Conf.Scope != "site" || !stillHasRank || (!isHealthy && !hasJustLostProxy) {
		return false
	}
	isElsewhere := func(peer *cluster.NodeView) bool { return !s.view.SameScope(peer) }
	if !slices.ContainsFunc(s.view.Announcers(), isElsewhere) {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		isSuccessor := s.view.SameScope(peer) && d.Candidate(peer.Name).Chosen
		isOnItsWay := !state.Announcing || state.Handover != cluster.HandoverNone
		if isHealthy {
			isOnItsWay = state.Announcing && ((s.view.Via(model.ViaKernel) && !state.IsExported()) || s.evidence.MayBeRejected(peer))
		}
		if isSuccessor && isOnItsWay {
			return true
		}
	}
	return false
}
