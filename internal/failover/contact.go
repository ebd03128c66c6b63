package failover

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// contact applies the rule that whoever serves, stays. A node that has been out of contact (a boot, a silent link, a lost
// session, a pause) may have been replaced. If the routers still have its route, it goes on until it hears of that.
// Otherwise it listens before it announces. Scripts: blocked-boot, silence-with-bfd, router-restarts, paused-daemon.
type contact struct {
	lost        bool
	regainedAt  time.Time // zero once it has caught up with its peers
	wasActive   bool      // when it lost contact
	knownTerm   uint64    // the highest at that time
	linkWasDown bool
	// wasAway is false if only its router has stopped forwarding. That is a partition: its own site's clients have stayed.
	// Script: router-stalls-with-gossip.
	wasAway bool

	// stalled means that its router keeps the sessions and forwards nothing, not even clients' packets. That would draw
	// other sites' clients for ever, so the router counts as lost until gossip can be back. Script: router-stalls-for-good.
	stalled         bool
	forwardsAgainAt time.Time

	listens bool
	// keepsRoute leaves its route as it is, until its link is back and probes show where the clients are. A change would
	// only get to the router when the link does, and move them then. Script: silence-that-no-route-bridges.
	keepsRoute bool
}

func (c *contact) catchingUp() bool { return c.lost || !c.regainedAt.IsZero() }

func (s *service) isActive() bool {
	return s.act.Verdict == services.Announce && !s.takeover.IsTentativeStandby()
}

// noteLossOfContact remembers what this node knew, unless it has yet to catch up after an earlier loss.
func (s *service) noteLossOfContact() {
	c := &s.contact
	if !c.catchingUp() {
		c.wasActive, c.knownTerm = s.isActive(), s.highestTerm()
	}
	c.regainedAt = s.view.Node.Now
}

// resume follows a pause of this process. An older peer would not wait for an active node to hear what has happened.
// Script: stall-restarts-hold-down.
func (s *service) resume() {
	s.noteLossOfContact()
	s.contact.wasAway = true
	if s.act.Verdict != services.Announce || !s.view.Node.LivePeersHave(cluster.CapabilityServiceProbes) {
		s.contact.wasActive = false
		s.restartHoldDown()
	}
}

func (s *service) updateContact() {
	c := &s.contact
	node := s.view.Node
	hasRoutes := node.Clustered() && !s.view.DNSOnly()
	disconnected := hasRoutes && s.export.Disconnected()
	stalled := hasRoutes && s.trackStall()
	lost := disconnected || stalled || (hasRoutes && s.evidence.LinkJustFailed())
	if lost || c.lost {
		s.noteLossOfContact()
	}
	c.lost = lost
	s.trackLink(disconnected)
	s.holdDownAfterMissedTakeover()
	c.listens = false
	if hasRoutes {
		s.updateListening(disconnected)
	}
	if !lost && !c.listens && s.hasCaughtUp() {
		*c = contact{}
	}
}

func (s *service) updateListening(disconnected bool) {
	routeGone := disconnected && (s.evidence.RouteIsLost() || s.evidence.LeadsToAnotherHost()) // Script: session-returns-in-partition.
	routeMayRemain := s.isActive() && !routeGone
	c := &s.contact
	mayBeReplaced := c.catchingUp() && !routeMayRemain && !s.evidence.DrawsTraffic() && s.awaitsNews()
	s.view.TrackSince(&s.takeover.replacedSince, s.view.HasUnheardCandidate() && s.evidence.TakenOverUnheard())
	defers := s.defersToUnheardNode()
	if defers && s.act.Announcing() {
		s.restartHoldDown()
	}
	c.listens = defers || mayBeReplaced
}

// hasCaughtUp allows for gossip that is out of date. A node that has just started has none. Script: crash-just-after-start.
func (s *service) hasCaughtUp() bool {
	heardAll := s.contact.knownTerm == 0 && !s.view.HasUnheardCandidate()
	return s.view.Node.Settled() && (heardAll || s.view.Elapsed(s.contact.regainedAt, timing.Rejoin))
}

