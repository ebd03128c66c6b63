package bgp

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/announce/bgp/internal/codec"
	"rhid/internal/sys/rawsock"
)

// An interface that is deleted and created again has a new index, and often a new link-local address.
// Package net caches names and indexes for a minute, so this file looks both up at each use.

const rebindEvery = time.Second

// source returns the local address of a session with n, or the zero value if the kernel chooses it.
func (n Neighbour) source() (netip.Addr, error) {
	switch {
	case !n.Address.Is6() || !n.Address.IsLinkLocalUnicast():
		return n.Source, nil
	case n.Source.IsValid():
		return n.Source.WithZone(n.Address.Zone()), nil
	}
	return linkLocalOf(n.Address.Zone())
}

func linkLocalOf(zone string) (netip.Addr, error) {
	ifi, err := net.InterfaceByName(zone)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("interface %s: %w", zone, err)
	}
	addrs, err := ifi.Addrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("addresses of interface %s: %w", zone, err)
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is6() && p.Addr().IsLinkLocalUnicast() {
			return p.Addr().WithZone(zone), nil
		}
	}
	return netip.Addr{}, fmt.Errorf("interface %s has no IPv6 link-local address", zone)
}

// followOwnAddress ends a session whose link-local source has been replaced by another address. The router's packets
// no longer arrive, and both sides would otherwise wait for the hold time before they use the new address.
func (x *session) followOwnAddress() {
	router := x.n.conf.Address
	own := addrOf(x.conn.LocalAddr()).WithZone("")
	if !own.Is6() || !own.IsLinkLocalUnicast() {
		return
	}
	ticker := time.NewTicker(rebindEvery)
	defer ticker.Stop()
	for {
		select {
		case <-x.over:
			return
		case <-ticker.C:
		}
		if isRemoved(own, router) {
			x.end(&fault{
				down: Down{Kind: DownClosed, Text: fmt.Sprintf("this host no longer has %s on %s", own, router.Zone())},
				note: &codec.Notification{Code: 6, Subcode: 6}, // other configuration change (RFC 4486)
			})
			return
		}
	}
}

// isRemoved reports whether the interface towards a link-local router is known to lack the address own. It first
// asks which source the kernel would choose, because a list of the host's addresses has every VIP, and is costly.
func isRemoved(own, router netip.Addr) bool {
	const anyPort = 9 // Connecting a UDP socket sends nothing.
	if c, err := net.DialUDP("udp6", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(router, anyPort))); err == nil {
		defer c.Close()
		if chosen, ok := c.LocalAddr().(*net.UDPAddr); ok && chosen.IP.Equal(own.AsSlice()) {
			return false
		}
	}
	ifi, err := net.InterfaceByName(router.Zone())
	if err != nil {
		return false
	}
	addrs, err := ifi.Addrs()
	return err == nil && !slices.ContainsFunc(addrs, func(a net.Addr) bool {
		subnet, ok := a.(*net.IPNet)
		return ok && subnet.IP.Equal(own.AsSlice())
	})
}

// withZoneIndex replaces an interface name with its current index. An unknown name stays, for the caller's error.
func withZoneIndex(a netip.Addr) netip.Addr {
	if a.Zone() == "" {
		return a
	}
	ifi, err := net.InterfaceByName(a.Zone())
	if err != nil {
		return a
	}
	return a.WithZone(strconv.Itoa(ifi.Index))
}

// remoteAddr returns a connection's remote address. The zone is the current name of the socket's interface.
func remoteAddr(c net.Conn) netip.Addr {
	a := addrOf(c.RemoteAddr())
	if socket, ok := c.(syscall.Conn); ok && a.Zone() != "" {
		_ = rawsock.WithDescriptor(socket, func(fd int) error { // on failure, the cached name is the best guess
			name, err := unix.GetsockoptString(fd, unix.SOL_SOCKET, unix.SO_BINDTODEVICE)
			if err == nil && name != "" {
				a = a.WithZone(name)
			}
			return err
		})
	}
	return a
}

// followInterface keeps a listener on a link-local address bound to the interface that has the name.
func followInterface(ctx context.Context, l net.Listener, name string) {
	socket, ok := l.(syscall.Conn)
	for ok && name != "" && ctx.Err() == nil {
		_ = rawsock.WithDescriptor(socket, func(fd int) error { return unix.BindToDevice(fd, name) }) // fails while it is missing
		pause(ctx.Done(), rebindEvery)
	}
}
