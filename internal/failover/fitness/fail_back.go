package fitness

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file has the rules that avoid needless moves when nodes recover or restart: the service goes directly to the node that will keep it.
//
// Capability: fitness.

// returnWait is the state of a standby that delays its fail-back, because a node that is earlier in the takeover order is recovering too.
type returnWait struct {
	node      string    // the node to wait for, as of the last election; empty if there is none
	due       bool      // this node's own hold-down and flap damping are over
	since     time.Time // since when this node would be Ready if it were not waiting
	wasDamped bool      // flap damping has held this node down during the wait
	waived    bool      // an operator has asked for the fail-back, so this node does not wait
}

// AwaitEarlierNode runs after an election. It finds the node that waitForEarlierNode waits for.
func (s *Rater) AwaitEarlierNode(plan *services.Decision) {
	node := s.findReturningNode(plan)
	if node != s.wait.node && s.wait.due {
		s.view.Recheck()
	}
	s.wait.node = node
}

// ApproveFailback ends the hold-down, and any wait for another node, on an operator's request. It reports whether this node is healthy
// enough for a fail-back.
func (s *Rater) ApproveFailback() bool {
	s.wait.waived = s.tracker.ApproveFailback()
	return s.wait.waived
}

// waitForEarlierNode decides whether a standby leaves a fail-back to an earlier node that is returning too.
//
// A standby that could take a working service stays in hold-down while an earlier node of the takeover order is
// restarting, or is in its own hold-down. The wait ends when that node is ready or fails again, and at the latest after
// failback.delay plus ReturnMargin (40 s).
//
// Peers see an ordinary hold-down. The result reports whether the node waits.
//
// Without this rule, a spare that boots before its main node would take the service for a few seconds, and every
// terminal would be reset twice.
//
// Scripts: spare-boots-first, main-node-keeps-failing, ready-spare-awaits-main-node.
func (s *Rater) waitForEarlierNode(state *services.State, in *Input) bool {
	w := &s.wait
	hasNode := w.node != ""
	w.due = state.Fitness == services.Ready
	w.wasDamped = state.Code == services.CodeDamped || (w.wasDamped && hasNode)
	w.waived = w.waived && w.due && hasNode
	s.view.TrackSince(&w.since, w.due && hasNode && !w.waived && !in.Announcing)
	if !s.view.Within(w.since, s.view.Model.Rules.Delay+timing.ReturnMargin) {
		return false
	}
	why := "fail-back waits for " + w.node + ", which comes earlier and is returning too"
	limit(state, services.Trial, services.CodeFailback, why)
	state.Soon = true
	return true
}

// findReturningNode returns a recovering peer that is earlier in the takeover order, and so would soon take the service from this node if
// this node took it now. It returns "" if there is none.
func (s *Rater) findReturningNode(plan *services.Decision) (node string) {
	if !s.view.Model.Rules.Failback.IsAutomatic() {
		return ""
	}
	self := plan.Candidate(s.view.Node.Self())
	justifiesWait := func(c services.Candidate) bool { return s.justifiesWait(&c, &self) }
	if self.Chosen || self.Holds || !slices.ContainsFunc(plan.Candidates, justifiesWait) {
		return ""
	}
	placesTaken := 0
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		if !s.competes(c, &self) || !c.Precedes(self) {
			continue
		}
		returning := s.isReturning(c)
		if returning && node == "" {
			node = c.Node
		}
		if returning || c.Chosen {
			placesTaken++
		}
	}
	if placesTaken < s.view.Model.Conf.AnnouncersN() { // Several nodes announce this service, and there is room for this node too.
		return ""
	}
	return node
}

// justifiesWait reports whether this standby can delay its fail-back because of the candidate c: c is elected and serves well, and this
// standby would take the service from c. A delay that has begun also lasts through a failover. Otherwise this standby would compete with
// the node that takes over.
func (s *Rater) justifiesWait(c, self *services.Candidate) bool {
	if !c.Chosen || !s.competes(c, self) {
		return false
	}
	begun := s.wait.node != ""
	if c.Precedes(*self) {
		return begun
	}
	// When all nodes start together, a node may be active merely because it came up first (Young). No wait begins for such an active node.
	established := c.Holds && !s.view.PeerState(c.Node).Young
	return c.Fitness == services.Ready && (begun || established)
}

