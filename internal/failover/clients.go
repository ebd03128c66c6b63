package failover

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/clientwatch"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/recovery"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// clientEvidence is the stage that asks the clients whether a loss of probes concerns them.
type clientEvidence struct {
	watch     clients.Watch
	published clients.Published
	decision  clients.Decision

	mode           clientwatch.Mode // that the last evaluation has asked for
	unsampledSince time.Time        // since when this node is suspected, and has no sample of its clients
	checkDueBy     time.Time        // of a health check that has timed out, and may be about to fall
	missing        []uint16         // the ports without a listener, while that matters
	needed         []uint16         // those of them that would fail clients
	reopenedAt     time.Time        // when every missing listener was back
	allListen      bool

	undisputedSince time.Time // since when a loss is confirmed, and its clients do not contradict it
	acceptsLoss     bool      // that has lasted, so an unheard standby may take over
}

// ClientsObserved carries the reports on the VIPs of Effects.WatchClients.
type ClientsObserved clientwatch.Reports

func (ev ClientsObserved) apply(e *Engine) {
	for _, vip := range slices.SortedFunc(maps.Keys(ev), netip.Prefix.Compare) {
		s := e.byVIP[vip]
		if s == nil {
			continue
		}
		if s.clients.mode == clientwatch.Packets {
			ClientWatchTested(ev[vip].Blind).apply(e)
		}
		if s.clients.watch.Observe(vip, ev[vip], e.node.Now) {
			e.markVIP(vip)
		}
	}
}

// ClientWatchTested says why the kernel cannot show the clients' packets; empty if it can.
type ClientWatchTested string

func (ev ClientWatchTested) apply(e *Engine) {
	e.watchFault.Detail = string(ev)
	e.node.TrackSince(&e.watchFault.Since, ev != "")
}

// CheckTimedOut carries the ID of a health check that is still up. The clients then show whether they fail too.
type CheckTimedOut string

func (ev CheckTimedOut) apply(e *Engine) {
	users, nextResult := e.checks.Users(string(ev))
	for _, name := range users {
		if s := e.services[name]; s.act.Announcing() {
			s.clients.checkDueBy = timing.Latest(s.clients.checkDueBy, nextResult)
			e.dirty[name] = true
		}
	}
}

// outageTimes are those of the health checks, unless the clients contradict them.
type outageTimes struct{ *service }

func (s outageTimes) LastGood() time.Time { return s.health.LastGood() }

// Onset is the present if only the check got no answer: the clients then fail no earlier than the route changes.
func (s outageTimes) Onset() time.Time {
	if s.health.TimedOut() && s.clients.watch.Answers() {
		return s.view.Now
	}
	return s.health.Onset()
}

// askClients returns the evidence for a recovery. What this node sees of its clients confirms or overrules the probes.
func (s *service) askClients(watching bool) (e recovery.Evidence) {
	c := &s.clients
	own := s.ownRoute()
	var suspected []netip.Prefix
	disturbed := s.evidence.HasLoss() || !s.attempts.Idle() || c.mode == clientwatch.Packets
	if disturbed {
		e, suspected = s.evidence.ForRecovery(own, &s.plan)
	}
	situation := s.evidence.ForClients(own, suspected)
	c.decision = c.watch.Decide(&s.view.Clock, &situation)
	listenersMatter := s.evidence.ListenersMatter()
	missing := s.updateListeners(listenersMatter)
	backup := s.backupThatStays()
	// A busy host must not take a late sample for an absence of clients.
	s.view.TrackSince(&c.unsampledSince, watching && len(suspected) > 0 && (c.mode != clientwatch.Packets || !c.watch.Sampled()))
	switch {
	case len(missing) > 0 && own.Act.Announcing() && s.evidence.PredecessorListens():
		c.decision = clients.Decision{}
		e.ConfirmFault(recovery.Fault{Reason: nothingListens(missing[0]), Arrived: true}, s.view.Now)
	case len(c.decision.Failed) > 0:
		e.ConfirmFault(recovery.Fault{Reason: c.decision.Reason(), VIP: c.decision.Failed[0], Arrived: c.decision.Arrived}, s.view.Now)
	case backup != "":
		e.ConfirmFault(recovery.Fault{Reason: "the routers sent every probe to the backup route of " + backup}, s.view.Now)
	case c.decision.Stays, s.view.Within(c.unsampledSince, timing.ClientSample):
		e.Fault = recovery.Fault{}
		e.Reached = e.Reached || c.decision.Proven
		e.Delivered = e.Delivered || c.decision.Serves
	case e.Fault.Reason != "" && c.decision.Seen != "":
		e.Fault.Reason += " (" + c.decision.Seen + ")"
	}
	confirmed := slices.ContainsFunc(situation.Losses, func(l clients.Loss) bool { return l.Confirmed })
	s.view.TrackSince(&c.undisputedSince, confirmed && !c.decision.Stays)
	c.acceptsLoss = s.view.Elapsed(c.undisputedSince, timing.ClientVerdict)
	e.Connections = c.decision.Connections
	s.adjustWatch(own, &situation, listenersMatter)
	if disturbed {
		s.evidence.CountServed(&e, c.published.Evidence)
	}
	return e
}

