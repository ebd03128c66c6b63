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

	isPresent   map[string]bool // the addresses of HAProxy's present servers
	isListening map[uint16]bool // the ports of this host's listeners
}

func countConnections(m *model.Model, present []checks.ProxyServer) (outgoing, error) {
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
	counts := outgoing{all: map[netip.AddrPort]int{}, ofProxy: map[netip.AddrPort]int{}, isPresent: map[string]bool{}}
	counts.isListening = isListening
	for _, s := range present {
		counts.isPresent[s.Address] = true
	}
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
//
// HAProxy shows a port offset, as in 10.9.1.1:+1000, like a port. So a connection also counts if its port is that of a listener
// plus the server's, and no other server has it.
func (o outgoing) to(address string) (count int) {
	withPort, err := netip.ParseAddrPort(address)
	if err != nil {
		for remote, n := range o.all {
			if remote.Addr().String() == address {
				count += n
			}
		}
		return count
	}
	for port := range o.isListening {
		shifted := netip.AddrPortFrom(withPort.Addr(), withPort.Port()+port)
		if n := o.all[shifted]; n > 0 && !o.isPresent[shifted.String()] {
			count += n
		}
	}
	return count + o.all[withPort]
}

// unlisted counts the connections that lead to none of HAProxy's present servers: the proxy's, and any to a wanted address.
func (o outgoing) unlisted(wanted []string) map[string]int {
	counts := map[string]int{}
	for remote, count := range o.all {
		address := remote.String()
		if o.isPresent[address] || o.isPresent[remote.Addr().String()] {
			continue
		}
		if slices.ContainsFunc(wanted, func(text string) bool { return control.MatchesAddress(text, address) }) {
			counts[address] = count
		} else if o.ofProxy[remote] > 0 && len(o.isPresent) > 0 && !o.isAtOffset(remote) && len(counts) < maxRemoved {
			counts[address] = o.ofProxy[remote]
		}
	}
	return counts
}

// isAtOffset reports whether a present server leads to an address if its port is an offset.
func (o outgoing) isAtOffset(remote netip.AddrPort) bool {
	for port := range o.isListening {
		if o.isPresent[netip.AddrPortFrom(remote.Addr(), remote.Port()-port).String()] {
			return true
		}
	}
	return false
}