// competes reports whether a candidate is another node in the same election as this node. With `scope: site`, each site has its own
// election.
func (s *Rater) competes(c, self *services.Candidate) bool {
	return c.Node != self.Node && (s.view.Model.Conf.Scope != "site" || c.Site == self.Site)
}

// isReturning reports whether a peer is expected to become Ready by itself. Flap damping lasts for many minutes, so a damped peer is worth
// waiting for only if this node was damped too.
func (s *Rater) isReturning(c *services.Candidate) bool {
	peer := s.view.Node.Peer(c.Node)
	if peer == nil || c.IsBlocked() {
		return false
	}
	state := peer.Service(s.view.Name)
	switch {
	case peer.Liveness == cluster.Left:
		return s.view.Within(peer.Since, timing.Restart)
	case peer.Liveness != cluster.Alive:
		return false
	case state.Fitness == services.Trial:
		return state.Soon && (state.Code != services.CodeDamped || s.wait.wasDamped)
	case state.Code == services.CodeStopping:
		return true
	default: // The peer's proxy and sessions may still be starting.
		justCame := s.view.Within(times.Max(peer.Since, peer.Started), timing.Ready)
		return state.Fitness == services.Unknown || (state.Fitness < services.Trial && justCame)
	}
}

// describeRestart decides whether a node in hold-down may get the service when the active node is drained, stops, or loses its proxy.
//
// The node may get the service during its first hold-down after a start, if that hold-down ends by itself and the node has had no fault. So
// it may during the hold-down after a restart of its proxy. The election then prefers the node to the later standbys.
//
// Without this rule, a rolling upgrade or a restart of each proxy would take the service through every node before it returns to the first.
//
// Scripts: rolling-upgrade, proxies-restart-in-turn.
func (s *Rater) describeRestart(state *services.State, in *Input) {
	hasFault := !s.tracker.Starting() || s.impaired || s.blocked || in.SteppedDown != ""
	s.pastFirstHoldDown = s.pastFirstHoldDown || s.wait.due || hasFault
	heldDown := state.Code == services.CodeFailback && state.Soon && state.AwaitsConnections == 0
	proxyRestarted := s.holdDownReason == ListenerReturned && !s.impaired && !s.blocked
	if (s.pastFirstHoldDown && !proxyRestarted) || !heldDown || in.InDrill || !s.view.Node.Settled() {
		return
	}
	// EndHoldDownIfBest would not end the hold-down while another site has DNS clients.
	if !s.dns.OtherSiteHasClients(s.view.Name, services.Ready, false) {
		state.Restarted = !s.pastFirstHoldDown
		state.BrieflyAway = true
	}
}

// trackBlock decides what a blocked standby's place in the election is, and how it gets its usual place back.
//
// A blocked standby (one whose standby probes show that it would not accept clients) comes after every other standby. If the standby would
// take the service once it is repaired, the repair starts a hold-down. A node that announces is never blocked.
//
// The result reports whether a hold-down has started.
//
// Without this rule, a failover would first try a standby that is known to drop the clients, which costs a second move.
//
// Scripts: blocked-standby-comes-last, blocked-standby-is-last-resort.
func (s *Rater) trackBlock(in *Input) bool {
	wasBlocked := s.blocked
	s.blocked = in.Blocked && !in.Announcing
	if !wasBlocked || s.blocked || in.Announcing {
		return false
	}
	self := in.Plan.Candidate(s.view.Node.Self())
	wouldReplace := func(c services.Candidate) bool { return c.Chosen && s.competes(&c, &self) && self.Precedes(c) }
	if !slices.ContainsFunc(in.Plan.Candidates, wouldReplace) {
		return false
	}
	s.StartHoldDown(Unblocked)
	return true
}
