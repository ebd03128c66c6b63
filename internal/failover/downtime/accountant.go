package downtime

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file enters the signs of an outage into the account. Those of lost probes have files of their own.
//
// Capability: reporting.

// Facts is all that the account reads, besides what the nodes gossip about their probes, health and clients.
type Facts struct {
	Observed *observed.Facts
	Network  *observed.Network
	OwnPaths iter.Seq[cluster.Path]
	// IsDiverted reports whether a route from outside the cluster explains the lost probes of a VIP.
	IsDiverted func(netip.Prefix) bool

	// UnhealthySince is when this node's health checks began to fail, or its proxy exited. It is zero if the node is healthy.
	UnhealthySince time.Time
	ProxyExited    bool
	LacksServers   bool // This node's proxy has marked its last active server down.
	OnBackups      bool // It still has a backup server.
	ClientsFailToo bool // Its last active servers have begun to fail their checks, and have failed a client too.
	Disconnected   bool // This node has no BGP session and no OSPF neighbour.
	IsReturning    bool // This node has only just regained contact with its peers.
	ServesClients  bool // This node's clients are served or quiet, although probes are lost.
	ClientsConnect bool // As before, and new connections prove it.

	FailedAt           time.Time // when the fault began that fails this node's health checks or links; zero if there is none
	ServersFailSince   time.Time // since when its proxy's checks of the last servers have failed; zero if they pass
	ReconnectedAt      time.Time // when Disconnected last ended
	OtherProgramServes bool      // keepalived still has the VIP, so no route is due.
}

// Accountant keeps the account of one service, with the state of its signs. The zero value has no downtime.
type Accountant struct {
	account   account
	budget    budget
	shared    sharedOutages
	holders   routeHolders
	isolation isolation
	sessions  lostSessions
	first     firstRoute

	startedAt     time.Time
	updatedAt     time.Time
	failingSince  time.Time // since when clients are certain to fail, and that counts towards the budget; zero otherwise
	countingSince time.Time // as before, whether or not it counts towards the budget

	// These describe this node's route.
	announcedSince time.Time // as of the previous evaluation
	lastAnnounced  period    // the latest time in which this node announced

	// These are the state of the signs that come from its proxy, its health checks and its clients.
	exitedAt         time.Time // since when clients have come to this node's exited proxy
	onBackupsSince   time.Time
	hadFailed        bool
	lackedServers    bool
	clientsFailed    bool
	clientsFailedToo bool
	pausedFor        time.Duration

	// These are the state of the signs that come from its probes.
	loss           probeLoss
	confirmedSince time.Time // the start of a confirmed loss of probes
	lastLossEnded  time.Time
	lastGapEnded   time.Time // of an outage that the steady rate of probes may miss
	flowsLostSince time.Time // since when some node's survey has found lost flows
	linkFailedAt   time.Time // when this node's own link was last seen to fail

	// These are the state of the signs that come from its peers.
	lastDeathAt   time.Time // when gossip last declared an announcer dead
	lastHeartbeat time.Time // of that node, until this one announces
	cutOffSince   time.Time // since when another site that has a route answers no probe
	cutOffEndedAt time.Time
}

