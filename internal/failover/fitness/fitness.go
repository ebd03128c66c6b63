// Package fitness computes how fit this node is to announce a service: its health, less hold-down
// and damping, less an ordered table of limits. "Script" names a file in internal/test/sim/testdata.
package fitness

import (
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/export"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Service is the fitness of this node for one service.
type Service struct {
	Tracker *services.Tracker // hold-down and damping

	view        *view.Service
	dns         *dns.Steering
	cutOffSince time.Time
	cutOffUntil time.Time // when that last ended
	preempts    bool      // an earlier active node announces too
	demoted     bool      // by a link, at the last Update
	groupLeft   bool      // likewise
	noListener  bool      // likewise
	overloaded  bool      // only overload, or the hold-down after it, keeps it from being ready
	reload      failingReload
	restart     dns.Restart
}

// Input is what the other stages know about the service.
type Input struct {
	Announcing       bool
	Shifting         bool   // a traffic shift or ramp is in progress
	Ramping          bool   // this node is the target of that ramp
	Term             uint64 // of this node
	TookOverFrom     string
	Plan             services.Decision // of the last election
	Demotion         services.Reason
	Overload         control.Condition
	Export           export.Obstacles
	Network          evidence.Summary
	SteppedDown      string // why; empty if it has not
	Yields           bool   // for another route, after that
	NoListener       services.Reason
	GivesWay         bool // it is withdrawing to stop, and would still be elected before a last resort
	Listens          bool // it has been out of contact, and another node may serve
	SharedRouterLoss bool // no candidate has a router
	GroupLeft        bool // its colocated group is in another site, and another member is down in this site
	InDrill          bool
	Victim           bool // of that drill
}

// NewService returns the fitness of a service whose health is unknown.
func NewService(v *view.Service, steering *dns.Steering) Service {
	return Service{Tracker: services.NewTracker(services.Rules{}), view: v, dns: steering}
}

// limit caps the fitness if it applies. Of the limits with the lowest cap, the first gives the reason.
type limit struct {
	applies  bool
	most     services.Fitness
	code     services.Code
	evidence string
}

func limits(node *view.Node, in *Input) [13]limit {
	quorum := services.NoQuorumReason()
	cutOff := services.Stuck
	if in.Network.MayTry { // lost probes veto no command, and leave no vacancy
		cutOff = services.Trial
	}
	return [...]limit{
		{in.Export.NoRouter.Code != "", services.Stuck, services.CodeNoRouter, in.Export.NoRouter.Evidence},
		{in.SteppedDown != "", services.Stuck, services.CodeSteppedDown, in.SteppedDown},
		{in.Yields, services.Out, services.CodeSteppedDown, in.SteppedDown},
		{in.Listens, services.Stuck, services.CodeSettling, "it has been out of contact, and first finds out whether another node serves"},
		{in.NoListener.Code != "", services.Stuck, services.CodeNoListener, in.NoListener.Evidence},
		{node.Rejected(), services.Stuck, services.CodeRefused, node.Cluster.Rejection.Reason},
		{in.Export.Refused != "", services.Stuck, services.CodeNotTaken, in.Export.Refused},
		{in.Export.Overdue, services.Stuck, services.CodeNotExported, "its route was not advertised within handover_timeout"},
		{!in.Announcing && node.LacksQuorum(), services.Stuck, quorum.Code, quorum.Evidence},
		{in.Network.CutOff != "", cutOff, services.CodeCutOff, in.Network.CutOff}, // Script: cut-off-is-no-target.
		{node.Stopping, services.Drained, services.CodeStopping, "the daemon is being stopped"},
		{in.GivesWay, services.Out, services.CodeStopping, "the daemon is being stopped"}, // Script: stop-onto-stepped-down.
		{in.GroupLeft, services.Trial, services.CodeColocated, "another member of its group is down in this site"},
	}
}

// Update returns the fitness and its reason.
func (s *Service) Update(in *Input) services.State {
	now := s.view.Now
	if in.Export.HadRouter { // a session that was never established is not a flap, so it adds no damping penalty
		s.Tracker.Routed(in.Export.NoRouter, now)
	}
	if in.SharedRouterLoss { // Script: router-restarts.
		s.Tracker.ExcuseRouterLoss()
	}
	if in.Victim { // it served until the drill, and must be able to return
		in.Network.CutOff = ""
	}
	s.trackCutOff(in)
	s.trackDemotions(in)
	if !in.Announcing { // Script: skipped-hold-down-ends-with-route.
		s.Tracker.Withdrawn()
	}
	s.updateHoldDown(in)
	if in.Export.Overdue && !in.Announcing { // Script: failed-export-keeps-hold-down.
		s.Tracker.ExportFailed()
	}
	state, holdDownEnd := s.Tracker.State(now)
	s.view.WakeAt(holdDownEnd)
	s.reload.apply(s.view, &state, in.Announcing)
	if in.Demotion.Code != "" {
		state.Impair(in.Demotion)
	}
	s.applyOverload(&state, in)
	state.KeepsClients = s.restart.KeepsClients(s.dns, s.view, &state, in.Ramping)
	for _, l := range limits(s.view.Node, in) {
		if l.applies {
			state.Limit(l.most, services.Reason{Code: l.code, Evidence: l.evidence})
		}
	}
	state.Connecting = (in.Export.NoRouter.Code != "" && !in.Export.HadRouter) || in.Listens
	state.Settling = state.Code == services.CodeFailback && !s.view.Node.Settled() && s.view.Node.Fresh()
	return state
}

// CutOff reports that this node could not reach the active node at the last Update.
func (s *Service) CutOff() bool { return !s.cutOffSince.IsZero() }

// CutOffJustEnded reports that the other nodes of this site may not have said yet that theirs has ended too.
func (s *Service) CutOffJustEnded(clock *timing.Clock) bool {
	return clock.Within(s.cutOffUntil, timing.LossConfirm)
}

// trackCutOff starts a hold-down when a cut-off ends, as after any other recovery. That is not
// needed if it was no longer than a route takes to propagate, or the routes were expected to change.
func (s *Service) trackCutOff(in *Input) {
	cutOff := in.Network.CutOff != ""
	expected := in.Network.ColdStarting || in.InDrill
	if !cutOff && !expected && s.view.Elapsed(s.cutOffSince, in.Network.Propagation) {
		s.StartSharedHoldDown() // the whole site was cut off. Script: site-returns-in-order.
	}
	if !cutOff && s.CutOff() {
		s.cutOffUntil = s.view.Now
	}
	s.view.TrackSince(&s.cutOffSince, cutOff)
}

// trackDemotions damps a flapping link. It also starts a hold-down when a listener is back, or a member of the group has
// recovered: the group has left for that fault, so its other members must not bring it back before the fail-back is due.
func (s *Service) trackDemotions(in *Input) {
	demoted := in.Demotion.Code != ""
	if demoted && !s.demoted {
		s.Tracker.Penalise(s.view.Now)
	}
	noListener := in.NoListener.Code != ""
	if (s.groupLeft && !in.GroupLeft) || (s.noListener && !noListener && !in.Announcing) {
		s.StartSharedHoldDown()
	}
	s.demoted = demoted
	s.groupLeft = in.GroupLeft
	s.noListener = noListener
}

// StartSharedHoldDown starts a hold-down that other nodes start at the same moment. If all ended together, each would announce.
func (s *Service) StartSharedHoldDown() {
	place := max(0, slices.Index(s.view.Model.Conf.Order, s.view.Node.Self()))
	s.Tracker.RestartHoldDown(s.view.Now.Add(time.Duration(place) * timing.HoldDownStagger))
}

// applyOverload keeps an overloaded node from taking more services. It labels the hold-down that follows as
// overload too: the site then gets its DNS clients back in steps, and any other hold-down would take all away.
func (s *Service) applyOverload(state *services.State, in *Input) {
	if in.Overload.State == checks.Down && !in.Announcing {
		why := "overloaded, so it accepts no further services: " + in.Overload.Detail
		state.Limit(services.Trial, services.Reason{Code: services.CodeOverloaded, Evidence: why})
	}
	if s.overloaded && state.Code == services.CodeFailback {
		state.Code = services.CodeOverloaded
	}
	s.overloaded = state.Code == services.CodeOverloaded && s.dns.Lists(s.view.Name)
}

// updateHoldDown tells the tracker whether another node is active. A hold-down only delays
// preemption, so it does not apply where no node is.
func (s *Service) updateHoldDown(in *Input) {
	node := s.view.Node
	resumes := s.restart.Resumes(s.dns, s.view, s.Tracker.Starting(), in.Export.HadRouter)
	if !node.Settled() || in.Listens {
		return
	}
	coldStart := s.Tracker.Starting() && node.JustStarted()
	otherActive := false
	earlierActive := false
	for peer := range node.LivePeers {
		state := peer.Service(s.view.Name)
		active := state.Announcing && (state.Places > 0 || state.Sent)
		if !active || !s.view.SameScope(peer) {
			continue
		}
		startedNoEarlier := (coldStart && state.Young) || s.joinsBackup(in, peer.Name, &state.State)
		otherActive = otherActive || (state.Fitness >= services.Drained && !startedNoEarlier)
		earlierActive = earlierActive || (in.Announcing && s.hasPriorClaim(in, peer.Name, &state.State))
	}
	// This node skipped its hold-down because it saw no active node, but one was only
	// behind a partition. Script: hold-down-resumes-after-partition.
	s.preempts = earlierActive && !in.Shifting
	if s.preempts {
		s.Tracker.ResumeHoldDown(node.Now)
	}
	s.Tracker.DecideHoldDown(otherActive || in.Plan.Defers() || s.dns.OtherSiteHasClients(s.view.Name, services.Trial, coldStart))
	if resumes {
		s.resume(otherActive)
	}
}

// joinsBackup reports that a neighbour has begun to announce beside this backup, which has their site's clients.
// Script: backup-becomes-first-announcer.
func (s *Service) joinsBackup(in *Input, peer string, state *services.State) bool {
	return in.Plan.Reason.Code == services.CodeBackup && state.Term > in.Term && !s.view.Node.IsRemote(peer)
}

// hasPriorClaim reports that a peer announced before this node, and is not giving way to it. Script: drain-during-hold-down.
func (s *Service) hasPriorClaim(in *Input, peer string, state *services.State) bool {
	own := services.State{Announcing: true, Term: in.Term, TookOverFrom: in.TookOverFrom}
	yields := own.Supersedes(peer, state, len(s.view.Model.Conf.Order)) || in.Plan.Candidate(peer).IsDrained()
	return state.Fitness >= services.Trial && state.Term < in.Term && !yields
}

// resume follows a graceful restart, after which a hold-down is only for a VIP that another node has taken over.
func (s *Service) resume(otherActive bool) {
	if s.view.DNSOnly() || !otherActive {
		s.Tracker.ApproveFailback()
	}
}

// EndHoldDownIfBest follows an election. A node that is the best announcer anyway has nothing to wait for.
func (s *Service) EndHoldDownIfBest(plan *services.Decision) {
	best := plan.Verdict == services.Announce && plan.Rank == 0 && !plan.Degraded && !plan.Draining
	if !best || s.preempts || plan.Shift.Splits() || !s.view.Node.Settled() || s.dns.OtherSiteHasClients(s.view.Name, services.Ready, false) {
		return
	}
	before := *s.Tracker
	s.Tracker.EndHoldDown()
	if *s.Tracker != before {
		s.view.Recheck()
	}
}

// ExpectFailure follows a reload whose checks are expected to fail while peers can serve. The service worked a
// moment ago, so it gets a planned handover: an immediate withdrawal would leave clients without a route until
// a standby has announced. Script: failing-reload-hands-over.
func (s *Service) ExpectFailure(reason string) {
	node := s.view.Node
	conf := node.Config().Cluster
	s.reload = failingReload{node.Model.Digest, reason, node.Now.Add(conf.HandoverTimeout + conf.ConvergenceTime)}
}

// ExpectsFailure reports that such a handover is under way.
func (s *Service) ExpectsFailure() bool { return !s.reload.deadline.IsZero() }

// failingReload is the zero value unless a handover after a reload is under way.
type failingReload struct {
	digest   string // of the configuration that fails
	reason   string
	deadline time.Time // from which the checks alone decide again
}

// apply treats the node as drained until its route is withdrawn and its checks have fallen.
func (r *failingReload) apply(v *view.Service, state *services.State, announcing bool) {
	done := state.Fitness == services.Out && !announcing
	if done || r.digest != v.Node.Model.Digest || !v.Within(r.deadline, 0) {
		*r = failingReload{}
	} else if state.Fitness == services.Out || state.Fitness > services.Drained {
		reason := services.Reason{Code: services.CodeCheckDown, Evidence: "fails with the new configuration: " + r.reason}
		*state = services.State{Fitness: services.Drained, Reason: reason}
	}
}
