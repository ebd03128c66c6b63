package failover

import (
	"time"

	"rhid/checks"
	"rhid/services"
)

// updateFitness computes how fit this node is to announce a service.
func (e *Engine) updateFitness(s *service) {
	if s.view.Elapsed(s.health.Outcome.Next, 0) { // a server's slow start has ended
		s.updateHealth()
		s.view.WakeAt(s.health.Outcome.Next)
	}
	noRouter := e.noRouterReason(s)
	// A session that was never established is not a flap, so it adds no damping penalty.
	if s.export.hadRouter = s.export.hadRouter || len(e.routers.daemonFaults) > 0; s.export.hadRouter {
		s.tracker.Routed(noRouter, e.node.Now)
	}
	cutOff := e.updateCutOff(s)
	e.updateHoldDown(s)
	state, holdDownEnd := s.tracker.State(e.node.Now)
	s.view.WakeAt(holdDownEnd)
	e.applyReloadHandover(s, &state)

	limit := func(applies bool, most services.Fitness, code services.Code, evidence string) {
		if applies {
			state.Limit(most, services.Reason{Code: code, Evidence: evidence})
		}
	}
	if why := s.health.Demotion(); why.Code != "" {
		state.Impair(why)
	}
	if e.checks.Overload().State == checks.Down {
		limit(!s.Act.Announcing(), services.Trial, services.CodeOverloaded, "overloaded, so it accepts no further services: "+e.checks.Overload().Detail)
	}
	s.keepOverloadReason(&state, e.dns.Lists(s.name))
	overdue := e.updateOwnExportTimer(s)
	limit(noRouter.Code != "", services.Stuck, noRouter.Code, noRouter.Evidence)
	limit(e.node.Rejected(), services.Stuck, services.CodeRefused, e.node.Cluster.Rejection.Reason)
	limit(s.export.refusal != "", services.Stuck, services.CodeNotTaken, s.export.refusal)
	limit(overdue, services.Stuck, services.CodeNotExported, "its route was not advertised within handover_timeout")
	limit(!s.Act.Announcing() && e.node.LacksQuorum(), services.Stuck, services.CodeNoQuorum,
		"no majority of nodes is reachable; a takeover requires quorum")
	limit(cutOff != "", services.Stuck, services.CodeCutOff, cutOff)
	limit(e.shutdown.phase != Running, services.Drained, services.CodeStopping, "the daemon is being stopped")

	state.Depends = services.Dependency(s.health.Outcome.Blame)
	state.Term, state.Young = s.term.number, s.term.initial && e.node.JustStarted()
	state.Connecting = noRouter.Code != "" && !s.export.hadRouter
	state.Shift = s.shift.Progress(&s.view, !s.Act.Announcing() && !e.drills.IsVictim(s.name))
	state.Resumes = s.term.resumable && state.Fitness <= services.Out
	state.Unproven = e.isUnproven(s, overdue)
	s.State = state
}

// updateHoldDown tells the tracker whether another node is active. A hold-down only delays
// preemption, so it does not apply where no node is.
func (e *Engine) updateHoldDown(s *service) {
	if !e.node.Settled() {
		return
	}
	coldStart := s.tracker.Starting() && e.node.JustStarted()
	otherActive, earlierActive := false, false
	for n := range e.node.LivePeers {
		peer := n.Says(s.name)
		active := peer.Announcing && (peer.Places > 0 || peer.Sent)
		if !active || !s.view.SameScope(n) {
			continue
		}
		startedTogether := coldStart && peer.Young
		otherActive = otherActive || peer.Fitness >= services.Drained && !startedTogether
		earlierActive = earlierActive || peer.Fitness >= services.Trial && peer.Term < s.term.number
	}
	if s.Act.Announcing() && earlierActive && s.Plan.Shift == nil {
		s.tracker.Revoke(e.node.Now)
	}
	s.tracker.Judge(otherActive || e.dns.OtherSiteHasClients(s.name, services.Trial, coldStart))
}

// endHoldDownIfBest ends the hold-down of a node that is the best announcer anyway.
func (e *Engine) endHoldDownIfBest(s *service) {
	d := &s.Plan
	best := d.Verdict == services.Announce && d.Rank == 0 && !d.Degraded && !d.Draining
	if !best || d.Shift.Splits() || !e.node.Settled() || e.drills.Affects(s.name) { // a drill leaves hold-downs as they were
		return
	}
	if e.dns.OtherSiteHasClients(s.name, services.Ready, false) {
		return
	}
	before := *s.tracker
	if s.tracker.Earn(); *s.tracker != before {
		e.markDirty(s)
	}
}

// restartHoldDowns keeps a node that was suspended from preempting the nodes that took over meanwhile.
func (e *Engine) restartHoldDowns(stall time.Duration) {
	e.recordDaemonEvent("stood still", "", stall.String())
	for _, s := range e.local {
		s.tracker.Distrust(e.node.Now)
	}
	e.markAllDirty()
}
