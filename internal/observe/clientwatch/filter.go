package clientwatch

import (
	"encoding/binary"
	"maps"
	"math"
	"net/netip"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

// These limits keep the filter small. While it is replaced, the old and the new filter must
// both fit into net.core.optmem_max, which was 20 KiB before Linux 6.9.
const (
	maxCover4, maxCover6 = 24, 6 // prefixes
	maxRuleInstructions  = 300
	maxUDPPorts          = 16
)

// maxSnap is the most that the filter copies: a TCP header with its options, or an ICMPv6 error up to the ports that it quotes.
const maxSnap = capture.IPv6Header + max(capture.MaxTCPHeader, capture.ICMPHeader+capture.IPv6Header+4)

// The filter's scratch memory.
const (
	memAddress  = 0 // the server's address, up to four words
	memClient   = 4 // the last word of the client's address
	memReply    = 5 // 1 for a packet from the server
	memProtocol = 6
	memPort     = 7 // the server's port, as portWord encodes it
	memHash     = 8
	memPhase    = 9
	memSnap     = 10
)

// direction is where a packet is going.
type direction uint8

const (
	toServer direction = iota
	toClient
	tunnelled  // to the server, into the tunnel of keep_connections
	fromTunnel // to the server, out of that tunnel
)

// filter describes the packets that the kernel copies: the headers of the sampled flows at the covered addresses.
type filter struct {
	cover    []netip.Prefix
	sampling sampling
	salt     uint32
	tunnel   int // interface index, or 0

	udpPorts     []uint16 // Datagrams that leave from these ports are copied whatever their source address is.
	noPathProbes bool     // Those of thousands of VIPs would use up a small budget.
}

func (f *filter) direction(frame capture.Frame) direction {
	switch {
	case frame.Interface == f.tunnel && frame.Outgoing:
		return tunnelled
	case frame.Interface == f.tunnel:
		return fromTunnel
	case frame.Outgoing:
		return toClient
	}
	return toServer
}

// cover returns a few prefixes that contain all VIPs. The pacer thins out the other traffic that they admit.
func cover(vips vipTable) []netip.Prefix {
	all := slices.SortedFunc(maps.Keys(vips.byPrefix), func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	v4 := slices.DeleteFunc(slices.Clone(all), func(p netip.Prefix) bool { return p.Addr().Is6() })
	return slices.Concat(shorten(v4, maxCover4), shorten(all[len(v4):], maxCover6))
}

// listedUDPPorts returns the UDP ports that any of the VIPs lists, in ascending order.
func listedUDPPorts(vips []*vip) []uint16 {
	numbers := map[uint16]bool{}
	for _, v := range vips {
		for port := range v.ports {
			if port.UDP {
				numbers[port.Number] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(numbers))
}

// shorten aggregates sorted prefixes until at most limit remain.
func shorten(prefixes []netip.Prefix, limit int) []netip.Prefix {
	for bits := 127; len(prefixes) > limit; bits-- {
		for i, p := range prefixes {
			prefixes[i] = netip.PrefixFrom(p.Addr(), min(bits, p.Bits())).Masked()
		}
		prefixes = slices.Compact(prefixes)
	}
	return prefixes
}

const hashFactor = 2654435761 // Knuth's multiplicative hash

// sampleHash is what the filter computes for the packets of a client. With the salt, each watch samples other clients.
func sampleHash(client netip.AddrPort, salt uint32) uint32 {
	address := client.Addr().As16()
	return ((binary.BigEndian.Uint32(address[12:])^salt)*hashFactor + uint32(client.Port())) * hashFactor
}

func portWord(port Port) uint32 {
	if port.UDP {
		return 1<<16 | uint32(port.Number)
	}
	return uint32(port.Number)
}

func load(slot int) bpf.Instruction  { return bpf.LoadScratch{Dst: bpf.RegA, N: slot} }
func store(slot int) bpf.Instruction { return bpf.StoreScratch{Src: bpf.RegA, N: slot} }

func set(slot int, value uint32) capture.Pattern {
	return capture.Pattern{bpf.LoadConstant{Dst: bpf.RegA, Val: value}, store(slot)}
}

func equals(value uint32, loads ...bpf.Instruction) (p capture.Pattern) {
	p.Must(bpf.JumpEqual, value, loads...)
	return p
}

// prologue begins a program. It drops what this host sends to itself.
func prologue() (p capture.Pattern) {
	// The program first writes every slot, because the kernel's verifier cannot tell that none is read too early.
	for slot := range memSnap + 1 {
		p = append(p, store(slot))
	}
	return append(p, equals(unix.ARPHRD_LOOPBACK, bpf.LoadExtension{Num: bpf.ExtLinkLayerType}).Pass(0)...)
}

// program returns the filter of the packet socket.
func (f *filter) program() capture.Pattern {
	packetType := bpf.LoadExtension{Num: bpf.ExtType}
	program := slices.Concat(prologue(),
		capture.FirstOf(
			equals(uint32(f.tunnel), bpf.LoadExtension{Num: bpf.ExtInterfaceIndex}).Then(set(memReply, 0)...), //nolint:gosec // positive
			equals(unix.PACKET_HOST, packetType).Then(set(memReply, 0)...),
			equals(unix.PACKET_OUTGOING, packetType).Then(set(memReply, 1)...)))
	for _, layout := range []ipLayout{ipv4Layout(), ipv6Layout()} {
		if slices.ContainsFunc(f.cover, layout.has) {
			family := f.family(layout)
			program = append(program, bpf.LoadExtension{Num: bpf.ExtProto},
				bpf.JumpIf{Cond: bpf.JumpEqual, Val: layout.etherType, SkipTrue: 1}, bpf.Jump{Skip: uint32(len(family))}) //nolint:gosec // small
			program = append(program, family...)
		}
	}
	return program
}

// deliveryProgram returns the filter of a capture.UDPSocket. It accepts the same clients' datagrams as program does.
func (f *filter) deliveryProgram(family int) capture.Pattern {
	layout := ipv4Layout()
	if family == unix.AF_INET6 { // The data of such a socket begins after the IP header.
		layout = ipv6Layout()
		layout.size = 0
		layout.sourceAt += capture.NetworkHeader
		layout.protocolAt += capture.NetworkHeader
	}
	if !slices.ContainsFunc(f.cover, layout.has) {
		return nil
	}
	return slices.Concat(prologue(), set(memReply, 0), f.family(layout))
}

// ipLayout describes the header of IPv4 or IPv6.
type ipLayout struct {
	etherType            uint32
	words                int // of an address
	sourceAt, protocolAt uint32
	icmp, unreachable    uint32
	size                 uint32
}

func ipv4Layout() ipLayout {
	return ipLayout{
		etherType: unix.ETH_P_IP, size: capture.IPv4Header, words: 1, sourceAt: 12, protocolAt: 9,
		icmp: unix.IPPROTO_ICMP, unreachable: capture.Unreachable4,
	}
}

func ipv6Layout() ipLayout {
	return ipLayout{
		etherType: unix.ETH_P_IPV6, size: capture.IPv6Header, words: 4, sourceAt: 8, protocolAt: 6,
		icmp: unix.IPPROTO_ICMPV6, unreachable: capture.Unreachable6,
	}
}

func (l ipLayout) has(prefix netip.Prefix) bool { return prefix.Addr().BitLen() == 32*l.words }

// addresses stores the addresses of a packet in one direction.
func (l ipLayout) addresses(reply uint32) capture.Pattern {
	size := uint32(4 * l.words) //nolint:gosec // 4 or 16
	server := l.sourceAt + size*(1-reply)
	client := l.sourceAt + size*reply
	body := capture.Pattern{bpf.LoadAbsolute{Off: client + size - 4, Size: 4}, store(memClient)}
	for i := range l.words {
		body = append(body, bpf.LoadAbsolute{Off: server, Size: 4}, store(memAddress+i))
		server += 4
	}
	return equals(reply, load(memReply)).Then(body...)
}

// family returns the program for one address family. Register X holds the size of the IP header until the hash is taken.
func (f *filter) family(l ipLayout) capture.Pattern {
	header := bpf.Instruction(bpf.LoadConstant{Dst: bpf.RegX, Val: l.size})
	if l.words == 1 {
		header = bpf.LoadMemShift{}
	}
	// Every outgoing ICMP error is accepted, because it may come from any address of this host. The kernel limits their rate.
	rejection := slices.Concat(equals(l.icmp), equals(1, load(memReply)), equals(l.unreachable, bpf.LoadIndirect{Size: 1}))
	var covered []capture.Pattern
	for _, prefix := range f.cover {
		if l.has(prefix) {
			covered = append(covered, within(prefix).Then())
		}
	}
	if len(f.udpPorts) > 0 {
		covered = append(covered, f.answerFromAnyAddress())
	}
	program := slices.Concat(
		capture.Pattern{header, bpf.LoadAbsolute{Off: l.protocolAt, Size: 1}, store(memProtocol)},
		rejection.Pass(2*l.size+capture.ICMPHeader+4),
		capture.FirstOf(l.addresses(0), l.addresses(1)),
		capture.FirstOf(covered...))
	if l.words == 1 {
		var laterFragment capture.Pattern
		laterFragment.Must(bpf.JumpBitsSet, 0x1fff, bpf.LoadAbsolute{Off: 6, Size: 2})
		program = append(program, laterFragment.Pass(0)...)
	}
	program = append(program, f.transport()...)
	for _, rule := range f.sampling.rules {
		if l.has(rule.prefix) {
			program = append(program, rule.program()...)
		}
	}
	return append(program, f.sampling.rest.program()...)
}

// answerFromAnyAddress lets a datagram go on that leaves from a listed UDP port, and drops any other that leaves.
// If there are too many ports to compare, all go on, and the pacer thins them out.
func (f *filter) answerFromAnyAddress() capture.Pattern {
	leaves := slices.Concat(equals(1, load(memReply)), equals(unix.IPPROTO_UDP, load(memProtocol)))
	if len(f.udpPorts) > maxUDPPorts {
		return leaves.Then()
	}
	body := capture.Pattern{bpf.LoadIndirect{Size: 2}}
	for i, number := range f.udpPorts {
		pastTheDrop := uint8(len(f.udpPorts) - i) //nolint:gosec // at most maxUDPPorts
		body = append(body, bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(number), SkipTrue: pastTheDrop})
	}
	return leaves.Then(append(body, bpf.RetConstant{})...)
}

// transport stores the port, the phase, the size of the headers and the hash.
func (f *filter) transport() capture.Pattern {
	snap := func(size uint32) capture.Pattern {
		return capture.Pattern{bpf.TXA{}, bpf.ALUOpConstant{Op: bpf.ALUOpAdd, Val: size}, store(memSnap)}
	}
	ports := func(reply uint32) capture.Pattern { // memHash gets the client's port
		return equals(reply, load(memReply)).Then(
			bpf.LoadIndirect{Off: 2 * reply, Size: 2}, store(memHash), bpf.LoadIndirect{Off: 2 - 2*reply, Size: 2}, store(memPort))
	}
	var opens, other capture.Pattern
	opens.Must(bpf.JumpBitsSet, capture.SYN|capture.RST, bpf.LoadIndirect{Off: 13, Size: 1})
	other.Must(bpf.JumpNotEqual, unix.IPPROTO_TCP, load(memProtocol))
	other.Must(bpf.JumpNotEqual, unix.IPPROTO_UDP)
	tcp := slices.Concat(snapTCPHeader(), opens.Then(set(memPhase, uint32(opening))...))
	udp := capture.Pattern{load(memPort), bpf.ALUOpConstant{Op: bpf.ALUOpOr, Val: portWord(Port{UDP: true})}, store(memPort)}
	udp = append(udp, equals(0, load(memReply)).Then(set(memPhase, uint32(opening))...)...)
	if f.noPathProbes {
		udp = append(udp, pathProbeHeader().Pass(0)...)
	} else {
		udp = append(udp, pathProbeHeader().Then(snap(capture.UDPHeader+probemark.PathProbeMarkSize)...)...)
	}
	multiply := bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: hashFactor}
	return slices.Concat(
		set(memPhase, uint32(established)), snap(capture.UDPHeader),
		capture.FirstOf(other.Then(slices.Concat(set(memPort, 0), set(memHash, 0))...), ports(0), ports(1)),
		equals(unix.IPPROTO_UDP, load(memProtocol)).Then(udp...),
		equals(unix.IPPROTO_TCP, load(memProtocol)).Then(tcp...),
		capture.Pattern{
			load(memClient), bpf.ALUOpConstant{Op: bpf.ALUOpXor, Val: f.salt}, multiply,
			bpf.LoadScratch{Dst: bpf.RegX, N: memHash}, bpf.ALUOpX{Op: bpf.ALUOpAdd}, multiply, store(memHash),
		})
}

// snapTCPHeader has the filter copy a segment up to the end of its options, and none of its data.
func snapTCPHeader() capture.Pattern {
	const dataOffsetAt = 12 // The upper half of this byte is the header's size in words of four bytes.
	return capture.Pattern{
		bpf.LoadIndirect{Off: dataOffsetAt, Size: 1},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 4},
		bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: 4},
		bpf.ALUOpX{Op: bpf.ALUOpAdd},
		store(memSnap),
	}
}

