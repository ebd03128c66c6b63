package serving

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/search"
	"rhid/internal/observe/clientwatch"
	"rhid/services"
)

// This file connects package search to the engine. That package restores a service that some site cannot reach although its health checks
// pass: the nodes step down and are tried in turn, and the best node is the last resort.
//
// Capability: step-down.

// searchState is the state of package search for one service: this node's step-down, and its attempts to restore the service.
type searchState struct {
	// These are the facts.
	sockets socketHistory

	// These are the conclusions.
	search.Machine

	action search.Action // of the current evaluation
}

// socketHistory follows this node's listening sockets while they are watched. A proxy may restart between two health checks.
type socketHistory struct {
	lacking    bool      // at the last look, some port had no socket
	closed     bool      // at the last look, some port had neither a socket nor a substitute such as DNAT or IPVS
	returns    int       // how often all ports have had a socket again after one was missing
	returnedAt time.Time // when that last happened
}

// observeSockets records whether every port has a socket. Nothing is known while package clientwatch does not watch the service, or has not
// reported yet.
func (s *Judge) observeSockets() {
	if s.clients.mode == clientwatch.Off || !s.clients.watch.Sampled() {
		return
	}
	h := &s.search.sockets
	missing, allListen := s.clients.watch.Listeners()
	if h.lacking && allListen {
		h.returns++
		h.returnedAt = s.view.Now
	}
	h.lacking = !allListen
	h.closed = len(missing) > 0
}

// advanceSearch runs the state machine. It comes before the election, because a step-down lowers this node's fitness.
func (s *Judge) advanceSearch(from *Input) {
	a := &s.search
	in := search.Input{
		Role:      s.searchRole(),
		Place:     len(s.view.EarlierNodes()),
		Repairs:   from.Repairs,
		LinkWorks: s.evidence.LinkWorks(),
		Retry:     from.Asked.Failback || slices.Contains(from.Asked.RetryNodes, s.view.Node.Self()),
		LossTime:  s.view.Node.Config().Cluster.LossTime,
	}
	in.Repairs.Service = s.health.Repairs()
	s.observeSockets()
	in.Repairs.Listener = a.sockets.returns
	in.Repairs.Firewall = s.readiness.Repairs()
	in.Repairs.Flows = s.evidence.FlowRepairs()
	in.Listens = !a.sockets.lacking
	in.PortClosed = a.sockets.lacking && a.sockets.closed
	in.ListenerReturnedAt = a.sockets.returnedAt
	in.Evidence = s.askClients(from)
	in.OnlyNewConnections = s.clients.decision.OnlyNewConnections
	in.FailedPorts = s.clients.watch.FailedPorts()
	in.FailingPorts = cluster.FailingPorts(s.clients.published.Evidence)
	in.Dropped = s.clients.decision.Dropped
	s.addLockouts(&in)
	in.NoListener = s.MissingListener().Code != "" // askClients has just updated the listeners
	next, action, deadline := search.Next(a.Machine, &in, s.view.Now)
	if a.SteppedDown() && !next.SteppedDown() {
		s.view.Recheck() // The earlier steps of this evaluation have still seen the step-down.
	}
	a.Machine = next
	a.action = action
	s.view.WakeAt(deadline)
	if s.clients.mode == clientwatch.Off {
		if a.AwaitsListener() {
			s.clients.mode = clientwatch.Sockets
		} else {
			a.sockets.lacking = false // A socket that returns while nothing watches must not count as a new repair later.
		}
	}
	if action.HoldDown {
		s.fitness.StartHoldDown(fitness.AttemptEnded)
	}
	if action.Failed {
		s.recordFailedAttempt()
	}
}

// addLockouts adds to the input the ports at which this host drops or refuses the clients, when no other node's probe reaches this
// announcer. Package clients does not watch those ports.
func (s *Judge) addLockouts(in *search.Input) {
	if _, found := s.unprobedFault(); !found || in.FailedPorts != nil {
		return
	}
	for _, check := range s.spotChecks.LockedOut() {
		if len(in.FailedPorts) < cluster.MaxFailedPorts {
			in.FailedPorts = append(in.FailedPorts, cluster.ServicePort{VIP: check.VIP, Port: check.Port})
		}
		if check.Symptom == cluster.SymptomNoListener { // The listener's return must end the step-down.
			in.Listens = false
			s.search.sockets.lacking = true
		}
	}
}

// searchRole returns what this node's route is for, as of the last evaluation.
func (s *Judge) searchRole() search.Role {
	switch {
	case !s.last.ActiveSince.IsZero() && !s.export.Undelivered(): // The export timer handles a route that no router has.
		return search.Active
	case s.last.Act.Verdict == services.Hold && s.last.Handover.IsBackup():
		return search.Backup
	case s.last.Act.Verdict == services.Hold && !s.last.Plan.Degraded:
		return search.Leaving
	case !s.last.Act.Announcing() && s.MayBackUp(&s.last.State, &s.last.Plan):
		return search.Standby
	default:
		return search.Bystander
	}
}

// published returns this node's part in a search, or nil. It also describes a step-down from before a restart.
func (a *searchState) published() *cluster.Attempt {
	if a.Idle() {
		return nil
	}
	attempt := a.Attempt
	if attempt.Result == "" {
		attempt.Result = a.StepDown.Reason
		attempt.FailedAt = a.StepDown.At
	}
	attempt.FailedAt = attempt.FailedAt.Round(0)
	attempt.NextAt = attempt.NextAt.Round(0)
	return &attempt
}

func (s *Judge) recordClients(e cluster.ClientEvidence) {
	level := slog.LevelInfo
	if e.IsOutage() {
		level = slog.LevelWarn
	}
	s.view.Node.Record(level, control.Event{
		Kind: "service", Subject: s.view.Name, What: "clients", Code: string(e.Verdict), Detail: fmt.Sprintf("%s, %s", e.VIP, e),
	})
}

func (s *Judge) recordFailedAttempt() {
	s.view.Node.Record(slog.LevelWarn, control.Event{
		Kind: "service", Subject: s.view.Name, What: "attempt failed", Detail: s.search.Attempt.Result,
	})
}
