package failover

import (
	"cmp"

	"rhid/internal/api/control"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/override"
	"rhid/internal/failover/search"
	"rhid/internal/failover/serving"
	"rhid/services"
)

// This file has the first phase of an evaluation: from what has been observed to this node's input to the election.

// surroundings is what a service needs to know about the rest of the node.
type surroundings struct {
	overload    control.Condition
	drills      *drill.Runner
	repairs     search.Repairs  // how often a session or the link has come back
	memberDown  map[string]bool // the colocated groups that have a service which this site cannot serve
	clientWatch bool            // see Options.ClientWatch
}

// assess runs the steps before the election, and returns this node's input to it.
//
// Each step sees the results of the steps above it. It sees those of a later step only in s.last, which is the previous evaluation's.
func (s *service) assess(shared *surroundings) services.State {
	s.view.BeginEvaluation()

	// 1. Record which peers have a route. Nothing more is needed if this node is no candidate for the service.
	exported, missed := s.evidence.TrackPeers()
	for _, peer := range exported {
		s.export.Timers.Reset(peer) // Even if its route is late, the peer has shown that it can export.
	}
	if s.view.Remote {
		return services.State{}
	}

	// 2. Record whether this node's own route is in the routers.
	s.updateExport()
	s.proxy.TrackRole()

	// 3. Take the operator's new commands.
	asked := s.applyCommands()

	// 4. Conclude from the probes and the routers' hints which routes are present, and which losses count.
	network := s.evidence.Update(s.serving.OwnRoute())

	// 5. Conclude whether this node is or was out of contact, and must therefore wait for gossip, or leave its route unchanged.
	// It also waits while another program serves the VIP.
	s.contact.Update()
	s.otherProgram.Update()
	if s.otherProgram.Waits() {
		s.contact.Listen()
	}

	// 6. Start a hold-down if another node has taken over, and end a hold-down that would move the clients twice.
	s.holdDown.StartBehindUnheardAnnouncer(missed)
	s.route.YieldIfSuperseded()
	s.holdDown.EndIfServing()

	// 7. Evaluate the standby probes, compare lost probes with the clients' traffic, and conclude whether to step down or to try a backup
	// route.
	s.serving.Update(&serving.Input{
		Asked: asked, Repairs: shared.repairs, CanWatch: shared.clientWatch, Retains: s.retention.WatchesClients(),
	})

	// 8. Take the service back if the successor has stepped down.
	s.route.UndoFailedMove(asked.Move)

	// 9. Update the health if a server's slow start has ended, a failure or return of the proxy's servers is being delayed (see
	// TrackWaitForProxies), or an indirect failure is being overruled. Events bring all other changes.
	if s.view.Elapsed(s.health.Outcome.Next, 0) || s.proxy.OverrulesHealth() {
		s.updateHealth()
		s.view.WakeAt(s.health.Outcome.Next)
	}

	// 10. Turn all these conclusions into one fitness.
	return s.updateFitness(network, shared)
}

// updateExport finds out whether the routers have this node's routes. On a new sign that a router does not use a route, this node probes
// the service faster.
func (s *service) updateExport() {
	wasDoubted := s.export.Doubted
	s.export.Update(s.last.Act.Announcing(), s.evidence.OwnRoute)
	if s.export.Doubted && !wasDoubted {
		s.evidence.RoutesChanged()
	}
}

// applyCommands acts once on each new operator override.
func (s *service) applyCommands() override.Requests {
	asked := s.applied.Take(&s.view)
	if asked.Move {
		s.route.RequestMove(s.view.Now)
		s.colocation.ForgetFaults()
	}
	if asked.Withdrawal {
		s.route.RequestWithdrawal(s.view.Now)
	}
	// A hold-down follows what is forgotten here, and the next evaluation ends it. A request may stay open for long, so only a new one clears
	// the record of tried places.
	var wasRuledOut, wasUnsteady bool
	if asked.Failback && asked.Move {
		wasRuledOut = s.evidence.Tried().Forget()
		s.evidence.ForgetCutOffs()
	}
	if asked.Failback {
		hadUnsteadyRoute, hadUnsteadyServers := s.route.ForgetDiversions(), s.proxy.ForgetServerLosses()
		wasUnsteady = hadUnsteadyRoute || hadUnsteadyServers
	}
	awaitsEarlierNode := s.holdDown.TrackFailbackRequest(asked.Failback)
	if awaitsEarlierNode || wasUnsteady || wasRuledOut {
		asked.Failback = false
	}
	// The request stays open until this node is healthy, has its proxy, and is no longer blocked.
	if asked.Failback && !s.serving.IsBlocked() && !s.proxy.HasExited() && s.fitness.ApproveFailback() {
		s.applied.FailbackDone(asked)
		s.colocation.ForgetFaults()
		s.export.Retry(s.view.Node.Self())
	}
	for _, node := range asked.RetryNodes {
		s.export.Retry(node)
	}
	return asked
}

