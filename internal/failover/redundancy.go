package failover

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// availability is what a candidate contributes to the redundancy of a service.
type availability uint8

const (
	excused     availability = iota // drained, under maintenance, stopped, or not started yet
	available                       // active, or able to take over
	unable                          // up, with failed health checks or no way to advertise
	unreachable                     // dead, or the network does not use its route; both have their own alarms
)

func (e *Engine) availabilityOf(s *service, c *services.Candidate) availability {
	if c.IsDrained() || s.Plan.Wanted == 0 || c.Place >= len(s.Model.Conf.Order) {
		return excused
	}
	planned := s.health.UnderMaintenance || e.shutdown.phase != Running
	if n := e.node.Peer(c.Node); n != nil {
		if n.Liveness == cluster.Dead {
			return unreachable
		}
		planned = n.Leaving != "" || n.Says(s.name).Maintenance
	}
	switch code := c.Reason.Code; {
	case c.Fitness >= services.Trial, code == services.CodeCutOff: // a cut-off node still takes over after a failure
		return available
	case planned, !c.Alive:
		return excused
	case code == services.CodeRouteGone, code == services.CodeNotTaken:
		return unreachable
	case c.Fitness == services.Out, code == services.CodeNoRouter, code == services.CodeNotExported:
		return unable
	default:
		return excused
	}
}

// trackRedundancy counts the standbys of a service and records which nodes have failed.
func (e *Engine) trackRedundancy(s *service) {
	current := status.Redundancy{LostSince: s.Redundancy.LostSince}
	expected, served := 0, false
	for i := range s.Plan.Candidates {
		c := &s.Plan.Candidates[i]
		state, tracked := e.availabilityOf(s, c), s.candidate(c.Node)
		failed := state >= unable && e.node.Cluster.Rejection.Reason == "" // a rejected node knows too little of its peers
		e.node.TrackSince(&tracked.failedSince, failed)
		served = served || c.Chosen
		if failed {
			current.Faults = append(current.Faults, status.Fault{
				Node: c.Node, Reason: c.Reason, Since: tracked.failedSince,
				CannotServe: state == unable, QuietUntil: e.startupEnd(c.Node),
			})
		}
		shiftTarget := s.Plan.Shift.Splits() && s.Plan.Shift.To == c.Node // it can take all the traffic
		if state == available && (!c.Chosen || shiftTarget) {
			current.Standbys++
		}
		if state == available || failed {
			expected++
		}
	}
	current.StandbysExpected = max(current.Standbys, expected-s.Plan.Wanted)
	e.node.TrackSince(&current.LostSince, served && current.Standbys == 0 && current.StandbysExpected > 0)
	s.Redundancy = current
}

// startupEnd is when a node's proxy and router sessions are expected to be up.
func (e *Engine) startupEnd(node string) time.Time {
	if n := e.node.Peer(node); n != nil {
		return n.Started.Add(timing.Ready)
	}
	return e.node.Started.Add(timing.Ready)
}

// trackFailover journals the replacement of an active node that has failed.
// Only the best elected node does so, which makes it one event in the cluster.
func (e *Engine) trackFailover(s *service) {
	all := s.Plan.Candidates
	best := slices.IndexFunc(all, func(c services.Candidate) bool { return c.Chosen && c.Fitness > services.Stuck })
	for i := range all {
		c, tracked := &all[i], s.candidate(all[i].Node)
		switch {
		case c.Chosen:
			tracked.wasActive = tracked.wasActive || c.Holds && c.Fitness > services.Stuck
		case !tracked.wasActive:
		case tracked.failedSince.IsZero() && !isImpaired(c): // a planned move
			tracked.wasActive = false
		case best >= 0 && all[best].Holds:
			tracked.wasActive = false
			if all[best].Node == e.node.Self() {
				e.recordFailover(s, c)
			}
		}
	}
}

// isImpaired reports that a fault has demoted a node that could still serve.
func isImpaired(c *services.Candidate) bool {
	faults := []services.Code{services.CodeDegraded, services.CodeLinkDown, services.CodeGroupCheck}
	return c.Fitness == services.Trial && slices.Contains(faults, c.Reason.Code)
}

func (e *Engine) recordFailover(s *service, from *services.Candidate) {
	elected := strings.Join(control.NewElection(&s.Plan).Elected, ", ")
	e.node.Record(slog.LevelWarn, control.Event{
		Kind: control.EventFailover, Subject: s.name, Service: s.name, What: "taken over", Code: string(from.Reason.Code),
		Detail: fmt.Sprintf("from %s to %s: %s", from.Node, elected, from.Reason.Evidence), Drill: e.drills.Failed(s.name, from),
	})
}
