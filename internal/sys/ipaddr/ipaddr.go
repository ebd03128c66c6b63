// Package ipaddr converts the addresses of netlink and of system calls to those of package netip.
package ipaddr

import (
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// Of returns an address with IPv4 unmapped, or the zero address for nil.
func Of(ip net.IP) netip.Addr {
	address, _ := netip.AddrFromSlice(ip)
	return address.Unmap()
}

// PrefixOf converts a network to a prefix, or nil to the zero prefix. It unmaps IPv4 and keeps the host bits.
func PrefixOf(network *net.IPNet) netip.Prefix {
	if network == nil {
		return netip.Prefix{}
	}
	bits, _ := network.Mask.Size()
	return netip.PrefixFrom(Of(network.IP), bits)
}

// OfSocket returns an IP socket's address without its zone, and the zero value for any other.
func OfSocket(address unix.Sockaddr) netip.AddrPort {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// Family returns AF_INET or AF_INET6.
func Family(address netip.Addr) int {
	if address.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}
