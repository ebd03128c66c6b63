// Package alarms tracks what alarms and the journal are made from: since when a service has too few
// active nodes or no standby, which nodes have failed, and what has taken over. Nothing here affects an election.
package alarms

import (
	"cmp"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Service is the bookkeeping of one service.
type Service struct {
	Changed    time.Time // when its verdict last changed
	GroupSplit time.Time // since when no site can serve all of its colocated group
	Short      time.Time // when the number of active nodes fell below the desired count
	Redundancy status.Redundancy

	ClientsSince  time.Time // when some node began to see its clients fail
	FilteredSince time.Time // when some node's probes began to count as filtered
	RefusedSince  time.Time // or to be refused

	SteppedDownSince time.Time // when some node stepped down
	UndoneSince      time.Time // or took the service back

	StillNeeded      []string // see status.Service
	StillNeededSince time.Time

	shortageLogged bool
	loss           probeLoss
	failedSince    map[string]time.Time // of the nodes that a fault makes unavailable
	wasActive      []string             // nodes that announced as elected ones, and have not been replaced yet
}

// TrackSymptoms times what any live node reports. own has this node's State and Clients, and ownPaths its probe results.
func (s *Service) TrackSymptoms(v *view.Service, own *cluster.ServiceState, ownPaths iter.Seq[cluster.Path]) {
	var failing, filtered, refused, steppedDown, undone bool
	notePath := func(path cluster.Path) bool {
		filtered = filtered || path.Filtered || (path.Unreachable && path.SoleObserver)
		refused = refused || path.Service == cluster.ServiceRefused
		return true
	}
	note := func(state *cluster.ServiceState) {
		failing = failing || slices.ContainsFunc(state.Clients, cluster.ClientEvidence.IsOutage)
		steppedDown = steppedDown || state.Code == services.CodeSteppedDown
		undone = undone || state.TakesBackFrom != ""
		slices.Values(state.Paths)(notePath)
	}
	note(own)
	ownPaths(notePath)
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		note(&state)
	}
	v.TrackSince(&s.ClientsSince, failing)
	v.TrackSince(&s.FilteredSince, filtered)
	v.TrackSince(&s.RefusedSince, refused)
	v.TrackSince(&s.SteppedDownSince, steppedDown)
	v.TrackSince(&s.UndoneSince, undone)
}

// TrackDrains finds the drained nodes whose route no handover will end. A move that was undone has an alarm of its own.
// Script: drain-without-successor.
func (s *Service) TrackDrains(v *view.Service, plan *services.Decision) {
	s.StillNeeded = nil
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		stays := (c.Chosen && c.Reason.Code != services.CodeMoveUndone) || v.Reported(c.Node).Backup || plan.Defers()
		if c.IsDrained() && c.Alive && c.Holds && stays {
			s.StillNeeded = append(s.StillNeeded, c.Node)
		}
	}
	v.TrackSince(&s.StillNeededSince, s.StillNeeded != nil)
	v.WakeAt(s.StillNeededSince.Add(timing.AlarmAfter))
}

// Health has the times from which the audit measures an outage; see health.Service.
type Health interface {
	LastGood() time.Time
	Onset() time.Time
}

