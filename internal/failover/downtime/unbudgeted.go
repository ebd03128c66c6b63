package downtime

import (
	"cmp"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
)

// This file has the signs that count as downtime, but not towards the budget. Each is an operator's own act, has an alarm of its own, or
// is the first moment of a failover.
//
// Capability: reporting.

// lacksService reports whether a lasting one of these signs shows that clients fail.
func (s *Accountant) lacksService(v *view.Service, in *Facts, r routes) bool {
	if in.OtherProgramServes {
		return false
	}
	isCutOff := v.HasUnheardNode() && (in.Disconnected || !in.Network.LinkFailedAt.IsZero())
	nobodyAnswers := !isCutOff && !s.loss.isHarmless && in.Observed.AllPaths((*observed.Path).RouteLost)
	lacksRoute := r.allAreUnhealthy || (!r.hasHealthyRoute && (nobodyAnswers || v.DrainedEverywhere()))
	if s.first.hasBegun() {
		return s.hasOnlyBackups(v, in, r) || lacksRoute || s.isolation.isBehindLostGateway(v, in) || s.isDiverted(v, in)
	}
	// A new service has no route until its health checks pass and a session is up.
	const wait = timing.Ready + timing.FollowUp
	isOverdue := lacksRoute && !isCutOff && v.Elapsed(s.startedAt, wait)
	if isOverdue && s.countingSince.IsZero() {
		s.account.count(period{times.Max(s.startedAt, v.Now.Add(-wait)), v.Now})
	}
	return isOverdue
}

// isDiverted reports whether a route from outside the cluster draws the probes of a VIP, and its origin answers none of them. No rule
// confirms such a loss, because no move would end it.
func (s *Accountant) isDiverted(v *view.Service, in *Facts) bool {
	for _, vip := range v.VIPs() {
		path := in.Observed.Paths[vip]
		if path.EverAnswered && path.RouteLost() && len(path.Ports) > 0 && in.IsDiverted(vip) {
			if s.countingSince.IsZero() && v.Now.Sub(path.LostAt) < longestDetection(v) {
				s.account.count(period{path.LostAt.Add(-timing.LossNoticed), v.Now})
			}
			return true
		}
	}
	return false
}

// hasOnlyBackups reports whether no node has an active server. The last backup is often a page of apology, which passes every check and
// probe. A node tells its peers only when it gives way, so the outage has begun before.
func (s *Accountant) hasOnlyBackups(v *view.Service, in *Facts, r routes) bool {
	v.TrackSince(&s.onBackupsSince, in.OnBackups)
	if !in.OnBackups || !r.usesBackups || v.MayHaveActiveServers() {
		return false
	}
	if s.countingSince.IsZero() {
		earliest := v.Now.Add(-timing.OnBackups - timing.SilentServerSpread)
		s.account.count(period{times.Max(s.onBackupsSince, earliest).Add(-timing.ServerFailure), v.Now})
	}
	return true
}

// trackFailedCheck counts the time that this announcer's health checks have needed to find a fault. The node may withdraw at once.
func (s *Accountant) trackFailedCheck(v *view.Service, in *Facts) {
	hasJustFailed := !in.FailedAt.IsZero() && !s.hadFailed
	s.hadFailed = !in.FailedAt.IsZero()
	if !hasJustFailed || s.announcedSince.IsZero() {
		return
	}
	if v.Model.SpreadsFlows() || !slices.ContainsFunc(v.Announcers(), v.SameScope) {
		s.account.count(period{times.Max(in.FailedAt, s.announcedSince), v.Now})
	}
}

// trackTakeover counts the time from a dead announcer's last heartbeat until this node has replaced it, unless probes have measured that
// time. A takeover may be quicker than the probes, or than gossip, and a node may have no probes.
func (s *Accountant) trackTakeover(v *view.Service, in *Facts) {
	for peer := range v.Node.Peers {
		if peer.Liveness == cluster.Dead && peer.Since.After(s.lastDeathAt) && v.SameScope(peer) && peer.Service(v.Name).IsExported() {
			s.lastDeathAt = peer.Since
			s.lastHeartbeat = peer.Since.Add(-peer.Silent)
		}
	}
	if s.lastHeartbeat.IsZero() || in.Observed.AnnouncingSince.IsZero() {
		return
	}
	unnoticed := 2 * timing.LossNoticed
	if in.Observed.AllPaths(func(p *observed.Path) bool { return !p.EverAnswered && !p.Responds() }) {
		unnoticed = timing.SlowestDetection
	}
	if outage := (period{s.lastHeartbeat, in.Observed.AnnouncingSince}); outage.length() > 0 && outage.length() < unnoticed {
		s.account.count(outage)
	}
	s.lastHeartbeat = time.Time{}
}

