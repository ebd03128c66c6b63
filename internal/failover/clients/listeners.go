package clients

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/clientwatch"
)

// This file covers ports on which nothing listens.
//
// Capability: listeners.

// isMoveFutile decides whether a failing port is no reason to move, because it is closed on every node.
//
// If no peer that could take over listens on the TCP port either, and this node has clients to lose, the service stays and
// there is only an alarm. A peer that has stepped down does not count. The service moves as soon as a fit standby listens.
//
// Without this rule, a move would reset the other ports' connections, and find the port closed again.
//
// Script: closed-everywhere.
func (w *Watch) isMoveFutile(e cluster.ClientEvidence, in *Situation) bool {
	return !e.UDP && slices.Contains(in.ClosedEverywhere, e.Port) && w.hasClients()
}

// Listeners returns the listed TCP ports that nothing listens on, and reports whether every such port has a socket.
// A port can be in neither group, if DNAT, a transparent proxy or IPVS may take its packets.
func (w *Watch) Listeners() (missing []uint16, allListen bool) {
	allListen = len(w.vips) > 0
	for _, key := range w.request.Ports {
		if key.UDP {
			continue
		}
		if w.anyVIP(func(v *vip) bool { return v.ports[key].seen.latest.Listener == clientwatch.NoListener }) {
			missing = append(missing, key.Number)
		}
		if w.anyVIP(func(v *vip) bool { return v.ports[key].seen.latest.Listener != clientwatch.Listens }) {
			allListen = false
		}
	}
	return missing, allListen
}
