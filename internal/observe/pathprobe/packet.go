package pathprobe

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/ippacket"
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
	udp := append(ippacket.Words(sourcePort, port, uint16(capture.UDPHeader+len(payload)), 0), payload...)
	header := ipHeader(from, to, unix.IPPROTO_UDP)
	sum := header.TransportChecksum(udp)
	if sum == 0 { // zero would mean "no checksum" (RFC 768)
		sum = 0xffff
	}
	binary.BigEndian.PutUint16(udp[6:], sum)
	return header.Packet(udp)
}

func ipHeader(from, to netip.Addr, protocol byte) ippacket.Header {
	return ippacket.Header{From: from, To: to, Protocol: protocol, HopLimit: hopLimit, DontFragment: true}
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
	tcp := binary.BigEndian.AppendUint32(ippacket.Words(s.ClientPort, s.Port), sequence)
	size := uint16(capture.TCPHeader + 2*len(options))
	tcp = slices.Concat(tcp, ippacket.Words(0, 0, size/4<<12|flags, probemark.Window, 0, 0), ippacket.Words(options...))
	header := ipHeader(from, s.Server, unix.IPPROTO_TCP)
	binary.BigEndian.PutUint16(tcp[16:], header.TransportChecksum(tcp))
	return header.Packet(tcp)
}

func buildEcho(from netip.Addr, s ServicePacket) []byte {
	icmp := binary.BigEndian.AppendUint32(ippacket.Words(capture.EchoRequest4<<8, 0, s.ClientPort, 0), s.Sequence)
	if s.Server.Is4() {
		binary.BigEndian.PutUint16(icmp[2:], ippacket.Checksum(icmp))
		return ipHeader(from, s.Server, unix.IPPROTO_ICMP).Packet(icmp)
	}
	icmp[0] = capture.EchoRequest6
	header := ipHeader(from, s.Server, unix.IPPROTO_ICMPV6)
	binary.BigEndian.PutUint16(icmp[2:], header.TransportChecksum(icmp))
	return header.Packet(icmp)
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
