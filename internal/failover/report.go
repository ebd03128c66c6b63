package failover

import (
	"cmp"
	"net/netip"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/alarms"
	"rhid/internal/failover/downtime"
	"rhid/internal/failover/observed"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/times"
)

// This file has the last phase of an evaluation: the next probes, the alarms and the gossip. Nothing in it changes a route.

// report passes on what an evaluation has led to. The argument watchChanged is the result of setRoute.
func (e *Engine) report(s *service, watchChanged bool) {
	isCandidate := !s.view.Remote

	// 1. Choose the next probes, and check the clients of the ports that no service probe covers.
	if isCandidate && e.opts.PathProbes {
		e.updateProbes(s)
	}
	if isCandidate && e.opts.ClientWatch {
		s.serving.UpdateSpotChecks()
		addAll(&e.effects.WatchClients, s.serving.UpdateLooks(watchChanged))
	}
	e.updateReadiness(s)

	// 2. Update the alarms and the account of outages.
	e.trackAlarms(s)

	// 3. Tell the peers by gossip, or by routed answers where gossip does not reach them. Ask for the tests that follow from what the nodes
	// have said.
	if isCandidate {
		e.predictResets(s)
		e.publishService(s)
		e.trackTroubles(s)
		e.updateLANRequests(s)
		e.requestServerTests(s)
		e.storeFailedBackends(s)
	}

	// 4. Follow the progress of drains and drills, which may read the state that step 3 has just published.
	s.alarms.TrackDrains(&s.view, &s.last.Plan)
	e.drills.Measure(&s.view, &s.last.Plan)
}

// updateProbes tells the prober which ports to test for a partial loss (a survey, which probes from many source ports), which routers to
// ping from the VIPs, and how often to probe the VIPs.
func (e *Engine) updateProbes(s *service) {
	addAll(&e.effects.Surveys, s.evidence.UpdateSurveys())
	addAll(&e.effects.ReverseProbes, s.evidence.UpdateReverseProbes(s.last.Act.Announcing()))
	hasGaps := s.downtime.NeedsFastProbes(&s.view)
	if rate, changed := s.evidence.UpdateProbeRate(s.serving.OwnRoute(), &s.last.Plan, s.export.Doubted, hasGaps); changed {
		for _, vip := range s.view.VIPs() {
			addAll(&e.effects.ProbeRates, map[netip.Prefix]pathprobe.Rate{vip: rate})
		}
	}
}

// predictResets finds out what a move would do to this node's connections, and tells the health checks.
func (e *Engine) predictResets(s *service) {
	if s.resets.Update(&s.last.Plan, s.last.Act.Announcing(), s.retention) {
		addAll(&e.effects.FreeMoves, map[string]bool{s.view.Name: s.resets.MoveIsFree()})
	}
}

// requestServerTests asks the service's health checks to test the backends that are newly suspected.
func (e *Engine) requestServerTests(s *service) {
	for _, backend := range s.proxy.UpdateSuspects(e.failedBackends[s.view.Name]) {
		for _, check := range s.health.ProxyChecks() {
			e.effects.ServerTests = append(e.effects.ServerTests, ServerTest{Check: check, Backend: backend})
		}
	}
}

// updateLANRequests tells package lanwatch at which pace to ask the LAN for the service's VIPs.
func (e *Engine) updateLANRequests(s *service) {
	if asks, changed := s.otherProgram.UpdateAsking(); changed {
		for _, vip := range s.view.VIPs() {
			addAll(&e.effects.AskLAN, map[netip.Prefix]bool{vip: asks})
		}
	}
}

// updateReadiness evaluates the standby probes, and asks for new ones.
func (e *Engine) updateReadiness(s *service) {
	retest, urgent := s.serving.UpdateReadiness(s.holdDown.FailbackIsPending())
	e.effects.RetestStandby = e.effects.RetestStandby || retest
	e.effects.TestStandbyNow = append(e.effects.TestStandbyNow, urgent...)
}

