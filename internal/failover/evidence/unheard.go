package evidence

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// Nodes that lose each other's gossip still exchange routed answers, which say two things about a service. That is enough for
// the usual division of work: a standby reports its loss, and the active node asks its clients. Script: filter-in-partition.

// HasLostProbes reports that this node's probes, which used to pass, do not.
func (s *Service) HasLostProbes() bool {
	return s.anyPath(func(p *vipPath) bool { return p.portLost() || (p.everAnswered && p.routeLost()) })
}

func (s *sources) trackUnheardLoss() {
	s.view.TrackSince(&s.unheardLossSince, slices.ContainsFunc(s.view.Node.Model.Nodes, func(n services.Node) bool {
		probes := s.net.probes.byNode[n.Name]
		return probes.runsUnheard() && probes.troubles.MayHave(pathprobe.ProbesLost, s.view.Name)
	}))
}

// SaysAble reports that an unheard node says that it can take the service, or that its clients are served.
func (s *sources) SaysAble(node string) bool {
	probes := s.net.probes.byNode[node]
	return probes.troubles != nil && !probes.troubles.MayHave(pathprobe.Unable, s.view.Name) && (probes.runsUnheard() || s.reaches(node))
}

// servesUnheard takes a silent announcer's word, if its clients come the way of this node's probes.
// Once it has been replaced it has no clients to ask.
func (s *sources) servesUnheard(peer *cluster.NodeView) bool {
	route := s.peer(peer.Name)
	sameWay := s.reaches(peer.Name) || (s.isNeighbour(peer.Name) && (!route.superseded || s.view.Model.SpreadsFlows()))
	return s.isSilentAnnouncer(peer) && s.SaysAble(peer.Name) && sameWay && !route.lost
}

// TakenOverUnheard reports that the service works at a node that did not announce when it was last heard.
func (s *Service) TakenOverUnheard() bool {
	known := func(node string) bool {
		peer := s.view.Node.Peer(node)
		return peer == nil || peer.Liveness == cluster.Alive || (s.isSilentAnnouncer(peer) && !s.peer(node).superseded)
	}
	return s.ReachesWorkingHost() && !s.anyPath(func(p *vipPath) bool { return len(p.Nodes) == 0 || slices.ContainsFunc(p.Nodes, known) })
}
