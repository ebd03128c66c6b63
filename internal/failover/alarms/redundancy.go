package alarms

import (
	"cmp"
	"fmt"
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

// This file counts the standbys of a service, and journals the failovers.

// availability says whether a candidate could serve, and if not, whether the reason is planned or a fault.
type availability uint8

const (
	excused     availability = iota // drained, under maintenance, stopped, or not started yet
	available                       // active, or able to take over
	unable                          // up, with failed health checks or no way to advertise
	unreachable                     // dead, or the network does not use its route; both have their own alarms
)

// availabilityOf classifies a candidate. underMaintenance says whether this node is under maintenance.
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
	case c.IsRetrying(): // the node's last export has failed, and only an exported route shows a recovery
		return unable
	case c.Fitness >= services.Trial, code == services.CodeCutOff:
		// A node that is cut off, that is, cannot reach the healthy active node, still takes over if the active node fails.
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

// isReplica reports whether a node's failed health check is normal. With `exclusive: true`, the check passes on only one node, such as the
// primary of a database. A failure is then normal while another node passes the check.
func isReplica(v *view.Service, plan *services.Decision, c *services.Candidate) bool {
	passes := func(other services.Candidate) bool { return other.Alive && other.Fitness > services.Out }
	return v.Model.Conf.Exclusive && c.Reason.Code == services.CodeCheckDown && slices.ContainsFunc(plan.Candidates, passes)
}

func faultReason(c *services.Candidate, awaitsRetry bool) services.Reason {
	if awaitsRetry {
		const why = "its route was not advertised within handover_timeout; it tries again at its fail-back, or at rhid failback"
		return services.Reason{Code: services.CodeNotExported, Evidence: why}
	}
	if c.IsRetrying() {
		return services.Reason{Code: services.CodeNotExported, Evidence: "its route was not advertised within handover_timeout; trying again"}
	}
	return c.Reason
}

// TrackRedundancy counts the standbys of a service and records which nodes have failed.
// underMaintenance says whether this node is under maintenance.
func (s *Recorder) TrackRedundancy(v *view.Service, plan *services.Decision, underMaintenance bool) {
	current := status.Redundancy{LostSince: s.Redundancy.LostSince}
	failedSince := s.failedSince
	expected := 0
	served := false
	s.failedSince = nil
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		state := availabilityInPlan(v, plan, c, underMaintenance)
		served = served || c.Chosen
		failed := state == unable || state == unreachable
		// Only the next attempt can show that an export works again. Until then the node is a standby, but keeps its alarm.
		awaitsRetry := state == available && c.Reason.Code == services.CodeFailback && v.Reported(c.Node).Retrying
		// A node whose peers do not accept it as a cluster member knows too little about them to report their faults.
		if (failed || awaitsRetry) && !v.Node.Rejected() {
			if s.failedSince == nil {
				s.failedSince = map[string]time.Time{}
			}
			s.failedSince[c.Node] = cmp.Or(failedSince[c.Node], v.Now)
			current.Faults = append(current.Faults, status.Fault{
				Node: c.Node, Reason: faultReason(c, awaitsRetry), Since: s.failedSince[c.Node],
				CannotServe: state != unreachable, QuietUntil: startupEnd(v.Node, c.Node),
			})
		}
		if failed && !v.Node.Rejected() {
			expected++
		}
		if state != available {
			continue
		}
		expected++
		if !c.Chosen || (plan.Shift.Splits() && plan.Shift.To == c.Node) { // a shift's target is a standby for the rest of the traffic
			current.Standbys++
		}
	}
	current.StandbysExpected = max(current.Standbys, expected-plan.Wanted)
	v.TrackSince(&current.LostSince, served && current.Standbys == 0 && current.StandbysExpected > 0)
	s.Redundancy = current
}

// availabilityInPlan is like availabilityOf, with two exceptions. No node counts as failed while the service should have no announcer. A
// node counts as available if it fails its health check only because the service is exclusive; see isReplica.
func availabilityInPlan(v *view.Service, plan *services.Decision, c *services.Candidate, underMaintenance bool) availability {
	if plan.Wanted == 0 {
		return excused
	}
	state := availabilityOf(v, c, underMaintenance)
	if state == unable && isReplica(v, plan, c) {
		return available
	}
	return state
}

