package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/observed"
)

// With several announcers (ECMP or `scope: site`), more than one node is active. A probe then tests only the node that the routers send it
// to.
//
// Capability: several announcers.

func (s *Analyser) hasSeveralAnnouncers() bool {
	return s.view.Model.Conf.Scope == "site" || s.view.Model.Conf.AnnouncersN() != 1
}

// sharesFlows decides whether the routers may spread the traffic over this node and another.
//
// The routers may spread the traffic if both nodes are active in this site with the same metric. An unheard node counts as active while it
// reports in its routed answers that it can serve.
//
// Without this rule, a member would not step down when no packet arrives, and its share of the clients would go on failing.
//
// Script: ecmp-member-fails-unheard.
func (j judge) sharesFlows() bool {
	if j.view.Model.RanksDiffer(0, 1) || j.own.ActiveSince.IsZero() {
		return false
	}
	for peer := range j.view.Node.Peers {
		state := peer.Service(j.view.Name)
		runs := peer.Liveness == cluster.Alive || (j.view.Model.IsShared() && j.SaysAble(peer.Name))
		active := state.IsExported() && (j.view.Model.IsShared() || state.Handover == cluster.HandoverNone)
		if runs && active && !j.view.Node.IsRemote(peer.Name) {
			return true
		}
	}
	return false
}

// drawsFlows decides whether the routers really use this node's route, if this node is a member of an ECMP group.
//
// The routers use the route if service probes have arrived at the member since it became active. A member that is broken from the start
// receives no probes. So the routers also count as using the route if a loss began just as the member announced, because its route has then
// attracted the lost probes.
//
// Without this rule, a member that the routers never use would mistake the lack of traffic for a black hole, or a member that is broken
// when it joins would keep its route.
//
// Script: ecmp-member-joins-dead.
func (j judge) drawsFlows() bool {
	settledAt := j.own.ExportedSince.Add(j.settleTime())
	lostWithRoute := func(p *observed.Path) bool {
		return p.IsLost() && p.LostAt.After(j.own.ActiveSince) && p.LostAt.Before(settledAt)
	}
	return j.facts.ProbeArrivedAt.After(j.own.ActiveSince) || j.facts.AnyPath(lostWithRoute)
}

// servesAnotherScope decides whether a peer's served clients are irrelevant to this node's loss.
//
// The peer's clients are irrelevant if the peer belongs to another site's election, and this node's probes last went to an announcer of
// this node's own site.
//
// Without this rule, one site's served clients would make the other site's black hole look like a filter.
//
// Script: other-scope-hides-no-outage.
func (s *Analyser) servesAnotherScope(peer *cluster.NodeView, vip netip.Prefix) bool {
	if s.view.SameScope(peer) {
		return false
	}
	return slices.ContainsFunc(s.path(vip).LastReached, s.countsAsSitePeer) && slices.ContainsFunc(s.view.Exporters(), s.countsAsSitePeer)
}

// isHiddenSuccessor decides whether a handover can skip the wait for one successor's route.
//
// Suppose that a2 and a3 in one site are both successors. The handover does not wait for the route of a3 if the routers of a3 use the route
// of a2, and the rank of a2 is no worse. Only the route of a2 then spreads to the other routers.
//
// Without this rule, a handover would wait for a route that no probe ever reaches, or interrupt its clients to test it.
//
// Scripts: hidden-successor, hidden-successor-is-not-late.
func (s *Analyser) isHiddenSuccessor(peer *cluster.NodeView, successors []*cluster.NodeView) bool {
	return !s.probesArrive(peer, peer) && slices.ContainsFunc(successors, func(other *cluster.NodeView) bool {
		noWorse := other.Service(s.view.Name).Rank <= peer.Service(s.view.Name).Rank
		return noWorse && other.Site == peer.Site && s.probesArrive(peer, other) && s.probesArrive(other, other)
	})
}

// hasVacancy reports whether fewer nodes are active than the service asks for, so that one more active node would replace nobody.
func (s *Analyser) hasVacancy() bool {
	active := 0
	for _, peer := range s.view.Announcers() {
		if s.view.SameScope(peer) && peer.Service(s.view.Name).Handover == cluster.HandoverNone {
			active++
		}
	}
	wanted := s.view.Model.Conf.AnnouncersN() // 0 stands for all nodes.
	return wanted == 0 || (active > 0 && active < wanted)
}
