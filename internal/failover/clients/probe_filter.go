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

// filterExplainsLoss decides whether a node without connections may put lost probes down to a filter until a client fails.
//
// It may if the probes were known to be filtered when the loss began, usually at the node that was active before. It also may if
// the service probes still arrive at a port with a listener: this host's firewall drops them, and any client that it drops
// too will be seen. A planned move does not wait for such a client, because it can still be undone.
//
// Without this rule, a new allow list would move a service whose clients are rare, or that has only just moved.
//
// Scripts: filter-outlasts-failover, allow-list-before-rare-clients.
func (w *Watch) filterExplainsLoss(in *Situation) bool {
	mayWait := !in.HasFailed && !in.CanBeUndone
	isExplained := func(v *vip) bool {
		for _, p := range v.ports {
			probesArrive := !p.loss.since.IsZero() && !p.seen.arrivals.probedAt.Before(p.loss.since)
			hostDropsProbes := probesArrive && !p.lacksListener() && !v.hasLostPathProbes()
			if p.awaitsClients || (hostDropsProbes && mayWait) {
				return true
			}
		}
		return false
	}
	return in.WasFiltered || w.anyVIP(isExplained)
}
