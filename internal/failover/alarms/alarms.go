// Package alarms tracks the facts behind the alarms and the journal: since when a service has too few active nodes or no standby, which
// nodes have failed, and what has taken over. Nothing here affects an election.
//
// # Terms
//
//   - A symptom is a sign of trouble that some live node gossips, such as failing clients or filtered probes.
//   - A shortage means that the routers have the routes of fewer nodes than the configuration asks for.
//   - The redundancy of a service is the number of standbys that could take it over.
//   - A failover is the replacement of an active node because of a fault. A drain or a fail-back is not a failover.
//
// # An ordinary failover
//
//  1. The health check of the active node fails, and the node withdraws. [Recorder.RecordPlan] journals that decision.
//  2. [Recorder.TrackRedundancy] records the node's fault, and that the service may have no standby left.
//  3. [Recorder.TrackShortage] starts to time the shortage. If no router has a route for OutageAfter (1 s),
//     it journals an outage.
//  4. The standby announces, which ends the shortage. [Recorder.TrackFailover] journals the failover on that node.
//
// The package internal/monitoring/report makes the alarms from the times that are recorded here.
package alarms

import (
	"cmp"
	"iter"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file records since when a service has had signs of trouble, a drained node that is still needed, or too few announcers. It also
// journals this node's election results.
//
// Capability: reporting.

// Recorder keeps the times and counts from which the alarms of one service are made.
type Recorder struct {
	Changed time.Time // when this node's election result for the service last changed
	// GroupSplit is since when no single site can serve all services of this service's colocated group.
	GroupSplit time.Time
	Short      time.Time // when the number of active nodes fell below the desired count
	Redundancy status.Redundancy

	ClientsSince  time.Time // when some node began to see its clients fail
	LANFaultAt    time.Time // when some node last began to blame the routers of its LAN
	FilteredSince time.Time // when some node began to blame its lost probes on a filter against probes
	RefusedSince  time.Time // when a closed port began to refuse some node's service probes

	PartialLoss status.PartialLoss
	BehindProxy status.BehindProxy

	NoActiveServersSince time.Time // since when no node has had an active server, once that must page
	onBackupsSince       time.Time // the same, without that wait

	SteppedDownSince time.Time // when some node stepped down
	UndoneSince      time.Time // when some node took the service back after a failed move

	OtherProgramSince time.Time // since when no node announces, and another program has the VIP on a LAN
	ClaimedSince      time.Time // since when any host has the VIP on a LAN, even if a node announces

	StillNeeded      []string // the drained nodes whose route the clients still need
	StillNeededSince time.Time

	addedAt      time.Time // when this node first evaluated the service
	wasAnnounced bool      // some node has announced the service since addedAt
	// awaitedReload is true if, at the last evaluation, a candidate was waiting until a node that comes earlier in the takeover order had
	// loaded the new configuration too.
	awaitedReload  bool
	shortageLogged bool
	lanFailed      bool // At the last evaluation, some node blamed the routers of its LAN.
	loss           probeLoss
	partialLoss    partialLoss
	failedSince    map[string]time.Time // since when a fault makes each node unavailable
	wasActive      []string             // nodes that announced while elected, and have not been replaced yet
}

// TrackSymptoms records since when any live node, including this one, reports each sign of trouble, such as failing clients or a step-down.
// The argument `own` has this node's fields State, Clients, SpotChecks and LANFault, and ownPaths has this node's probe results.
func (s *Recorder) TrackSymptoms(v *view.Service, own *cluster.ServiceState, ownPaths iter.Seq[cluster.Path]) {
	var failing, lanFails, filtered, refused, steppedDown, undone bool
	notePath := func(path cluster.Path) {
		filtered = filtered || path.Filtered || (path.Unreachable && path.SoleObserver)
		refused = refused || path.Service == cluster.ServiceRefused
	}
	note := func(state *cluster.ServiceState) {
		failing = failing || slices.ContainsFunc(state.Clients, cluster.ClientEvidence.IsOutage)
		failing = failing || slices.ContainsFunc(state.SpotChecks, cluster.SpotCheck.IsFailure)
		lanFails = lanFails || state.LANFault != ""
		steppedDown = steppedDown || state.Code == services.CodeSteppedDown
		undone = undone || state.TakesBackFrom != ""
		for _, path := range state.Paths {
			notePath(path)
		}
	}
	note(own)
	for path := range ownPaths {
		notePath(path)
	}
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		note(&state)
	}
	v.TrackSince(&s.ClientsSince, failing)
	if lanFails && !s.lanFailed && !v.Within(s.LANFaultAt, 2*v.Node.Config().Cluster.LossTime) {
		s.LANFaultAt = v.Now
	}
	s.lanFailed = lanFails
	v.TrackSince(&s.FilteredSince, filtered)
	v.TrackSince(&s.RefusedSince, refused)
	v.TrackSince(&s.SteppedDownSince, steppedDown)
	v.TrackSince(&s.UndoneSince, undone)
}

