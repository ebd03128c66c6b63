package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// coldStart tracks the first announcement of a service.
type coldStart struct {
	observed    bool      // this node saw the service start from nothing
	announcedAt time.Time // when it first saw an exported route
	tried       bool      // it has been a cold-start backup
}

// mayExport reports that a node can serve and knows of no certain obstacle to announcing.
// A refusal or an export timeout is only a suspicion.
func mayExport(state *services.State) bool {
	obstacles := []services.Code{services.CodeNoRouter, services.CodeNoQuorum, services.CodeRefused, services.CodeStopping}
	return state.Fitness >= services.Stuck && !slices.Contains(obstacles, state.Code)
}

// considerBackup makes a standby announce at the worst rank if clients on its side cannot reach the service.
func (e *Engine) considerBackup(s *service, d *services.Decision) {
	vip, state := e.backupNeeded(s, d)
	needed := state != cluster.HandoverNone && e.mayBeBackup(s) && e.routesSettled(s)
	if e.node.TrackSince(&s.handover.backupNeededSince, needed); !needed {
		return
	}
	if !s.view.Elapsed(s.handover.backupNeededSince, time.Duration(e.backupPosition(s, d, vip))*timing.BackupStagger) {
		return
	}
	s.coldStart.tried = true
	s.handover.unreachableVIP = vip
	e.becomeBackup(s, d, state, fmt.Sprintf("path probes of %s did not reach the active node", vip))
}

func (e *Engine) mayBeBackup(s *service) bool {
	member := e.node.Settled() && e.shutdown.phase == Running && !e.node.LacksQuorum()
	return member && s.Model.Ordered() && mayExport(&s.State)
}

// backupNeeded returns a VIP that needs a backup, and which kind.
func (e *Engine) backupNeeded(s *service, d *services.Decision) (netip.Prefix, cluster.Handover) {
	for _, vip := range s.Model.Conf.VIPs {
		if s.paths[vip].unreachable || e.aboutToBeLost(s, d, vip) {
			return vip, cluster.HandoverBackup
		}
	}
	for _, vip := range s.Model.Conf.VIPs {
		if e.silentSinceColdStart(s, vip) {
			return vip, cluster.HandoverColdStartBackup
		}
	}
	return netip.Prefix{}, cluster.HandoverNone
}

// aboutToBeLost reports that a VIP is reached only at a stopping node, although a successor in the same
// site has had time to take the traffic. The stopping node cannot wait for proof.
func (e *Engine) aboutToBeLost(s *service, d *services.Decision, vip netip.Prefix) bool {
	nodes := s.paths[vip].Nodes
	if len(nodes) != 1 || s.view.PeerState(nodes[0]).Code != services.CodeStopping {
		return false
	}
	ineffective := false
	for _, n := range s.view.Announcers() {
		if n.Says(s.name).Backup {
			return false
		}
		if d.Candidate(n.Name).Chosen && n.Name != nodes[0] && n.Site == e.node.SiteOf(nodes[0]) {
			ineffective = s.view.Elapsed(s.candidate(n.Name).exportedSince, e.exportTimeout(s)) || ineffective
		}
	}
	return ineffective
}

// backupPosition counts the standbys before this node that have the same probe result and could step in.
// Those of its own site with another result share one position: they use the same routers, so their
// report of the loss is probably on its way.
func (e *Engine) backupPosition(s *service, d *services.Decision, vip netip.Prefix) int {
	agreeing, lagging := 0, 0
	for _, c := range backupOrder(d) {
		if c.Node == e.node.Self() {
			break
		}
		peer := s.view.PeerState(c.Node)
		path, known := peer.PathTo(vip)
		switch {
		case !known || peer.Announcing || !mayExport(&peer.State):
		case slices.Equal(path.Nodes, s.paths[vip].Nodes):
			agreeing++
		case !e.node.IsRemote(c.Node):
			lagging++
		}
	}
	return agreeing + min(lagging, 1)
}

// backupOrder is the takeover order with drained nodes last. It ignores fitness, which the
// nodes that have just been cut off lower at different moments.
func backupOrder(d *services.Decision) []services.Candidate {
	key := func(c *services.Candidate) int {
		if c.IsDrained() {
			return len(d.Candidates) + c.Place
		}
		return c.Place
	}
	return slices.SortedFunc(slices.Values(d.Candidates), func(a, b services.Candidate) int { return key(&a) - key(&b) })
}

func (e *Engine) trackColdStart(s *service) {
	cold := &s.coldStart
	if !cold.announcedAt.IsZero() || !e.node.Settled() {
		return
	}
	announcers := s.view.Announcers()
	established := func(n *cluster.NodeView) bool { return !n.Says(s.name).Young }
	cold.observed = cold.observed || !slices.ContainsFunc(announcers, established)
	e.node.TrackSince(&cold.announcedAt, len(announcers) > 0 || s.Exported.All)
}

func (e *Engine) coldStarting(s *service) bool {
	return s.coldStart.observed && s.view.Within(s.coldStart.announcedAt, timing.ColdStartWindow)
}

// silentSinceColdStart reports that no node has any sign of a route since the VIP was first announced. The
// cause is a route filter or a firewall that drops probes, and only another node's route can tell which.
func (e *Engine) silentSinceColdStart(s *service, vip netip.Prefix) bool {
	path := s.paths[vip]
	silent := path.Lost && !path.everAnswered && !e.isReflected(vip)
	if !silent || s.coldStart.tried || !e.coldStarting(s) {
		return false
	}
	announced := false
	for n := range e.node.LivePeers {
		peer := n.Says(s.name)
		theirs, _ := peer.PathTo(vip)
		mute := peer.Announcing && !e.peerProbes(n.Name).answers
		if len(theirs.Nodes) > 0 || theirs.Reflected || mute {
			return false
		}
		announced = announced || peer.Out()
	}
	return announced
}

// concludeColdStartBackup keeps the route if it made the VIP reachable, and otherwise withdraws it without an alarm.
func (e *Engine) concludeColdStartBackup(s *service) {
	path := s.paths[s.handover.unreachableVIP]
	switch {
	case path != nil && slices.Contains(path.Nodes, e.node.Self()):
		e.enterState(s, cluster.HandoverBackup)
	case path == nil || len(path.Nodes) > 0 || s.view.Elapsed(s.handover.since, 2*e.propagationTime(s)):
		e.endHandover(s)
	}
}

func (e *Engine) becomeBackup(s *service, d *services.Decision, state cluster.Handover, cause string) {
	h := &s.handover
	h.fromBackup, h.cause, h.failedWith = true, cause, e.fingerprint(s, d)
	// A new route that works in its own site may just be slow to get here, so it is worth one attempt later.
	for _, n := range e.successors(s, d) {
		if e.routeMayBeLate(s, n.Name) {
			h.failedWith.accepted = false
		}
	}
	e.enterState(s, state)
}

// routeMayBeLate reports that probes do not show that a peer's new route has ever arrived here. Just after a
// takeover in another site they prove nothing, because they follow the previous route until its withdrawal arrives.
func (e *Engine) routeMayBeLate(s *service, node string) bool {
	c := s.candidate(node)
	tookOver := c.announcingSince.After(s.coldStart.announcedAt)
	if c.evidence.reachedAt.Before(c.announcingSince) {
		return tookOver || s.coldStart.observed
	}
	lostEarly := c.probesLostAt.After(c.evidence.reachedAt) && c.probesLostAt.Sub(c.announcingSince) < timing.LSAInterval
	return tookOver && lostEarly && e.node.IsRemote(node)
}
