package sim

import (
	"net/netip"
	"time"

	"rhid/internal/pathprobe"
)

// This file has the faults of a whole LAN that leave the hosts' sessions up.

// lanFault is the latest such fault of a site.
type lanFault struct {
	gatewayLost bool // Only what a host hands to its BGP neighbours leaves the LAN.
	routesLost  bool // The routers have no routes of the hosts, nor the hosts any of theirs.
	began       time.Time
}

// LoseGateway makes the gateway of a site's hosts forward nothing, or ends that. The routers still bring clients in.
func (w *World) LoseGateway(site string, lost bool) {
	w.changeLAN(site, "lost gateway", lost, func(f *lanFault) { f.gatewayLost = lost })
}

// LoseLANRoutes takes OSPF's routes to and from a site's hosts away, or brings them back. The adjacencies stay.
func (w *World) LoseLANRoutes(site string, lost bool) {
	w.changeLAN(site, "lost routes", lost, func(f *lanFault) { f.routesLost = lost })
}

// HideRoutes takes the routes to the VIPs out of a host's own table, or brings them back. The routers keep theirs.
func (w *World) HideRoutes(h *Host, hidden bool) {
	w.changeTopology(func() { h.lacksVIPRoutes = hidden })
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
		change(&fault)
		if begins {
			fault.began = w.Now()
		}
		w.lanFaults[site] = fault
		w.noteFault(kind, site, begins)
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

// awaitsRouters reports that a host's LAN has had a fault for less than the manual's wait for a stalled router.
func (w *World) awaitsRouters(h *Host) bool {
	began := w.lanFaults[h.router].began
	return !began.IsZero() && w.Now().Sub(began) < 2*h.parsed.Cluster.LossTime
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
