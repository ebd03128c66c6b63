package pathprobe

import (
	"cmp"
	"encoding/binary"
	"math"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

// field is one test of a classic BPF program. It loads size bytes at offset, applies mask unless
// that is 0, and compares the result with value.
type field struct {
	size                int
	offset, mask, value uint32
}

func ipv4Filter(port uint16, self nodeID) []capture.Pattern {
	const protocol = 9
	return probeFilter(protocol, capture.IPv4Header, unix.IPPROTO_ICMP, redirect4, port, self)
}

func ipv6Filter(port uint16, self nodeID) []capture.Pattern {
	const nextHeader = 6
	return probeFilter(nextHeader, capture.IPv6Header, unix.IPPROTO_ICMPV6, redirect6, port, self)
}

// probeFilter accepts this node's own path probes, what may belong to its service probes, and redirects.
func probeFilter(protocolAt, headerSize, icmp, redirectType uint32, port uint16, self nodeID) []capture.Pattern {
	ownPathProbe := []field{
		{size: 1, offset: protocolAt, value: unix.IPPROTO_UDP},
		{size: 2, offset: headerSize + 2, value: uint32(port)},
		{size: 4, offset: headerSize + capture.UDPHeader + senderOffset, value: binary.BigEndian.Uint32(self[:])},
	}
	redirect := []field{{size: 1, offset: protocolAt, value: icmp}, {size: 1, offset: headerSize, value: redirectType}}
	return acceptAny(append(serviceProbeFields(protocolAt, headerSize, icmp), ownPathProbe, redirect))
}

// serviceProbeFields returns the tests for the packets of service probes. They match no
// segment that carries data, so the filter copies almost none of the clients' traffic.
func serviceProbeFields(protocolAt, headerSize, icmp uint32) [][]field {
	tcp := field{size: 1, offset: protocolAt, value: unix.IPPROTO_TCP}
	flags := func(set uint32) field {
		return field{size: 1, offset: headerSize + 13, mask: capture.SYN | capture.RST | capture.ACK, value: set}
	}
	clientPort := func(at uint32) field {
		return field{size: 2, offset: headerSize + at, mask: 0x10000 - probemark.Ports, value: probemark.FirstPort}
	}
	return [][]field{
		{tcp, flags(capture.SYN | capture.ACK), clientPort(2)},
		{tcp, flags(capture.RST | capture.ACK), clientPort(2)},
		{tcp, flags(capture.SYN), {size: 2, offset: headerSize + 14, value: probemark.Window}},
		{{size: 1, offset: protocolAt, value: icmp}, clientPort(4)},
	}
}

// acceptAny accepts a packet for this host's MAC address if it has all fields of some list.
func acceptAny(lists [][]field) (patterns []capture.Pattern) {
	for _, fields := range lists {
		var p capture.Pattern
		for _, f := range fields {
			mask := bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: cmp.Or(f.mask, math.MaxUint32)}
			p.Must(bpf.JumpEqual, f.value, bpf.LoadAbsolute{Off: f.offset, Size: f.size}, mask)
		}
		p.Must(bpf.JumpEqual, unix.PACKET_HOST, bpf.LoadExtension{Num: bpf.ExtType})
		patterns = append(patterns, p.Pass(readSize))
	}
	return patterns
}