// RecordPlan journals a new verdict, and what changes for clients although the verdict stays.
func (s *Service) RecordPlan(v *view.Service, old, plan *services.Decision, health Health) {
	v.TrackSince(&s.GroupSplit, plan.Placement != nil && plan.Placement.Split != "")
	newlyBlocked := plan.Reason.Code == services.CodeHandoverBlocked && old.Reason.Code != plan.Reason.Code
	changed := old.Service == "" || old.Verdict != plan.Verdict || old.Rank != plan.Rank || newlyBlocked
	if changed {
		s.Changed = v.Now
	} else {
		recordStandbyHealth(v, old, plan)
	}
	outageChanged := old.Degraded != plan.Degraded // the route stays, but an outage begins or ends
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

// recordStandbyHealth journals that a standby failed or recovered, which does not change its verdict.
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

// TrackShortage records when fewer nodes announce a service than configured, and when that ends.
// It counts only once this node is ready. current is the service's state.
func (s *Service) TrackShortage(v *view.Service, current *status.Service, ready bool) {
	var others status.Routed
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		others.Add(state.Announcing, state.Places, state.Sent)
	}
	deferred := current.Plan.Defers() // the routers have the route of a silent node, which has an alarm of its own
	short := ready && !deferred && current.InRouters(others).Nodes < current.Plan.Wanted && (!v.Remote || s.knowsCandidates(v))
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

// knowsCandidates reports whether this node can judge a remote service. It cannot while
// a live candidate is starting, or has not been reloaded with that service yet.
func (s *Service) knowsCandidates(v *view.Service) bool {
	if v.Node.Cluster.Certainty == cluster.Settling || v.Node.Rejected() {
		return false
	}
	for peer := range v.Node.LivePeers {
		if s.shortageLogged || !slices.Contains(v.Model.Conf.Order, peer.Name) {
			continue
		}
		if state := peer.Service(v.Name); state.Fitness == services.Unknown && (state.Code == "" || v.Within(peer.Started, timing.Ready)) {
			return false
		}
	}
	return true
}

// availability is what a candidate contributes to the redundancy of a service.
type availability uint8

const (
	excused     availability = iota // drained, under maintenance, stopped, or not started yet
	available                       // active, or able to take over
	unable                          // up, with failed health checks or no way to advertise
	unreachable                     // dead, or the network does not use its route; both have their own alarms
)

func availabilityOf(v *view.Service, c *services.Candidate, underMaintenance bool) availability {
	if c.IsDrained() || c.Place >= len(v.Model.Conf.Order) {
		return excused
	}
	planned := underMaintenance || v.Node.Stopping
	if peer := v.Node.Peer(c.Node); peer != nil {
		if peer.Liveness == cluster.Dead {
			return unreachable
		}
		planned = peer.Leaving != "" || peer.Service(v.Name).Maintenance
	}
	switch code := c.Reason.Code; {
	case c.IsRetrying(): // only a route shows that it has recovered
		return unable
	case c.Fitness >= services.Trial, code == services.CodeCutOff: // a cut-off node still takes over after a failure
		return available
	case planned, !c.Alive, code == services.CodeStopping:
		return excused
	case code == services.CodeRouteGone, code == services.CodeNotTaken, code == services.CodeSteppedDown:
		return unreachable
	case c.Fitness == services.Out, code == services.CodeNoRouter, code == services.CodeNotExported, code == services.CodeNoListener:
		return unable
	default:
		return excused
	}
}

// isReplica reports that a node fails the check of an exclusive service only because another passes it.
func isReplica(v *view.Service, plan *services.Decision, c *services.Candidate) bool {
	passes := func(other services.Candidate) bool { return other.Alive && other.Fitness > services.Out }
	return v.Model.Conf.Exclusive && c.Reason.Code == services.CodeCheckDown && slices.ContainsFunc(plan.Candidates, passes)
}

func faultReason(c *services.Candidate) services.Reason {
	if c.IsRetrying() {
		return services.Reason{Code: services.CodeNotExported, Evidence: "its route was not advertised within handover_timeout; trying again"}
	}
	return c.Reason
}

// TrackRedundancy counts the standbys of a service and records which nodes have failed.
// underMaintenance is about this node.
func (s *Service) TrackRedundancy(v *view.Service, plan *services.Decision, underMaintenance bool) {
	current := status.Redundancy{LostSince: s.Redundancy.LostSince}
	failedSince := s.failedSince
	expected := 0
	served := false
	s.failedSince = nil
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		state := excused
		if plan.Wanted > 0 {
			state = availabilityOf(v, c, underMaintenance)
		}
		if state == unable && isReplica(v, plan, c) {
			state = available
		}
		served = served || c.Chosen
		if state >= unable && !v.Node.Rejected() { // a rejected node knows too little of its peers
			if s.failedSince == nil {
				s.failedSince = map[string]time.Time{}
			}
			s.failedSince[c.Node] = cmp.Or(failedSince[c.Node], v.Now)
			current.Faults = append(current.Faults, status.Fault{
				Node: c.Node, Reason: faultReason(c), Since: s.failedSince[c.Node],
				CannotServe: state == unable, QuietUntil: startupEnd(v.Node, c.Node),
			})
			expected++
		}
		if state != available {
			continue
		}
		expected++
		if !c.Chosen || (plan.Shift.Splits() && plan.Shift.To == c.Node) { // a shift's target can take all the traffic
			current.Standbys++
		}
	}
	current.StandbysExpected = max(current.Standbys, expected-plan.Wanted)
	v.TrackSince(&current.LostSince, served && current.Standbys == 0 && current.StandbysExpected > 0)
	s.Redundancy = current
}

