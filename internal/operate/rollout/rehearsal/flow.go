// Package rehearsal finds out which of a node's flows a firewall would admit, without touching the node's own traffic.
//
// Watching that traffic cannot tell. A firewall passes established flows whatever its new rules say, so a missing rule may do its
// harm weeks later, when a session restarts. The package therefore copies the host's interfaces into an empty network namespace,
// the Stage, and sends the first packets of each flow through the rules there.
package rehearsal

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/ippacket"
)

// Protocol is the kind of a flow's packets.
type Protocol string

// The protocols that a node needs.
const (
	TCP       Protocol = "TCP"
	UDP       Protocol = "UDP"
	OSPF      Protocol = "IP protocol 89"
	Echo      Protocol = "ICMP echo"
	Discovery Protocol = "ICMPv6 neighbour discovery"
)

// Flow is a new flow that a node needs.
type Flow struct {
	Purpose  string // what needs it, such as "gossip"
	Protocol Protocol
	Link     string // the name of the interface

	From, To         netip.Addr
	FromPort, ToPort uint16 // FromPort is 0 if the sender takes any free port.

	User UserID // who sends the host's packets

	IsInbound  bool
	NeedsReply bool
}

func (f Flow) String() string {
	what := string(f.Protocol)
	if f.ToPort != 0 {
		what += fmt.Sprintf(" port %d", f.ToPort)
	}
	text := fmt.Sprintf("%s from %s to %s on %s, which %s needs", what, f.From, f.To, f.Link, f.Purpose)
	if !f.IsInbound {
		text += fmt.Sprintf(" and %s sends", f.User)
	}
	return text
}

// reversed returns the same kind of flow, begun by the other side.
func (f Flow) reversed() Flow {
	f.From, f.To = f.To, f.From
	f.IsInbound = !f.IsInbound
	return f
}

// ends returns the host's own address and the other one.
func (f Flow) ends() (local, remote netip.Addr) {
	if f.IsInbound {
		return f.To, f.From
	}
	return f.From, f.To
}

// packet is the first packet of a flow, or the reply to it.
type packet struct {
	Flow // as this packet travels

	isReply bool
	serial  uint16 // identifies it as IPv4's ID, or as IPv6's flow label
}

// These are the source ports of a sender that takes any. They end below those of the probes.
const firstFreePort, freePorts = 49152, 10000

// packets returns what must pass for a flow. Each index gives other serial numbers, and another free port.
func (f Flow) packets(index int) []packet {
	if f.FromPort == 0 {
		f.FromPort = uint16(firstFreePort + index%freePorts)
	}
	first := packet{Flow: f, serial: uint16(2*index + 1)}
	if !f.NeedsReply {
		return []packet{first}
	}
	reply := packet{Flow: f.reversed(), isReply: true, serial: first.serial + 1}
	if f.Protocol != Echo { // An echo's reply repeats the request's identifier.
		reply.FromPort, reply.ToPort = f.ToPort, f.FromPort
	}
	return []packet{first, reply}
}

const (
	protocolOSPF = 89
	// highestTTL is what BFD, neighbour discovery and BGP with TTL security demand.
	highestTTL = 255
)

// encode returns the packet with its IP header.
func (p packet) encode() []byte {
	protocol, payload := p.transport()
	header := ippacket.Header{From: p.From, To: p.To, Protocol: protocol, HopLimit: highestTTL, ID: p.serial}
	if p.Protocol == OSPF {
		header.HopLimit = 1
	}
	return header.Packet(payload)
}

// frameAddress returns the MAC address to which a packet is sent, given that of the receiving interface.
func (p packet) frameAddress(receiver net.HardwareAddr) net.HardwareAddr {
	to := p.To.AsSlice()
	switch {
	case !p.To.IsMulticast():
		return receiver
	case p.To.Is6():
		return append(net.HardwareAddr{0x33, 0x33}, to[12:]...) // RFC 2464, 7
	default:
		return net.HardwareAddr{0x01, 0x00, 0x5e, to[1] & 0x7f, to[2], to[3]} // RFC 1112, 6.4
	}
}

// transport returns what follows the IP header. Connection tracking takes a packet with a wrong checksum for invalid.
func (p packet) transport() (protocol byte, payload []byte) {
	checksumAt := 2
	switch {
	case p.Protocol == OSPF:
		return protocolOSPF, p.hello()
	case p.Protocol == TCP:
		protocol = unix.IPPROTO_TCP
		payload = p.handshake()
		checksumAt = 16
	case p.Protocol == UDP:
		protocol = unix.IPPROTO_UDP
		payload = ippacket.Words(p.FromPort, p.ToPort, capture.UDPHeader, 0)
		checksumAt = 6
	case p.From.Is6():
		protocol = unix.IPPROTO_ICMPV6
		payload = p.icmp()
	default:
		payload = p.icmp()
		binary.BigEndian.PutUint16(payload[checksumAt:], ippacket.Checksum(payload))
		return unix.IPPROTO_ICMP, payload
	}
	header := ippacket.Header{From: p.From, To: p.To, Protocol: protocol}
	binary.BigEndian.PutUint16(payload[checksumAt:], header.TransportChecksum(payload))
	return protocol, payload
}

// hello returns an empty hello of OSPFv2 or OSPFv3.
func (p packet) hello() []byte {
	const size, helloType = 44, 1
	version := byte(2)
	if p.From.Is6() {
		version = 3
	}
	return append([]byte{version, helloType, 0, size}, make([]byte, size-4)...)
}

// handshake returns a SYN or its SYN-ACK. Both have the option for the segment size, which some firewalls demand.
func (p packet) handshake() []byte {
	const headerLength, window, sizeOption, segmentSize = 6 << 12, 64240, 0x0204, 1460
	flags := uint16(capture.SYN)
	var acknowledged uint16
	if p.isReply {
		flags |= capture.ACK
		acknowledged = 1
	}
	return ippacket.Words(p.FromPort, p.ToPort, 0, 0, 0, acknowledged, headerLength|flags, window, 0, 0, sizeOption, segmentSize)
}

func (p packet) icmp() []byte {
	const echo4, echoReply4, echo6, echoReply6, solicitation = 8, 0, 128, 129, 135
	var kind uint16
	switch {
	case p.Protocol == Discovery:
		return append(ippacket.Words(solicitation<<8, 0, 0, 0), p.To.AsSlice()...)
	case p.From.Is6() && p.isReply:
		kind = echoReply6
	case p.From.Is6():
		kind = echo6
	case p.isReply:
		kind = echoReply4
	default:
		kind = echo4
	}
	return ippacket.Words(kind<<8, 0, p.FromPort, 1)
}
