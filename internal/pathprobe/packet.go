package pathprobe

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

const (
	hopLimit = 64

	echoReply4, echoReply6 = 0, 129
	redirect4, redirect6   = 5, 137

	// The SYN has the MSS option, as that of every client does, because some firewalls drop a SYN without it.
	optionMSS, segmentSize = 0x0204, 1220
)

// buildPacket returns an IP packet with a UDP datagram. Fixed ports keep the probes of a VIP on one ECMP path.
func buildPacket(from, to netip.Addr, sourcePort, port uint16, payload []byte) []byte {
	udp := append(appendWords(nil, sourcePort, port, uint16(capture.UDPHeader+len(payload)), 0), payload...)
	sum := transportChecksum(from, to, unix.IPPROTO_UDP, udp)
	if sum == 0 { // zero would mean "no checksum" (RFC 768)
		sum = 0xffff
	}
	binary.BigEndian.PutUint16(udp[6:], sum)
	return withIPHeader(from, to, unix.IPPROTO_UDP, udp)
}

func withIPHeader(from, to netip.Addr, protocol uint16, payload []byte) []byte {
	length := uint16(len(payload))
	addresses := slices.Concat(from.AsSlice(), to.AsSlice())
	if to.Is6() {
		return slices.Concat(appendWords(nil, 0x6000, 0, length, protocol<<8|hopLimit), addresses, payload)
	}
	header := append(appendWords(nil, 0x4500, capture.IPv4Header+length, 0, unix.IP_DF, hopLimit<<8|protocol, 0), addresses...)
	binary.BigEndian.PutUint16(header[10:], checksum(header))
	return append(header, payload...)
}

// transportChecksum covers a payload and its pseudo-header.
func transportChecksum(from, to netip.Addr, protocol uint16, payload []byte) uint16 {
	return checksum(slices.Concat(from.AsSlice(), to.AsSlice(), appendWords(nil, protocol, uint16(len(payload))), payload))
}

// buildServicePacket returns a Request or an Abort as an IP packet.
func buildServicePacket(from netip.Addr, s ServicePacket) []byte {
	if s.Port == 0 {
		return buildEcho(from, s)
	}
	sequence := s.Sequence
	flags := uint16(capture.SYN)
	options := []uint16{optionMSS, segmentSize}
	if s.Kind == Abort {
		sequence++
		flags = capture.RST
		options = nil
	}
	tcp := binary.BigEndian.AppendUint32(appendWords(nil, s.ClientPort, s.Port), sequence)
	size := uint16(capture.TCPHeader + 2*len(options))
	tcp = appendWords(appendWords(tcp, 0, 0, size/4<<12|flags, probemark.Window, 0, 0), options...)
	binary.BigEndian.PutUint16(tcp[16:], transportChecksum(from, s.Server, unix.IPPROTO_TCP, tcp))
	return withIPHeader(from, s.Server, unix.IPPROTO_TCP, tcp)
}

func buildEcho(from netip.Addr, s ServicePacket) []byte {
	icmp := binary.BigEndian.AppendUint32(appendWords(nil, capture.EchoRequest4<<8, 0, s.ClientPort, 0), s.Sequence)
	if s.Server.Is4() {
		binary.BigEndian.PutUint16(icmp[2:], checksum(icmp))
		return withIPHeader(from, s.Server, unix.IPPROTO_ICMP, icmp)
	}
	icmp[0] = capture.EchoRequest6
	binary.BigEndian.PutUint16(icmp[2:], transportChecksum(from, s.Server, unix.IPPROTO_ICMPV6, icmp))
	return withIPHeader(from, s.Server, unix.IPPROTO_ICMPV6, icmp)
}

