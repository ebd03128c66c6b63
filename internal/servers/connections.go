package servers

import (
	"net/netip"
	"slices"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/sys/sockets"
)

// This file counts connections in the kernel. HAProxy's statistics lack those of the workers from before a reload.

// maxRemoved limits the addresses that are listed without a server, in case a proxy connects to arbitrary ones.
const maxRemoved = 100

// outgoing is the connections that this host has opened, by the address and port that they lead to.
type outgoing struct {
	all     map[netip.AddrPort]int
	ofProxy map[netip.AddrPort]int // of the control groups that listen on the services' ports
}

func countConnections(m *model.Model) (outgoing, error) {
	isListening := map[uint16]bool{}
	isProxy := map[uint64]bool{}
	var ownGroup uint64
	err := sockets.SearchTCP(sockets.Listening, 0, func(s sockets.Socket) bool {
		port := s.Local.Port()
		isListening[port] = true
		if int(port) == m.Config.Cluster.Port {
			ownGroup = s.Cgroup
		}
		if slices.ContainsFunc(m.Services, func(service *model.Service) bool { return slices.Contains(service.Ports(), port) }) {
			isProxy[s.Cgroup] = true
		}
		return true
	})
	if err != nil {
		return outgoing{}, err
	}
	delete(isProxy, 0) // The kernel names no groups.
	delete(isProxy, ownGroup)
	counts := outgoing{all: map[netip.AddrPort]int{}, ofProxy: map[netip.AddrPort]int{}}
	err = sockets.SearchTCP(sockets.Connected, 0, func(s sockets.Socket) bool {
		if s.Owned && !isListening[s.Local.Port()] {
			counts.all[s.Remote]++
			if isProxy[s.Cgroup] {
				counts.ofProxy[s.Remote]++
			}
		}
		return true
	})
	return counts, err
}

// to counts the connections to a server. One without a port takes that of each client.
func (o outgoing) to(address string) (count int) {
	if withPort, err := netip.ParseAddrPort(address); err == nil {
		return o.all[withPort]
	}
	for remote, n := range o.all {
		if remote.Addr().String() == address {
			count += n
		}
	}
	return count
}

// unlisted counts the connections that lead to none of HAProxy's present servers: the proxy's, and any to a wanted address.
func (o outgoing) unlisted(present []checks.ProxyServer, wanted []string) map[string]int {
	isPresent := map[string]bool{}
	for _, s := range present {
		isPresent[s.Address] = true
	}
	counts := map[string]int{}
	for remote, count := range o.all {
		address := remote.String()
		if isPresent[address] || isPresent[remote.Addr().String()] {
			continue
		}
		if slices.ContainsFunc(wanted, func(text string) bool { return control.MatchesAddress(text, address) }) {
			counts[address] = count
		} else if o.ofProxy[remote] > 0 && len(present) > 0 && len(counts) < maxRemoved {
			counts[address] = o.ofProxy[remote]
		}
	}
	return counts
}
