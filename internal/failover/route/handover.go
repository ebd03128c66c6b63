package route

import (
	"slices"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/rank"
	"rhid/internal/failover/term"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// This file connects package handover to the engine. The election says who should announce, and the handover keeps
// this node's route for as long as clients may depend on it.
//
// Capability: handover.

// advanceHandover returns what this node does with its route after an election. The argument guardedVIPs is the number of VIPs of other
// services that are in a guarded withdrawal.
func (s *Controller) advanceHandover(d *services.Decision, guardedVIPs int) handover.Action {
	in := s.handoverInput(d, guardedVIPs)
	in.Own.Hides = s.keepDisplacing(d, in.Election)
	old := s.handover
	next, action, deadline := handover.Next(old, &in, s.view.Node.Now)
	s.handover = next
	s.view.WakeAt(deadline)
	if next.State != old.State && !next.Since.IsZero() {
		s.evidence.RoutesChanged()
	}
	if old.State == handover.Standby && next.State.IsBackup() {
		s.evidence.BackupStarted()
	}
	if action.Verdict == services.Hold && s.keepsRank(d, action.Degraded) {
		action.Rank = rank.NotYetLowered
		action.Draining = false
	}
	return action
}

// handoverInput collects the input of the state machine. It changes the election's result `d` if this node must not announce although the
// election has given it a route; see withholdLastResort.
func (s *Controller) handoverInput(d *services.Decision, guardedVIPs int) handover.Input {
	node := s.view.Node
	conf := node.Config()
	own := d.Candidate(node.Self())
	removed := s.wasRemovedFromOrder(&own)
	withheld := s.withholdLastResort(d)
	in := handover.Input{
		Election: handover.Classify(d.Verdict, (own.Usable() || removed) && !withheld),
		Proposed: handover.Action{Verdict: d.Verdict, Rank: rank.Elected, Reason: d.Reason, Degraded: d.Degraded, Draining: d.Draining},
		Requests: s.requests,
		Own: handover.Own{
			Name:      node.Self(),
			Fitness:   s.state.Fitness,
			Reason:    s.state.Reason,
			Drained:   own.IsDrained() || removed,
			InRouters: s.export.Summary.Places > 0,
			Useless:   s.serving.ServesNobody() && !s.contact.KeepsRoute(),
		},
		Settings: handover.Settings{
			DrainTime:       conf.Stop.DrainTime,
			ConvergenceTime: conf.Cluster.ConvergenceTime,
			HoldUnverified:  node.HoldsUnverified(),
			FreeGuards:      pathprobe.MaxUrgent - guardedVIPs,
		},
	}
	if s.withdrawsFailedBackup(in.Election) {
		in.Election = handover.Failed
	}
	// At most pathprobe.MaxUrgent VIPs can be in a guarded withdrawal at once. A service with more VIPs would wait for ever, so it may exceed
	// that limit while no other service is in a guarded withdrawal.
	if guardedVIPs == 0 {
		in.Settings.FreeGuards = len(s.view.VIPs())
	}
	in.PeerIsGuarded = s.handover.State != handover.Standby && in.Election.NeedsEvidence() && s.peerIsGuarded()
	if in.Election.NeedsEvidence() {
		in.Evidence = s.evidence.ForHandover(s.serving.OwnRoute(), d, s.serving.SearchAction().BackUp, s.export.Timers.Timeout)
		isBackupNeeded := in.Evidence.Loss.VIP.IsValid() || !in.Evidence.KeepsBeingCutOffSince.IsZero()
		in.Own.MayBackUp = isBackupNeeded && !removed && s.serving.MayBackUp(&s.state, &s.plan)
	}
	return in
}

func (s *Controller) peerIsGuarded() bool {
	for peer := range s.view.Node.LivePeers {
		if peer.Service(s.view.Name).Handover == cluster.HandoverGuarded {
			return true
		}
	}
	return false
}

// wasRemovedFromOrder decides whether a node that is no longer a candidate still takes part in its handover.
//
// Suppose that a reload takes the active node a1 out of the takeover order. Then a1 hands over like a drained node, and ends with a guarded
// withdrawal. So a1 can still announce again if the VIP is lost without its route. That does not apply if a1 cannot serve, or if the
// operator has drained the whole service.
//
// Without this rule, a1 could not undo its withdrawal. If the routers filter the successor's route, the outage would be permanent.
//
// Script: reload-during-guard.
func (s *Controller) wasRemovedFromOrder(own *services.Candidate) bool {
	return own.Node == "" && s.state.Fitness >= services.Stuck && !s.view.DrainedEverywhere()
}

// keepsRank reports whether a node that is handing over does not give its route the worst rank yet.
func (s *Controller) keepsRank(d *services.Decision, degraded bool) bool {
	linkWasSilent := s.contact.KeepsRoute() && s.act.Announcing() && !degraded
	hidesDeadRoute := s.takeover.Displaced() != ""
	awaitsSuccessor := s.awaitsSuccessorRoute(d) || s.awaitsOSPFRouteInSite(d)
	return linkWasSilent || hidesDeadRoute || s.awaitsUnusedAnnouncer(d) || awaitsSuccessor || s.awaitsSecondOSPF6Route()
}

// awaitsSuccessorRoute decides whether a healthy node keeps its rank until its successors have a route.
//
// A node that hands over keeps its rank while some elected peer does not announce yet, or reports that no router has received the peer's
// route. A drained or stopping node keeps its rank too.
//
// Without this rule, this node's clients would move to a third node, and from there to the successor or back again. Two
// routers with iBGP would also try each other's outdated copies of the old route, and loop.
//
// Scripts: successor-exports-nothing, one-successor-exports-nothing.
func (s *Controller) awaitsSuccessorRoute(d *services.Decision) bool {
	awaited := false
	for peer := range s.view.Node.LivePeers {
		if !s.view.SameScope(peer) || !d.Candidate(peer.Name).Chosen {
			continue
		}
		state := peer.Service(s.view.Name)
		if !state.Announcing || state.Undelivered {
			awaited = true
		}
	}
	stillHasRank := s.handover.State == handover.AwaitingSuccessor && s.act.Rank < s.view.WorstRank()
	return awaited && stillHasRank && s.state.Fitness >= services.Drained
}

// changesInTurn reports whether the next change of the route is sent to one BGP router after the other. That is so if a node that still
// serves makes its route worse, or begins a guarded withdrawal. In a failover, all routers get the change at once.
func (s *Controller) changesInTurn(next model.RouteAction) bool {
	if next.Action == s.route.Action && next.Rank == s.route.Rank { // The last change may still be under way.
		return s.route.InTurn
	}
	serves := s.state.Fitness >= services.Drained && !s.contact.RouterIsLost()
	isLowered := next.Action == announce.Announce && next.Rank > s.route.Rank
	return serves && s.route.Action == announce.Announce && (isLowered || s.handover.State.IsGuarded())
}

// handsOver reports whether this node was active, is healthy, and has not finished its handover. Such a node takes the service back if its
// successor steps down.
func (s *Controller) handsOver(fitness services.Fitness) bool {
	state := s.handover.State
	waiting := state != handover.Standby && state != handover.Active && !state.IsBackup()
	return waiting && fitness >= services.Trial
}

// UndoFailedMove decides whether a node that is handing over takes the service back.
//
// The node takes the service back, even if it is drained, when a peer gossips its own step-down in a later term. The node keeps the service
// until the successor is fit again, an operator asks for another move, or this node is no longer healthy.
//
// The argument `commanded` means that an operator has just asked for a move.
//
// Without this rule, a drain onto a black hole would send the clients on to an untested standby, or leave them unserved.
//
// Script: drain-onto-black-hole.
func (s *Controller) UndoFailedMove(commanded bool) {
	undo := &s.undo
	if undo.Update(s.view, s.handsOver(s.last.State.Fitness), s.term.Number(), commanded) {
		s.term.Advance(term.UndidMove, s.HighestTerm())
	}
	if s.last.State.Fitness < services.Trial {
		undo.Cancel()
	}
}

// outlastFailedPeers decides which step-downs may undo the handover that begins now.
//
// A handover is undone if a peer steps down in a higher term than this node's term. So this node first raises its term to the highest term
// of the peers that have already stepped down. Only a new failure then counts.
//
// Without this rule, an old step-down of a third node would undo a fail-back, and the clients would move twice.
//
// Script: old-failure-undoes-nothing.
func (s *Controller) outlastFailedPeers() {
	for peer := range s.view.Node.LivePeers {
		if state := peer.Service(s.view.Name); state.FailedAfter(s.term.Number()) {
			s.term.Advance(term.PeerFailedEarlier, state.Term)
		}
	}
}

// withholdLastResort decides whether this node withdraws although the election has given it a route.
//
// The node withdraws while it waits for gossip after a loss of contact (see mustListen), and while it gives back a service that it has only
// just taken (see undoesTakeover). It also withdraws in three cases in which its route would hide a better route. First, an unheard node
// reports in its routed answers that it can serve. Second, package search is testing whether the routers have another route that works.
// Third, this node's router forwards nothing, and another site is active. In these three cases, this node announces again if the other
// route fails too.
//
// The function changes d, and reports whether it has done so.
//
// Without this rule, the route of a node that serves nobody would keep the clients away from a node that can serve.
//
// Scripts: last-resort-yields-and-rests, kept-route-is-uncovered.
func (s *Controller) withholdLastResort(d *services.Decision) (withheld bool) {
	uncovers := s.serving.Uncovers() && d.Degraded
	yields := s.leavesToUnheardNode(d) || uncovers || s.contact.DecideOnStall(len(s.serving.Clients().Failed) > 0)
	electedWhileListening := s.contact.Listens() && d.Verdict == services.Announce
	if !yields && !electedWhileListening && !s.contact.GivesBack() {
		return false
	}
	if yields && s.act.Announcing() {
		s.term.Suspend()
	}
	d.Verdict = services.Withdraw
	d.Degraded = false
	d.Reason = s.state.Reason
	if s.act.Verdict == services.Undecided && s.view.Node.Fresh() { // A route from the daemon's last run may still serve.
		d.Verdict = services.Undecided
	}
	return true
}

// withdrawsFailedBackup decides whether a node that is not elected withdraws its route without a handover.
//
// The node withdraws at once when package search has found that the node's route, which already has the worst rank, serves nobody.
//
// Without this rule, a backup route into a black hole would stay, and hide the route of a node that can serve.
//
// Scripts: black-hole-at-backup, backup-without-listener.
func (s *Controller) withdrawsFailedBackup(election handover.Election) bool {
	return s.serving.SearchAction().Withdraw && election.NeedsEvidence()
}

// leavesToUnheardNode decides whether a last resort gives up its route for a candidate that it cannot hear.
//
// This rule applies to a node that keeps its route although it has failed, and to a node that is elected although it has stepped down and
// serves nobody. Such a node withdraws if an unheard candidate reports in its routed answers that it can serve. The node relies on that
// report, because gossip does not bring it the candidate's fitness. A failed node also does not start to announce while its probes reach
// another host.
//
// Without this rule, the route of a failed node would draw clients that the unheard node could serve.
//
// Script: kept-route-yields-in-partition.
func (s *Controller) leavesToUnheardNode(d *services.Decision) bool {
	electedInVain := d.Verdict == services.Announce && s.serving.ServesNobody()
	lastResort := d.Degraded || electedInVain
	unheardButAble := func(c services.Candidate) bool { return !c.Alive && s.evidence.SaysAble(c.Node) }
	drawsClientsAway := d.Degraded && !s.act.Announcing() && s.view.HasUnheardCandidate() && s.evidence.LeadsToAnotherHost()
	return drawsClientsAway || (lastResort && slices.ContainsFunc(d.Candidates, unheardButAble))
}