// pathProbeHeader returns a test for a datagram with the size and the first bytes of a path probe. The filter copies the
// start of such a payload, and of no other, so that probemark.IsProbe can examine it.
func pathProbeHeader() capture.Pattern {
	const lengthAt = 4
	return slices.Concat(
		equals(capture.UDPHeader+probemark.PathProbeSize, bpf.LoadIndirect{Off: lengthAt, Size: 2}),
		equals(probemark.PathProbeVersion<<8|probemark.PathProbeType, bpf.LoadIndirect{Off: capture.UDPHeader, Size: 2}))
}

// within returns a test of whether the server's address is in a prefix.
func within(prefix netip.Prefix) (p capture.Pattern) {
	address := prefix.Masked().Addr().AsSlice()
	for word := 0; 32*word < prefix.Bits(); word++ {
		loads := capture.Pattern{load(memAddress + word)}
		if bits := prefix.Bits() - 32*word; bits < 32 {
			loads = append(loads, bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: ^(math.MaxUint32 >> bits)})
		}
		p.Must(bpf.JumpEqual, binary.BigEndian.Uint32(address[4*word:]), loads...)
	}
	return p
}

// program accepts or drops every packet of the rule's prefix.
func (r rule) program() capture.Pattern {
	var body capture.Pattern
	rest := r.ports[Port{}]
	byLevels := map[levels][]Port{}
	for _, port := range slices.SortedFunc(maps.Keys(r.ports), comparePorts) {
		if l := r.ports[port]; l != rest {
			byLevels[l] = append(byLevels[l], port)
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(byLevels), func(a, b levels) int { return slices.Compare(a[:], b[:]) }) {
		body = append(body, atPorts(byLevels[l], l.program())...)
	}
	return within(r.prefix).Then(append(body, rest.program()...)...)
}

// atPorts runs body for a packet of one of the ports. A port takes one instruction, so that all ports of a VIP fit into a rule.
func atPorts(ports []Port, body capture.Pattern) capture.Pattern {
	program := capture.Pattern{load(memPort)}
	for i, port := range ports {
		test := bpf.JumpIf{Cond: bpf.JumpEqual, Val: portWord(port), SkipTrue: uint8(len(ports) - 1 - i)} //nolint:gosec // below maxRuleSize
		if i == len(ports)-1 {
			test.SkipFalse = uint8(len(body)) //nolint:gosec // small
		}
		program = append(program, test)
	}
	return append(program, body...)
}

func comparePorts(a, b Port) int { return int(portWord(a)) - int(portWord(b)) }

// program accepts a packet if its flow is in the sample of its phase, and drops it otherwise.
func (l levels) program() capture.Pattern {
	accept := capture.Pattern{load(memSnap), bpf.RetA{}}
	if l == (levels{}) {
		return accept
	}
	loadLimit := slices.Concat(
		capture.Pattern{bpf.LoadConstant{Dst: bpf.RegX, Val: l.limit(established)}},
		equals(uint32(opening), load(memPhase)).Then(bpf.LoadConstant{Dst: bpf.RegX, Val: l.limit(opening)}))
	dropAboveLimit := capture.Pattern{load(memHash), bpf.JumpIfX{Cond: bpf.JumpGreaterThan, SkipFalse: 1}, bpf.RetConstant{}}
	return slices.Concat(loadLimit, dropAboveLimit, accept)
}
