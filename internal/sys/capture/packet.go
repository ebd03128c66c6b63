package capture

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// TCP flags.
const (
	FIN = 1 << 0
	SYN = 1 << 1
	RST = 1 << 2
	ACK = 1 << 4
)

// Sizes of headers without options, in bytes.
const (
	IPv4Header = 20
	IPv6Header = 40
	TCPHeader  = 20
	UDPHeader  = 8
	ICMPHeader = 8
)

// The types of "destination unreachable" in ICMP and ICMPv6.
const (
	Unreachable4 = 3
	Unreachable6 = 1
)

// The types of "echo request" in ICMP and ICMPv6.
const (
	EchoRequest4 = 8
	EchoRequest6 = 128
)

// Packet holds the headers of an IP packet.
type Packet struct {
	Src, Dst netip.AddrPort // the ports are 0 unless it is TCP or UDP
	Protocol byte           // for IPv6, the first next header
	Seq, Ack uint32
	Flags    byte
	Window   uint16
	Length   uint32 // payload length of TCP or UDP, or of IP for other protocols, even if the capture was truncated
	Data     []byte // the captured part of that payload

	OptionsLength int  // of the TCP header, in bytes
	DuplicateSACK bool // The sender reports that it has received some data twice.
}

// Parse parses a TCP segment from its IP header on. It rejects later fragments and IPv6 extension headers.
func Parse(b []byte) (Packet, bool) {
	s, ok := ParseAny(b)
	return s, ok && s.Protocol == unix.IPPROTO_TCP
}

// ParseAny is like Parse for every protocol.
func ParseAny(b []byte) (Packet, bool) {
	s, length, ok := parseIP(b)
	t := s.Data
	switch {
	case !ok:
		return s, false
	case s.Protocol == unix.IPPROTO_UDP:
		if len(t) < UDPHeader || length < UDPHeader {
			return s, false
		}
		s.readPorts()
		s.Length = uint32(length - UDPHeader) //nolint:gosec // at most 64 KiB
		s.Data = t[UDPHeader:min(len(t), length)]
	case s.Protocol == unix.IPPROTO_TCP:
		if len(t) < TCPHeader {
			return s, false
		}
		offset := int(t[12]>>4) * 4
		if offset < TCPHeader || length < offset {
			return s, false
		}
		s.readPorts()
		s.Seq = binary.BigEndian.Uint32(t[4:])
		s.Ack = binary.BigEndian.Uint32(t[8:])
		s.Flags = t[13]
		s.Window = binary.BigEndian.Uint16(t[14:])
		s.Length = uint32(length - offset) //nolint:gosec // at most 64 KiB
		s.OptionsLength = offset - TCPHeader
		s.DuplicateSACK = hasDuplicateSACK(t[TCPHeader:min(len(t), offset)], s.Ack)
		if offset < len(t) {
			s.Data = t[offset:min(len(t), length)]
		}
	default:
		s.Length = uint32(max(length, 0)) //nolint:gosec // at most 64 KiB
	}
	return s, true
}

// parseIP parses an IP header. It also returns the length of the IP payload, of which Data holds the captured part.
func parseIP(b []byte) (s Packet, length int, ok bool) {
	var src, dst netip.Addr
	switch {
	case len(b) >= IPv4Header && b[0]>>4 == 4:
		header := int(b[0]&0xf) * 4
		fragment := binary.BigEndian.Uint16(b[6:])&0x1fff != 0
		if header < IPv4Header || header > len(b) || fragment {
			return s, 0, false
		}
		s.Protocol = b[9]
		s.Data = b[header:]
		length = int(binary.BigEndian.Uint16(b[2:])) - header
		src = netip.AddrFrom4([4]byte(b[12:16]))
		dst = netip.AddrFrom4([4]byte(b[16:20]))
	case len(b) >= IPv6Header && b[0]>>4 == 6:
		s.Protocol = b[6]
		s.Data = b[IPv6Header:]
		length = int(binary.BigEndian.Uint16(b[4:]))
		src = netip.AddrFrom16([16]byte(b[8:24]))
		dst = netip.AddrFrom16([16]byte(b[24:40]))
	default:
		return s, 0, false
	}
	s.Src = netip.AddrPortFrom(src, 0)
	s.Dst = netip.AddrPortFrom(dst, 0)
	return s, length, true
}

// readPorts moves the two ports from the start of Data into Src and Dst, and clears Data. Data must have at least four bytes.
func (s *Packet) readPorts() {
	s.Src = netip.AddrPortFrom(s.Src.Addr(), binary.BigEndian.Uint16(s.Data))
	s.Dst = netip.AddrPortFrom(s.Dst.Addr(), binary.BigEndian.Uint16(s.Data[2:]))
	s.Data = nil
}

// Rejected returns the addresses, ports and protocol of the packet that an ICMP "destination unreachable" quotes (RFC
// 792; RFC 4443, 3.1). "Fragmentation needed" does not count as a rejection.
func (s *Packet) Rejected() (quoted Packet, ok bool) {
	const fragmentationNeeded = 4
	if len(s.Data) < ICMPHeader {
		return quoted, false
	}
	v4 := s.Protocol == unix.IPPROTO_ICMP && s.Data[0] == Unreachable4 && s.Data[1] != fragmentationNeeded
	v6 := s.Protocol == unix.IPPROTO_ICMPV6 && s.Data[0] == Unreachable6
	quoted, _, ok = parseIP(s.Data[ICMPHeader:])
	if !ok || (!v4 && !v6) || len(quoted.Data) < 4 {
		return Packet{}, false
	}
	quoted.readPorts()
	return quoted, true
}
