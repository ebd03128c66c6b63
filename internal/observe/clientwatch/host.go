package clientwatch

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/conntrack"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/ipvs"
	"rhid/internal/sys/kerneltable"
	"rhid/internal/sys/sockets"
)

const (
	directInterval = 5 * time.Second
	maxSearched    = 20_000 // a search ends after so many connections, and then assumes that every VIP has some
)

// host finds the listeners and the connections of the watched VIPs.
type host struct {
	log  *slog.Logger
	view *hostnet.View

	nextConnections, nextConnected, nextDirect time.Time
	connectionsPace, connectedPace             kerneltable.Pace
}

func isFresh(v *vip) bool { return v.fresh }

// findConnections updates whether the VIPs have connections, and whether IPVS routes them directly.
func (h *host) findConnections(vips []*vip, now time.Time) {
	if now.Before(h.nextConnections) || h.connectionsPace.IsResting() {
		vips = slices.DeleteFunc(slices.Clone(vips), func(v *vip) bool { return !v.fresh })
		if len(vips) > 0 {
			h.searchConnections(vips)
		}
		return
	}
	start := time.Now()
	h.searchConnections(vips)
	h.connectionsPace.Record(start)
	h.nextConnections = now.Add(socketsInterval)
}

func (h *host) searchConnections(vips []*vip) {
	services, servicesErr := h.view.VirtualServices(hostnet.Since(time.Now()))
	markDirect(vips, services)
	own, err := ownAddresses()
	err = errors.Join(err, servicesErr)
	search := newConnectionSearch(vips, own)
	tables := []func(sockets.Visit) error{sockets.SearchEstablished, conntrack.SearchDNAT}
	if len(services) > 0 {
		tables = append(tables, ipvs.SearchConnections)
	}
	for _, table := range tables {
		if err == nil && search.continues() {
			err = table(search.visit)
		}
	}
	if err != nil {
		h.log.Debug("cannot tell whether VIPs have connections", "error", err)
	}
	if err != nil || search.visited >= maxSearched {
		for _, v := range vips {
			v.connections = true
		}
	}
}

// countEstablished counts the connections of the VIPs whose watch has just begun, and how many of them were busy.
// That tells an unusual silence from a port's usual quiet.
func (h *host) countEstablished(vips []*vip) {
	vips = slices.DeleteFunc(slices.Clone(vips), func(v *vip) bool { return !v.fresh || !v.connections })
	if len(vips) == 0 {
		return
	}
	for _, v := range vips {
		v.before = map[Port]Established{}
	}
	own, err := ownAddresses()
	search := connectionSearch{vips: newVIPTable(vips), own: own}
	err = errors.Join(err, sockets.SearchTCP(sockets.Established, 0, func(s sockets.Socket) bool {
		v := search.vips.find(s.Local.Addr())
		port := Port{Number: s.Local.Port()}
		if v != nil && !search.isLocal(v, s.Remote.Addr()) {
			port = v.listed(port)
			count := v.before[port]
			count.All++
			if v.wasBusy(s.SinceReceived) {
				count.Active++
			}
			v.before[port] = count
		}
		search.visited++
		return search.visited < maxSearched
	}))
	if err != nil {
		h.log.Debug("cannot tell how busy the VIPs' connections were", "error", err)
	}
}

// wasBusy reports whether a connection that has been silent for this long was in use shortly before the watch began, which is
// about half a second after a loss. The time since then does not count, because a busy host is slow to open the capture.
func (v *vip) wasBusy(silence time.Duration) bool {
	const shortlyBefore = 1400 * time.Millisecond
	return silence-time.Since(v.began) < shortlyBefore
}

// renewDirect repeats markDirect now and then, because a look outlasts changes of IPVS and of the routes back to the clients.
func (h *host) renewDirect(vips []*vip, now time.Time) {
	if now.Before(h.nextDirect) {
		return
	}
	h.nextDirect = now.Add(directInterval)
	services, _ := h.view.VirtualServices(hostnet.Since(now)) //nolint:errcheck // without the list, no VIP is known to be direct
	for _, v := range vips {
		v.direct = false
	}
	markDirect(vips, services)
}

// markDirect marks the VIPs whose replies bypass this host, because IPVS routes them directly.
// A virtual service that selects by firewall mark names no address, so it may concern every VIP.
func markDirect(vips []*vip, services []ipvs.Service) {
	table := newVIPTable(vips)
	byMark := false
	for _, service := range services {
		if !service.Direct {
			continue
		}
		if !service.Address.IsValid() {
			byMark = true
		}
		if v := table.find(service.Address); v != nil {
			v.direct = true
		}
	}
	for _, v := range vips {
		v.direct = v.direct || byMark
	}
}

// connectionSearch looks for one client's connection at each VIP.
type connectionSearch struct {
	vips             vipTable
	own              map[netip.Addr]bool
	missing, visited int
}

func newConnectionSearch(vips []*vip, own map[netip.Addr]bool) *connectionSearch {
	s := &connectionSearch{vips: newVIPTable(vips), own: own}
	for _, v := range vips {
		v.connections = false
		for port := range v.ports {
			v.connections = v.connections || port.UDP // no table shows the sessions of UDP
		}
		if !v.connections {
			s.missing++
		}
	}
	return s
}

func (s *connectionSearch) continues() bool { return s.missing > 0 && s.visited < maxSearched }

func (s *connectionSearch) visit(server, client netip.Addr) bool {
	s.visited++
	v := s.vips.find(server)
	if v != nil && !v.connections && !s.isLocal(v, client) {
		v.connections = true
		s.missing--
	}
	return s.continues()
}

func (s *connectionSearch) isLocal(v *vip, client netip.Addr) bool {
	return s.own[client] || client.IsLoopback() || v.prefix.Contains(client)
}

func ownAddresses() (map[netip.Addr]bool, error) {
	addresses, err := hostnet.ReadAddresses()
	own := map[netip.Addr]bool{}
	for _, address := range addresses {
		own[address.Prefix.Addr()] = true
	}
	return own, err
}