// Update adds the present state to the account, and journals the outages that this node has seen itself.
func (s *Accountant) Update(v *view.Service, in *Facts) {
	limits := limitsFor(lossTime(v))
	s.account.forgetBefore(v.Now.Add(-limits.window))
	s.trackPause(v, in)
	s.continueOutage(v)
	s.shared.collect(v, &s.account)
	routes := surveyRoutes(v, in)
	s.first.trackBeginning(v, in, routes, !s.announcedSince.IsZero())
	now := s.assess(v, in, routes)
	isBlind := s.isolation.track(v, in, now.fails || routes.allAreUnhealthy, &s.account)
	isAnnouncer := !in.Observed.AnnouncingSince.IsZero()
	if now.fails && s.failingSince.IsZero() && isAnnouncer {
		s.addUnnoticed(v, in)
	}
	s.trackExit(v, now.lacksRoute && in.ProxyExited && isAnnouncer)
	s.trackServers(v, in)
	s.trackLoss(v, in, now.isDue, now.isShown)
	s.trackShortGaps(v, in)
	s.trackCutOff(v, in)
	s.trackFailedCheck(v, in)
	s.trackTakeover(v, in)
	s.trackFailingClients(v)
	s.trackConfirmedLoss(v, in)
	s.trackLostFlows(v, now.isShown)

	// A route that was kept serves as soon as its proxy is back, although the health checks are not up yet.
	servesAgain := routes.isRising && s.loss.since.IsZero() && !v.DrainedEverywhere()
	v.TrackSince(&s.countingSince, (s.lacksService(v, in, routes) || now.fails) && !isBlind && !servesAgain)
	v.TrackSince(&s.failingSince, now.fails)
	s.journal(v, in)
	s.announcedSince = in.Observed.AnnouncingSince
	if isAnnouncer {
		s.lastAnnounced = period{s.announcedSince, v.Now}
	}
	s.updatedAt = v.Now
	openSince := s.failingSince
	if s.lossCounts(v) {
		openSince = times.MinNonZero(openSince, s.loss.since)
	}
	s.budget.judge(&v.Clock, limits, s.account.forBudget(period{openSince, v.Now}), !openSince.IsZero())
}

// assessment is what the present observations say about the clients.
type assessment struct {
	isDue      bool // The service should be served: it has begun, and no operator has taken it out.
	lacksRoute bool // It is due, and no healthy node has a route.
	isShown    bool // The evidence for the service's state shows failing clients.
	fails      bool // Some lasting sign shows that clients fail, and counts towards the budget.
}

func (s *Accountant) assess(v *view.Service, in *Facts, r routes) (a assessment) {
	hasBegun := s.first.hasBegun() && !in.OtherProgramServes
	a.isDue = hasBegun && !v.DrainedEverywhere() && (!r.allAreUnhealthy || !isUnderMaintenance(v))
	isStranded := s.sessions.isStranded(v, in, s.account.logbook.resumedAt)
	if !a.isDue {
		return a
	}
	a.lacksRoute = r.allAreUnhealthy
	// The nodes' verdicts outlast a brief outage, whose end the probes have measured.
	isOutdated := s.loss.since.IsZero() && v.Within(s.shared.endedAt, timing.VerdictLag)
	a.isShown = r.isDisturbed && !isOutdated && failsForClients(v)
	a.fails = isStranded || a.lacksRoute || a.isShown || r.losesClients
	return a
}

// continueOutage adds the time since the previous evaluation, if clients were failing then.
func (s *Accountant) continueOutage(v *view.Service) {
	s.startedAt = cmp.Or(s.startedAt, v.Now)
	if !s.countingSince.IsZero() {
		s.account.count(period{s.updatedAt, v.Now})
	}
	if !s.failingSince.IsZero() {
		s.account.charge(period{s.updatedAt, v.Now})
	}
}

// journal looks for the cause of the outages that the journal lacks, and records them when they are due.
func (s *Accountant) journal(v *view.Service, in *Facts) {
	s.holders.track(v)
	book := &s.account.logbook
	isOpen := !s.countingSince.IsZero()
	if isOpen {
		s.account.count(period{v.Now, v.Now})
	}
	mayGrow := s.lossCounts(v)
	// A loss that is no longer brief may still prove to be an outage, at a time when its cause is no longer to be seen.
	isRecent := func(since time.Time) bool { return v.Now.Sub(since) < longestDetection(v) }
	isUndecided := !s.confirmedSince.IsZero() || (!s.loss.isHarmless && isRecent(s.loss.since)) || isRecent(s.flowsLostSince)
	if mayGrow || len(book.pending) > 0 || isUndecided {
		book.hadRoute = book.hadRoute || !s.announcedSince.IsZero() || !in.Observed.AnnouncingSince.IsZero()
		onset := times.MinNonZero(s.loss.since, s.flowsLostSince)
		if len(book.pending) > 0 {
			onset = times.MinNonZero(onset, book.pending[0].from)
		}
		book.diagnosis.observe(v, in, s.holders, onset, book.resumedAt)
	}
	book.write(v, isOpen, mayGrow)
	if !mayGrow && len(book.pending) == 0 && !isUndecided {
		book.forgetSigns()
	}
}

