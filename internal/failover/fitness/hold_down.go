package fitness

import "rhid/services"

// This file has the rules that start, skip, end and resume a hold-down, and those of flap damping. services.Tracker keeps
// their timers.
//
// Capability: fitness.

// trackRouters decides whether the loss of this node's routers counts towards flap damping.
//
// A lost session is a failure like any other: it adds a damping penalty, and a hold-down follows its return. A session that was never
// established adds no penalty. The penalty is taken back if every candidate of this site has lost its routers, or if the routers have
// stalled, because the fault is then not this node's.
//
// Without this rule, a router's restarts would damp the active node, and its clients would move to a standby without need.
//
// Script: router-restarts.
func (s *Rater) trackRouters(in *Input) {
	if in.Export.HadRouter {
		s.tracker.Routed(in.Export.NoRouter, s.view.Now)
	}
	if in.SharedFailure {
		s.tracker.ExcuseIncident()
	}
}

// trackDemotions counts each new Input.Demotion, such as a failed link, towards flap damping. It also starts a hold-down after two kinds of
// recovery that services.Tracker does not see: a listener is back, or a colocated service has recovered.
func (s *Rater) trackDemotions(in *Input) {
	demoted := in.Demotion.Code != ""
	if demoted && !s.demoted {
		s.tracker.Penalise(s.view.Now)
	}
	noListener := in.NoListener.Code != ""
	listenerReturned := s.noListener && !noListener && !in.Announcing
	// A group of colocated services has left this site because one of those services failed. When that service recovers, the other services of
	// the group must not bring the group back before the fail-back is due.
	memberRecovered := s.groupLeft && !in.GroupLeft
	if listenerReturned {
		s.StartHoldDown(ListenerReturned)
	}
	if memberRecovered {
		s.StartHoldDown(GroupMemberRecovered)
	}
	s.demoted = demoted
	s.groupLeft = in.GroupLeft
	s.noListener = noListener
}

// trackSetbacks counts a restart of the proxy, or a step-down that has ended by itself, towards flap damping, unless this node has kept the
// service. A node that is still handing over after a restart starts a hold-down, as a standby does.
func (s *Rater) trackSetbacks(in *Input) {
	hasRestarted := s.proxyExited && !in.ProxyExited
	s.proxyExited = in.ProxyExited
	if (hasRestarted || in.Recovered) && in.Plan.Verdict != services.Announce {
		s.tracker.Penalise(s.view.Now)
	}
	if hasRestarted && in.Plan.Verdict == services.Hold {
		s.StartHoldDown(ListenerReturned)
	}
}

// trackIncident decides which faults count as one towards flap damping.
//
// An incident lasts from a node's first fault until the node has no fault left, and adds one penalty. A proxy that lacks its active servers
// has a fault, even before the node gives way for it. If all nodes come to share the failure, that penalty is taken back (see
// TrackSharedFailure), and the rest of the incident adds no other.
//
// Without this rule, servers that stop in one site after the other would damp the first site's nodes, which are on backup servers twice.
//
// Script: servers-stop-for-the-night.
func (s *Rater) trackIncident(in *Input) {
	s.tracker.Prolong(in.LacksActiveServers || in.Demotion.Code != "" || in.ProxyExited || in.SteppedDown != "")
}

// confirmEndedHoldDown decides when the early end of a hold-down becomes final.
//
// Suppose that b1 takes over during its hold-down, which ends the hold-down early. At first that end is provisional: if b1 finds that a
// peer has been active for longer, the hold-down starts again (see resumeHoldDown). The end becomes final once b1 no longer announces.
//
// Without this rule, a later handover to b1 would restart the old hold-down, because the node that hands over has been active for longer.
// The clients would go to another standby, and then back to b1.
//
// Script: skipped-hold-down-ends-with-route.
func (s *Rater) confirmEndedHoldDown(in *Input) {
	if !in.Announcing {
		s.tracker.Withdrawn()
	}
}

// updateHoldDown tells the tracker whether another node is active. The only purpose of a hold-down is to keep this node from taking a
// service away from another node, so the hold-down is skipped if no other node is active when this node recovers.
func (s *Rater) updateHoldDown(in *Input) {
	node := s.view.Node
	restarted := s.restart.Resumes(s.dns, s.view, s.tracker.Starting(), in.Export.HadRouter)
	if !node.Settled() || in.Listens {
		return
	}
	coldStart := s.tracker.Starting() && node.JustStarted()
	otherActive, earlierActive := s.findActivePeers(in, coldStart)
	s.resumeHoldDown(in, earlierActive)
	otherSiteServes := in.SiteHasLeft || s.dns.OtherSiteHasClients(s.view.Name, services.Trial, coldStart)
	othersHaveClients := otherActive || in.Plan.Defers() || otherSiteServes
	s.tracker.DecideHoldDown(othersHaveClients)
	// After a graceful restart of the daemon, this site still has its DNS clients. So the hold-down ends, unless another node has taken over
	// the service's VIP.
	if restarted && (s.view.DNSOnly() || !otherActive) {
		s.tracker.ApproveFailback()
	}
}

