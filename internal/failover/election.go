package failover

import (
	"cmp"
	"slices"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// electDirty runs one election for the marked services. Services affect each other only
// through colocation and node capacity; with a capacity limit all of them are elected.
func (e *Engine) electDirty() {
	if e.node.Model.Limited {
		e.markAllDirty()
	}
	e.markColocatedMembers()
	electing := e.node.Model.Deciding(nil)
	if len(e.dirty) < len(electing) {
		electing = e.node.Model.Deciding(e.dirty)
		slices.SortFunc(electing, func(a, b services.Service) int { return cmp.Compare(a.Name, b.Name) })
	}
	e.dirty = map[string]bool{} // a cleared map would keep the cost of its largest size
	if e.servicesInteract() {
		e.elect(electing)
	} else {
		for batch := range slices.Chunk(electing, electionBatch) {
			e.elect(batch)
		}
	}
	e.effects.Elected = true
}

// electionBatch keeps the state of the services in the processor's cache through the phases of their election.
const electionBatch = 32

// servicesInteract reports whether the election of one service can change that of another.
func (e *Engine) servicesInteract() bool {
	shareLimit := e.node.Model.Limited || e.node.Config().Cluster.MaxWithdrawals != 0
	return shareLimit || len(e.node.Config().Groups) > 0 || e.drills.Running() != ""
}

func (e *Engine) elect(electing []services.Service) {
	for i := range electing {
		e.prepareElection(e.services[electing[i].Name])
	}
	clockOf := func(s *service) *timing.Clock { return &s.view.Clock }
	in := e.inputs(electing, &e.node.Clock, clockOf)
	if slices.ContainsFunc(electing, func(s services.Service) bool { return e.drills.IsVictim(s.Name) }) {
		for _, rehearsal := range services.Decide(in).Decisions {
			s := e.services[rehearsal.Service]
			s.State = e.drills.Inject(&s.view, s.State, &rehearsal)
		}
		in = e.inputs(electing, &e.node.Clock, clockOf)
	}
	in.Covered = e.coveredByDNS(electing)
	for _, d := range services.Decide(in).Decisions {
		s := e.services[d.Service]
		e.applyDecision(s, d, in.Views)
		e.drills.Measure(&s.view, &s.Plan)
	}
	for i := range electing {
		s := e.services[electing[i].Name]
		if e.timers.Set(&s.timer, s.view.Deadline()); s.view.TakeRecheck() {
			e.markDirty(s)
		}
	}
	e.dns.Summarise(in)
}

// prepareElection brings the inputs of a service up to date.
func (e *Engine) prepareElection(s *service) {
	s.view.Clock = timing.At(e.node.Now)
	e.trackPeerExports(s)
	if !s.isLocal() {
		return
	}
	e.updateExport(s)
	e.applyOverrides(s)
	e.updateEvidence(s)
	e.trackColdStart(s)
	e.updateReachability(s)
	e.updateFitness(s)
}

// Inputs returns the election inputs of all services as of the last Step, for what-if planning.
func (e *Engine) Inputs() services.Inputs {
	scratch := timing.At(e.node.Now) // a query sets no timer
	return e.inputs(e.node.Model.Deciding(nil), &scratch, func(*service) *timing.Clock { return &scratch })
}

func (e *Engine) inputs(electing []services.Service, clock *timing.Clock, clockOf func(*service) *timing.Clock) services.Inputs {
	in := services.Inputs{
		Self: e.node.Self(), Nodes: e.node.Model.Nodes, Services: electing, Intents: e.node.Overrides,
		Views:  map[string]services.View{e.node.Self(): e.ownView(electing, clock, clockOf)},
		Quorum: e.node.Config().Cluster.Partition == "quorum", Certainty: services.Single,
		Budget: e.brake.budget(&e.node, clock),
	}
	if !e.node.Clustered() {
		return in
	}
	in.Certainty = services.Certainty(e.node.Cluster.Certainty)
	if in.Refused = e.node.Cluster.Refusal(); in.Refused != "" {
		in.Routed, in.Unsynced = e.routedElsewhere(electing), e.node.Cluster.Rejection.Unsynced
	}
	for n := range e.node.Peers {
		in.Views[n.Name] = e.peerView(n, electing, clock, clockOf)
	}
	return in
}

func (e *Engine) ownView(electing []services.Service, clock *timing.Clock, clockOf func(*service) *timing.Clock) services.View {
	v := services.View{
		Alive: true, Fresh: clock.Within(e.node.Started, e.node.SettleTimeout()),
		Services: make(map[string]services.State, len(electing)),
	}
	for i := range electing {
		s := e.services[electing[i].Name]
		if !s.isLocal() {
			continue
		}
		state := s.ownState()
		state.Exported = state.Announcing && s.Exported.All
		state.Converged = state.Exported
		state.Overdue = e.overdueAt(clockOf(s), s, e.node.Self())
		state.Waited = clockOf(s).Elapsed(s.handover.demotedAt, e.node.Config().Stop.DrainTime)
		v.Services[s.name] = state
	}
	return v
}

func (e *Engine) peerView(n *cluster.NodeView, electing []services.Service, clock *timing.Clock, clockOf func(*service) *timing.Clock) services.View {
	v := services.View{
		Alive: n.Liveness == cluster.Alive,
		Lost:  n.Liveness == cluster.Dead && clock.Within(n.Since, e.node.Config().Cluster.WitnessHold),
		Fresh: clock.Within(n.Since, e.node.SettleTimeout()),
	}
	for i := range electing {
		s := e.services[electing[i].Name]
		peer := n.Says(s.name)
		if peer.State == (services.State{}) && !slices.Contains(electing[i].Order, n.Name) {
			continue // in a large cluster most nodes have no part in a service
		}
		if v.Services == nil {
			v.Services = make(map[string]services.State, len(electing)-i)
		}
		c := s.candidate(n.Name)
		state := peer.State
		state.Exported, state.Witness = peer.Out(), c.evidence.verdict
		state.Converged = clockOf(s).Elapsed(c.exportedSince, e.node.Config().Stop.DrainTime) && !c.evidence.pending
		state.Overdue = s.isLocal() && e.overdueAt(clockOf(s), s, n.Name)
		v.Services[s.name] = state
	}
	return v
}

// applyDecision turns the election result into routes, gossip state and journal entries.
func (e *Engine) applyDecision(s *service, d services.Decision, views map[string]services.View) {
	d.Shift = e.advanceShift(s, &d)
	if !s.isLocal() {
		e.setPlan(s, d)
		e.trackAlarms(s)
		return
	}
	e.advanceHandover(s, &d)
	e.setPlan(s, d)
	e.updateWantedRoutes(s)
	wasAnnouncing := s.Act.Announcing()
	if d.Verdict != services.Undecided {
		s.Act = status.Act{Verdict: d.Verdict, Rank: d.Rank}
		if s.Act.Announcing() && !s.view.DNSOnly() { // peers look for the rank on the wire, which is the worst for a draining or degraded route
			s.Act.Rank = e.wanted[s.firstWanted].Attrs.Rank
		}
	}
	if wasAnnouncing && d.Verdict == services.Withdraw && d.Counts {
		e.brake.record(&e.node)
	}
	e.updateTerm(s, wasAnnouncing, views)
	e.updateExportTimers(s, views)
	e.endHoldDownIfBest(s)
	e.trackRefusal(s)
	e.updateProbeRate(s)
	e.trackAlarms(s)
	e.publishService(s)
}

func (e *Engine) updateWantedRoutes(s *service) {
	route := routeFor(&s.Plan, e.shutdown.phase)
	if s.retention != nil {
		in := retention.Input{Plan: &s.Plan, Announced: s.route.Action == announce.Announce, HasRoute: e.hasRoute(s), ExportTimeout: e.exportTimeout(s)}
		in.Bound, in.BindingKnown = e.vipsBound(s)
		route = s.retention.Adjust(route, in)
	}
	if route == s.route {
		return
	}
	if route.Action == announce.Announce && s.route.Action == announce.Announce {
		s.export.updatedAt = e.node.Now
	}
	s.route, s.probing.changedAt = route, e.node.Now
	copy(e.wanted[s.firstWanted:], s.Model.Wanted(route))
	e.effects.Wanted = e.wanted
}

// routeFor maps a decision to a route. During shutdown routes first get the worst rank and
// GRACEFUL_SHUTDOWN, and are then withdrawn.
func routeFor(d *services.Decision, phase Phase) model.RouteAction {
	route := model.RouteAction{Rank: d.Rank, Share: d.Share}
	switch {
	case d.Verdict == services.Undecided:
		route.Action = announce.Leave
	case d.Verdict == services.Withdraw, phase >= Withdrawing:
		route.Action = announce.Withdraw
	default:
		route.Action = announce.Announce
	}
	switch {
	case phase == Draining, d.Verdict == services.Hold && d.Draining:
		route.State = config.Draining
	case d.Degraded:
		route.State = config.Degraded
	}
	return route
}

func (e *Engine) setPlan(s *service, d services.Decision) {
	old := s.Plan
	s.Plan = d
	s.alarms.RecordPlan(&s.view, &old, &d, s.health.LastGood)
	if !s.isLocal() {
		return
	}
	if old.Verdict == services.Undecided {
		e.undecided--
	}
	if d.Verdict == services.Undecided {
		e.undecided++
	}
	if old.Service == "" || old.Verdict != d.Verdict || old.Rank != d.Rank {
		s.view.Recheck()
	}
}

func (e *Engine) trackAlarms(s *service) {
	current := s.status()
	current.InDrill = e.drills.Affects(s.name)
	s.alarms.TrackShortage(&s.view, &current, e.ready)
	s.alarms.TrackRedundancy(&s.view, &s.Plan, s.health.UnderMaintenance)
	if s.InDrill = current.InDrill; s.isLocal() {
		s.alarms.TrackFailover(&s.view, &s.Plan, e.drills.Failed)
	}
}
