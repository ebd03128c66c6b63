package failover

import (
	"cmp"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/services"
)

// electDirty runs one election for the marked services. Services affect each other only
// through colocation and node capacity; with a capacity limit all of them are elected.
func (e *Engine) electDirty() {
	if e.model.Limited {
		e.markAllDirty()
	}
	e.markColocatedMembers()
	electing := e.model.Deciding(nil)
	if len(e.dirty) < len(electing) {
		electing = e.model.Deciding(e.dirty)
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
	shareLimit := e.model.Limited || e.model.Config.Cluster.MaxWithdrawals != 0
	return shareLimit || len(e.model.Config.Groups) > 0 || e.drill != nil
}

func (e *Engine) elect(electing []services.Service) {
	for i := range electing {
		e.prepareElection(e.services[electing[i].Name])
	}
	in := e.inputs(electing)
	for _, d := range services.Decide(in).Decisions {
		if s := e.services[d.Service]; !e.overruleDrill(s, &d) {
			e.applyDecision(s, d, in.Views)
			e.measureDrill(s)
		}
	}
	e.summariseForDNS(in)
}

// prepareElection brings the inputs of a service up to date.
func (e *Engine) prepareElection(s *service) {
	e.cancelWake(s)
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
func (e *Engine) Inputs() services.Inputs { return e.inputs(e.model.Deciding(nil)) }

func (e *Engine) inputs(electing []services.Service) services.Inputs {
	in := services.Inputs{
		Self: e.self(), Nodes: e.model.Nodes, Services: electing, Intents: e.overrides,
		Views:  map[string]services.View{e.self(): e.ownView(electing)},
		Quorum: e.model.Config.Cluster.Partition == "quorum", Certainty: services.Single,
		Budget: e.withdrawalBudget(),
	}
	if !e.clustered() {
		return in
	}
	in.Certainty = services.Certainty(e.view.Certainty)
	if in.Refused = e.view.Refusal(); in.Refused != "" {
		in.Routed, in.Unsynced = e.routedElsewhere(electing), e.view.Rejection.Unsynced
	}
	for n := range e.peers {
		in.Views[n.Name] = e.peerView(n, electing)
	}
	return in
}

func (e *Engine) ownView(electing []services.Service) services.View {
	view := services.View{
		Alive: true, Fresh: e.now.Sub(e.started) < e.settleTimeout(),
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
		state.Overdue = e.exportOverdue(s, e.self())
		state.Waited = e.elapsed(s, s.handover.demotedAt, e.model.Config.Stop.DrainTime)
		view.Services[s.name] = state
	}
	return view
}

func (e *Engine) peerView(n *cluster.NodeView, electing []services.Service) services.View {
	age := e.now.Sub(n.Since)
	view := services.View{
		Alive: n.Liveness == cluster.Alive,
		Lost:  n.Liveness == cluster.Dead && age < e.model.Config.Cluster.WitnessHold,
		Fresh: age < e.settleTimeout(),
	}
	for i := range electing {
		s := e.services[electing[i].Name]
		peer := n.Says(s.name)
		if peer.State == (services.State{}) && !slices.Contains(electing[i].Order, n.Name) {
			continue // in a large cluster most nodes have no part in a service
		}
		if view.Services == nil {
			view.Services = make(map[string]services.State, len(electing)-i)
		}
		c := s.candidate(n.Name)
		state := peer.State
		state.Exported, state.Witness = peer.Out(), c.evidence.verdict
		state.Converged = e.elapsed(s, c.exportedSince, e.model.Config.Stop.DrainTime) && !c.evidence.pending
		state.Overdue = s.isLocal() && e.exportOverdue(s, n.Name)
		view.Services[s.name] = state
	}
	return view
}

// applyDecision turns the election result into routes, gossip state and journal entries.
func (e *Engine) applyDecision(s *service, d services.Decision, views map[string]services.View) {
	e.advanceShift(s, &d)
	e.releaseDrainedSite(s, &d)
	if !s.isLocal() {
		e.setPlan(s, d)
		e.trackShortage(s)
		e.trackRedundancy(s)
		return
	}
	e.advanceHandover(s, &d)
	e.setPlan(s, d)
	e.updateWantedRoutes(s)
	wasAnnouncing := s.Act.Announcing()
	if d.Verdict != services.Undecided {
		s.Act = status.Act{Verdict: d.Verdict, Rank: d.Rank}
		if s.Act.Announcing() && !s.dnsOnly() { // peers look for the rank on the wire, which is the worst for a draining or degraded route
			s.Act.Rank = e.wanted[s.firstWanted].Attrs.Rank
		}
	}
	if wasAnnouncing && d.Verdict == services.Withdraw && d.Counts {
		e.withdrawals = append(e.withdrawals, e.now)
	}
	e.updateTerm(s, wasAnnouncing, views)
	e.updateExportTimers(s, views)
	e.endHoldDownIfBest(s)
	e.trackRefusal(s)
	e.updateProbeRate(s)
	e.trackShortage(s)
	e.trackRedundancy(s)
	e.trackFailover(s)
	e.publishService(s)
}

func (e *Engine) setPlan(s *service, d services.Decision) {
	old := s.Plan
	s.Plan = d
	e.trackSince(&s.GroupSplit, d.Placement != nil && d.Placement.Split != "")
	newlyBlocked := d.Reason.Code == services.CodeHandoverBlocked && old.Reason.Code != d.Reason.Code
	unchanged := old.Service != "" && old.Verdict == d.Verdict && old.Rank == d.Rank
	if unchanged && !newlyBlocked {
		e.recordStandbyHealth(s, old.Reason.Code)
		if old.Degraded != d.Degraded { // the route stays, but an outage begins or ends
			e.recordVerdict(s)
		}
		return
	}
	s.Changed = e.now
	if d.Verdict != services.Undecided {
		e.recordVerdict(s)
	}
	if !s.isLocal() {
		return
	}
	if old.Verdict == services.Undecided {
		e.undecided--
	}
	if d.Verdict == services.Undecided {
		e.undecided++
	}
	e.markDirty(s)
}

func (e *Engine) updateWantedRoutes(s *service) {
	route := routeFor(&s.Plan, e.shutdown.phase)
	route = e.keepConnections(s, route)
	if route == s.route {
		return
	}
	if route.Action == announce.Announce && s.route.Action == announce.Announce {
		s.export.updatedAt = e.now
	}
	s.route, s.probing.changedAt = route, e.now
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

// withdrawalWindow is the period over which max_withdrawals counts.
const withdrawalWindow = time.Minute

// withdrawalBudget returns how many more services a cluster-wide fault may withdraw; -1 is no limit.
func (e *Engine) withdrawalBudget() int {
	limit := e.model.Config.Cluster.MaxWithdrawals
	if limit == 0 || !e.clustered() {
		e.withdrawals = nil
		return -1
	}
	for len(e.withdrawals) > 0 && e.now.Sub(e.withdrawals[0]) >= withdrawalWindow {
		e.withdrawals = e.withdrawals[1:]
	}
	return max(0, limit-len(e.withdrawals))
}
