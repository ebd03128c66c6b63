package failover

import (
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file takes a stopping daemon through its phases, so that its services are handed over before it exits.
//
// Capability: handover.

// Phase is a stage of the daemon's life.
type Phase uint8

// The phases, in order.
const (
	Running     Phase = iota
	Draining          // routes have the worst rank until other nodes have taken over
	Withdrawing       // routes and addresses are being removed
	Stopped           // the daemon may exit
)

// String returns the phase as status shows it.
func (p Phase) String() string {
	return [...]string{"running", "draining", "withdrawing", "stopping"}[p]
}

// shutdown divides `stop.timeout`: half for draining, a quarter for withdrawing and a quarter for closing sessions.
type shutdown struct {
	phase      Phase
	drainUntil time.Time // the earliest end of Draining
	drainBy    time.Time // the latest end of Draining
	withdrawBy time.Time // the latest end of Withdrawing
	deadline   time.Time // when the daemon must have exited
}

// request starts the shutdown, or skips one phase if it has started already.
func (s *shutdown) request(node *view.Node, local []*service) {
	if s.phase != Running {
		s.enter(node, min(s.phase+1, Stopped))
		return
	}
	stop := node.Config().Stop
	*s = shutdown{
		drainUntil: node.Now.Add(stop.DrainTime), drainBy: node.Now.Add(stop.Timeout / 2),
		withdrawBy: node.Now.Add(stop.Timeout * 3 / 4), deadline: node.Now.Add(stop.Timeout),
	}
	s.enter(node, Draining)
	if !slices.ContainsFunc(local, func(each *service) bool { return each.last.Act.Announcing() }) {
		s.enter(node, Withdrawing)
	}
}

func (s *shutdown) enter(node *view.Node, p Phase) {
	s.phase = p
	node.Stopping = true
	node.Withdrawing = p >= Withdrawing
	recordDaemonEvent(node, p.String(), "", "")
	node.Recheck()
}

// advance enters the next phase if the current one is complete or out of time.
func (s *shutdown) advance(node *view.Node, local []*service, remainingVIP func() string) {
	switch s.phase {
	case Draining:
		if node.Within(s.drainUntil, 0) || (node.Within(s.drainBy, 0) && slices.ContainsFunc(local, awaitsSuccessor)) {
			return
		}
	case Withdrawing:
		if slices.ContainsFunc(local, confirmsLoss) && node.Within(s.withdrawBy, 0) {
			return
		}
		if remaining := remainingVIP(); remaining != "" {
			if node.Within(s.withdrawBy, 0) {
				return
			}
			recordDaemonEvent(node, "gave-up", "stop-timeout", remaining)
		}
	default:
		return
	}
	s.enter(node, s.phase+1)
}

// awaitsSuccessor decides whether a stopping daemon goes on draining for a service.
//
// The daemon goes on draining during a handover or a guarded withdrawal, and while a live candidate has no result of its health checks yet,
// because that candidate may take over. The wait ends at half of `stop.timeout`.
//
// Without this rule, the daemon could exit during a guarded withdrawal, and nobody could undo the withdrawal if the successor's route does
// not reach the clients.
//
// Script: stop-waits-for-guard.
func awaitsSuccessor(s *service) bool {
	if s.last.Handover.IsGuarded() {
		return true
	}
	unchecked := func(c services.Candidate) bool { return c.Alive && c.Fitness == services.Unknown }
	return s.last.Act.Announcing() && (s.last.Plan.Verdict == services.Hold || slices.ContainsFunc(s.last.Plan.Candidates, unchecked))
}

// givesWayToLastResort decides whether a stopping node leaves the election before it exits.
//
// A stopping node has the fitness Drained, and so is still elected before a peer with the fitness Stuck. If there is
// such a peer, this node takes the fitness Out as soon as it withdraws its routes.
//
// Without this rule, that peer would announce only when this daemon has gone, and the clients would have no route until then.
//
// Script: stop-onto-stepped-down.
func (s *service) givesWayToLastResort() bool {
	for peer := range s.view.Node.LivePeers {
		if s.view.Node.Withdrawing && peer.Service(s.view.Name).Fitness == services.Stuck && s.otherProgram.Owner() == "" {
			return true
		}
	}
	return false
}

// confirmsLoss decides whether a stopping daemon delays its exit to confirm a loss of probes.
//
// The daemon waits for `loss_time` after it began to suspect a loss that a peer in its site does not see, because this node may be the only
// observer. The wait ends at three quarters of `stop.timeout`.
//
// Without this rule, the only observer would exit before it has confirmed the loss, and the active node would stay a black hole.
//
// Script: observer-stops.
func confirmsLoss(s *service) bool {
	node := s.view.Node
	return node.Within(s.evidence.LastSuspicion(), node.Config().Cluster.LossTime)
}

// remainingVIP describes a VIP that is not yet removed, or returns "".
func (e *Engine) remainingVIP() string {
	for _, want := range e.wanted {
		if want.Action == announce.Leave {
			continue
		}
		readBack := e.exports.ReadBack(want.Prefix)
		if readBack.Action != want.Action {
			return want.Prefix.String() + ": the withdrawal has not begun"
		}
		if route := e.exports.RemainingRoute(want.Prefix); route != "" {
			return route
		}
		stillLocal := readBack.Local.Here && want.Bind == announce.BindAnnouncing
		if (stillLocal || want.Retain) && !e.byVIP[want.Prefix].retention.OutlivesDaemon() {
			return want.Prefix.String() + " is still local"
		}
	}
	return ""
}
