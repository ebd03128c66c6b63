package fitness

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/services"
)

// Capability: fitness.

// connectionWait is the state of a fail-back that would reset long-lived connections.
type connectionWait struct {
	count     int       // the connections that it would reset, as last known
	active    []string  // the nodes that this node would replace
	changedAt time.Time // when the service moved among those nodes during the wait
}

// AwaitConnections decides whether a fail-back waits for long-lived connections.
//
// Unless the file states failback.mode, a hold-down goes on while this node would take the service from a node that serves well, and
// the move would reset connections that are older than LongLived (30 s). It ends when they have closed, with `rhid failback`, or when
// this node is needed. If the service moves meanwhile, the wait lasts until the clients that have reconnected can be counted again.
//
// Without this rule, one crash would reset every terminal twice: at the failover to the other site, and at the fail-back.
//
// Scripts: failback-awaits-terminals, failback-wait-survives-failover, waiting-node-is-needed, stated-failback-mode-resets-terminals.
func (s *Rater) AwaitConnections(plan *services.Decision) {
	w := &s.connections
	wasWaiting := s.tracker.IsPostponed()
	active := s.findReplacedNodes(plan)
	if wasWaiting && !slices.Equal(active, w.active) {
		w.changedAt = s.view.Now
	}
	w.active = active
	count, mayBeKept := s.countResets(plan)
	isRecounting := wasWaiting && !mayBeKept && s.view.Within(w.changedAt, timing.LongLived+timing.CountInterval)
	switch {
	case len(active) == 0:
		count = 0
	case count == 0 && isRecounting:
		count = w.count
	}
	if count == w.count {
		return
	}
	w.count = count
	s.tracker.Postpone(describeWait(count))
	if wasWaiting {
		s.view.Recheck()
	}
}

// findReplacedNodes returns the elected nodes that would lose clients if this node's hold-down ended. It returns none if the file does
// not ask for the wait, or if one of those nodes is impaired, so that this node is needed.
func (s *Rater) findReplacedNodes(plan *services.Decision) (nodes []string) {
	self := plan.Candidate(s.view.Node.Self())
	sharesClientsAlready := self.Chosen && s.view.Model.Conf.Metric.Step == 0
	if s.view.Model.Rules.Failback != services.FailbackDefault || sharesClientsAlready {
		return nil
	}
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		if !c.Chosen || !s.competes(c, &self) || !self.Precedes(*c) {
			continue
		}
		if c.Fitness != services.Ready && !c.IsHeldDown() {
			return nil
		}
		nodes = append(nodes, c.Node)
	}
	return nodes
}

// countResets returns how many long-lived connections a move to this node would reset. They are those of the nodes that it would replace,
// and those that earlier active nodes have kept. The result mayBeKept reports whether this node has a tunnel to each replaced node.
func (s *Rater) countResets(plan *services.Decision) (count int, mayBeKept bool) {
	active := s.connections.active
	if len(active) == 0 {
		return 0, false
	}
	for peer := range s.view.Node.LivePeers {
		longLived := peer.Service(s.view.Name).LongLived
		if longLived.Count == 0 || !s.view.SameScope(peer) || slices.Contains(longLived.KeptBy, s.view.Node.Self()) {
			continue
		}
		if slices.Contains(active, peer.Name) || !plan.Candidate(peer.Name).Chosen {
			count += longLived.Count
		}
	}
	lacksTunnel := func(node string) bool { return !slices.Contains(s.view.Model.TunnelPeers, node) }
	return count, !slices.ContainsFunc(active, lacksTunnel)
}

func describeWait(connections int) string {
	switch connections {
	case 0:
		return ""
	case 1:
		return "fail-back waits for 1 long-lived connection, which it would reset"
	default:
		return fmt.Sprintf("fail-back waits for %d long-lived connections, which it would reset", connections)
	}
}