// trackAlarms updates the alarms that follow from the plan and the probes.
func (e *Engine) trackAlarms(s *service) {
	isLeft := s.otherProgram.IsLeftToOwner()
	s.view.TrackSince(&s.alarms.OtherProgramSince, isLeft)
	_, isClaimed := s.otherProgram.Claimant()
	s.view.TrackSince(&s.alarms.ClaimedSince, isClaimed)
	current := s.status(e.drills)
	own := cluster.ServiceState{State: s.last.State}
	own.Clients, own.SpotChecks = s.serving.Evidence()
	own.LANFault = s.evidence.LANFault()
	s.alarms.TrackSymptoms(&s.view, &own, s.evidence.OwnPaths)
	s.alarms.TrackPartialLoss(&s.view)
	s.alarms.TrackBehindProxy(&s.view)
	s.alarms.TrackActiveServers(&s.view, s.health.OnBackups() && s.last.Act.Announcing())
	mayReportShortage := e.ready && !s.contact.TrackUnheardService(e.network) && !isLeft
	s.alarms.TrackShortage(&s.view, &current, mayReportShortage)
	s.alarms.TrackRedundancy(&s.view, &s.last.Plan, s.health.UnderMaintenance)
	if !s.view.Remote {
		s.alarms.TrackFailover(&s.view, &s.last.Plan, s.route.Describe(s.last.State).Tentative, e.drills.Failed)
	}
	if s.keepsDowntime() {
		s.trackDowntime(e.network)
	}
	s.alarms.RecordProbes(&s.view, alarms.Probes{
		Paths: s.evidence.OwnPaths, LossBegan: s.downtime.LossBegan(), Returning: s.contact.ReturnsUnheard(),
	})
}

// keepsDowntime reports whether this node keeps an account of the service. A name's clients go to another site when one site's fails.
func (s *service) keepsDowntime() bool { return !s.view.Remote && !s.view.DNSOnly() }

// trackDowntime gives the account of downtime what this node has observed.
func (s *service) trackDowntime(network *observed.Network) {
	facts := downtime.Facts{
		Observed: s.evidence.Facts(), Network: network, OwnPaths: s.evidence.OwnPaths,
		IsDiverted:         s.evidence.IsDiverted,
		IsReturning:        s.contact.ReturnsUnheard(),
		ProxyExited:        s.health.Exit != "",
		LacksServers:       s.proxy.LacksActiveServers(),
		OnBackups:          s.health.OnBackups(),
		ServersFailSince:   s.proxy.ServersFailSince(),
		ClientsFailToo:     s.health.ClientsFailToo(),
		Disconnected:       s.export.Disconnected(),
		ReconnectedAt:      s.evidence.ReconnectedAt(),
		ServesClients:      s.serving.ServesClients(),
		ClientsConnect:     s.serving.Clients().Proven,
		OtherProgramServes: !s.alarms.OtherProgramSince.IsZero(),
	}
	if lastGood := s.health.LastGood(); !lastGood.IsZero() {
		facts.FailedAt = times.Max(lastGood, outageTimes{s}.Onset())
	}
	switch {
	case facts.ProxyExited:
		facts.UnhealthySince = s.view.Now
	case s.health.Outcome.State == checks.Down:
		facts.UnhealthySince = cmp.Or(outageTimes{s}.Onset(), s.view.Now)
	}
	s.downtime.Update(&s.view, &facts)
}

// outageTimes tells the journal when an outage began. The times are those of the health checks, unless the clients contradict them.
type outageTimes struct{ service *service }

// LastGood returns when the health checks last passed.
func (o outageTimes) LastGood() time.Time { return o.service.health.LastGood() }

// Onset returns when the outage began, which is usually when the health check began to fail. If the check has timed out while the clients
// still get answers, there has been no outage so far. The result is then the present time, at which a failover may cause one.
func (o outageTimes) Onset() time.Time {
	s := o.service
	if s.health.TimedOut() && s.serving.ClientsGetAnswers() {
		return s.view.Now
	}
	return s.health.Onset()
}