// TrackDrains decides which drained nodes must not be stopped, because no handover will end their route.
//
// A drained node is still needed if it is elected as the last resort, if it announces a backup route, or if the failover from a silent
// node is deferred. An alarm names the node after AlarmAfter (3 s). A move that was undone has an alarm of its own.
//
// Without this rule, an operator would stop a drained node that still has the clients' only route.
//
// Script: drain-without-successor.
func (s *Recorder) TrackDrains(v *view.Service, plan *services.Decision) {
	s.StillNeeded = nil
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		lastResort := c.Chosen && c.Reason.Code != services.CodeMoveUndone
		stays := lastResort || v.Reported(c.Node).Backup || plan.Defers()
		if c.IsDrained() && c.Alive && c.Holds && stays {
			s.StillNeeded = append(s.StillNeeded, c.Node)
		}
	}
	v.TrackSince(&s.StillNeededSince, s.StillNeeded != nil)
	v.WakeAt(s.StillNeededSince.Add(timing.AlarmAfter))
}

// Health has the times from which `rhid audit` calculates the length of an outage; see health.Evaluator.
type Health interface {
	LastGood() time.Time
	Onset() time.Time
}

// RecordPlan journals a new election result (services.Verdict). It also journals the changes that leave that result as it is: a blocked
// handover, the beginning or end of an outage, and the failure or recovery of a standby.
func (s *Recorder) RecordPlan(v *view.Service, old, plan *services.Decision, health Health) {
	v.TrackSince(&s.GroupSplit, plan.Placement != nil && plan.Placement.Split != "")
	newlyBlocked := plan.Reason.Code == services.CodeHandoverBlocked && old.Reason.Code != plan.Reason.Code
	changed := old.Service == "" || old.Verdict != plan.Verdict || old.Rank != plan.Rank || newlyBlocked
	if changed {
		s.Changed = v.Now
	} else {
		recordStandbyHealth(v, old, plan)
	}
	// The route stays, but the last healthy node has failed, or the first node has recovered.
	outageChanged := old.Degraded != plan.Degraded
	if plan.Verdict != services.Undecided && (changed || outageChanged) {
		event := status.Decided(*plan, v.Now)
		if !v.Remote {
			event.LastGood = health.LastGood()
		}
		if !v.Remote && (outageChanged || !event.LastGood.IsZero()) {
			event.Onset = health.Onset()
		}
		v.Node.Record(slog.LevelInfo, event)
	}
}

// recordStandbyHealth journals that a standby failed or recovered, which does not change its election result.
func recordStandbyHealth(v *view.Service, old, plan *services.Decision) {
	failed := control.IsFault(plan.Reason.Code)
	if plan.Verdict != services.Withdraw || failed == control.IsFault(old.Reason.Code) || plan.Reason.Code == services.CodeStopping {
		return
	}
	event := status.Decided(*plan, v.Now)
	event.What = control.StandbyRecovered
	if failed {
		event.What = control.StandbyFailed
	}
	v.Node.Record(slog.LevelInfo, event)
}

