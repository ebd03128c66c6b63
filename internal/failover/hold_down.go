package failover

import (
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file starts and ends the hold-down, which keeps a node that has recovered from taking the service back at once.
// services.Tracker times it. The rules in rejoin.go, term.go, lost_gossip.go and several_announcers.go start one too.
//
// Capability: fitness.

func (s *service) restartHoldDown() { s.fitness.Tracker.RestartHoldDown(s.view.Node.Now) }

// updateHealth passes the result of the health checks to the stages that depend on it.
// A hold-down starts when the service's group has recovered, or when the penalty of a standby has become smaller.
func (s *service) updateHealth() {
	oldPenalty := s.health.Penalty
	result := s.health.Update()
	standbyImproved := s.health.Penalty < oldPenalty && !s.act.Announcing()
	if result.GroupRecovered || standbyImproved {
		s.restartHoldDown()
	}
	s.fitness.Tracker.Observe(result.Health, result.Reason, s.view.Node.Now)
	s.attempts.observeHealth(result.Health)
}

// endHoldDownIfServing decides whether a node that is handing over because of its hold-down stays active instead.
//
// Some routers prefer this node's route at any rank. If the probes of every node still arrive here when the newest
// route has had LSAInterval (7 s) to spread, the hold-down ends. A node that has kept its route unchanged through a
// silence of its link (see mustKeepRoute) does not wait for that.
//
// Without this rule, the clients would move to the successor, and back again when the hold-down ends.
//
// Script: preferred-node-keeps-its-clients.
func (s *service) endHoldDownIfServing() {
	wait := timing.LSAInterval
	if s.contact.keepsRoute {
		wait = 0
	}
	heldDown := s.act.Verdict == services.Hold && s.state.Code == services.CodeFailback && !s.view.DNSOnly()
	if heldDown && s.evidence.HasAllClients(s.ownRoute(), s.view.Node.Self(), wait) {
		s.fitness.Tracker.ApproveFailback()
	}
}

// electionMayEndHoldDown decides whether winning an election may end this node's hold-down.
//
// A node that is the best announcer normally has nothing left to wait for. But its hold-down goes on during a drill,
// and while the routers still select the route of a silent node instead of this node's route.
//
// Without this rule, a short silence of the active node would end the hold-down of a preferred node, which would
// then take the clients early.
//
// Script: unselected-route-keeps-hold-down.
func (s *service) electionMayEndHoldDown(inDrill bool) bool {
	return !inDrill && !s.takeover.Unselected
}