// trackStall reports that the stall goes on.
func (s *service) trackStall() bool {
	c := &s.contact
	goesOn := s.evidence.RouterStalled() && !s.clients.decision.Stays
	if goesOn {
		c.forwardsAgainAt = time.Time{}
	} else if c.stalled && c.forwardsAgainAt.IsZero() {
		c.forwardsAgainAt = s.view.Now
	}
	c.stalled = goesOn || s.view.Within(c.forwardsAgainAt, timing.Rejoin)
	return goesOn
}

func (s *service) trackLink(disconnected bool) {
	c := &s.contact
	c.linkWasDown = c.linkWasDown || (c.lost && s.evidence.LinkDown())
	c.wasAway = c.wasAway || c.linkWasDown || disconnected || c.stalled
	c.keepsRoute = c.linkWasDown && !disconnected && (c.lost || (s.view.Within(c.regainedAt, timing.Listen) && !s.evidence.LeadsToAnotherHost()))
}

// holdDownAfterMissedTakeover keeps a standby from preempting the node that took over in its absence. Script: standby-misses-takeover.
func (s *service) holdDownAfterMissedTakeover() {
	c := &s.contact
	if c.knownTerm == 0 || c.wasActive || s.act.Announcing() {
		return
	}
	tookOver := func(peer *cluster.NodeView) bool {
		state := peer.Service(s.view.Name)
		return state.Announcing && !state.Backup && state.Term > c.knownTerm
	}
	if slices.ContainsFunc(slices.Collect(s.view.Node.Peers), tookOver) {
		c.knownTerm = s.highestTerm()
		s.fitness.StartSharedHoldDown()
	}
}

// holdDownBehind keeps a standby from replacing an earlier node that has begun to announce unheard. Unless that
// node has the best rank, it is still in its own hold-down. Script: second-announcer-returns-unheard.
func (s *service) holdDownBehind(missed []string) {
	order := s.view.Model.Conf.Order
	earlier := order[:max(0, slices.Index(order, s.view.Node.Self()))]
	mayBeReplaced := func(node string) bool {
		return slices.Contains(earlier, node) && s.view.SameScope(s.view.Node.Peer(node))
	}
	if !s.act.Announcing() && s.view.Model.Conf.AnnouncersN() > 1 && slices.ContainsFunc(missed, mayBeReplaced) {
		s.fitness.StartSharedHoldDown()
	}
}

// endHoldDownIfServing follows routers that prefer this node's route at any rank. A hold-down is to keep
// clients from moving, and here it would move them twice. Script: preferred-node-keeps-its-clients.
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

// backupThatStays returns the backup that has all clients of this active node, if `failback: never`
// forbids moving them again; "" otherwise. Script: backup-with-all-clients-stays.
func (s *service) backupThatStays() string {
	if s.view.Model.Rules.Failback != services.FailbackNever || !s.isActive() {
		return ""
	}
	for peer := range s.view.Node.LivePeers {
		isBackup := s.view.SameScope(peer) && peer.Service(s.view.Name).Backup
		if isBackup && s.evidence.HasAllClients(s.ownRoute(), peer.Name, timing.LSAInterval) {
			return peer.Name
		}
	}
	return ""
}

// defersToUnheardNode keeps a node from announcing beside one that has taken over unheard, and from being the
// last resort while clients are served. A route that it announces already gets time to be selected.
// Scripts: repair-in-partition, stepped-down-in-partition, both-recover-in-partition.
func (s *service) defersToUnheardNode() bool {
	if s.act.Announcing() {
		return s.view.Model.Conf.AnnouncersN() == 1 && s.view.Elapsed(s.takeover.replacedSince, timing.LSAInterval)
	}
	return !s.takeover.replacedSince.IsZero() || (s.view.HasUnheardCandidate() && s.attempts.SteppedDown() && s.evidence.LeadsToAnotherHost())
}