// addUnnoticed adds the beginning of this announcer's outage, which its health checks or its proxy's counters have found only now.
func (s *Accountant) addUnnoticed(v *view.Service, in *Facts) {
	behindProxy, _ := v.Reported(v.Node.Self()).FailsBehindProxy()
	if began := times.MinNonZero(in.UnhealthySince, behindProxy); !began.IsZero() {
		earliest := times.Max(in.Observed.AnnouncingSince, v.Now.Add(-timing.DowntimeBudget))
		s.account.add(period{times.Max(began, earliest), v.Now})
	}
}

// Published returns what this node gossips.
func (s *Accountant) Published() cluster.BriefOutage { return s.shared.own }

// LossBegan returns when the present loss of this node's probes began, or zero.
func (s *Accountant) LossBegan() time.Time { return s.loss.since }

// Status returns the account's results.
func (s *Accountant) Status() status.Downtime {
	d := status.Downtime{OverBudgetSince: s.budget.overSince, SeriesBegan: s.budget.seriesBegan, Counted: s.account.total}
	if !s.countingSince.IsZero() {
		d.GrowsSince = s.updatedAt
	}
	return d
}

// routes is what the live nodes say about their routes and clients.
type routes struct {
	allAreUnhealthy bool // No node that clients may reach passes its health checks.
	hasHealthyRoute bool // A live node that passes them has a route.
	isRising        bool // The health checks of a node that has a route have begun to pass again.
	usesBackups     bool // A node that has a route would give way for its servers.
	losesClients    bool // Clients fail behind the proxy of a node that has a route.
	isDisturbed     bool // Some node reports trouble, which may be an outage.
}

func surveyRoutes(v *view.Service, in *Facts) (r routes) {
	own := v.Reported(v.Node.Self())
	isHealthy := in.UnhealthySince.IsZero() && !in.Observed.AnnouncingSince.IsZero()
	r.note(&own)
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		r.note(&state)
		// After the loss of its sessions, a router may keep a node's route for a graceful restart.
		isReached := func(p *observed.Path) bool { return !p.Lost && slices.Contains(p.Nodes, peer.Name) }
		if state.IsExported() || (state.Announcing && len(in.Observed.Paths) > 0 && in.Observed.AllPaths(isReached)) {
			hasExited := state.Code == services.CodeNoListener
			isHealthy = isHealthy || (state.Fitness > services.Out && !hasExited)
		}
	}
	r.hasHealthyRoute = isHealthy
	r.allAreUnhealthy = !isHealthy && (!v.HasUnheardNode() || reachesOnlyLiveNodes(v, in))
	return r
}

func (r *routes) note(state *cluster.ServiceState) {
	r.isDisturbed = r.isDisturbed || state.IsDisturbed()
	r.isRising = r.isRising || (state.IsExported() && state.Rising)
	r.usesBackups = r.usesBackups || (state.IsExported() && state.OnBackups)
	_, failsBehindProxy := state.FailsBehindProxy()
	r.losesClients = r.losesClients || (state.IsExported() && failsBehindProxy)
}

// isUnderMaintenance reports whether the operators have drained each live candidate, or have given it a maintenance file.
func isUnderMaintenance(v *view.Service) bool {
	return !slices.ContainsFunc(v.Model.Conf.Order, func(node string) bool {
		state := v.Reported(node)
		return state.Fitness != services.Unknown && state.Fitness != services.Drained && !state.Maintenance
	})
}