// TrackShortage records when fewer nodes announce a service than configured, and when that ends. Such a shortage counts only once this node
// has completed its start-up, which the argument `ready` says. The argument `current` is the service's state.
func (s *Recorder) TrackShortage(v *view.Service, current *status.Service, ready bool) {
	var others status.Routed
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		others.Add(state.Announcing, state.Places, state.Sent)
	}
	deferred := current.Plan.Defers() // the routers have the route of a silent node, which has an alarm of its own
	tooFew := current.InRouters(others).Nodes < current.Plan.Wanted
	isComing := s.awaitsFirstChecks(v, current, others)
	short := ready && !isComing && !deferred && tooFew && (!v.Remote || s.knowsCandidates(v))
	event := control.Event{Kind: "service", Subject: v.Name, Service: v.Name}
	if !short && s.shortageLogged {
		event.What = "announced as asked for again"
		event.Detail = "after " + v.Now.Sub(s.Short).Round(time.Millisecond).String()
		v.Node.Record(slog.LevelInfo, event)
		s.shortageLogged = false
	}
	v.TrackSince(&s.Short, short)
	if !short || s.shortageLogged {
		return
	}
	v.WakeAt(s.Short.Add(timing.OutageAfter))
	v.WakeAt(s.Short.Add(timing.AlarmAfter))
	current.Short = s.Short
	if alarm := status.TooFew(current, others, v.Now); alarm != nil {
		event.What = alarm.Code
		event.Code = alarm.Code
		event.Detail = alarm.Detail
		event.Drill = alarm.Drill
		v.Node.Record(slog.LevelError, event)
		s.shortageLogged = true
	}
}

// awaitsFirstChecks reports whether no node has announced a new service yet, because some candidate has no result of its health checks.
// That does not count as an outage for timing.Ready (10 s), the time that a daemon may take to start. A candidate may also wait, for a
// limited time, until a node that comes earlier in the takeover order has loaded the new configuration. The 10 s start again when the last
// candidate stops waiting for such a reload.
func (s *Recorder) awaitsFirstChecks(v *view.Service, current *status.Service, others status.Routed) bool {
	s.addedAt = cmp.Or(s.addedAt, v.Now)
	s.wasAnnounced = s.wasAnnounced || current.InRouters(others).Nodes > 0
	isUnchecked := func(c services.Candidate) bool { return c.Alive && c.Fitness == services.Unknown }
	awaitsReload := slices.ContainsFunc(current.Plan.Candidates, func(c services.Candidate) bool {
		return isUnchecked(c) && c.Reason.Code == services.CodeSettling
	})
	if awaitsReload || s.awaitedReload {
		s.addedAt = v.Now
	}
	s.awaitedReload = awaitsReload
	isNew := !s.wasAnnounced && s.Short.IsZero()
	return isNew && slices.ContainsFunc(current.Plan.Candidates, isUnchecked) && v.Within(s.addedAt, timing.Ready)
}

// knowsCandidates reports whether this node knows the state of a service for which it is not a candidate. The state is unknown while a live
// candidate is starting, or has not been reloaded with that service yet.
func (s *Recorder) knowsCandidates(v *view.Service) bool {
	if v.Node.Cluster.Certainty == cluster.Settling || v.Node.Rejected() {
		return false
	}
	for peer := range v.Node.LivePeers {
		if s.shortageLogged || !slices.Contains(v.Model.Conf.Order, peer.Name) {
			continue
		}
		state := peer.Service(v.Name)
		lacksService := state.Code == ""
		if state.Fitness == services.Unknown && (lacksService || v.Within(peer.Started, timing.Ready)) {
			return false
		}
	}
	return true
}
