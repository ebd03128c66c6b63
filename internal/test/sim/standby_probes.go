package sim

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/timing"
)

// This file models package standbyprobe. The hosts of a site share a link, and their standby probes pass no router.

// scheduleStandbyRound starts the node's next round after a delay, and each later one at the usual interval.
func (n *node) scheduleStandbyRound(delay time.Duration) {
	if !n.parsed.Cluster.StandbyProbes || n.prober == nil || n.cluster.nodes[n.Host] != n {
		return
	}
	n.w.rearm(&n.standbyRoundDue, n.w.now.Add(delay), func() {
		n.scheduleStandbyRound(timing.StandbyInterval)
		round := failover.StandbyTested{Began: n.w.now}
		n.w.after(timing.StandbyRetest, func() {
			if n.running() {
				round.Findings = n.standbyFindings()
				n.deliver(round)
			}
		})
	})
}

// testStandbyNow has the result of a single test after the time that the real prober waits for its packets.
func (n *node) testStandbyNow() {
	const batchTime = 100 * time.Millisecond
	round := failover.StandbyTested{Began: n.w.now, Findings: n.standbyFindings()}
	n.w.after(batchTime, func() {
		if n.running() {
			n.deliver(round)
			n.scheduleStandbyRound(timing.StandbyRetest / 2)
		}
	})
}

func (n *node) standbyFindings() readiness.Findings {
	hasSitePeer := n.w.hasProbingSitePeer(n.Host)
	findings := readiness.Findings{}
	for _, s := range n.model.Services {
		for _, port := range readiness.PortsOf(s.Conf) {
			holes := n.w.VIP(port.VIP.Addr()).blackHolesAt(n.Host)
			switch {
			case !n.seesListener(port.Port):
				findings[port] = cluster.StandbyNoListener
			case !hasSitePeer:
				findings[port] = readiness.NoPeer
			case holes.dropsStandbyProbe(port.Port), n.wrongSignals.has(LostStandbyProbes):
				findings[port] = cluster.StandbyDrops
			default:
				findings[port] = cluster.StandbyAccepts
			}
		}
	}
	return findings
}

// hasProbingSitePeer reports that another node of a host's site can send it standby probes.
func (w *World) hasProbingSitePeer(h *Host) bool {
	return !h.unplugged && slices.ContainsFunc(w.Hosts, func(peer *Host) bool {
		canSend := peer.On && !peer.paused && !peer.unplugged && w.SendsProbes(peer)
		return peer != h && peer.Site == h.Site && canSend && w.Connected(h, peer)
	})
}

func (b BlackHole) dropsStandbyProbe(port uint16) bool {
	return b.has(HostDropsVIPs|HostDropsServiceProbes|ConntrackFull) || b.strikes(port, HostDropsPort|HostDropsNewConnections)
}
