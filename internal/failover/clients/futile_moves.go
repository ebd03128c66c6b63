package clients

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/clientwatch"
)

// This file covers clients that fail in a way that the next node would share.
//
// Capability: clients.

// Standbys is what is known about the ports at the nodes that could take over.
type Standbys struct {
	// NoneListens has the TCP ports that no fit standby has a listener for.
	NoneListens []uint16
	// NoneAccepts has the ports at which each of them drops its standby probe, or lacks a listener.
	NoneAccepts []cluster.ServicePort
	// OneAccepts has the ports at which the standby probe of some fit standby passes.
	OneAccepts []cluster.ServicePort
}

// isMoveFutile decides whether the service stays although the clients of a port fail.
//
// It stays, with a critical alarm, if it has clients to lose, and no standby listens on the port or every standby is known to drop
// new connections too. Without clients, one standby is tried. The service also stays if the dropped connections have followed it
// here and other clients are served, unless a standby is known to accept them. It moves as soon as that knowledge changes, or
// the established connections fail too.
//
// Without this rule, a rule set that reaches every host would reset the terminals for nothing, and a monitor would move the
// service again and again.
//
// Scripts: closed-everywhere, dropped-everywhere, allow-list-locks-out-monitor, monitor-polls-closed-port.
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
		return p.awaitsClients || (p.loss.cameWithService && othersAreServed)
	}
}

// dropsOnlyNewConnections reports that a failing port has a listener, that no new connection to it has completed during the loss,
// and that its established connections have not failed. An allow list that locks out the probes and a monitor looks the same.
func (w *Watch) dropsOnlyNewConnections(e cluster.ClientEvidence) bool {
	v := w.vips[e.VIP]
	p := v.ports[keyOf(e)]
	connectionsFail := p.seen.stalledConnections.proven || p.seen.streams.oldConnections.stopped
	return !p.lacksListener() && !connectionsFail && !w.hasNewConnection(v, keyOf(e))
}

// onlyNewConnectionsFail reports that dropsOnlyNewConnections holds for every port that does not work, and that the path probes pass.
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
