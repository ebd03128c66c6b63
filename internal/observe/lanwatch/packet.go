package lanwatch

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/ippacket"
)

// This file has the packets of ARP (RFC 826) and of neighbour discovery (RFC 4861), without their Ethernet headers.

const (
	arpHeader  = "\x00\x01\x08\x00\x06\x04" // for Ethernet and IPv4
	arpRequest = "\x00\x01"
	arpReply   = "\x00\x02"
	arpSize    = 28

	ipv6HeaderSize     = 40
	nextHeaderOffset   = 6
	hopLimitOffset     = 7
	onLinkHopLimit     = 255
	solicitation       = 135
	advertisement      = 136
	discoverySize      = 24 // of either message, without options
	targetOffset       = 8
	sourceLinkAddress  = "\x01\x01" // the type and length of that option
	targetLinkAddress  = "\x02\x01"
	ethernetAddressLen = 6
)

// buildRequest returns a request for the owner of an address, and the MAC address to send it to.
func buildRequest(fromMAC net.HardwareAddr, from, target netip.Addr) (packet []byte, to net.HardwareAddr) {
	if target.Is4() {
		packet = slices.Concat([]byte(arpHeader+arpRequest), fromMAC, from.AsSlice(), make([]byte, ethernetAddressLen), target.AsSlice())
		return packet, bytes.Repeat([]byte{0xff}, ethernetAddressLen)
	}
	group := netip.MustParseAddr("ff02::1:ff00:0").As16() // the solicited-node address
	copy(group[13:], target.AsSlice()[13:])
	message := slices.Concat([]byte{solicitation, 0, 0, 0, 0, 0, 0, 0}, target.AsSlice(), []byte(sourceLinkAddress), fromMAC)
	header := ippacket.Header{From: from, To: netip.AddrFrom16(group), Protocol: unix.IPPROTO_ICMPV6, HopLimit: onLinkHopLimit}
	binary.BigEndian.PutUint16(message[2:], header.TransportChecksum(message))
	return header.Packet(message), slices.Concat([]byte{0x33, 0x33}, group[12:])
}

// parseAnswer returns the address that an ARP reply or a neighbour advertisement claims, and the MAC address that it gives, if any.
func parseAnswer(packet []byte) (a answer, ok bool) {
	if len(packet) >= arpSize && bytes.HasPrefix(packet, []byte(arpHeader+arpReply)) {
		sender := packet[len(arpHeader+arpReply):]
		return answer{address: netip.AddrFrom4([4]byte(sender[ethernetAddressLen:])), mac: slices.Clone(sender[:ethernetAddressLen])}, true
	}
	if len(packet) < ipv6HeaderSize+discoverySize || packet[0]>>4 != 6 {
		return a, false
	}
	message := packet[ipv6HeaderSize:]
	if packet[nextHeaderOffset] != unix.IPPROTO_ICMPV6 || packet[hopLimitOffset] != onLinkHopLimit || message[0] != advertisement {
		return a, false
	}
	a.address = netip.AddrFrom16([16]byte(message[targetOffset:]))
	if option, found := bytes.CutPrefix(message[discoverySize:], []byte(targetLinkAddress)); found && len(option) >= ethernetAddressLen {
		a.mac = slices.Clone(option[:ethernetAddressLen])
	}
	return a, true
}