// parseServicePacket reads an IP packet that may belong to a service probe. It ignores checksums, which an offloading host leaves out.
func parseServicePacket(packet []byte) (s ServicePacket, ok bool) {
	from, to, protocol, payload := splitIP(packet)
	switch {
	case protocol == unix.IPPROTO_TCP && len(payload) >= capture.TCPHeader:
		s, ok = parseSegment(payload)
	case (protocol == unix.IPPROTO_ICMP || protocol == unix.IPPROTO_ICMPV6) && len(payload) >= probemark.EchoSize:
		s.ClientPort = binary.BigEndian.Uint16(payload[4:])
		s.Sequence = binary.BigEndian.Uint32(payload[8:])
		if payload[0] == echoReply4 || payload[0] == echoReply6 {
			s.Kind = Accept
		}
		ok = true
	}
	if s.Kind != Request {
		s.Server = from // The prober recognises an answer by its sequence number.
		return s, ok
	}
	s.Server = to
	request, valid := capture.ParseAny(packet)
	return s, ok && valid && probemark.IsProbe(&request) && !probemark.IsStandbyProbe(&request)
}

func parseSegment(tcp []byte) (ServicePacket, bool) {
	source, destination := binary.BigEndian.Uint16(tcp), binary.BigEndian.Uint16(tcp[2:])
	answer := ServicePacket{Kind: Accept, Port: source, ClientPort: destination, Sequence: binary.BigEndian.Uint32(tcp[8:]) - 1}
	switch tcp[13] & (capture.SYN | capture.RST | capture.ACK) {
	case capture.SYN:
		return ServicePacket{Port: destination, ClientPort: source, Sequence: binary.BigEndian.Uint32(tcp[4:])}, true
	case capture.SYN | capture.ACK:
		if window := binary.BigEndian.Uint16(tcp[14:]); window == 0 { // a proxy accepts no data before it has reached the server
			answer.Kind = Proxy
		}
		return answer, true
	case capture.RST | capture.ACK:
		answer.Kind = Refuse
		return answer, true
	default:
		return ServicePacket{}, false
	}
}

// parseProbe reads a packet of the form that buildPacket gives a probe.
func parseProbe(packet []byte) (to netip.Addr, payload []byte, ok bool) {
	_, to, protocol, udp := splitIP(packet)
	if protocol != unix.IPPROTO_UDP || len(udp) < capture.UDPHeader+messageSize {
		return netip.Addr{}, nil, false
	}
	return to, udp[capture.UDPHeader : capture.UDPHeader+messageSize], true
}

// parseRedirect returns the sender of an ICMP redirect, and the destination that it is about (RFC 792; RFC 4861, 4.5).
func parseRedirect(packet []byte) (router, destination netip.Addr, ok bool) {
	const headerSize = 8
	router, _, protocol, icmp := splitIP(packet)
	switch {
	case protocol == unix.IPPROTO_ICMP && len(icmp) >= headerSize+capture.IPv4Header && icmp[0] == redirect4:
		return router, netip.AddrFrom4([4]byte(icmp[headerSize+16:])), true
	case protocol == unix.IPPROTO_ICMPV6 && len(icmp) >= headerSize+32 && icmp[0] == redirect6:
		return router, netip.AddrFrom16([16]byte(icmp[headerSize+16:])), true
	}
	return netip.Addr{}, netip.Addr{}, false
}

// splitIP returns the addresses, the protocol and the payload of an IP packet.
// It returns zero values if the packet has IPv4 options, or is too short for its header.
func splitIP(packet []byte) (from, to netip.Addr, protocol byte, payload []byte) {
	switch {
	case len(packet) >= capture.IPv4Header && packet[0] == 0x45:
		return netip.AddrFrom4([4]byte(packet[12:])), netip.AddrFrom4([4]byte(packet[16:])), packet[9], packet[capture.IPv4Header:]
	case len(packet) >= capture.IPv6Header && packet[0]>>4 == 6:
		return netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[24:])), packet[6], packet[capture.IPv6Header:]
	}
	return from, to, 0, nil
}

func appendWords(b []byte, words ...uint16) []byte {
	for _, word := range words {
		b = binary.BigEndian.AppendUint16(b, word)
	}
	return b
}

// checksum is the Internet checksum (RFC 1071) of data of even length.
func checksum(data []byte) uint16 {
	var sum uint32
	for ; len(data) >= 2; data = data[2:] {
		sum += uint32(binary.BigEndian.Uint16(data))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
