// Package holddown has the rules about hold-downs and flap damping that depend on the routes, the clients or the peers. A hold-down keeps a
// node that has recovered from taking the service back at once. Package fitness owns its timer, and lists every reason for starting one.
package holddown

import (
	"slices"
	"time"

	"rhid/internal/failover/contact"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/health"
	"rhid/internal/failover/last"
	"rhid/internal/failover/proxy"
	"rhid/internal/failover/serving"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Capability: fitness.

// Keeper has the state of these rules for one service.
type Keeper struct {
	view     *view.Service
	last     *last.Result
	health   *health.Evaluator
	evidence *evidence.Analyser
	fitness  *fitness.Rater
	contact  *contact.Tracker
	proxy    *proxy.Monitor
	serving  *serving.Judge

	failbackAsked   bool      // An operator's fail-back is pending on this node.
	failbackAskedAt time.Time // since when it has been pending, not counting the time in which this node was blocked
	sharedOutage    bool      // The health check fails, and has failed on every node at once, or together with the routers.
}

// NewKeeper returns the state of a node that has had no failure and no command.
func NewKeeper(in *serving.Stages, judge *serving.Judge) Keeper {
	return Keeper{
		view: in.View, last: in.Last, health: in.Health, evidence: in.Evidence, fitness: in.Fitness, contact: in.Contact, proxy: in.Proxy,
		serving: judge,
	}
}

// FailbackIsPending reports whether an operator's fail-back has yet to take effect on this node.
func (s *Keeper) FailbackIsPending() bool { return s.failbackAsked }

// TrackFailbackRequest decides when an operator's fail-back takes effect on this node.
//
// The command reaches every node at about the same time. A node waits for at most Rejoin (3 s) while a peer that comes earlier in the
// takeover order has not yet ended its own hold-down, step-down or block.
//
// Without this rule, the second node of a site would announce before it heard that the first node is ready, and clients would move twice.
//
// Scripts: failback-in-order, failback-right-after-repair.
func (s *Keeper) TrackFailbackRequest(asked bool) bool {
	s.failbackAsked = asked
	s.view.TrackSince(&s.failbackAskedAt, asked && !s.serving.IsBlocked())
	if !asked {
		return false
	}
	endedByFailback := []services.Code{
		services.CodeFailback, services.CodeDamped, services.CodeSteppedDown, services.CodeNotTaken, services.CodeNotExported,
	}
	for peer := range s.view.Node.LivePeers {
		comesFirst := s.view.SameScope(peer) && slices.Contains(s.view.EarlierNodes(), peer.Name)
		state := peer.Service(s.view.Name)
		leftWithSite := state.OnBackups && !s.view.Node.IsRemote(peer.Name) // It may have given way for the same servers as this node.
		if comesFirst && (state.Blocked || leftWithSite || slices.Contains(endedByFailback, state.Code)) {
			return s.view.Within(s.failbackAskedAt, timing.Rejoin)
		}
	}
	return false
}

// EndIfServing decides whether a node that is handing over because of its hold-down stays active instead.
//
// A node in hold-down normally hands over, but routers may prefer this node's route even at the worst rank, and then the clients stay here.
// If the probes of every node still arrive here after the newest route has had LSAInterval (7 s) to spread, the hold-down ends and the node
// stays active. A node that has left its route unchanged during a silence of its link (see mustKeepRoute) does not wait for LSAInterval,
// because the node would begin the handover before that time had passed.
//
// Without this rule, the node would in the end withdraw its route. The clients would move to the successor, and back again when the
// hold-down ends.
//
// Script: preferred-node-keeps-its-clients.
func (s *Keeper) EndIfServing() {
	wait := timing.LSAInterval
	if s.contact.KeepsRoute() {
		wait = 0
	}
	heldDown := s.last.Act.Verdict == services.Hold && s.last.State.Code == services.CodeFailback && !s.view.DNSOnly()
	if heldDown && s.evidence.HasAllClients(s.serving.OwnRoute(), s.view.Node.Self(), wait) {
		s.fitness.EndHoldDownForClients()
	}
}

// StartBehindUnheardAnnouncer decides whether a standby starts a hold-down when it hears an earlier node again.
//
// This rule applies to a service with several announcers. Suppose that a2 comes before the standby b1 in the takeover order. While b1
// cannot hear a2, a2 recovers from a fault and becomes the second announcer. Only an election at rank 0 ends a hold-down early, so a2 is
// still in its hold-down, and looks less fit than b1. So b1 starts a hold-down too when it hears a2 again, and the takeover order then
// keeps a2 in its place.
//
// The argument `missed` names the peers that have begun to announce while they were unheard.
//
// Without this rule, b1 would replace a2 when gossip returns, and attract the clients of site b.
//
// Script: second-announcer-returns-unheard.
func (s *Keeper) StartBehindUnheardAnnouncer(missed []string) {
	earlier := s.view.EarlierNodes()
	mayBeReplaced := func(node string) bool {
		return slices.Contains(earlier, node) && s.view.SameScope(s.view.Node.Peer(node))
	}
	if !s.last.Act.Announcing() && s.view.Model.Conf.AnnouncersN() > 1 && slices.ContainsFunc(missed, mayBeReplaced) {
		s.fitness.StartHoldDown(fitness.MissedTakeover)
	}
}
