package sim

import (
	"slices"
	"time"

	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/probemark"
)

// This file has the faults that lose half of the flows, and pass the others. They strike the clients of deadFlow,
// which exist only with Network.TwoFlows, and half of the probes' source ports.

const (
	deadFlow flow = 1

	// partialLossBound is how long the clients may wait after such a fault, and surveyBound how long rhid may take to notice it.
	partialLossBound = 10 * time.Second
	surveyBound      = 4 * time.Second

	// reusedProbePorts is how many source ports of the service probes are reused, and so keep their place in a full conntrack table.
	reusedProbePorts = 64
)

// HalveUplink makes the link between a site's router and the WAN lose half of its flows, or ends that.
func (w *World) HalveUplink(site string, on bool) {
	w.changeTopology(func() {
		toggle(w.halvedUplinks, site, on)
		w.noteFault("halved uplink", site, on)
	})
}

// HalveRouter makes a site's router lose half of the flows that it forwards, or ends that.
func (w *World) HalveRouter(site string, on bool) {
	w.changeTopology(func() {
		toggle(w.halvedRouters, site, on)
		w.noteFault("halved router", site, on)
	})
}

// halvesFlows reports whether the way from one router to another, which may be the same, loses half of the flows.
func (w *World) halvesFlows(from, to string) bool {
	if len(w.halvedRouters)+len(w.halvedUplinks) == 0 {
		return false
	}
	return w.halvedRouters[from] || w.halvedRouters[to] || (from != to && (w.halvedUplinks[from] || w.halvedUplinks[to]))
}

// lanLooksLikeRouter reports whether every running host of some site has a half-dead link. No node can tell that from a fault of the
// site's router, which would fail the site's branches too.
func (w *World) lanLooksLikeRouter() bool {
	if w.TwoFlows && w.Now().Sub(w.lastSilentRepair) < alarmBound { // Such a fault may just have ended.
		return true
	}
	return w.TwoFlows && slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		isSound := func(other *Host) bool { return other.Site == h.Site && other.On && !other.BlackHoles.has(HalfDeadLink) }
		return h.On && !slices.ContainsFunc(w.Hosts, isSound)
	})
}

// isLostBefore reports whether the network drops a client's flow on its way to a host.
func (c *client) isLostBefore(h *Host) bool {
	return (h.BlackHoles.has(HalfDeadLink) && c.hasDeadFlowAtHost()) || (c.flow == deadFlow && c.vip.w.halvesFlows(c.branch, h.router))
}

// hasDeadFlowAtHost reports whether a host that loses half of its flows loses this client's. With ECMP a host has the clients
// of one flow only, so those stand for its lost half.
func (c *client) hasDeadFlowAtHost() bool { return c.flow == deadFlow || c.vip.w.ECMP }

// losesProbe reports whether the network drops the flow of a probe between two hosts, which may be the same.
func (w *World) losesProbe(from, to *Host, port uint16) bool {
	isOnTheWay := (from.BlackHoles | to.BlackHoles).has(HalfDeadLink) || w.halvesFlows(from.router, to.router)
	return isOnTheWay && w.probeFlow(from, port+uint16(to.index)) == deadFlow //nolint:gosec // an index
}

// hostDropsProbe reports whether a host drops a service probe that has arrived, because of its source port.
func (w *World) hostDropsProbe(from, to *Host, packet pathprobe.ServicePacket) bool {
	isFresh := packet.ClientPort >= probemark.FirstPort+reusedProbePorts
	isDeadFlow := w.probeFlow(from, packet.ClientPort) == deadFlow
	return packet.Port != 0 && ((to.BlackHoles.has(ConntrackFull) && isFresh) || (to.BlackHoles.has(HostDropsHalf) && isDeadFlow))
}

// timeToNoticeFlows is how much longer than the loss of all flows rhid may take to notice the present faults.
func (w *World) timeToNoticeFlows() time.Duration {
	losesFlows := func(h *Host) bool { return h.BlackHoles.has(HalfDeadLink | HostDropsHalf | ConntrackFull) }
	if w.TwoFlows && (len(w.halvedUplinks)+len(w.halvedRouters) > 0 || slices.ContainsFunc(w.Hosts, losesFlows)) {
		return surveyBound
	}
	return 0
}

// State implements pathprobe.StateNetwork.
func (n *node) State() pathprobe.HostState {
	return pathprobe.HostState{ConntrackFull: n.BlackHoles.has(ConntrackFull)}
}
