// Package route decides what happens to this node's route after an election. The handover keeps a route for as long as clients may depend
// on it, the takeover displaces a silent node's route, and the term says which of two announcers came first.
//
// Three commands come before the election, because they advance the term: YieldIfSuperseded, UndoFailedMove and ReturnBehindSuccessor.
package route

import (
	"time"

	"rhid/internal/config/model"
	"rhid/internal/failover/contact"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/export"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/last"
	"rhid/internal/failover/otherprogram"
	"rhid/internal/failover/proxy"
	"rhid/internal/failover/rank"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/search"
	"rhid/internal/failover/serving"
	"rhid/internal/failover/status"
	"rhid/internal/failover/term"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Controller owns this node's route for one service: the plan, the handover, the takeover and the term.
type Controller struct {
	view         *view.Service
	last         *last.Result
	export       *export.Verifier
	evidence     *evidence.Analyser
	fitness      *fitness.Rater
	contact      *contact.Tracker
	proxy        *proxy.Monitor
	serving      *serving.Judge
	otherProgram *otherprogram.Detector

	requests handover.Requests
	handover handover.Machine
	undo     search.Undo
	takeover takeoverState
	staleLSA staleLSA
	term     term.Term

	diversions         diversions
	routeUnsteadySince time.Time // since when the routers have kept losing its route, once this node gives way for that

	// Plan and CarryOut set these, in this order.
	state     services.State    // this node's input to the election
	plan      services.Decision // the election's result, as the handover and the takeover have changed it
	situation rank.Situation
	route     model.RouteAction // the route that package announce was given
	act       status.Act        // the last plan that took effect
}

// NewController returns the state of a node without a route, in the term that it had before a restart.
func NewController(in *serving.Stages, judge *serving.Judge, restored term.Term) Controller {
	return Controller{
		view: in.View, last: in.Last, export: in.Export, evidence: in.Evidence, fitness: in.Fitness, contact: in.Contact, proxy: in.Proxy,
		otherProgram: in.OtherProgram, serving: judge, term: restored,
	}
}

// Election is the result of an election, with what Plan needs to know about the rest of the node.
type Election struct {
	Decision    *services.Decision
	Own         *services.State // this node's input to the election
	GuardedVIPs int             // how many VIPs of other services are in a guarded withdrawal
	PathProbes  bool            // This node sends and answers path probes.
}

// Plan turns the result of an election into what this node intends to do with its route. It returns that plan, which must not be changed.
func (s *Controller) Plan(in Election) *services.Decision {
	d := in.Decision
	s.state = *in.Own
	s.plan = *d
	if s.view.Remote {
		return &s.plan
	}

	// 1. Let the handover change the plan: it keeps a route that clients may still need, or adds a backup route.
	action := s.advanceHandover(d, in.GuardedVIPs)
	s.plan.Verdict = action.Verdict
	s.plan.Reason = action.Reason
	s.plan.Degraded = action.Degraded
	s.plan.Draining = action.Draining
	s.situation = rank.Situation{
		Reason: action.Rank, Worst: s.view.WorstRank(), Elected: d.Rank, Previous: s.act.Rank, Outranks: action.Outranks,
	}

	// 2. Let the takeover say whether a silent node's route may remain. The rank follows from the handover and the takeover.
	s.advanceTakeover(&s.situation, in.PathProbes)
	s.plan.Rank = s.situation.Planned()
	return &s.plan
}

// Surroundings is what CarryOut needs to know about the rest of the node.
type Surroundings struct {
	Views     map[string]services.View // the election's inputs
	Exports   *export.Table
	Retention *retention.Retainer // nil if the service keeps no connection
	InDrill   bool
}

// CarryOut turns the plan into a route, and starts the timers that follow from the plan. It reports whether the route has changed.
func (s *Controller) CarryOut(in *Surroundings) (routeChanged bool) {
	plan, old := &s.plan, &s.last.Plan
	wasAnnouncing := s.act.Announcing()

	// 1. Change the route. This node's own state is an input of the election, so a change needs another evaluation.
	firstPlan := old.Service == ""
	if firstPlan || old.Verdict != plan.Verdict || old.Rank != plan.Rank {
		s.view.Recheck()
	}
	routeChanged = s.updateRoute(in)
	s.recordAct()

	// 2. Update the term.
	beginsHandover := old.Verdict == services.Announce && plan.Verdict == services.Hold
	if beginsHandover {
		s.outlastFailedPeers()
	}
	s.updateTerm(wasAnnouncing, in.Views)

	// 3. Update the export timers and the hold-down.
	s.export.Timers.Update(plan, in.Views, s.act.Announcing() && s.export.Summary.All)
	if s.electionMayEndHoldDown(in.InDrill) {
		s.fitness.EndHoldDownIfBest(plan)
	}
	s.fitness.AwaitEarlierNode(plan)
	s.fitness.AwaitConnections(plan)
	s.export.TrackRefusal(plan.Verdict, s.state.Code == services.CodeFailback)
	return routeChanged
}

// recordAct records what this node now does with its route: announce, hold or withdraw, and at which rank.
func (s *Controller) recordAct() {
	if s.plan.Verdict == services.Undecided {
		return
	}
	s.act = status.Act{Verdict: s.plan.Verdict, Rank: s.plan.Rank}
	if s.act.Announcing() && !s.view.DNSOnly() {
		s.act.Rank = s.route.Rank // Peers must hear the real rank, which is the worst one if the route is draining or degraded.
	}
}

// Result returns the route's part of an evaluation's result.
func (s *Controller) Result() last.Result {
	return last.Result{
		State: s.state, Plan: s.plan, Act: s.act, Handover: s.handover.State, IsActive: s.isActive(), ActiveSince: s.takeover.activeSince,
		TookOverFrom: s.takeover.From, Term: s.term.Number(), LSAReconnectedAt: s.staleLSA.reconnectedAt,
	}
}

// RequestMove takes an operator's command that may move the service.
func (s *Controller) RequestMove(now time.Time) {
	s.requests.Move = now
	s.diversions.restartCount()
}

// RequestWithdrawal takes an operator's command that ends a blocked handover or a backup route.
func (s *Controller) RequestWithdrawal(now time.Time) { s.requests.Withdrawal = now }

// Action returns the route that package announce was last given.
func (s *Controller) Action() model.RouteAction { return s.route }

// Term returns the number of this node's term, and whether this node announces in it.
func (s *Controller) Term() (number uint64, isActive bool) { return s.term.Number(), s.term.IsActive() }

// HandoverSince returns when the handover entered its present state.
func (s *Controller) HandoverSince() time.Time { return s.handover.Since }

// GuardedVIPs returns how many of the service's VIPs are in a guarded withdrawal.
func (s *Controller) GuardedVIPs() int { return s.handover.GuardedVIPs() }

// Yielding returns since when and why this node gives way for its route. The time is zero if it does not.
func (s *Controller) Yielding() (since time.Time, why string) {
	return s.routeUnsteadySince, unsteadyRoute
}

// Describe returns what this node says about itself, to the election and to its peers. It adds the facts about the route to its fitness,
// and is the only place that sets those facts.
func (s *Controller) Describe(state services.State) services.State {
	state.Announcing = s.act.Announcing()
	state.Rank = s.act.Rank
	state.Share = s.plan.Share
	state.Keeps = s.plan.Verdict == services.Announce && s.plan.Everywhere && s.plan.Degraded
	state.HandsOver = s.handsOver(state.Fitness)
	state.Tentative = s.isTentative()
	state.Takeover = s.takeover.Level
	state.TookOverFrom = s.takeover.From
	state.FailedPartly = s.serving.FailedPartly()
	state.TakesBackFrom = s.undo.From
	return state
}

// HasWaitedForDrain reports whether the route has had the worst rank for drain_time.
func (s *Controller) HasWaitedForDrain(clock *timing.Clock) bool {
	return clock.Elapsed(s.handover.DemotedAt, s.view.Node.Config().Stop.DrainTime)
}
