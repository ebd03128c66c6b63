package export

import (
	"cmp"
	"net/netip"
	"slices"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/services"
)

// This file has the rules for this node's attempts to export: when one has failed, and when the next may start.
//
// Capability: export.

// Obstacles is what keeps this node from exporting the routes.
type Obstacles struct {
	NoRouter  services.Reason // why this node has no router; the Code is empty if it has one
	HadRouter bool            // this node has had a router, so a missing router is a failure and not part of the start-up
	Refused   string          // why the routers do not use this node's route
	Overdue   bool            // this node's last attempt has failed, and the next is not due yet

	RetryAsked bool // an operator has just asked for another attempt
}

// Obstacles decides whether this node's attempt to export its routes has failed.
//
// An attempt fails if the routes are not exported within `handover_timeout` (10 s) of the election, at once if the routers
// refuse them, and after `loss_time` (2 s) if exported routes vanish. The node is then Stuck until its back-off ends, so the
// next candidate is elected.
//
// Without this rule, an elected node that cannot export a route would keep every other node from serving.
//
// Script: export-timeout.
func (s *Verifier) Obstacles(act status.Act) Obstacles {
	self := s.view.Node.Self()
	refusal := s.currentRefusal()
	s.held = act.Verdict == services.Hold
	exported := refusal == "" && act.Announcing() && s.Summary.All
	if exported && (s.refused == "" || s.Summary.Taken) {
		s.Timers.ownRouteExported()
	}
	s.Timers.refusedNow = act.Verdict == services.Announce && refusal != ""
	if s.Timers.refusedNow {
		s.refused = refusal
		s.Refusal.Subject = cmp.Or(s.Summary.RefusedAt, s.view.Name+"@"+self)
		s.Timers.giveUp(self)
		s.retryMoves = s.attemptMovesClients()
	}
	if s.view.Elapsed(s.vanishedAt, s.view.Node.Config().Cluster.LossTime) {
		s.Timers.giveUp(self)
	}
	overdue := s.Timers.Overdue(&s.view.Clock, self)
	s.trackRetry(act, overdue)
	if s.retryMoves && exported && s.Accepted() {
		s.retryMoves = false
	}
	if s.postponesRetry() {
		overdue = true
	}
	if !overdue {
		s.refused = ""
	}
	if len(s.table.daemonFaults) > 0 {
		s.hadRouter = true
	}
	retryAsked := s.retryAsked
	s.retryAsked = false
	return Obstacles{NoRouter: s.noRouter(), HadRouter: s.hadRouter, Refused: s.refused, Overdue: overdue, RetryAsked: retryAsked}
}

// currentRefusal says why the routers do not use this node's route at present, or returns "".
func (s *Verifier) currentRefusal() string {
	refusal := cmp.Or(s.Summary.Refused, s.network.MissedByPeer)
	// A stopping node shortens the export timeout, which may then end before `accept_timeout` does. If the routers still seem not to use the
	// route at that time, they count as having refused it.
	if s.Doubted && !s.Summary.All && s.Timers.Overdue(&s.view.Clock, s.view.Node.Self()) {
		return cmp.Or(refusal, "the routers did not select its route in time")
	}
	return refusal
}

// trackRetry decides whether this node's announcement is only a retry after an export timeout.
//
// The announcement is a retry from the export timeout until a router receives a route. During a retry the active node keeps its rank, even
// if the election prefers this node. A lost session or a refusal is a different fault, and ends the retry.
//
// Without this rule, every failed retry would give the active node the worst rank for a while, which can move its clients.
//
// Scripts: retry-changes-no-route, kernel-retry-changes-no-route.
func (s *Verifier) trackRetry(act status.Act, overdue bool) {
	if !act.Announcing() {
		return
	}
	timedOut := s.Retrying || overdue
	hasRouter := (s.hasSessions || !s.view.Via(model.ViaBGP)) && s.noRouter().Code == ""
	s.Retrying = timedOut && s.isMissing() && hasRouter && s.refused == ""
}

