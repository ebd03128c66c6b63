package serving

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/clients"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

// This file checks whether a loss of probes affects the clients. A firewall can drop the probes while every client is served, so what the
// active node sees of its clients confirms or overrides the probe results. The watcher (package clientwatch) counts the clients' packets
// and connections, and package clients evaluates those counts.
//
// Capability: clients.

// clientEvidence is what this node sees of its clients, and what it concludes from that.
type clientEvidence struct {
	// These are the facts.
	watch clients.Watch
	// unsampledSince is since when this node's route may be causing a loss, while the first report on the clients' traffic has not arrived
	// yet. It is zero at other times.
	unsampledSince time.Time
	checkDueBy     time.Time // when the next result of a timed-out health check is due
	// answersDue has the UDP ports at which clients should get answers, because a health check expects an answer there. It is the list that
	// package clientwatch was last given.
	answersDue []uint16

	// These are the conclusions.
	decision  clients.Decision  // whether the clients confirm or contradict the lost probes
	published clients.Published // the result for each port, which is gossiped as Clients
	mode      clientwatch.Mode  // how closely package clientwatch is to watch the clients next
}

// askClients compares the probe results with the clients' traffic, and returns the evidence from which package search decides on a
// step-down or a backup route.
func (s *Judge) askClients(in *Input) (e search.Evidence) {
	c := &s.clients
	own := s.OwnRoute()

	// 1. Take what the probes of all nodes show. The VIPs in the variable `suspected` have a loss that this node's route may cause.
	var suspected []netip.Prefix
	failsUnprobed := len(s.spotChecks.LockedOut()) > 0 || s.evidence.FailingBackup() != ""
	disturbed := s.evidence.HasLoss() || !s.search.Idle() || c.mode == clientwatch.Packets || failsUnprobed
	disturbed = disturbed || s.evidence.FailsSomeFlows()
	if disturbed {
		e, suspected = s.evidence.ForSearch(own, &s.last.Plan)
	}

	// 2. Evaluate the clients at the VIPs whose probes are lost.
	stayed := c.decision.Stays
	situation := s.evidence.ForClients(own, suspected)
	c.decision = c.watch.Decide(&s.view.Clock, &situation)

	// 3. Collect the other signs of a fault: a missing listener, and a backup that has all the clients. Also note whether the first report on
	// the clients' traffic is still missing, because the decision then waits.
	listenersMatter := s.evidence.ListenersMatter()
	missingPorts := s.updateListeners(listenersMatter)
	backup := s.backupWithAllClients()
	awaitsSample := in.CanWatch && len(suspected) > 0 && (c.mode != clientwatch.Packets || !c.watch.Sampled())
	s.view.TrackSince(&c.unsampledSince, awaitsSample)

	// 4. Confirm or override the fault that the probes suggest. While an OSPF adjacency is new, packets that do not arrive are no fault.
	s.weighFault(&e, own, missingPorts, backup)
	if disturbed && !e.Fault.Arrived && s.evidence.OwnRouteMayBeLate() {
		e.Fault = search.Fault{}
		e.Unreached = ""
	}
	e.Connections = c.decision.Connections
	// While only some flows fail, a probe can pass by chance, so a probe that passes does not show a repair.
	if s.evidence.FailsSomeFlows() || s.evidence.ConntrackIsFull() {
		e.Reached = false
		e.Delivered = false
	}
	if stayed != c.decision.Stays && s.evidence.LANFault() != "" {
		s.view.Recheck() // trackRouterStall ran earlier in this evaluation, with the old decision, and must run again.
	}

	// 5. Conclude what the peers are told, and what to watch next.
	s.trackUndisputedLoss(situation.Losses)
	s.adjustWatch(own, &situation, listenersMatter, in.Retains)

	// 6. Count the ports that work, by which the search compares the attempts of the nodes.
	if disturbed {
		s.evidence.CountServed(&e, c.published.Evidence)
	}
	return e
}

// weighFault decides whether this node has a fault for which it must step down.
//
// The first case that applies wins. The node has a fault if (1) it lacks a listener that the previous active node has, (2) it locks out the
// clients of a port that no probe reaches, (3) it causes the loss of some flows, (4) its clients fail, or (5) a backup has all the clients.
// Cases 4 and 5 do not count while a fault of the LAN's routers explains them. If none of the five applies, the probe results decide, with
// two exceptions. Lost probes are no fault if the clients' traffic shows that the service must stay. Lost probes are also no fault until
// the first sample of that traffic has arrived, which the node awaits for at most ClientSample (3 s).
//
// Without this rule, a firewall that drops only probes would move a service whose clients are served.
//
// Scripts: clients-outrank-probes, crash-onto-host-firewall, syn-proxy-on-hosts.
func (s *Judge) weighFault(e *search.Evidence, own *evidence.Own, missingPorts []uint16, backup string) {
	c := &s.clients
	now := s.view.Now
	lockout, isLockedOut := s.unprobedFault()
	partialFault, failsSomeFlows := s.evidence.PartialFault(own, s.listeners.allListen)
	if failsSomeFlows && !own.SteppedDown {
		s.evidence.RecordPartialFault()
	}
	switch {
	case s.lacksPredecessorsListener(own, missingPorts):
		c.decision = clients.Decision{}
		e.ConfirmFault(search.Fault{Reason: nothingListens(missingPorts[0]), Arrived: true}, now)
	case isLockedOut:
		e.ConfirmFault(search.Fault{Reason: lockout.String() + "; the port works at another node", Arrived: true}, now)
	case failsSomeFlows:
		c.decision = clients.Decision{} // The clients that are served do not disprove a partial loss.
		e.ConfirmFault(partialFault, now)
	case s.evidence.LANFault() != "" && !c.decision.Proven:
		s.blameRouters(e)
	case len(c.decision.Failed) > 0:
		e.ConfirmFault(search.Fault{Reason: c.decision.Reason(), VIP: c.decision.Failed[0], Arrived: c.decision.Arrived}, now)
	case backup != "":
		e.ConfirmFault(search.Fault{Reason: "the routers sent every probe to the backup route of " + backup}, now)
	case c.decision.Stays || s.view.Within(c.unsampledSince, timing.ClientSample):
		// On a busy host, the first report on the clients' traffic may be late. That delay must not look like an absence of clients.
		e.Fault = search.Fault{}
		e.Reached = e.Reached || c.decision.Proven
		e.Delivered = e.Delivered || c.decision.Serves
	case e.Fault.Reason != "" && c.decision.Seen != "":
		e.Fault.Reason += " (" + c.decision.Seen + ")"
	}
}

