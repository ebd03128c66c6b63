package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/services"
)

// This file answers where the traffic goes. Each caller needs a different degree of proof:
//
//	RoutedToPeer           a router advertises a peer's route, whether or not it works
//	MayBeServedElsewhere   nothing shows that another host's route has stopped working
//	LeadsToAnotherHost     some VIP leads to another host, healthy or not
//	LeadsToHeardAnnouncer  every VIP leads to an announcer that gossip reaches
//	leadsToHealthyPeers    one VIP leads only to healthy announcers, and its ports work
//	ReachesWorkingHost     every VIP works at a host that gossip need not reach (lost_gossip.go)
//	peerServesClients      an announcer sees its own clients make progress (clients.go)
//
// Capability: probes.

// RoutedToPeer reports whether a router advertises another node's route for some VIP.
func (s *Analyser) RoutedToPeer() bool { return s.facts.AnyReceived(s.net.IsFromPeer) }

// MayBeServedElsewhere is LeadsToAnotherHost for a node whose peers reject it. They do not answer its path probes, so only a port that has
// stopped accepting connections contradicts a peer's route. That matters because the last active node keeps its route when all have failed.
func (s *Analyser) MayBeServedElsewhere() bool {
	return s.anotherHostAnswers() || (s.RoutedToPeer() && !s.facts.AnyPath((*observed.Path).PortLossConfirmed))
}

// LeadsToAnotherHost reports whether another host answers the probes, or a router advertises a peer's route and the probes do not
// contradict it.
func (s *Analyser) LeadsToAnotherHost() bool {
	return s.anotherHostAnswers() || (s.RoutedToPeer() && !s.RouteIsLost())
}

func (s *Analyser) anotherHostAnswers() bool {
	return s.facts.AnyPath(func(p *observed.Path) bool { return p.Responds() || observed.ContainsOther(p.Nodes, s.self()) })
}

// LeadsToHeardAnnouncer decides whether every VIP is served by a peer that this node hears.
//
// The path probes of each VIP must arrive at an announcer that gossip reaches. If the path probes of a VIP get no answer at all, it is
// enough that a live node in the same election has a regular route at rank 0. A node that has just started then knows who serves, and waits
// only briefly for gossip from unheard peers.
//
// Without this rule, a node that boots while a peer is dead would assume that the unheard peer may be the one that serves. The node would
// wait for gossip from that peer for ever, and never fail back.
//
// Script: boot-beside-dead-peer.
func (s *Analyser) LeadsToHeardAnnouncer() bool {
	announces := func(node string) bool { return slices.Contains(s.view.Announcers(), s.view.Node.Peer(node)) }
	return s.facts.AllPaths(func(p *observed.Path) bool {
		if len(p.Nodes) == 0 {
			return s.hasRegularRoute()
		}
		return slices.ContainsFunc(p.Nodes, announces)
	})
}

// leadsToHealthyPeers decides whether the traffic of a VIP goes to peers that can serve it.
//
// The traffic goes to such peers if a peer reports that its clients are served. Otherwise every known port must work, and every node that
// answers the probes must be a healthy announcer. If probes cannot test a peer, it is enough that the routers advertise that healthy peer's
// route as their best path.
//
// Without this rule, a failed successor or one with a closed port would end a handover, because such a node answers path probes too.
//
// Scripts: failed-peer-is-no-proof, drain-onto-closed-port.
func (s *Analyser) leadsToHealthyPeers(vip netip.Prefix) bool {
	unfit := func(node string) bool {
		state := s.view.PeerState(node)
		return !state.Announcing || state.Fitness < services.Stuck
	}
	path := s.path(vip)
	switch {
	case path.Service.Returned:
		return false
	case path.IsLost() && s.peerServesClients(vip):
		return true
	case !path.PortsWork():
		return false
	case len(path.Nodes) > 0:
		return !slices.ContainsFunc(path.Nodes, unfit)
	case path.Responds(): // The answer does not name its host, so it may come from any announcer.
		announcers := s.view.Announcers()
		return len(announcers) > 0 && !slices.ContainsFunc(announcers, func(peer *cluster.NodeView) bool { return unfit(peer.Name) })
	}
	provesNothing := func(route observed.ReceivedRoute) bool {
		if route.Withdrawn || unfit(route.Node) {
			return true
		}
		reachedBefore := !s.facts.Peer(route.Node).ReachedAt.IsZero()
		return reachedBefore || (path.EverAnswered && s.canProbe(s.view.Node.Peer(route.Node), vip))
	}
	routes := s.facts.Received(vip)
	return len(routes) > 0 && !slices.ContainsFunc(routes, provesNothing)
}

// DrawsTraffic reports whether the routers send this node's probes back to this node.
func (s *Analyser) DrawsTraffic() bool {
	return s.facts.AnyPath(func(p *observed.Path) bool { return p.LeadsTo(s.self(), s.self()) })
}

// HasAllClients reports whether the probes of every node arrive at the node that the argument `server` names, and the newest route has had
// the time `wait` to spread. With several announcers, only the probes from this site count, because another site may have its own
// announcer.
func (s *Analyser) HasAllClients(own *Own, server string, wait time.Duration) bool {
	for _, vip := range s.view.VIPs() {
		for node, report := range s.allReports(vip) {
			harmlessLoss := report.Lost() && !mayBeDark(report)
			hasOwnAnnouncer := s.view.Node.IsRemote(node) && s.hasSeveralAnnouncers()
			if harmlessLoss || hasOwnAnnouncer {
				continue
			}
			if report.Lost() || !slices.Equal(report.Nodes, []string{server}) {
				return false
			}
		}
	}
	selected := s.facts.AnyPath(func(p *observed.Path) bool { return p.LeadsTo(server, s.self()) })
	return selected && s.view.Elapsed(judge{s, own}.newestRoute(), wait)
}
