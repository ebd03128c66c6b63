package sim

import (
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

const (
	// outageWindow is how long after an outage, and after the routers have converged, a move still counts as its result.
	outageWindow = 5 * time.Second
	// followWindow is the same for the healthy members of a colocated group. Their handover only begins after FaultSpread.
	followWindow = timing.FaultSpread + timing.Turn
	// commandWindow is the same for a command, which may have to wait for convergence_time.
	commandWindow = 45 * time.Second

	// A host may change a route maxChanges times in a minute, from restAfter after the last fault, repair or command.
	restAfter  = 20 * time.Second
	maxChanges = 8

	// flappingGaps is the number of gaps from which a host's link counts as one that keeps failing.
	flappingGaps = 3

	// togetherWindow is the time within which nodes count as returning together.
	togetherWindow = 15 * time.Second
)

// clientStability is what decides whether a client may move.
type clientStability struct {
	home        *Host     // the server that it may expect to stay with; nil from a justified move until it is served again
	mayMoveBy   time.Time // one move is justified until then
	moved       bool      // it has made that move, and the routers may not have converged yet
	interrupted bool      // it is waiting for its home

	movedByStrangers bool      // The strangers who fail now have cost it a move already.
	failedBackAt     time.Time // It last left a server for a preferred node at that time.

	lastServer  *Host     // the host that served it last
	moves       int       // how often it has changed from one server to another since countedFrom
	countedFrom time.Time // the last fault, repair or command
}

// hostHistory is what the oracle remembers of a host, for one VIP.
type hostHistory struct {
	unfitAt    time.Time   // when it last could not serve, or was known to fail its clients
	noticedAt  time.Time   // when it last had a fault that its node notices even as a standby
	closedAt   time.Time   // when it last lacked a listener that clients had missed, whose return its node notices
	failedAt   time.Time   // when clients were last sent to it in vain
	failsSince time.Time   // since when clients have been sent to it in vain
	faulty     bool        // clients have failed there for long enough to be noticed, and the fault remains
	announces  bool        // it announces a healthy service, and its router has accepted the route
	hadClients bool        // at the previous sample
	linkGaps   int         // how often its own link has gone silent under its clients
	inLinkGap  bool        // at the previous sample
	changes    []time.Time // when it has changed its route in the last minute
	order      orderHistory
	loss       lossHistory
}

// judgeMoves checks that a served client changes node only for a command, a fail-back or an outage.
func (w *World) judgeMoves() {
	for _, vip := range w.VIPs {
		vip.trackHosts()
		for _, c := range vip.clients {
			c.releaseIfFailed()
		}
	}
	for _, vip := range w.VIPs {
		for _, c := range vip.clients {
			c.forgetStrangers()
			c.judgeMove()
			c.countMove()
		}
		for _, h := range w.Hosts {
			vip.history[h.index].hadClients = vip.hasClients(h)
		}
	}
}

func (v *VIP) hasClients(h *Host) bool {
	return slices.ContainsFunc(v.clients, func(c *client) bool { return c.server == h })
}

// releaseIfFailed lets a client move if its server cannot keep it. Its outage then also justifies a move of every client
// of the same services whose branch is connected to its own.
func (c *client) releaseIfFailed() {
	s := &c.stability
	switch {
	case c.server != nil && (s.home == nil || s.home == c.server):
		return
	case s.home == nil:
		// The client has been released already, and its outage goes on.
	case c.lacksWayBack() && c.arrival == s.home:
		// No move would help this client, so its outage justifies none.
		s.interrupted = true
		return
	case c.couldStayAt(s.home):
		// The withdrawal for a fault that is over may still be on its way.
		s.interrupted = s.interrupted || (c.vip.Offers(s.home) && c.vip.pending > 0 && c.vip.forward(c.branch, c.flow) == nil)
		return
	case c.outlastsOutage(), c.isDroppedEverywhere(), c.vip.w.awaitsRouters(s.home, leastGapPatience):
		s.interrupted = true
		return
	default:
		s.home = nil
	}
	for _, other := range c.vip.w.clients {
		if other.vip.conf.unit == c.vip.conf.unit && c.vip.w.joined(other.branch, c.branch) {
			other.allowMove(outageWindow)
			if other.vip.Service != c.vip.Service {
				other.allowMove(followWindow)
			}
		}
	}
}

// couldStayAt reports that a host would serve the client if it were the only announcer, and that no operator objects.
func (c *client) couldStayAt(h *Host) bool {
	w := c.vip.w
	service := c.vip.Service
	willing := h.On && !h.Stopping && h.Exports() && h.inOrder[service] && w.HasQuorum(h) && !w.isDrained(h, service)
	isFit := w.passesChecks(h, service) && !w.yieldsOnBackups(h, service)
	return willing && isFit && c.servedBy(h) && c.vip.routingUnder(announcers{first: h})[c.path] == h
}

// outlastsOutage reports an outage that no move would end, and that a connection to the client's home may survive.
func (c *client) outlastsOutage() bool {
	v := c.vip
	h := c.stability.home
	hopeless := !slices.ContainsFunc(v.w.VIPs, func(other *VIP) bool {
		return other.conf.unit == v.conf.unit && other.served()|other.avoidable != 0
	})
	return hopeless && c.outage < terminalTimeout && h.On && v.w.Healthy(h, v.Service) && h.BlackHoles.listens(c.port)
}

// isDroppedEverywhere reports that the client's home drops only new connections, and can know that every standby does too.
// A move would then only cost the terminals that are connected there.
func (c *client) isDroppedEverywhere() bool {
	v := c.vip
	home := c.stability.home
	if !v.hasOneAnnouncer() || !v.mayAnnounce(home) || !c.isDroppedAsNew(home) || !v.everyStandbyDrops(home, c.port) {
		return false
	}
	isServable := func(h *Host) bool { return v.mayAnnounce(h) && c.servedBy(h) }
	isConnected := func(other *client) bool { return other.connection == home && other.couldStayAt(home) }
	return !slices.ContainsFunc(v.w.Hosts, isServable) && slices.ContainsFunc(v.clients, isConnected)
}

func (v *VIP) hasOneAnnouncer() bool { return v.conf.announcers == 1 && !v.conf.perSite }

func (c *client) allowMove(window time.Duration) {
	if s, end := &c.stability, c.vip.w.Now().Add(window); s.moved || end.After(s.mayMoveBy) {
		s.mayMoveBy = end
		s.moved = false
	}
}

func (c *client) judgeMove() {
	w := c.vip.w
	s := &c.stability
	allowed := w.Now().Before(s.mayMoveBy)
	switch {
	case c.server != nil && c.server == s.home:
		s.interrupted = false
		if allowed && c.vip.pending > 0 {
			s.mayMoveBy = times.Max(s.mayMoveBy, w.Now().Add(outageWindow))
		} else if s.moved {
			s.mayMoveBy = time.Time{}
			s.moved = false
		}
		return
	case c.server == nil && (s.home == nil || s.interrupted):
		return
	case s.home != nil && !allowed && !c.rejoins():
		c.judgeUnforcedMove()
	}
	s.home = c.server
	s.interrupted = false
	// A host whose link keeps failing can hand over only between two gaps, so the client's return to it does not use the move up.
	returnsBetweenGaps := c.server != nil && c.server == s.lastServer && c.vip.history[c.server.index].linkGaps >= flappingGaps
	s.moved = !returnsBetweenGaps
}

// judgeUnforcedMove judges a move for which there is no command, outage or repair.
func (c *client) judgeUnforcedMove() {
	w := c.vip.w
	s := &c.stability
	exception := NoException
	switch {
	case c.failsBack():
		isSecond := w.Now().Sub(s.failedBackAt) < togetherWindow && s.failedBackAt.After(w.lastEvent)
		if isSecond && c.vip.hasOneAnnouncer() {
			w.record(SecondFailBack, NoException, "%s leaves %s, to which it failed back %s ago", c, s.home, w.Now().Sub(s.failedBackAt))
		}
		s.failedBackAt = w.Now()
		return
	case c.failsBackBlindly():
		exception = Unobservable
	case c.strangersExplainMove():
		exception = Accepted
		s.movedByStrangers = true
		c.vip.history[s.home.index].unfitAt = w.Now() // Its return must pass the fail-back policy.
	}
	w.record(NeedlessMove, exception, "%s leaves %s for %s", c, s.home, c.server)
}

// countMove limits the moves of a client during an outage of other clients, in which judgeMove allows any move.
// Each move resets its connection. After an event, the nodes may try each of the others once, and then return to the best.
func (c *client) countMove() {
	w := c.vip.w
	s := &c.stability
	if !s.countedFrom.Equal(w.lastEvent) {
		s.countedFrom = w.lastEvent
		s.moves = 0
	}
	if c.server == nil || c.server == s.lastServer {
		return
	}
	if s.lastServer != nil {
		s.moves++
		if s.lastServer.router == c.server.router && w.hasOnlyLANFault(c.server) {
			w.record(NeedlessMove, NoException, "%s leaves %s for %s, on a LAN whose routers have failed", c, s.lastServer, c.server)
		}
	}
	s.lastServer = c.server
	if s.moves > len(w.Hosts) {
		w.record(RepeatedMoves, NoException, "%s has changed its server %d times since the last event", c, s.moves)
	}
}

// successors returns the host that the client is sent to or, while the routers have no route, those that announce.
func (c *client) successors() []*Host {
	if h := c.vip.forward(c.branch, c.flow); h != nil && h != c.stability.home {
		return []*Host{h}
	}
	return slices.DeleteFunc(slices.Clone(c.vip.w.Hosts), func(h *Host) bool { return h == c.stability.home || !c.vip.Offers(h) })
}

// rejoins reports the end of a backup route or of a partition: after a repair, a move to a node that
// serves other clients. With `scope: site`, a client may always return to its own site.
func (c *client) rejoins() bool {
	w := c.vip.w
	repaired := w.Now().Sub(w.lastRepair) < commandWindow+w.convergenceTime() && !w.lastFault.After(w.lastRepair)
	away := c.vip.conf.perSite && c.stability.home.router != c.branch
	return slices.ContainsFunc(c.successors(), func(h *Host) bool {
		return (repaired && c.vip.history[h.index].hadClients) || (away && h.router == c.branch)
	})
}

// failsBack reports a move to a pinned node, or to a preferred one whose hold-down is over.
func (c *client) failsBack() bool {
	w := c.vip.w
	conf := c.vip.conf
	return slices.ContainsFunc(c.successors(), func(h *Host) bool {
		history := &c.vip.history[h.index]
		preferred := slices.Index(conf.order, h.Name) < slices.Index(conf.order, c.stability.home.Name)
		due := conf.failback.Mode.IsAutomatic() && w.Now().Sub(history.unfitAt) >= conf.failback.Delay-time.Second
		_, commanded := w.overrides[overrideKey{"failback", "cluster"}]
		pinned := w.overrides[overrideKey{"pin", "service:" + c.vip.Service}].arg == h.Name
		return (pinned && !history.faulty) || (preferred && (due || commanded))
	})
}

// failsBackBlindly reports a fail-back that is due by all that the nodes can know: a fault that they have seen explains
// the clients' failure, and has been over for the delay. Nothing tests a standby, so the later repair of its black hole is hidden.
func (c *client) failsBackBlindly() bool {
	w := c.vip.w
	conf := c.vip.conf
	return conf.failback.Mode.IsAutomatic() && slices.ContainsFunc(c.successors(), func(h *Host) bool {
		history := &c.vip.history[h.index]
		preferred := slices.Index(conf.order, h.Name) < slices.Index(conf.order, c.stability.home.Name)
		isDue := func(repairedAt time.Time) bool {
			return repairedAt.After(history.failedAt) && w.Now().Sub(repairedAt) >= conf.failback.Delay-time.Second
		}
		return preferred && (isDue(history.noticedAt) || isDue(history.closedAt))
	})
}

func (v *VIP) trackHosts() {
	w := v.w
	for _, h := range w.Hosts {
		history := &v.history[h.index]
		works := w.works(h, v.Service)
		w.trackSince(&history.failsSince, !works && v.sentInVain(h))
		// The nodes have seen a fault that clients have run into for that long, and so must remember it.
		proven := !history.failsSince.IsZero() && w.Now().Sub(history.failsSince) >= h.parsed.Cluster.LossTime/2
		history.faulty = !works && (history.faulty || proven)
		fit := h.On && h.hasSession() && w.passesChecks(h, v.Service)
		if !fit || history.faulty {
			history.unfitAt = w.Now()
		}
		if !fit || h.interrupted() {
			history.noticedAt = w.Now()
		}
		if history.faulty && h.BlackHoles.lacksListener() {
			history.closedAt = w.Now()
		}
		if !history.failsSince.IsZero() {
			history.failedAt = w.Now()
		}
		isInGap := h.unplugged && v.sentInVain(h)
		if isInGap && !history.inLinkGap {
			history.linkGaps++
		}
		history.inLinkGap = isInGap
		if !v.hasOneAnnouncer() {
			v.trackMember(h, fit)
		}
	}
}

func (v *VIP) sentInVain(h *Host) bool {
	return slices.ContainsFunc(v.clients, func(c *client) bool { return c.server == nil && v.forward(c.branch, c.flow) == h })
}

// trackMember lets a node draw its share of the clients if the service had fewer announcers than configured.
func (v *VIP) trackMember(h *Host, fit bool) {
	w := v.w
	history := &v.history[h.index]
	was := history.announces
	history.announces = fit && !h.Stopping && !h.interrupted() && !w.isDrained(h, v.Service) && v.accepted(link{h.Name, h.router}).Origin != ""
	if was || !history.announces || v.reports.samples == 0 {
		return
	}
	others := 0
	for _, other := range w.Hosts {
		if other != h && v.history[other.index].announces && w.works(other, v.Service) && (!v.conf.perSite || other.Site == h.Site) {
			others++
		}
	}
	if v.conf.announcers == 0 || others < v.conf.announcers {
		for _, c := range v.clients {
			c.allowMove(outageWindow)
		}
	}
}

// judgeRest checks that routes come to rest.
func (v *VIP) judgeRest(h *Host) {
	w := v.w
	history := &v.history[h.index]
	if w.bubble != nil || w.Now().Sub(w.lastEvent) < restAfter {
		history.changes = nil
		return
	}
	history.changes = slices.DeleteFunc(append(history.changes, w.Now()), func(at time.Time) bool { return w.Now().Sub(at) > time.Minute })
	if len(history.changes) > maxChanges {
		w.record(RestlessRoutes, NoException, "%s has changed its route for %s %d times in a minute", h, v.Prefix, len(history.changes))
	}
}

// judgeDrains checks that a drained node loses its clients if others could serve them all, unless an alarm says that the move has failed.
func (v *VIP) judgeDrains() {
	w := v.w
	quiet := w.Now().Sub(w.lastEvent)
	if len(w.overrides) == 0 || quiet < commandWindow || quiet%time.Second >= sampleInterval || v.pending > 0 {
		return
	}
	for _, h := range w.Hosts {
		pin := w.overrides[overrideKey{"pin", "service:" + v.Service}]
		pinnedLater := pin.arg == h.Name && pin.at.After(w.drainedAt(h)) // the later command wins
		if !w.isDrained(h, v.Service) || pinnedLater || !v.hasClients(h) {
			continue
		}
		undrained := func(other *Host) bool { return !w.isDrained(other, v.Service) }
		replaceable := w.Drained[v.Service] || v.bestServed(v.served(), undrained) != 0
		if replaceable && v.findAlarm(isOneOf(control.AlarmHandoverBlocked, control.AlarmMoveUndone)) == nil {
			w.record(IgnoredDrain, NoException, "%s is drained, and still serves %s", h, v.Prefix)
		}
	}
}