// leavesToUnheardNode reports that this node is no last resort, because a candidate that it cannot hear
// says that it is able. Script: kept-route-yields-in-partition.
func (s *service) leavesToUnheardNode(d *services.Decision) bool {
	lastResort := d.Degraded || (d.Verdict == services.Announce && s.attempts.SteppedDown() && !s.attempts.Serves)
	return lastResort && slices.ContainsFunc(d.Candidates, func(c services.Candidate) bool {
		return !c.Alive && s.evidence.SaysAble(c.Node)
	})
}

func hasActiveRemoteNode(v *view.Service) bool {
	return slices.ContainsFunc(v.Announcers(), func(peer *cluster.NodeView) bool {
		state := peer.Service(v.Name)
		return v.Node.IsRemote(peer.Name) && state.Fitness > services.Stuck && state.Handover == cluster.HandoverNone
	})
}

// awaitsNews reports that a node that this one cannot hear may serve, or that the active node's session may be about to return too.
func (s *service) awaitsNews() bool {
	c := &s.contact
	unheard := s.view.HasUnheardCandidate()
	returning := false
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		returning = returning || (s.view.SameScope(peer) && state.PausedInTerm > 0 && state.Fitness == services.Stuck)
	}
	wait := timing.Listen
	switch {
	case c.lost: // Script: silent-standby-is-no-target.
		return unheard || s.evidence.LinkDown()
	case s.evidence.LeadsToHeardAnnouncer():
	case unheard && s.evidence.ReachesWorkingHost():
		return true
	case unheard && s.evidence.LeadsToAnotherHost():
		wait = max(wait, s.view.Node.Config().Cluster.WitnessHold)
	case c.wasActive: // so it comes before a standby that has lost the same router
		wait = wait / 2
		returning = false
	}
	return (unheard || returning) && s.view.Within(c.regainedAt, wait)
}

// awaitsSilentPeer reports that a silent node's remaining route defers a takeover. After witness_hold it takes that node's word, or
// for a node of another site a service that works: routers may prefer their own site's route, even a tentative one.
func (s *service) awaitsSilentPeer(peer *cluster.NodeView, clock *timing.Clock) bool {
	if clock.Within(peer.Since, s.view.Node.Config().Cluster.WitnessHold) {
		return true
	}
	return !s.view.Remote && (s.evidence.SaysAble(peer.Name) || (s.view.Node.IsRemote(peer.Name) && s.evidence.ReachesWorkingHost()))
}

// withholdLastResort keeps a node from announcing while it listens, or would hide the route of a better node.
func (s *service) withholdLastResort(d *services.Decision) (withheld bool) {
	yields := s.leavesToUnheardNode(d) || (s.attempts.Uncovering && d.Degraded) || (s.contact.stalled && hasActiveRemoteNode(&s.view))
	if !yields && (!s.contact.listens || d.Verdict != services.Announce) {
		return false
	}
	// The route that it gives up returns if that node fails too. Script: last-resort-yields-and-rests.
	s.term.resumable = s.term.resumable || (yields && s.act.Announcing())
	d.Verdict = services.Withdraw
	d.Rank = 0
	d.Degraded = false
	d.Reason = s.state.Reason
	if s.act.Verdict == services.Undecided && s.view.Node.Fresh() { // a route of its last run may still serve
		d.Verdict = services.Undecided
	}
	return true
}

// mayBeServedUnheard reports that this node must not claim an outage, because it cannot hear the node that may serve.
// Script: cut-off-node-claims-no-outage.
func (s *service) mayBeServedUnheard(network *evidence.Network) bool {
	if s.view.Remote || !s.view.HasUnheardNode() || len(s.view.Exporters()) > 0 {
		return false
	}
	return network.OwnLinkDown() || (s.contact.listens && network.RouterSilent()) || s.evidence.LeadsToAnotherHost()
}

// sharesRouterLoss reports that no live candidate has a router, so that the loss says nothing about this node.
func (s *service) sharesRouterLoss() bool {
	shared := false
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if state.Fitness > services.Out && state.Code != services.CodeNoRouter {
			return false
		}
		shared = shared || state.Code == services.CodeNoRouter
	}
	return shared
}
