package route

import (
	"time"

	"rhid/announce"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file withdraws the OSPF route of a node that has no OSPF neighbour to send the withdrawal to. The routers keep that node's LSA for
// up to an hour, and use the LSA again as soon as they can reach the node.
//
// Capability: OSPF.

// staleLSA is the state of a withdrawal that waits for an OSPF neighbour.
type staleLSA struct {
	since         time.Time // when the wait began; zero if no withdrawal waits
	reconnectedAt time.Time // when a neighbour returned; zero while there is none
}

func (l *staleLSA) isPending() bool { return !l.since.IsZero() }

// trackStaleLSA reports whether this node must keep an OSPF route at the worst rank for now, instead of withdrawing it. postponesWithdrawal
// decides for how long.
func (s *Controller) trackStaleLSA(action announce.Action) bool {
	l := &s.staleLSA
	withdraws := action == announce.Withdraw && !s.view.Node.Withdrawing && s.hasOnlyRanks()
	s.view.TrackSince(&l.reconnectedAt, l.isPending() && !s.export.Disconnected())
	s.view.TrackSince(&l.since, withdraws && s.postponesWithdrawal())
	return l.isPending()
}

// postponesWithdrawal decides whether a node that has lost its OSPF neighbours keeps a route at the worst rank.
//
// A node that must withdraw while it has no OSPF neighbour cannot tell the routers, which keep its old LSA. When a neighbour returns, a
// change of rank reaches that neighbour before traffic flows, but a withdrawal would arrive too late. So unless a neighbour has already
// confirmed the withdrawal, the node keeps the route at the worst rank, and withdraws once a returning neighbour has received that rank. A
// node that is able to serve also keeps the route until it hears another node announce, because its route may be the only one. In every
// case the node withdraws at the latest LSAInterval (7 s) after a neighbour has returned. The withdrawal is not postponed if the worst rank
// would attract the clients too. That is so if the worst rank has no higher OSPF cost than rank 0, or if the whole service is drained.
//
// Routers exchange a changed LSA before their adjacency carries traffic, but a flushed LSA only afterwards (RFC 2328, 10.3).
//
// Without this rule, the old route of a host or site that returns would attract the clients for a moment, and reset their connections.
//
// Scripts: ospf-stale-lsa, ospf-stale-lsa-without-successor.
func (s *Controller) postponesWithdrawal() bool {
	if !s.view.Model.WorstRankLoses() || s.view.DrainedEverywhere() {
		return false
	}
	if s.export.Disconnected() {
		return s.staleLSA.isPending() || s.export.Summary.Left != ""
	}
	mayServe := s.state.Fitness != services.Out && !s.view.Node.LacksQuorum()
	mayBeNeeded := mayServe && len(s.view.Announcers()) == 0
	return (!s.export.Summary.All || mayBeNeeded) && s.view.Within(s.staleLSA.reconnectedAt, timing.LSAInterval)
}

// RemainingRoute says where a route that this node has given up may still attract clients, or returns "". A postponed withdrawal attracts
// no clients once the routers have declared the node dead, so a drain need not wait for it.
func (s *Controller) RemainingRoute() string {
	node := s.view.Node
	if s.staleLSA.isPending() && s.export.Disconnected() {
		deadInterval := node.Config().RouteLifetime(s.view.Model.Conf, node.Self())
		if s.view.Elapsed(s.staleLSA.since, deadInterval) {
			return ""
		}
	}
	return s.export.Summary.Left
}
