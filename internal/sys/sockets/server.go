package sockets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Server is the place where TCP connections end: an address of this host, or of one of its containers.
type Server struct {
	Address   netip.AddrPort
	Container *Container // nil for this host's own network namespace
}

// SearchTCP is like the package's SearchTCP, for the server's network namespace. The sockets of a container have
// only their addresses, State, Owned and Unread.
func (s Server) SearchTCP(states States, port uint16, visit func(Socket) bool) error {
	if s.Container != nil {
		return s.Container.searchTCP(states, port, visit)
	}
	return SearchTCP(states, port, visit)
}

// Listeners returns the sockets among which the kernel spreads the server's new connections. There are several
// with SO_REUSEPORT.
func (s Server) Listeners() ([]Socket, error) {
	var all []Socket
	err := s.SearchTCP(Listening, s.Address.Port(), func(listener Socket) bool {
		all = append(all, listener)
		return true
	})
	return selectListeners(s.Address.Addr().WithZone(""), all), err
}

// selectListeners selects among the listeners of a port as the kernel does: the most specific address wins.
func selectListeners(addr netip.Addr, all []Socket) (selected []Socket) {
	candidates := []netip.Addr{addr, netip.IPv6Unspecified()}
	if addr.Is4() {
		candidates = []netip.Addr{addr, netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	}
	for _, bound := range candidates {
		for _, listener := range all {
			wrongFamily := listener.IPv6Only && addr.Is4()
			if listener.Local.Addr() == bound && !wrongFamily {
				selected = append(selected, listener)
			}
		}
		if selected != nil {
			break
		}
	}
	return selected
}

// FindServer returns the server that listens at an address, on this host or in a container that is attached to it.
// It does not follow address translation.
func FindServer(address netip.AddrPort) (server Server, found bool) {
	routes, err := netlink.RouteGet(address.Addr().AsSlice())
	if err != nil || len(routes) == 0 || routes[0].Gw != nil {
		return Server{}, false
	}
	candidates := []*Container{nil}
	if routes[0].Type != unix.RTN_LOCAL {
		candidates = containersWith("/proc", address.Addr())
	}
	for _, container := range candidates {
		server = Server{Address: address, Container: container}
		if listeners, err := server.Listeners(); err == nil && len(listeners) > 0 {
			return server, true
		}
	}
	return Server{}, false
}

// FindTranslatedServer returns the server to which DNAT or REDIRECT has sent recent connections for a port of a prefix.
// Port 0 stands for any port. It reads connection tracking and not the rules, so it understands every firewall.
// The search of that table ends after limit. It needs CAP_NET_ADMIN.
func FindTranslatedServer(prefix netip.Prefix, port uint16, limit time.Duration) (server Server, found bool, err error) {
	count, err := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_count")
	if errors.Is(err, fs.ErrNotExist) || string(count) == "0\n" { // a request would load the module
		return Server{}, false, nil
	}
	const statusMask, destinationNAT = 26, 1 << 5 // CTA_STATUS_MASK, IPS_DST_NAT
	request := netfilterRequest(unix.NFNL_SUBSYS_CTNETLINK, nl.IPCTNL_MSG_CT_GET)
	request.AddData(nl.NewRtAttr(nl.CTA_STATUS, nl.BEUint32Attr(destinationNAT)))
	request.AddData(nl.NewRtAttr(statusMask, nl.BEUint32Attr(destinationNAT)))

	start := time.Now()
	tried := map[netip.AddrPort]bool{} // Old entries may lead to a container that has been replaced.
	err = search(unix.NETLINK_NETFILTER, func(message []byte) bool {
		original, translated := parseTranslation(message[min(nl.SizeofNfgenmsg, len(message)):])
		matches := prefix.Contains(original.Addr()) && (port == 0 || original.Port() == port)
		if matches && translated != original && !tried[translated] {
			tried[translated] = true
			server, found = FindServer(translated)
		}
		return !found && time.Since(start) < limit
	}, request)
	if err != nil {
		return Server{}, false, fmt.Errorf("listing conntrack entries: %w", err)
	}
	return server, found, nil
}

// parseTranslation returns the destination of a conntrack entry before and after translation. Both are zero unless it is TCP.
func parseTranslation(entry []byte) (original, translated netip.AddrPort) {
	request := Attribute(entry, nl.CTA_TUPLE_ORIG)
	reply := Attribute(entry, nl.CTA_TUPLE_REPLY)
	if !slices.Equal(Attribute(request, nl.CTA_TUPLE_PROTO, nl.CTA_PROTO_NUM), []byte{unix.IPPROTO_TCP}) {
		return original, translated
	}
	endpoint := func(tuple []byte, ipv4, ipv6, portAttribute uint16) netip.AddrPort {
		ip := Attribute(tuple, nl.CTA_TUPLE_IP)
		address, ok := netip.AddrFromSlice(slices.Concat(Attribute(ip, ipv4), Attribute(ip, ipv6)))
		port := Attribute(tuple, nl.CTA_TUPLE_PROTO, portAttribute)
		if !ok || len(port) != 2 {
			return netip.AddrPort{}
		}
		return netip.AddrPortFrom(address, binary.BigEndian.Uint16(port))
	}
	original = endpoint(request, nl.CTA_IP_V4_DST, nl.CTA_IP_V6_DST, nl.CTA_PROTO_DST_PORT)
	translated = endpoint(reply, nl.CTA_IP_V4_SRC, nl.CTA_IP_V6_SRC, nl.CTA_PROTO_SRC_PORT)
	return original, translated
}