// startupEnd is when a node's proxy and router sessions are expected to be up.
func startupEnd(node *view.Node, name string) time.Time {
	if peer := node.Peer(name); peer != nil {
		return peer.Started.Add(timing.Ready)
	}
	return node.Started.Add(timing.Ready)
}

// TrackFailover journals the replacement of an active node that has failed. It must run after TrackRedundancy. Only the best elected node
// writes the event, so that the cluster records it only once. The argument `tentative` means that the new route has moved no client yet, so
// the old node has not been replaced.
func (s *Recorder) TrackFailover(v *view.Service, plan *services.Decision, tentative bool, drilled func(string, *services.Candidate) bool) {
	all := plan.Candidates
	best := slices.IndexFunc(all, func(c services.Candidate) bool { return c.Chosen && c.Fitness > services.Stuck })
	bestAnnounces := best >= 0 && all[best].Holds
	s.wasActive = slices.DeleteFunc(s.wasActive, func(node string) bool { return plan.Candidate(node).Node == "" })
	for i := range all {
		c := &all[i]
		at := slices.Index(s.wasActive, c.Node)
		if at < 0 && isActive(v, c) {
			s.wasActive = append(s.wasActive, c.Node)
		}
		if at < 0 || c.Chosen || tentative {
			continue
		}
		if best >= 0 && all[best].Node == v.Node.Self() && s.mayOnlyBeUnheard(v, c) {
			continue
		}
		// The node was active, and is no longer elected.
		planned := s.failedSince[c.Node].IsZero() && !isImpaired(c) && !isReplica(v, plan, c)
		if planned || bestAnnounces {
			s.wasActive = slices.Delete(s.wasActive, at, at+1)
		}
		if !planned && bestAnnounces && all[best].Node == v.Node.Self() {
			recordFailover(v, plan, c, drilled(v.Name, c))
		}
	}
}

// mayOnlyBeUnheard reports whether a node has been silent for less than witness_hold, and this node's route has not changed since.
func (s *Recorder) mayOnlyBeUnheard(v *view.Service, c *services.Candidate) bool {
	silentSince := s.failedSince[c.Node]
	return !c.Alive && s.Changed.Before(silentSince) && v.Within(silentSince, v.Node.Config().Cluster.WitnessHold)
}

// isActive reports whether a candidate is elected and announces, and its route is expected to work.
func isActive(v *view.Service, c *services.Candidate) bool {
	return c.Chosen && c.Holds && c.Fitness > services.Stuck && !retriesExport(v, c.Node)
}

// retriesExport reports whether a peer's last route timed out or was refused. Such a peer does not count as active yet, so another failure
// of its route is not journaled as a failover.
func retriesExport(v *view.Service, node string) bool {
	peer := v.Node.Peer(node)
	if peer == nil {
		return false
	}
	state := peer.Service(v.Name)
	return state.Retrying || state.Refused
}

// isImpaired reports whether a fault has lowered a node's fitness to Trial, although the node could still serve.
func isImpaired(c *services.Candidate) bool {
	faults := []services.Code{services.CodeDegraded, services.CodeLinkDown, services.CodeGroupCheck}
	return c.Fitness == services.Trial && slices.Contains(faults, c.Reason.Code)
}

func recordFailover(v *view.Service, plan *services.Decision, from *services.Candidate, drilled bool) {
	elected := strings.Join(control.NewElection(plan).Elected, ", ")
	v.Node.Record(slog.LevelWarn, control.Event{
		Kind: control.EventFailover, Subject: v.Name, Service: v.Name, What: "taken over", Code: string(from.Reason.Code),
		Detail: fmt.Sprintf("from %s to %s: %s", from.Node, elected, from.Reason.Evidence), Drill: drilled,
		Alarm: &control.AlarmFields{AffectedNode: from.Node},
	})
}
