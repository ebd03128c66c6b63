package route

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/export"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/term"
	"rhid/services"
)

// This file connects package term to the engine, and has the rules about a term's beginning and end.
//
// Capability: rejoining.

// DescribeTerm adds the term to what this node says about itself. Only this function sets these four fields.
func (s *Controller) DescribeTerm(state *services.State) {
	t := &s.term
	state.Term = t.Number()
	state.Young = t.IsInitial() && s.view.Node.JustStarted() && !s.otherProgram.WasHere()
	state.PausedInTerm = s.contact.PausedInTerm()
	state.Resumes = t.IsResumable() && state.Fitness <= services.Out && state.Code != services.CodeDrill
}

// updateTerm updates the term for the plan that has just taken effect. The argument `views` has the inputs of the election.
func (s *Controller) updateTerm(wasAnnouncing bool, views map[string]services.View) {
	t := &s.term
	announcing := s.act.Announcing()
	// With `failback.mode: never` only the term says who stays, so the node whose failure a drill simulates keeps its term when it returns.
	keepsTermInDrill := s.state.Displaced && s.view.Model.Rules.Failback == services.FailbackNever
	if keepsTermInDrill {
		t.Advance(term.ReturnedFromDrill, 0)
	} else if announcing && !wasAnnouncing && !s.continuesTerm() {
		s.beginTerm(views)
	}
	if s.plan.Verdict != services.Undecided {
		t.SetActive(announcing)
	}
	isActivePeer := func(c services.Candidate) bool {
		state := views[c.Node].Services[s.view.Name]
		return c.Node != s.view.Node.Self() && c.Holds && state.Exported && !export.DeclinesElection(&state)
	}
	if t.IsResumable() && (announcing || slices.ContainsFunc(s.plan.Candidates, isActivePeer)) {
		t.EndSuspension()
		s.view.Recheck()
	}
	s.DescribeTerm(&s.state) // Peers must not see the new route with the old term.
}

// continuesTerm reports whether this node announces again after an absence, and cannot hear yet whether it was replaced. It keeps its old
// term, so that a successor's term is higher; see awaitsWAN.
func (s *Controller) continuesTerm() bool {
	return s.contact.AwaitsWAN() && s.contact.PausedInTerm() > 0
}

// beginTerm decides which term a node takes when it begins to announce.
//
// The node takes a term above all terms that it knows. If two nodes are active when a partition ends, the lower term thus shows which node
// came first, and that node stays active. The first announcers of a service share term 1 if they start together, so that they are ranked by
// the takeover order, and not by their timing.
//
// Without this rule, a node that took over during a partition could stay afterwards, and the partition would move the service permanently.
//
// Script: term-exceeds-peers.
func (s *Controller) beginTerm(views map[string]services.View) {
	highest := s.term.Number()
	why := term.TookOver
	if highest == 0 {
		why = term.StartedTogether
	}
	for node, each := range views {
		state := each.Services[s.view.Name]
		highest = max(highest, state.Term)
		startedTogether := state.Young && s.plan.Candidate(node).Chosen
		if state.Term > 0 && !startedTogether {
			why = term.TookOver
		}
	}
	s.term.Advance(why, highest)
}

// YieldIfSuperseded decides whether a node that still announces gives way to a node that took over in its absence.
//
// Suppose that a1 returns from an absence, and a live peer a2 announces in a higher term. Then a1 gives way if a2 reports that it has
// displaced the route of a1. It also gives way if a2 became active while a1 could not serve at all (see PausedInTerm). To give way, a1
// starts a hold-down. Once a1 has a router, it also takes a new term, which makes it the later of the two announcers.
//
// Without this rule, a host that returns from a silence would take the clients back before the fail-back delay.
//
// Scripts: silent-host, announcers-without-routers-come-to-rest.
func (s *Controller) YieldIfSuperseded() {
	if !s.act.Announcing() {
		return
	}
	own := services.State{Announcing: true}
	s.DescribeTerm(&own)
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if s.view.SameScope(peer) && state.Supersedes(s.view.Node.Self(), &own, s.view.WorstRank()) {
			// The successor may be about to lose the same routers; see undoesTakeover. Two nodes without routers
			// would also take new terms in turn, for ever.
			if !s.export.Disconnected() {
				s.term.Advance(term.GaveWay, s.HighestTerm())
				s.contact.GiveWay()
			}
			s.fitness.StartHoldDown(fitness.Superseded)
		}
	}
}

// HighestTerm returns the highest term that this node knows of.
func (s *Controller) HighestTerm() uint64 { return s.view.HighestTerm(s.term.Number()) }

// ReturnBehindSuccessor gives a new term to a node that recovers while it is still handing the service over. Only the term says which of
// two announcers stays if they are equally fit: with `failback.mode: never`, or if the successor is in its hold-down or damped. The node
// whose failure a drill simulates keeps its term, and takes the service back.
func (s *Controller) ReturnBehindSuccessor(next services.Fitness) {
	recovers := next > s.last.State.Fitness && next >= services.Trial && !s.last.State.Displaced
	if !recovers || s.act.Verdict != services.Hold {
		return
	}
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		active := state.IsExported() && state.Handover == cluster.HandoverNone && state.Fitness >= services.Trial
		if active && s.view.SameScope(peer) && state.Term > s.term.Number() {
			s.term.Advance(term.GaveWay, s.HighestTerm())
		}
	}
}

// electionMayEndHoldDown decides whether winning an election may end this node's hold-down.
//
// A hold-down normally ends when the node is elected at rank 0. There are two exceptions, in which the node may be elected for only a
// moment. The hold-down goes on during a drill (a test failure that an operator has ordered). It also goes on while the routers still
// select a silent node's route instead of this node's route.
//
// Without this rule, a short silence of the active node a2 would end the hold-down of a1, although no client has moved to a1. If a1 comes
// first in the takeover order, a1 would then preempt a2 before the fail-back is due.
//
// Script: unselected-route-keeps-hold-down.
func (s *Controller) electionMayEndHoldDown(inDrill bool) bool {
	return !inDrill && !s.takeover.Unselected
}
