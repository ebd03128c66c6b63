package sim

import (
	"net/netip"
	"time"

	"rhid/internal/observe/pathprobe"
)

// This file has the faults of a whole LAN that leave the hosts' sessions up.

// lanFault is the latest such fault of a site.
type lanFault struct {
	gatewayLost bool // Only what a host hands to its BGP neighbours leaves the LAN.
	routesLost  bool // The routers have no routes of the hosts, nor the hosts any of theirs.
	began       time.Time
	ended       time.Time
	earlier     time.Duration // the sum of the gaps before it, since the LAN last worked for gapMemory
}

func (f *lanFault) lasts() bool { return f.gatewayLost || f.routesLost }

// The manual's rule for a LAN that fails again and again. It is repeated here so that a change of the engine does not change the oracle.
const (
	// gapMemory is how long a LAN must work before its gaps no longer add up.
	gapMemory = 30 * time.Second
	// A node waits for its routers until their gaps add up to some multiple of loss_time. Probes time a gap only roughly,
	// so the oracle demands the first multiple, and excuses the second.
	leastGapPatience = 3
	mostGapPatience  = 6
)

// LoseGateway makes the gateway of a site's hosts forward nothing, or ends that. The routers still bring clients in.
func (w *World) LoseGateway(site string, lost bool) {
	w.changeLAN(site, "lost gateway", lost, func(f *lanFault) { f.gatewayLost = lost })
}

// LoseLANRoutes takes OSPF's routes to and from a site's hosts away, or brings them back. The adjacencies stay.
func (w *World) LoseLANRoutes(site string, lost bool) {
	w.changeLAN(site, "lost routes", lost, func(f *lanFault) { f.routesLost = lost })
}

// FilterAtGateways makes every gateway drop the path probes and forward everything else, or ends that.
func (w *World) FilterAtGateways(drop bool) {
	w.Locked(func() {
		w.gatewaysDropProbes = drop
		w.noteFault("gateway filter", "", drop)
	})
}

func (w *World) changeLAN(site, kind string, begins bool, change func(*lanFault)) {
	w.changeTopology(func() {
		fault := w.lanFaults[site]
		lasted := fault.lasts()
		change(&fault)
		switch {
		case fault.lasts() && !lasted:
			fault.earlier += fault.ended.Sub(fault.began)
			if w.Now().Sub(fault.ended) >= gapMemory {
				fault.earlier = 0
			}
			fault.began = w.Now()
		case lasted && !fault.lasts():
			fault.ended = w.Now()
		}
		w.lanFaults[site] = fault
		w.noteFault(kind, site, begins)
		w.checkServers()
	})
}

// lacksGateway reports that what a host sends by its own routing table does not leave its LAN.
func (w *World) lacksGateway(h *Host) bool {
	return len(w.lanFaults) > 0 && w.lanFaults[h.router].gatewayLost
}

func (w *World) lacksLANRoutes(h *Host) bool {
	return len(w.lanFaults) > 0 && w.lanFaults[h.router].routesLost
}

// answerReaches reports that a host's gateway is no obstacle to its packets for another host.
func (w *World) answerReaches(from, to *Host) bool {
	return from.router == to.router || !w.lacksGateway(from)
}

// awaitsRouters reports whether a host's LAN has had a fault for less than the manual's wait for a stalled router,
// and whether its recent gaps add up to less than a multiple of loss_time.
func (w *World) awaitsRouters(h *Host, patience int) bool {
	fault := w.lanFaults[h.router]
	lossTime := h.parsed.Cluster.LossTime
	age := w.Now().Sub(fault.began)
	return !fault.began.IsZero() && age < 2*lossTime && fault.earlier+age < time.Duration(patience)*lossTime
}

// hasOnlyLANFault reports that the only fault of the run has been one of a host's LAN, and that no operator has intervened.
func (w *World) hasOnlyLANFault(h *Host) bool {
	return !w.lanFaults[h.router].began.IsZero() && len(w.faults) == 1 && len(w.overrides) == 0
}

// FallbackGateways gives the prober the gateway of a host, if that is not one of its routers.
func (n *node) FallbackGateways(vip netip.Prefix, _ pathprobe.Settings) ([]pathprobe.Gateway, bool) {
	if !n.w.Gateway {
		return nil, true
	}
	gateway := n.w.gatewaysFor(n.Host, vip)[0]
	gateway.Address = gateway.Address.Next()
	return []pathprobe.Gateway{gateway}, true
}