// reachesOnlyLiveNodes reports whether this node's path probes are answered, and not by a node whose health is unknown.
func reachesOnlyLiveNodes(v *view.Service, in *Facts) bool {
	isUnheard := func(node string) bool {
		peer := v.Node.Peer(node)
		return peer != nil && peer.Liveness != cluster.Alive
	}
	return in.Observed.AllPaths(func(p *observed.Path) bool {
		return len(p.Nodes) > 0 && !slices.ContainsFunc(p.Nodes, isUnheard)
	})
}

// failsForClients reports whether the evidence from which `rhid status` derives the service's state shows failing clients.
func failsForClients(v *view.Service) bool {
	reports := delivery.OfView(v)
	return slices.ContainsFunc(reports.Evidence(reports.Paths(), false), func(e control.Evidence) bool { return e.Fails() })
}

// trackExit adds the time for which clients had only this node's exited proxy. The health check may never go down for it.
func (s *Accountant) trackExit(v *view.Service, isExited bool) {
	if !isExited && !s.exitedAt.IsZero() {
		s.addOwn(v, s.exitedAt, "the proxy on "+v.Node.Self()+" had exited")
	}
	v.TrackSince(&s.exitedAt, isExited)
}

// trackServers counts each loss of an announcer's last active server, because a proxy gives a server up only after it has failed for a
// while. A server in a quick crash loop is never given up, so each time that it fails a check and a client counts towards the budget too.
func (s *Accountant) trackServers(v *view.Service, in *Facts) {
	announced := in.Observed.AnnouncingSince
	// A standby that is cut off from its peers and servers may announce for a moment, and has no clients.
	hasClients := !announced.IsZero() && (!v.HasUnheardNode() || v.Now.Sub(announced) > lossTime(v))
	began := v.Now.Add(-timing.ServerFailure)
	switch {
	case !hasClients, v.Now.Sub(s.account.lastEnd()) < timing.VerdictLag: // The checks may only have been slower than the probes.
	case in.LacksServers && !s.lackedServers:
		s.addOwn(v, began, "the proxy on "+v.Node.Self()+" lost its servers")
	case in.ClientsFailToo && !s.clientsFailedToo:
		s.account.suspect(period{began, v.Now})
	}
	if hasClients && in.LacksServers && !s.lackedServers {
		s.addServerChecks(v, in)
	}
	s.lackedServers = in.LacksServers
	s.clientsFailedToo = in.ClientsFailToo
}

// addServerChecks adds the time that the proxy has needed to give its servers up. Each check of a silent server takes a whole timeout.
func (s *Accountant) addServerChecks(v *view.Service, in *Facts) {
	if !in.ServersFailSince.IsZero() {
		earliest := times.Max(in.Observed.AnnouncingSince, v.Now.Add(-briefLimit(v)))
		s.account.count(period{times.Max(in.ServersFailSince.Add(-timing.ServerFailure), earliest), v.Now})
	}
}

// addOwn adds an outage that this node has seen itself, and that has just ended. It gossips a brief one.
func (s *Accountant) addOwn(v *view.Service, began time.Time, why string) {
	outage := period{began, v.Now}
	if outage.length() == 0 {
		return
	}
	if began.Before(s.first.beganAt) && outage.length() < briefLimit(v) { // Probes are also lost while the first route spreads.
		return
	}
	s.account.add(outage)
	s.account.logbook.why = cmp.Or(s.account.logbook.why, why)
	if outage.length() < briefLimit(v) {
		s.shared.publish(outage)
		v.Recheck()
	}
}

func lossTime(v *view.Service) time.Duration { return v.Node.Config().Cluster.LossTime }

// briefLimit is the length from which an outage is no longer brief.
func briefLimit(v *view.Service) time.Duration { return 2 * lossTime(v) }
