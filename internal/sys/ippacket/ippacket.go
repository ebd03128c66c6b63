// Package ippacket builds IPv4 and IPv6 packets for raw sockets, and calculates their checksums.
package ippacket

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// Header is an IP header without options or extension headers. Both addresses must be of the same family.
type Header struct {
	From, To     netip.Addr
	Protocol     byte
	HopLimit     byte   // the TTL in IPv4
	ID           uint16 // the identification in IPv4, and the flow label in IPv6
	DontFragment bool   // only for IPv4
}

// Packet returns the header followed by a payload.
func (h Header) Packet(payload []byte) []byte {
	const ipv4Size, checksumOffset, dontFragment = 20, 10, 0x4000
	length := uint16(len(payload))
	addresses := slices.Concat(h.From.AsSlice(), h.To.AsSlice())
	if h.To.Is6() {
		return slices.Concat(Words(0x6000, h.ID, length), []byte{h.Protocol, h.HopLimit}, addresses, payload)
	}
	var flags uint16
	if h.DontFragment {
		flags = dontFragment
	}
	packet := slices.Concat(Words(0x4500, ipv4Size+length, h.ID, flags), []byte{h.HopLimit, h.Protocol, 0, 0}, addresses, payload)
	binary.BigEndian.PutUint16(packet[checksumOffset:], Checksum(packet[:ipv4Size]))
	return packet
}

// TransportChecksum returns the checksum of a TCP, UDP or ICMPv6 payload, which covers the pseudo-header too.
// The payload's own checksum field must be zero.
func (h Header) TransportChecksum(payload []byte) uint16 {
	return Checksum(slices.Concat(h.From.AsSlice(), h.To.AsSlice(), Words(uint16(h.Protocol), uint16(len(payload))), payload))
}

// Checksum returns the Internet checksum (RFC 1071) of an even number of bytes.
func Checksum(data []byte) uint16 {
	var sum uint32
	for ; len(data) >= 2; data = data[2:] {
		sum += uint32(binary.BigEndian.Uint16(data))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// Words returns 16-bit values in network byte order.
func Words(values ...uint16) []byte {
	b := make([]byte, 0, 2*len(values))
	for _, value := range values {
		b = binary.BigEndian.AppendUint16(b, value)
	}
	return b
}
