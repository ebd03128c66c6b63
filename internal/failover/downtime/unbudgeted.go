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
	nobodyAnswers := !isCutOff && in.Observed.AllPaths((*observed.Path).RouteLost)
	lacksRoute := r.allAreUnhealthy || (!r.hasHealthyRoute && (nobodyAnswers || v.DrainedEverywhere()))
	if !in.Observed.FirstExportAt.IsZero() {
		// The last backup server is often a page of apology, which passes every check and probe.
		return lacksRoute || (r.usesBackups && !v.MayHaveActiveServers())
	}
	// A new service has no route until its health checks pass and a session is up.
	isOverdue := lacksRoute && !isCutOff && v.Elapsed(s.startedAt, timing.Ready)
	if isOverdue && s.countingSince.IsZero() {
		s.account.count(period{times.Max(s.startedAt, v.Now.Add(-timing.Ready)), v.Now})
	}
	return isOverdue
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