// adjustWatch publishes what the clients show, and chooses what to watch next.
func (s *service) adjustWatch(own *evidence.Own, situation *clients.Situation, listenersMatter bool) {
	c := &s.clients
	if own.Act.Announcing() {
		situation.Losses = append(situation.Losses, c.published.Outages(s.evidence.LacksObserver)...)
	}
	for _, e := range c.published.Update(&s.view.Clock, &c.watch, situation.Losses) {
		if e.IsOutage() || c.decision.Stays { // a step-down has the rest in its reason
			s.recordClients(e)
		}
	}
	switch {
	case len(situation.Losses) > 0, own.Act.Announcing() && s.view.Within(c.checkDueBy, 0):
		c.mode = clientwatch.Packets
	case listenersMatter:
		c.mode = clientwatch.Sockets
	default:
		c.mode = clientwatch.Off
	}
}

func (s *service) recordClients(e cluster.ClientEvidence) {
	level := slog.LevelInfo
	if e.IsOutage() {
		level = slog.LevelWarn
	}
	s.view.Node.Record(level, control.Event{
		Kind: "service", Subject: s.view.Name, What: "clients", Code: string(e.Verdict), Detail: fmt.Sprintf("%s, %s", e.VIP, e),
	})
}

// servesClients is what the other nodes are told: their lost probes are only filtered.
func (s *service) servesClients() bool { return s.clients.decision.Serves }

// updateListeners returns the ports without a listener. The peers hear of them for a moment longer: a port that was
// closed everywhere opens on one node first, which must not draw the service. Script: port-reopens-everywhere.
func (s *service) updateListeners(matter bool) (missing []uint16) {
	c := &s.clients
	c.allListen = false
	if matter {
		missing, c.allListen = c.watch.Listeners()
	}
	s.view.TrackSince(&c.reopenedAt, len(missing) == 0 && len(c.missing) > 0)
	if !s.view.Within(c.reopenedAt, timing.Rejoin) {
		harmless := func(port uint16) bool { return !s.evidence.NeedsListener(port) && !slices.Contains(c.needed, port) }
		c.missing, c.needed = missing, slices.DeleteFunc(slices.Clone(missing), harmless)
	}
	return missing
}

// missingListener says why a standby is no target for a move, or returns "". Scripts: closed-everywhere, syn-proxy-on-hosts.
func (s *service) missingListener() services.Reason {
	needed := s.clients.needed
	if s.act.Announcing() || len(needed) == 0 {
		return services.Reason{}
	}
	for _, peer := range s.view.Announcers() {
		openThere := func(port uint16) bool { return !slices.Contains(peer.Service(s.view.Name).NoListener, port) }
		if s.view.AskedToMoveFrom(peer) && !slices.ContainsFunc(needed, openThere) { // Script: drain-with-closed-port.
			return services.Reason{}
		}
	}
	return services.Reason{Code: services.CodeNoListener, Evidence: nothingListens(needed[0])}
}

func nothingListens(port uint16) string {
	return fmt.Sprintf("nothing listens on port %d of the VIP", port)
}

// endOutdatedWatches follows a reload. The other watches go on, or a reload could move a service whose probes are filtered.
func (e *Engine) endOutdatedWatches(old map[string]*service) {
	for name, s := range old {
		if e.services[name] != s || !s.clients.watch.Covers(s.view.Model.Conf) {
			s.clients.mode = clientwatch.Off
			e.watchClients(s)
		}
	}
}

// watchClients tells the watcher of a change in what a service needs.
func (e *Engine) watchClients(s *service) {
	if !e.opts.ClientWatch {
		return
	}
	requests := s.clients.watch.Set(s.clients.mode, s.view.Model.Conf, e.node.Now, e.node.Config().Cluster.LossTime)
	addAll(&e.effects.WatchClients, requests)
}