// startupEnd is when a node's proxy and router sessions are expected to be up.
func startupEnd(node *view.Node, name string) time.Time {
	if peer := node.Peer(name); peer != nil {
		return peer.Started.Add(timing.Ready)
	}
	return node.Started.Add(timing.Ready)
}

// TrackFailover journals the replacement of an active node that has failed, after TrackRedundancy.
// Only the best elected node does so, which makes it one event in the cluster. A tentative route has moved no client yet.
func (s *Service) TrackFailover(v *view.Service, plan *services.Decision, tentative bool, drilled func(string, *services.Candidate) bool) {
	all := plan.Candidates
	best := slices.IndexFunc(all, func(c services.Candidate) bool { return c.Chosen && c.Fitness > services.Stuck })
	s.wasActive = slices.DeleteFunc(s.wasActive, func(node string) bool { return plan.Candidate(node).Node == "" })
	for i := range all {
		c := &all[i]
		at := slices.Index(s.wasActive, all[i].Node)
		switch planned := s.failedSince[c.Node].IsZero() && !isImpaired(c) && !isReplica(v, plan, c); {
		case c.Chosen && at < 0 && c.Holds && c.Fitness > services.Stuck && !retriesExport(v, c.Node):
			s.wasActive = append(s.wasActive, c.Node)
		case c.Chosen, at < 0, tentative:
		case planned || (best >= 0 && all[best].Holds):
			s.wasActive = slices.Delete(s.wasActive, at, at+1)
			if !planned && all[best].Node == v.Node.Self() {
				recordFailover(v, plan, c, drilled(v.Name, c))
			}
		}
	}
}

// retriesExport reports that a peer's last route timed out or was refused. If its next one fails too, nothing has failed over.
func retriesExport(v *view.Service, node string) bool {
	peer := v.Node.Peer(node)
	if peer == nil {
		return false
	}
	state := peer.Service(v.Name)
	return state.Retrying || state.Refused
}

// isImpaired reports that a fault has demoted a node that could still serve.
func isImpaired(c *services.Candidate) bool {
	faults := []services.Code{services.CodeDegraded, services.CodeLinkDown, services.CodeGroupCheck}
	return c.Fitness == services.Trial && slices.Contains(faults, c.Reason.Code)
}

func recordFailover(v *view.Service, plan *services.Decision, from *services.Candidate, drilled bool) {
	elected := strings.Join(control.NewElection(plan).Elected, ", ")
	v.Node.Record(slog.LevelWarn, control.Event{
		Kind: control.EventFailover, Subject: v.Name, Service: v.Name, What: "taken over", Code: string(from.Reason.Code),
		Detail: fmt.Sprintf("from %s to %s: %s", from.Node, elected, from.Reason.Evidence), Drill: drilled,
	})
}