// postponesRetry decides whether a node whose route was refused stays Stuck after its back-off has ended.
//
// An attempt can move clients even though it fails: the routers may refuse one VIP of the service and accept another, or one of several
// announcers may make room for this node. In those cases the node stays Stuck while healthy peers serve the clients. The next attempt then
// needs an operator's command, a change in this node's sessions, or an outage.
//
// Without this rule, every attempt would move the clients of the accepted VIP to this node, and back again when the attempt fails on the
// refused VIP.
//
// Script: partial-refusal-not-repeated.
func (s *Verifier) postponesRetry() bool {
	return s.retryMoves && s.refused != "" && s.servedByPeers()
}

// attemptMovesClients reports whether an attempt to export moves clients even if the routers refuse a route. Either the routers accept some
// of the VIPs, or one of several announcers makes room for this node.
func (s *Verifier) attemptMovesClients() bool {
	taken := func(vip netip.Prefix) bool {
		places := s.table.corrected(vip).Routes[model.ViaBGP].Places
		return slices.ContainsFunc(places, func(p announce.Place) bool { return p.State == announce.Present })
	}
	severalAnnouncers := s.view.Model.Conf.AnnouncersN() > 1 || s.view.Model.Conf.Scope == "site"
	partlyRefused := s.Summary.Refused != "" && len(s.view.VIPs()) > 1 && slices.ContainsFunc(s.view.VIPs(), taken)
	return severalAnnouncers || partlyRefused
}

// servedByPeers reports whether enough healthy peers are active, and no peer's probes find the service unreachable.
func (s *Verifier) servedByPeers() bool {
	active := 0
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if slices.ContainsFunc(state.Paths, func(p cluster.Path) bool { return p.Unreachable }) {
			return false
		}
		if state.IsExported() && state.Fitness >= services.Trial && s.view.SameScope(peer) {
			active++
		}
	}
	return active >= max(1, s.view.Model.Conf.AnnouncersN())
}

// Retry gives a node another attempt to export at once, on an operator's request.
func (s *Verifier) Retry(node string) {
	s.Timers.Reset(node)
	if node == s.view.Node.Self() {
		s.Refusal.Reason = ""
		s.retryMoves = false
		s.retryAsked = true
	}
}

// TrackRefusal remembers that the routers have refused this node's route, for the alarm. It does so until the route is accepted, or this
// node is no longer elected for another reason. The fail-back policy does not count as such a reason, because it only delays the next
// attempt. The argument heldDown says whether this node is in hold-down.
func (s *Verifier) TrackRefusal(verdict services.Verdict, heldDown bool) {
	awaitsFailback := heldDown || s.view.Model.Rules.Failback == services.FailbackNever
	passedOver := verdict == services.Withdraw && !awaitsFailback
	if s.refused != "" {
		s.Refusal.Reason = s.refused
	} else if s.Refusal.Reason != "" && (passedOver || s.Accepted()) {
		s.Refusal.Reason = ""
	}
	s.Timers.refusedBefore = s.Refusal.Reason != ""
	s.view.TrackSince(&s.Refusal.Since, s.Refusal.Reason != "")
}

// Accepted decides whether the routers use this node's exported routes, so that an earlier refusal is over.
//
// The routes count as used in three cases: the routers confirm that they use them, path probes of some VIP arrive at this node, or no peer
// has reported them missing for three times `accept_timeout` (9 s). The test is stricter if two conditions both hold. First, the node only
// holds its routes, normally at the worst rank, so a refused route looks like one that has lost to a better route. Second, another attempt
// would move clients. The routers must then confirm the routes, or the path probes of every VIP must arrive at this node.
//
// Without this rule, if the routers accept one VIP and refuse another, path probes of the accepted VIP would make the refusal seem over.
// The node would try again, and move the clients of the accepted VIP for nothing.
//
// Script: partial-refusal-while-held.
func (s *Verifier) Accepted() bool {
	// A peer needs one `accept_timeout` to notice that the route is missing, and another before it reports that.
	unchallenged := s.view.Elapsed(s.ExportedSince, 3*s.view.Node.Config().BGP.AcceptTimeout)
	if s.held && s.retryMoves {
		return s.Summary.All && (s.Summary.Taken || len(s.network.Reached) == len(s.view.VIPs()))
	}
	return s.Summary.All && (s.Summary.Taken || s.network.Reached != nil || unchallenged)
}
