package clients

import (
	"fmt"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file combines the results for the ports with what the probes of all nodes show.
//
// Capability: clients.

// Situation is what the probes of all nodes show, for a node that announces. It is this package's only source of the peers' conclusions.
type Situation struct {
	// Announcing is false for a node without a route. All other fields are then zero.
	Announcing bool
	// Losses has the VIPs whose probes some node has lost.
	Losses []Loss
	// Suspected has the VIPs whose loss this node's route may cause.
	Suspected []netip.Prefix
	// Settled means that this node's route has had time to spread, so that it can be the cause of the losses.
	Settled bool
	// WasFiltered means that the probes were known to be filtered moments ago, for example before a failover.
	WasFiltered bool
	// EarlierFailures has, for each peer that has failed in this outage, the ports at which that peer failed.
	EarlierFailures []cluster.FailedPorts
	// NewConnectionsFailed means that peers have failed in this outage, and only because they dropped new connections.
	NewConnectionsFailed bool
	// HasFailed means that this node has already failed in this outage: it announces as the last resort, or is being tried again.
	HasFailed bool
	// CanBeUndone means that the previous active node would take the service back if this node stepped down.
	CanBeUndone bool
	// SharesFlows means that the routers spread the traffic over this node and others (ECMP), so the lost probes may have gone to another
	// node.
	SharesFlows bool
	// Standbys says whether another node would serve a port that fails here.
	Standbys Standbys
}

// Loss is a VIP whose probes some node has lost.
type Loss struct {
	// VIP is the address that the probes were sent to.
	VIP netip.Prefix
	// Ports has the TCP ports whose service probes are lost. It is nil if the loss concerns all ports.
	Ports []uint16
	// Confirmed means that the loss has lasted for loss_time.
	Confirmed bool
	// IsEarly means that the loss counts as confirmed before loss_time, because a filter has dropped other probes for longer.
	IsEarly bool
	// RouteKeepsFailing means that this node's own probes are lost too, and that they have had several short losses recently.
	RouteKeepsFailing bool
	// Filter says which probes of this VIP a filter against probes was already known to drop before this loss.
	Filter Filter
	// FilterCameWithService means that the filter was known before this node began to announce.
	FilterCameWithService bool
	// LockedOut has the ports whose new connections were last seen to fail during this loss, at any node.
	LockedOut []cluster.ServicePort
	// PassedHere means that some of the probes that are now lost used to pass while this node had the service. The loss is then a new event:
	// it is not the known filter, and it has not followed the service from another node.
	PassedHere bool
}

// Filter is what a filter against probes drops. The zero value drops nothing.
type Filter struct {
	// WholeVIP means that the filter drops the path probes too.
	WholeVIP bool
	// Ports has the TCP ports whose service probes the filter drops.
	Ports []uint16
}

// IsZero reports whether the filter drops nothing.
func (f Filter) IsZero() bool { return !f.WholeVIP && len(f.Ports) == 0 }

// Decision is the conclusion that this node draws from its clients' traffic. If Failed is empty and Stays is false, the clients' traffic
// decides nothing, and the probes alone decide whether the service moves.
type Decision struct {
	// Failed has the VIPs for which this node must step down, whatever the probes suggest.
	Failed []netip.Prefix
	// Stays means that the lost probes must not move the service.
	Stays bool
	// Serves means, in addition to Stays, that the other nodes can assume that a filter drops their probes.
	Serves bool
	// Proven means, in addition to Serves, that clients have connected although probes are lost.
	Proven bool

	// Seen tells an operator what happens to the clients of the port with the worst result. It is empty if no port has a result.
	Seen string
	// Arrived means that packets get to the port that Seen describes.
	Arrived bool
	// Connections means that established connections work at the port that Seen describes.
	Connections bool
	// OnlyNewConnections means that this node must step down only because it drops new connections. That may be harmless: a new firewall allow
	// list that drops only probes and scanners would look the same.
	OnlyNewConnections bool
	// Dropped means that this node must step down because its clients get no answer at all. A missing listener is then not the cause, because
	// a closed port would answer with a reset.
	Dropped bool
}

// Reason says why this node steps down. Failed must not be empty.
func (d *Decision) Reason() string { return fmt.Sprintf("%s failed here (%s)", d.Failed[0], d.Seen) }

// Decide concludes from the clients' traffic whether this node must step down or keep the service, as in the table of the manual's page on
// failures. It first looks for clients that fail. If there are none, it checks whether the clients are served although probes are lost.
func (w *Watch) Decide(clock *timing.Clock, in *Situation) (d Decision) {
	w.trackLosses(in, clock.Now)
	var all []cluster.ClientEvidence
	for _, loss := range in.Losses {
		evidence := w.evidence(loss, clock.Now)
		all = append(all, evidence...)
		if w.hasFailedHere(loss, evidence, in) {
			d.Failed = append(d.Failed, loss.VIP)
		}
	}
	if len(d.Failed) == 0 {
		all = relevantEvidence(all, in)
	}
	if len(all) == 0 {
		return d
	}
	sortWorstFirst(all)
	worst := all[0]
	d.Seen = worst.String()
	if worst.Verdict == cluster.ClientsFailing && w.vips[worst.VIP].ports[keyOf(worst)].lacksListener() {
		d.Seen += "; nothing listens"
	}
	d.Arrived = worst.Verdict != cluster.ClientsCutOff
	d.Connections = worst.Working > 0
	if len(d.Failed) == 0 {
		w.weighSuspicion(&d, clock, all, in)
	} else {
		d.OnlyNewConnections = w.onlyNewConnectionsFail(all)
		d.Dropped = slices.ContainsFunc(all, w.dropsClients)
	}
	return d
}

// hasFailedHere decides whether this node must step down because its own clients fail.
//
// The node steps down if three conditions hold: some node has lost the VIP's probes for loss_time, this node's route is old enough to be
// the cause, and clients are failing here at one of the affected ports. Failing clients never move a service unless probes are lost too,
// so a SYN flood cannot cause a failover.
//
// Without this rule, a node whose old connections work would keep the service although no client can connect.
//
// Script: new-connections-fail.
func (w *Watch) hasFailedHere(loss Loss, evidence []cluster.ClientEvidence, in *Situation) bool {
	fails := func(e cluster.ClientEvidence) bool { return w.needsMove(e, in) || isCutOffMember(e, in) }
	return loss.Confirmed && in.Settled && slices.ContainsFunc(evidence, fails)
}

// needsMove reports whether the clients of a port fail, and another node might serve them.
func (w *Watch) needsMove(e cluster.ClientEvidence, in *Situation) bool {
	return e.Verdict == cluster.ClientsFailing && !w.isMoveFutile(e, in)
}

// dropsClients reports whether a TCP port silently drops its clients: no new connection has completed since the probes were lost, and this
// host has refused none with a reset. The result is false if the loss of probes is due to a known filter.
func (w *Watch) dropsClients(e cluster.ClientEvidence) bool {
	if e.Verdict != cluster.ClientsFailing || e.UDP {
		return false
	}
	v := w.vips[e.VIP]
	p := v.ports[keyOf(e)]
	return p.seen.refusedAt.IsZero() && !p.loss.knownFilter && !p.hasCompletedDuringLoss()
}

// relevantEvidence decides which VIPs' clients are checked when probes are lost.
//
// If this node's route may cause the loss at some VIPs, this node checks only the clients of those VIPs. It checks the clients of every VIP
// with lost probes in two cases: the routers spread the traffic over several nodes, or this node's route is not suspected at any VIP. For
// example, a1 is active, and only a2 loses probes. a2 has no BGP session, so its loss is no evidence against the route of a1. a1 still
// checks its clients, because served clients show that the loss is harmless.
//
// Without this rule, the clients of one VIP could hide a fault at another VIP or suggest a false one. And in the example, nothing would
// show that the loss is harmless, so it would raise a critical alarm.
//
// Script: clients-answer-every-loss.
func relevantEvidence(all []cluster.ClientEvidence, in *Situation) []cluster.ClientEvidence {
	if in.SharesFlows || len(in.Suspected) == 0 {
		return all
	}
	return slices.DeleteFunc(all, func(e cluster.ClientEvidence) bool { return !slices.Contains(in.Suspected, e.VIP) })
}

// weighSuspicion decides whether the service stays although its probes are lost.
//
// The port with the worst result decides. If that port is served, the service stays. If the port is overloaded, the service stays too,
// because the load would follow it to the next node. If the port is cut off, or is failing and a move could help, the service may move.
// If the port's clients are quiet, staysWhileQuiet decides.
//
// The evidence must be sorted, with the worst first.
//
// Without this rule, a firewall rule against probes or a peak of load would move a working service, and reset its connections.
//
// Scripts: clients-outrank-probes, full-proxy.
func (w *Watch) weighSuspicion(d *Decision, clock *timing.Clock, evidence []cluster.ClientEvidence, in *Situation) {
	switch evidence[0].Verdict {
	case cluster.ClientsFailing:
		d.Stays = !slices.ContainsFunc(evidence, func(e cluster.ClientEvidence) bool { return w.needsMove(e, in) })
	case cluster.ClientsCutOff:
		d.Stays = false
	case cluster.ClientsServed:
		d.Stays = true
		d.Serves = true
		d.Proven = true
	case cluster.ClientsOverloaded:
		d.Stays = true
		d.Serves = true
	case cluster.ClientsUnknown:
		d.Stays = w.staysWhileQuiet(in)
		d.Serves = d.Stays && w.hasWatchedLongEnough(clock)
	}
}

// staysWhileQuiet decides whether the service stays while no client shows either success or failure.
//
// Probes are lost, but the clients are quiet. The service stays if a move would reset a connection or take a working port away. It also
// stays if the loss has another likely cause: a filter against probes, or another node that shares the traffic. The first client that fails
// then moves the service. In all other cases a move costs nothing, so the lost probes are enough to move the service. They are also enough
// if the route fails briefly again and again. The clients cannot confirm such a fault, because each failure ends before their silence has
// lasted long enough to count.
//
// Without this rule, a filter against probes would move the service, and reset terminals that were merely quiet.
//
// Script: quiet-terminals.
func (w *Watch) staysWhileQuiet(in *Situation) bool {
	if slices.ContainsFunc(in.Losses, func(loss Loss) bool { return loss.RouteKeepsFailing }) {
		return false
	}
	return w.hasClients() || in.SharesFlows || w.filterExplainsLoss(in)
}

// hasWatchedLongEnough reports whether this node has counted its clients' packets for half of loss_time. If there were a fault, a busy
// client would have failed by then.
func (w *Watch) hasWatchedLongEnough(clock *timing.Clock) bool {
	return clock.Elapsed(w.began, w.lossTime/2)
}

// hasClients reports whether a move would reset a connection, or take a working port of any VIP away.
func (w *Watch) hasClients() bool {
	return w.anyVIP(func(v *vip) bool {
		packetsArrive := !v.seen.blind && !v.cutOff
		return packetsArrive && (v.seen.connections || v.hasServedPort())
	})
}

func (v *vip) hasServedPort() bool {
	for _, p := range v.ports {
		if p.verdict == cluster.ClientsServed {
			return true
		}
	}
	return false
}

// DoubtService drops the conclusions that the clients are served, and that the service must stay.
func (d *Decision) DoubtService() {
	d.Stays = false
	d.Serves = false
}