// findActivePeers looks at the peers of this election whose routes have been sent to a router. The result otherActive reports whether one
// of those peers is a reason for a hold-down. earlierActive reports whether this node announces too, and one of those peers announced
// first.
func (s *Rater) findActivePeers(in *Input, coldStart bool) (otherActive, earlierActive bool) {
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		active := state.Announcing && (state.Places > 0 || state.Sent)
		if !active || !s.view.SameScope(peer) {
			continue
		}
		startedTogether := coldStart && state.Young
		if state.Fitness >= services.Drained && !startedTogether && !s.joinsBackup(in, peer.Name, &state.State) {
			otherActive = true
		}
		if in.Announcing && s.hasPriorClaim(in, peer.Name, &state.State) {
			earlierActive = true
		}
	}
	return otherActive, earlierActive
}

// resumeHoldDown decides whether a hold-down that ended early starts again.
//
// Suppose that a1 is in hold-down, stops hearing the active node a2, and takes over, which ends the hold-down. If a2 turns out to have been
// only behind a partition, the hold-down of a1 starts again, and a2 keeps the service. This does not apply during a traffic shift, in which
// two nodes announce on purpose.
//
// Without this rule, a few seconds of lost gossip would move the clients in spite of `failback: manual`.
//
// Script: hold-down-resumes-after-partition.
func (s *Rater) resumeHoldDown(in *Input, earlierActive bool) {
	s.preempts = earlierActive && !in.Shifting
	if s.preempts {
		s.tracker.ResumeHoldDown(s.view.Node.Now)
	}
}

// hasPriorClaim decides whether a peer that announces was active first, and so has priority over this node.
//
// A peer with priority restarts a hold-down that this node ended early by taking over (see resumeHoldDown). The peer has priority if its
// fitness is at least Trial and it began to announce first, which its lower term shows. The peer has no priority if an operator has drained
// it, or if this node took over while the peer was out of contact.
//
// Without this rule, a drain of a1 onto b1, which is in hold-down, would move the clients more than once. The drained a1 still announces
// during the handover, and so would restart the hold-down of b1.
//
// Script: drain-during-hold-down.
func (s *Rater) hasPriorClaim(in *Input, peer string, state *services.State) bool {
	own := services.State{Announcing: true, Term: in.Term, TookOverFrom: in.TookOverFrom}
	yields := own.Supersedes(peer, state, len(s.view.Model.Conf.Order)) || in.Plan.Candidate(peer).IsDrained()
	return state.Fitness >= services.Trial && state.Term < in.Term && !yields
}

// holdDownAfterImpairment decides whether a node that has lost the service without failing is subject to the fail-back policy.
//
// The policy applies whatever made the node lose the service: a route that was refused or not exported, a degraded check or link, a
// failed attempt, or rejection by a peer. The hold-down starts when that cause ends. For a route that was refused or not exported,
// it starts when the back-off before the next attempt ends. There is no hold-down if the node is still elected, or if an operator has asked
// for the new attempt.
//
// Without this rule, the node would take the clients back at its next attempt, even with `failback: manual`.
//
// Scripts: failed-export-keeps-hold-down, hung-speaker-awaits-failback.
func (s *Rater) holdDownAfterImpairment(in *Input) {
	health, _ := s.tracker.State(s.view.Now)
	degraded := health.Code == services.CodeDegraded || in.Demotion.Code != ""
	impaired := in.Export.Overdue || degraded || in.RuledOut || s.view.Node.Rejected()
	recovered := s.impaired && !impaired
	s.impaired = impaired
	if recovered && in.Plan.Verdict != services.Announce && !in.Export.RetryAsked {
		s.StartHoldDown(ImpairmentEnded)
	}
}

// EndHoldDownIfBest runs after an election. It ends the hold-down of a node that is the best announcer anyway, because
// that node has nothing to wait for.
func (s *Rater) EndHoldDownIfBest(plan *services.Decision) {
	best := plan.Verdict == services.Announce && plan.Rank == 0 && !plan.Degraded && !plan.Draining
	if !best || !s.view.Node.Settled() {
		return
	}
	sharesClients := s.preempts || plan.Shift.Splits() || s.dns.OtherSiteHasClients(s.view.Name, services.Ready, false)
	if sharesClients {
		return
	}
	before := *s.tracker
	s.tracker.EndHoldDown()
	if *s.tracker != before {
		s.view.Recheck()
	}
}
