package clients

import (
	"maps"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/observe/clientwatch"
)

// This file covers clients that fail at this node, but would fail at the next node too, so that moving the service would not help them.
//
// Capability: clients.

// Standbys is what is known about the ports at the nodes that could take over.
type Standbys struct {
	// NoneListens has the TCP ports that no fit standby has a listener for.
	NoneListens []uint16
	// NoneAccepts has the ports at which every fit standby fails its standby probe, or lacks a listener.
	NoneAccepts []cluster.ServicePort
	// OneAccepts has the ports at which the standby probe of some fit standby passes.
	OneAccepts []cluster.ServicePort
}

// isMoveFutile decides whether the service stays although the clients of a port fail.
//
// The service stays, with a critical alarm, if a move would not help. That is so if this node has clients to lose and no standby listens on
// the port. It is also so in three cases in which only new connections fail, and no standby is known to accept the port. (1) Every standby
// is known to drop new connections too. If this node has no clients to lose, one standby is tried anyway. (2) This node serves other
// clients, the same port has failed at every node that was tried before, and no move has repaired another port. (3) This node serves other
// clients, a filter against probes was known before the service came here, and the failures are so rare that they may come from scanners.
// The service moves as soon as none of these cases applies, for example because the established connections fail too.
//
// Without this rule, a firewall change on every host would cause a move that resets the terminals for nothing. An external monitor that the
// firewall blocks would fail at each node, and move the service again and again. If case (2) did not compare the ports, a fault of port 80
// at a1 and a fault of port 443 at a2 would count as one failure, and a healthy b1 would never be tried.
//
// Scripts: closed-everywhere, dropped-everywhere, allow-list-locks-out-monitor, monitor-polls-closed-port, different-ports-fail,
// move-cures-one-port, different-ports-behind-filter, one-port-fails-everywhere.
func (w *Watch) isMoveFutile(e cluster.ClientEvidence, in *Situation) bool {
	port := cluster.ServicePort{VIP: e.VIP, Port: e.Port, UDP: e.UDP}
	v := w.vips[e.VIP]
	p := v.ports[keyOf(e)]
	switch {
	case !e.UDP && slices.Contains(in.Standbys.NoneListens, e.Port) && w.hasClients():
		return true
	case !w.dropsOnlyNewConnections(e) || slices.Contains(in.Standbys.OneAccepts, port):
		return false
	case slices.Contains(in.Standbys.NoneAccepts, port) && (w.hasClients() || p.loss.followsFailure):
		return true
	default:
		othersAreServed := w.hasWorked && w.hasClients() && !v.hasLostPathProbes()
		filterExplains := p.loss.inheritedFilter && (!p.hasSteadyHandshakes() || w.isSameFailure(target{e.VIP, keyOf(e)}))
		return p.awaitsClients || ((p.loss.followsFailure || filterExplains) && othersAreServed)
	}
}

// isSameFailure reports whether the failure of a port has followed the service to this node. Two things must hold. First, the port has
// failed at every node that was tried before this node. Second, this node is no better than at least one of those nodes: none of the ports
// that failed there works here. A peer that does not name its failed ports counts as having failed at this port.
func (w *Watch) isSameFailure(at target) bool {
	p := w.vips[at.vip].ports[at.port]
	// With a new firewall allow list, terminals may reconnect to one port after the move, while an external monitor still fails at another
	// port. The move has then repaired nothing. So new connections show a repair only if the failing port has more handshakes than a monitor
	// would make.
	isCured := func(port cluster.ServicePort) bool { return w.worksHere(port, p.hasSteadyHandshakes()) }
	isNoBetter := false
	for _, failed := range p.loss.earlierFailures {
		if !failed.MayInclude(at.servicePort()) {
			return false
		}
		isNoBetter = isNoBetter || !slices.ContainsFunc(failed, isCured)
	}
	return isNoBetter
}

// worksHere reports whether a port works at this node, which it does if its service probes pass. If the argument clientsCount is true, a
// client's new connection is proof too. A UDP port has no probes, so it works unless its requests fail.
func (w *Watch) worksHere(port cluster.ServicePort, clientsCount bool) bool {
	v := w.vips[port.VIP]
	if v == nil {
		return false
	}
	p := v.ports[clientwatch.Port{Number: port.Port, UDP: port.UDP}]
	switch {
	case p == nil: // The peer has another configuration.
		return false
	case p.loss.since.IsZero():
		return true
	case v.cutOff, p.verdict == cluster.ClientsCutOff:
		return false
	default:
		clientsSucceed := !p.seen.failedHandshakes.hasBegun() && p.verdict != cluster.ClientsFailing
		return clientsCount && clientsSucceed && (port.UDP || p.hasCompletedDuringLoss())
	}
}

// FailedPorts returns the service's configured ports that were not seen to work at the last call of [Watch.Decide]. A port whose probes are
// lost is among them even if no client has tried that port yet.
func (w *Watch) FailedPorts() (failed cluster.FailedPorts) {
	if w.request.Mode != clientwatch.Packets {
		return nil
	}
	for _, address := range slices.SortedFunc(maps.Keys(w.vips), netip.Prefix.Compare) {
		for _, key := range w.request.Ports {
			port := target{address, key}.servicePort()
			if len(failed) < cluster.MaxFailedPorts && !w.worksHere(port, true) {
				failed = append(failed, port)
			}
		}
	}
	return failed
}

func (t target) servicePort() cluster.ServicePort {
	return cluster.ServicePort{VIP: t.vip, Port: t.port.Number, UDP: t.port.UDP}
}

// dropsOnlyNewConnections reports whether a failing port has a listener, has completed no new connection during the loss, and has no failed
// established connections. That may be harmless: a firewall allow list that blocks only the probes and an external monitor would look the
// same.
func (w *Watch) dropsOnlyNewConnections(e cluster.ClientEvidence) bool {
	return w.failsOnlyForNewConnections(w.vips[e.VIP], keyOf(e))
}

func (w *Watch) failsOnlyForNewConnections(v *vip, key clientwatch.Port) bool {
	p := v.ports[key]
	connectionsFail := p.seen.stalledConnections.proven || p.seen.streams.oldConnections.stopped
	return !p.lacksListener() && !connectionsFail && !w.hasNewConnection(v, key)
}

// onlyNewConnectionsFail reports whether dropsOnlyNewConnections holds for every port that does not work, and the path probes pass.
func (w *Watch) onlyNewConnectionsFail(evidence []cluster.ClientEvidence) bool {
	return !slices.ContainsFunc(evidence, func(e cluster.ClientEvidence) bool {
		if e.Verdict != cluster.ClientsFailing {
			return e.Verdict == cluster.ClientsCutOff
		}
		return !w.dropsOnlyNewConnections(e) || w.vips[e.VIP].hasLostPathProbes()
	})
}

func keyOf(e cluster.ClientEvidence) clientwatch.Port {
	return clientwatch.Port{Number: e.Port, UDP: e.UDP}
}