// trackFailingClients counts the time for which this announcer's clients had failed when it concluded that they do.
func (s *Accountant) trackFailingClients(v *view.Service) {
	var seconds float64
	own := v.Reported(v.Node.Self())
	for _, e := range own.Clients {
		if e.Verdict == cluster.ClientsFailing && e.Completed == 0 {
			seconds = max(seconds, e.Seconds)
		}
	}
	for _, check := range own.SpotChecks { // These watch the ports that no service probe tests.
		if check.IsOutage() {
			seconds = max(seconds, check.Seconds)
		}
	}
	if seconds > 0 && !s.clientsFailed && !s.lastAnnounced.from.IsZero() && v.Now.Sub(s.lastAnnounced.to) < timing.VerdictLag {
		began := v.Now.Add(-time.Duration(seconds * float64(time.Second)))
		s.account.count(period{times.Max(began, s.lastAnnounced.from), v.Now})
	}
	s.clientsFailed = seconds > 0
}

// trackConfirmedLoss counts a loss of probes that has lasted for loss_time, and that has ended before anything showed a filter against
// probes. The evidence for the service's state may not have shown it, for example while the active node still served its own site.
func (s *Accountant) trackConfirmedLoss(v *view.Service, in *Facts) {
	var isLost, isConfirmed, isExplained bool
	for path := range in.OwnPaths {
		isLost = isLost || (!path.Filtered && (path.Lost() || path.Suspect))
		isConfirmed = isConfirmed || (path.Confirmed && !path.Filtered && !path.SoleObserver)
		isExplained = isExplained || path.Filtered || path.SoleObserver
	}
	switch {
	case isExplained, isLost && isServedBySitePeer(v), in.OtherProgramServes, in.Disconnected, !s.first.hasBegun():
		s.confirmedSince = time.Time{}
	case isLost && isConfirmed && !in.IsReturning && s.confirmedSince.IsZero():
		s.confirmedSince = times.Max(v.Now.Add(-lossTime(v)), s.loss.since)
	case !isLost && !s.confirmedSince.IsZero():
		if v.Now.Sub(s.confirmedSince) < timing.DowntimeBudget {
			s.account.count(period{s.confirmedSince, v.Now})
		}
		s.confirmedSince = time.Time{}
	}
}

// isServedBySitePeer reports whether an announcer of this site sees that its clients are served, although probes are lost.
func isServedBySitePeer(v *view.Service) bool {
	for peer := range v.Node.LivePeers {
		if !v.Node.IsRemote(peer.Name) && peer.Service(v.Name).Serving {
			return true
		}
	}
	return false
}

// trackLostFlows counts the time that the nodes have needed to agree that a share of the flows is lost. A survey begins only after a probe
// has been lost, and must wait for its own answers, so even its first result is late.
func (s *Accountant) trackLostFlows(v *view.Service, isShown bool) {
	v.TrackSince(&s.flowsLostSince, v.LosesFlows())
	if isShown && s.failingSince.IsZero() && v.Now.Sub(s.flowsLostSince) < longestDetection(v) {
		s.account.count(period{s.flowsLostSince.Add(-2 * timing.LossNoticed), v.Now})
	}
}

// trackPause applies a time in which this node's process did not run. The node has seen nothing meanwhile, so no other sign covers it.
//
// What pauses rhid usually pauses the proxy too, and no probe shows that, because the kernel still completes the handshakes. So an
// announcer counts its pause until a standby can have taken over. Without a standby, the rest is unknown time.
func (s *Accountant) trackPause(v *view.Service, in *Facts) {
	if s.pausedFor == 0 {
		return
	}
	const why = " stood still while it had the route"
	pause := period{times.Max(v.Now.Add(-s.pausedFor), s.updatedAt), v.Now}
	s.pausedFor = 0
	s.account.logbook.resumedAt = v.Now
	if !s.countingSince.IsZero() {
		s.account.count(period{s.updatedAt, pause.from})
	}
	if !s.announcedSince.IsZero() && !in.OtherProgramServes {
		counted := period{pause.from, times.Min(pause.to, pause.from.Add(timing.NoticeablePause))}
		s.account.count(counted)
		s.account.logbook.why = cmp.Or(s.account.logbook.why, v.Node.Self()+why)
		if len(v.Model.Conf.Order) == 1 && counted.to.Before(pause.to) {
			record(v, control.PossibleOutage, counted.to, v.Node.Self()+why)
		}
	}
	s.account.unseen = pause
}

// NotePause tells the accountant that this node's process has not run for a time that ends now.
func (s *Accountant) NotePause(length time.Duration) { s.pausedFor = length }
