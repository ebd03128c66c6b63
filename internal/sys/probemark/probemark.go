// Package probemark tells the packets of rhid's path probes and service probes from those of clients.
//
// A source port alone is never the mark: a client may have any port, and NAT may give a probe another one.
//
// The values here are part of the protocol between releases, and operators have the ports in their firewall rules.
// They must not change.
package probemark

import (
	"bytes"
	"encoding/binary"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/sockets"
)

// These values describe a service probe.
const (
	// FirstPort is the first of its source ports, or of its identifiers if it is an echo request.
	// Linux does not give these ports to connections by default, but other systems and NAT do.
	FirstPort = 0xf000
	// Ports is the number of those ports.
	Ports = 256
	// Window is the TCP window of its SYN, and of the reset that ends its handshake.
	Window = 7847
	// EchoSize is the size of its echo request in bytes, with the ICMP header.
	EchoSize = 12
)

// These values describe the UDP payload of a path probe. Package pathprobe has the whole format.
const (
	// PathProbeSize is the size of the payload in bytes.
	PathProbeSize = 50
	// PathProbeVersion is its first byte.
	PathProbeVersion = 1
	// PathProbeType is its second byte.
	PathProbeType = 1
	// PathProbeAddressAt is the offset of the 16 bytes in which the payload repeats the packet's destination address.
	PathProbeAddressAt = 18
	// PathProbeMarkSize is how many bytes of the payload IsProbe needs.
	PathProbeMarkSize = PathProbeAddressAt + 16
)

// IsProbe reports whether a node has sent a packet as a path probe, or as a part of a service probe.
// The answers to a probe have no mark. Nor has the reset that the prober's kernel may add to the prober's own.
func IsProbe(p *capture.Packet) bool {
	switch p.Protocol {
	case unix.IPPROTO_TCP:
		return isProbeSegment(p)
	case unix.IPPROTO_UDP:
		return isPathProbe(p)
	case unix.IPPROTO_ICMP:
		return isProbeEcho(p, capture.EchoRequest4)
	case unix.IPPROTO_ICMPV6:
		return isProbeEcho(p, capture.EchoRequest6)
	}
	return false
}

// isProbeSegment recognises a SYN or a reset by its window, which is no multiple of a usual segment size or of a power
// of two. A second sign must agree. Either of two will do, because NAT changes the port, and a WAN optimiser adds options.
func isProbeSegment(p *capture.Packet) bool {
	const mssOptionSize = 4
	opensOrResets := p.Flags == capture.SYN || p.Flags == capture.RST
	hasSecondSign := p.OptionsLength <= mssOptionSize || isProbePort(p.Src.Port())
	return opensOrResets && p.Length == 0 && p.Window == Window && hasSecondSign
}

// isPathProbe recognises a datagram that has the size and the header of a path probe, and names its own destination.
func isPathProbe(p *capture.Packet) bool {
	if p.Length != PathProbeSize || len(p.Data) < PathProbeMarkSize {
		return false
	}
	destination := p.Dst.Addr().As16()
	hasHeader := p.Data[0] == PathProbeVersion && p.Data[1] == PathProbeType
	return hasHeader && bytes.Equal(p.Data[PathProbeAddressAt:PathProbeMarkSize], destination[:])
}

// isProbeEcho recognises an echo request by its identifier, its four bytes of data and its sequence number of 0.
// The ping programs send at least 32 bytes by default, and count their requests.
func isProbeEcho(p *capture.Packet, requestType byte) bool {
	if p.Length != EchoSize || len(p.Data) < capture.ICMPHeader || p.Data[0] != requestType {
		return false
	}
	identifier := binary.BigEndian.Uint16(p.Data[4:])
	sequence := binary.BigEndian.Uint16(p.Data[6:])
	return isProbePort(identifier) && sequence == 0
}

// IsAbandonedHandshake reports whether a socket may be what is left of a service probe whose reset did not arrive.
// That happens when the route moves between its SYN and its reset. The kernel keeps such a socket for a minute.
//
// The kernel's tables do not show a SYN's window, so this has to go by the port. It matches no client that is being
// served, because the handshake must be incomplete.
func IsAbandonedHandshake(s sockets.Socket) bool {
	return s.State == sockets.Opening && isProbePort(s.Remote.Port())
}

func isProbePort(port uint16) bool { return port >= FirstPort && port < FirstPort+Ports }
