package clientwatch

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/conntrack"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/ipvs"
	"rhid/internal/sys/sockets"
)

// connectedInterval is the least time between two searches for PortReport.Connected.
const connectedInterval = 3 * time.Second

func (r PortReport) hasLosses() bool { return r.Failed+r.Refused > 0 }

func hasLostTCPAttempts(v *vip) bool {
	for port, counts := range v.ports {
		if !port.UDP && counts.hasLosses() {
			return true
		}
	}
	return false
}

// findConnected sets Connected for the TCP ports at which attempts have failed. Without such a port it reads no table.
func (h *host) findConnected(vips []*vip, now time.Time) {
	vips = slices.DeleteFunc(slices.Clone(vips), func(v *vip) bool { return v.mode == Retained })
	if !slices.ContainsFunc(vips, hasLostTCPAttempts) {
		return
	}
	if !now.Before(h.nextConnected) && !h.connectedPace.IsResting() {
		start := time.Now()
		h.searchConnected(vips)
		h.connectedPace.Record(start)
		h.nextConnected = now.Add(connectedInterval)
	}
	for _, v := range vips {
		for port, counts := range v.ports {
			counts.Connected = !port.UDP && counts.hasLosses() && (v.connectedPorts[port] || v.passesOnConnections)
		}
	}
}

// searchConnected finds the VIPs' ports that have a client's connection. For DNAT and IPVS it finds only the VIP.
func (h *host) searchConnected(vips []*vip) {
	for _, v := range vips {
		v.connectedPorts = map[Port]bool{}
		v.passesOnConnections = false
	}
	own, err := ownAddresses()
	search := connectionSearch{vips: newVIPTable(vips), own: own}
	vipOf := func(server, client netip.Addr) *vip {
		search.visited++
		if v := search.vips.find(server); v != nil && !search.isLocal(v, client) {
			return v
		}
		return nil
	}
	err = errors.Join(err, sockets.SearchTCP(sockets.Established, 0, func(s sockets.Socket) bool {
		if v := vipOf(s.Local.Addr(), s.Remote.Addr()); v != nil {
			v.connectedPorts[v.listed(Port{Number: s.Local.Port()})] = true
		}
		return search.visited < maxSearched
	}))
	passedOn := func(server, client netip.Addr) bool {
		if v := vipOf(server, client); v != nil {
			v.passesOnConnections = true
		}
		return search.visited < maxSearched
	}
	err = errors.Join(err, conntrack.SearchDNAT(passedOn))
	services, _ := h.view.VirtualServices(hostnet.Within(socketsInterval)) //nolint:errcheck // searchConnections logs it
	if len(services) > 0 {
		err = errors.Join(err, ipvs.SearchConnections(passedOn))
	}
	if err != nil {
		h.log.Debug("cannot tell which ports have connections", "error", err)
	}
}