// adjustWatch publishes whether the clients of each port are served, and chooses how closely to watch the clients next.
func (s *Judge) adjustWatch(own *evidence.Own, situation *clients.Situation, listenersMatter, retains bool) {
	c := &s.clients
	if own.Act.Announcing() {
		situation.Losses = append(situation.Losses, c.published.Outages(s.evidence.LacksObserver)...)
	}
	for _, e := range c.published.Update(&s.view.Clock, &c.watch, situation.Losses) {
		if e.IsOutage() || c.decision.Stays { // Other evidence appears in the reason of the step-down.
			s.recordClients(e)
		}
	}
	switch {
	case len(situation.Losses) > 0:
		c.mode = clientwatch.Packets
	case own.Act.Announcing() && s.view.Within(c.checkDueBy, 0):
		c.mode = clientwatch.Packets
	case retains:
		c.mode = clientwatch.Retained
	case listenersMatter:
		c.mode = clientwatch.Sockets
	default:
		c.mode = clientwatch.Off
	}
}

// ServesClients reports whether this node's clients are served in spite of lost probes. The result is gossiped as Serving, so that the
// peers treat their loss as a filter against probes.
func (s *Judge) ServesClients() bool { return s.clients.decision.Serves }

// WatchIsOutdated reports whether a reload has changed the VIPs or the ports that the watch of the clients is for.
func (s *Judge) WatchIsOutdated() bool {
	sameAnswersDue := s.clients.mode == clientwatch.Off || slices.Equal(s.clients.answersDue, s.view.Model.AnsweringUDPPorts())
	return !s.clients.watch.Covers(s.view.Model.Conf) || !sameAnswersDue
}

// StopWatching ends the watch of the clients. UpdateWatch then has the requests for that.
func (s *Judge) StopWatching() { s.clients.mode = clientwatch.Off }

// AwaitCheck has the clients watched until the next result of a health check that has timed out.
func (s *Judge) AwaitCheck(dueBy time.Time) {
	s.clients.checkDueBy = times.Max(s.clients.checkDueBy, dueBy)
}

// ExaminesClients reports whether the watch of a VIP looks at its packets, so that its report also says whether this host can do that.
func (s *Judge) ExaminesClients(vip netip.Prefix) bool {
	return s.clients.mode == clientwatch.Packets || s.spotChecks.looks[vip] != nil
}

// ObserveClients takes a report on the clients of a VIP. It returns the part of it that the failover rules may use, and whether the service
// must be evaluated.
func (s *Judge) ObserveClients(vip netip.Prefix, report clientwatch.Report) (forRules clientwatch.Report, changed bool) {
	forRules, spotChecksChanged := s.observeForSpotChecks(vip, report)
	watchChanged := s.clients.watch.Observe(vip, forRules, s.view.Node.Now)
	return forRules, spotChecksChanged || watchChanged
}

// UpdateWatch returns the requests that start, change or stop the watch of the clients, or nil if nothing has changed.
func (s *Judge) UpdateWatch() map[netip.Prefix]clientwatch.Request {
	requests := s.clients.watch.Set(s.clients.mode, s.view.Model.Conf, s.view.Node.Now, s.view.Node.Config().Cluster.LossTime)
	if requests != nil && s.clients.mode != clientwatch.Off {
		s.clients.answersDue = s.view.Model.AnsweringUDPPorts()
		for _, vip := range s.view.VIPs() {
			request := requests[vip]
			request.AnswersDue = s.clients.answersDue
			requests[vip] = request
		}
	}
	return requests
}

// blameRouters keeps a fault of the LAN's routers from counting against this node. If any node has lost its probes of the service, or the
// routers count as lost, it also drops the conclusion that the clients are served and the service must stay.
func (s *Judge) blameRouters(e *search.Evidence) {
	e.Fault = search.Fault{}
	e.Unreached = ""
	if s.evidence.HasLoss() || s.evidence.HasUnheardLoss() || s.contact.RouterIsLost() {
		s.clients.decision.DoubtService()
	}
}
