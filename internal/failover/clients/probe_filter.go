package clients

import (
	"time"

	"rhid/internal/failover/timing"
)

// This file covers a filter that drops the probes before they reach this host, and lets the clients pass.
//
// Capability: probe filter.

// onlyProbesAreDropped decides whether the silence of a port is no sign of a fault.
//
// No probe arrives whether a router drops a whole port or only its probes. But if a client's packet has arrived
// when no probe had for RecoveryNoticed (0.75 s), only the probes are dropped. The port then does not count as cut off,
// however long it is silent, until a probe arrives again.
//
// Without this rule, the pause between two requests of a terminal would look like a black hole, and move the service.
//
// Script: router-drops-probes.
func (a *arrivals) onlyProbesAreDropped() bool {
	return a.withoutProbes
}

// isPauseOfQuietClients decides whether the silence of a whole VIP may be only a pause between its clients' packets.
//
// When no probes arrive, quiet clients leave long gaps. If the latest packets came within loss_time after such a gap,
// and no probe has arrived since, the VIP may be silent for ClientSilence (20 s) before it counts as cut off.
//
// Without this rule, each gap would be reported as an outage of a service that works.
//
// Script: last-node-unprobed.
func (f *vipFacts) isPauseOfQuietClients(silence, lossTime time.Duration) bool {
	sporadic := !f.gapEndedAt.IsZero() && f.packetAt.Sub(f.gapEndedAt) < lossTime
	return sporadic && silence < timing.ClientSilence
}

// filterExplainsLoss decides whether a node that has no clients yet may put lost probes down to a filter.
//
// The probes were known to be filtered when the loss began, usually at the node that was active before.
// Quiet terminals take seconds to reconnect after a failover, so the new active node stays until clients fail.
//
// Without this rule, the new active node would step down before its clients had arrived, and the service would move again.
//
// Script: filter-outlasts-failover.
func (w *Watch) filterExplainsLoss(in *Situation) bool {
	return in.WasFiltered || w.anyPort(func(p *port) bool { return p.loss.expectsTerminals() })
}