// updateFitness returns this node's input to the election. fitness.applyLimits says how far each conclusion lowers the fitness.
func (s *service) updateFitness(network evidence.Summary, shared *surroundings) services.State {
	term, _ := s.route.Term()
	shift := s.last.Plan.Shift
	exit := s.proxy.TrackExit()
	backups := cmp.Or(s.proxy.TrackBackupServers(), s.proxy.TrackFailingBackends())
	in := fitness.Input{
		Announcing:        s.last.Act.Announcing(),
		Shifting:          shift != nil,
		Ramping:           shift != nil && shift.Ramp && shift.To == s.view.Node.Self(),
		Term:              term,
		TookOverFrom:      s.last.TookOverFrom,
		Plan:              s.last.Plan,
		Demotion:          cmp.Or(s.health.Demotion(), backups, s.route.TrackUnsteadyRoute()),
		SiteHasLeft:       s.proxy.TrackFailbackOfSite(),
		Overload:          shared.overload,
		Export:            s.export.Obstacles(s.last.Act),
		Network:           network,
		SteppedDown:       s.serving.StepDown().Reason,
		Yields:            s.serving.Yields(),
		GroupLeft:         s.colocation.GroupHasLeft(shared.memberDown),
		NoListener:        cmp.Or(exit, s.serving.MissingListener()),
		ProxyExited:       exit.Code != "",
		PeerReplacesProxy: s.proxy.LeavesClientsToPeer(),
		Blocked:           s.serving.IsBlocked(),
		RuledOut:          s.evidence.Tried().IsRuledOut(),
		GivesWay:          s.givesWayToLastResort(),
		Listens:           s.contact.Listens(),
		SharedFailure:     s.holdDown.TrackSharedFailure() || s.proxy.FailsWithoutClients(),
		Recovered:         s.serving.SearchAction().HoldDown,
		InDrill:           shared.drills.Affects(s.view.Name),
		Victim:            shared.drills.IsVictim(s.view.Name),
	}
	in.LacksActiveServers = s.proxy.LacksActiveServers()
	if s.contact.RouterIsLost() && in.Export.NoRouter.Code == "" {
		in.Export.NoRouter = services.Reason{Code: services.CodeNoRouter, Evidence: s.contact.RouterFault()}
	}
	state := s.fitness.Update(&in)
	if s.serving.AwaitsProbes() {
		state.Impair(services.Reason{Code: services.CodeFailback, Evidence: "fail-back waits until the service probes pass again"})
	}
	s.otherProgram.Describe(&state)
	s.firstElection.WithholdFitness(&state)
	s.route.ReturnBehindSuccessor(state.Fitness)
	s.proxy.DoubtServers(&state)
	s.proxy.TrackPresence(&state, &in)
	state.Depends = services.Dependency(s.health.Outcome.Blame)
	state.Penalty = s.health.Penalty
	state.OnBackups = backups.Code != "" || (in.SiteHasLeft && state.Fitness == services.Trial)
	state.Shift = s.shift.Progress(&s.view, !in.Announcing && !in.Victim)
	s.colocation.Update(&state, in.Export.Overdue)
	s.proxy.DoubtWithoutSocket(&state, in.InDrill) // A colocated group does not count that as a fault.
	state.Retrying = s.export.Retrying
	s.route.DescribeTerm(&state)
	return state
}

// updateHealth passes the result of the health checks to the stages that depend on it. A hold-down starts when the checks of the service's
// group pass again, or when a standby's preference rises because a weighted check has recovered.
func (s *service) updateHealth() {
	oldPenalty := s.health.Penalty
	result := s.health.Update()
	standbyImproved := s.health.Penalty < oldPenalty && !s.last.Act.Announcing()
	if result.GroupRecovered || standbyImproved {
		s.fitness.StartHoldDown(fitness.HealthImproved)
	}
	if stays := s.proxy.TrackIndirectFailure(result); stays {
		result.Health = services.HealthUp
		result.Reason.Code = services.CodeHealthy
	}
	if waits := s.proxy.TrackWaitForProxies(result); waits {
		return
	}
	s.fitness.ObserveHealth(result.Health, result.Reason)
	s.health.Count(result.Health)
}
