package clientwatch

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

var (
	vip4 = netip.MustParsePrefix("192.0.2.1/32")
	vip6 = netip.MustParsePrefix("2001:db8::1/128")
	web  = Port{Number: 80}
)

// encode builds a packet without checksums. Its payload is Data, or zeros.
func encode(p capture.Packet) []byte {
	be := binary.BigEndian
	ports := be.AppendUint16(be.AppendUint16(nil, p.Src.Port()), p.Dst.Port())
	payload := p.Data
	switch p.Protocol {
	case unix.IPPROTO_TCP:
		words := byte((capture.TCPHeader + p.OptionsLength) / 4)
		header := be.AppendUint16(append(be.AppendUint32(be.AppendUint32(ports, p.Seq), p.Ack), words<<4, p.Flags), p.Window)
		payload = slices.Concat(header, make([]byte, 4+p.OptionsLength), make([]byte, p.Length))
	case unix.IPPROTO_UDP:
		payload = slices.Concat(be.AppendUint16(ports, uint16(capture.UDPHeader+p.Length)), make([]byte, 2+p.Length))
		copy(payload[capture.UDPHeader:], p.Data)
	}
	addresses := slices.Concat(p.Src.Addr().AsSlice(), p.Dst.Addr().AsSlice())
	if p.Src.Addr().Is6() {
		return slices.Concat(be.AppendUint16([]byte{0x60, 0, 0, 0}, uint16(len(payload))), []byte{p.Protocol, 64}, addresses, payload)
	}
	start := be.AppendUint16([]byte{0x45, 0}, uint16(capture.IPv4Header+len(payload)))
	return slices.Concat(start, []byte{0, 0, 0, 0, 64, p.Protocol, 0, 0}, addresses, payload)
}

// pathProbeTo returns the payload of a path probe, without a signature.
func pathProbeTo(vip netip.Prefix) []byte {
	payload := make([]byte, probemark.PathProbeSize)
	payload[0] = probemark.PathProbeVersion
	payload[1] = probemark.PathProbeType
	address := vip.Addr().As16()
	copy(payload[probemark.PathProbeAddressAt:], address[:])
	return payload
}

// scatteredVIPs are of both families, and do not aggregate.
func scatteredVIPs(count int) (vips []netip.Prefix) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range count {
		var b [16]byte
		for j := range b {
			b[j] = byte(random.Uint32()) | 0x80
		}
		address := netip.AddrFrom16(b)
		if i%2 == 0 {
			address = netip.AddrFrom4([4]byte(b[:]))
		}
		vips = append(vips, netip.PrefixFrom(address, address.BitLen()))
	}
	return vips
}

func tableOf(ports []Port, prefixes ...netip.Prefix) vipTable {
	var vips []*vip
	for _, prefix := range prefixes {
		vips = append(vips, newVIP(prefix, Request{Mode: Packets, Ports: ports}, time.Time{}))
	}
	return newVIPTable(vips)
}

// largestFilter has the longest cover, and more busy VIPs than fit.
func largestFilter() filter {
	var vips []netip.Prefix
	for i, prefix := range scatteredVIPs(2 * maxCover4) {
		if prefix.Addr().Is4() || i < 2*maxCover6 {
			vips = append(vips, prefix)
		}
	}
	table := tableOf([]Port{web}, vips...)
	demands := map[class]demand{}
	for _, prefix := range vips {
		demands[class{prefix, web, opening}] = demand{rate: 1000}
		demands[class{prefix, Port{}, established}] = demand{rate: 500}
	}
	return filter{
		cover: cover(table), sampling: allot(demands, table, packetBudget), salt: 0x9e3779b9, tunnel: 9, udpPorts: make([]uint16, maxUDPPorts),
	}
}

// link is what the kernel knows about a packet.
type link struct{ kind, index, packetType uint32 }

var (
	arriving = link{unix.ARPHRD_ETHER, 2, unix.PACKET_HOST}
	leaving  = link{unix.ARPHRD_ETHER, 2, unix.PACKET_OUTGOING}
)

// run returns how many bytes of a packet the filter accepts.
func run(t *testing.T, f filter, on link, p capture.Packet) int {
	t.Helper()
	values := map[bpf.Extension]uint32{
		bpf.ExtLinkLayerType: on.kind, bpf.ExtInterfaceIndex: on.index, bpf.ExtType: on.packetType, bpf.ExtProto: unix.ETH_P_IP,
	}
	if p.Src.Addr().Is6() {
		values[bpf.ExtProto] = unix.ETH_P_IPV6
	}
	program := append(f.program(), bpf.RetConstant{})
	for i, instruction := range program {
		if extension, ok := instruction.(bpf.LoadExtension); ok {
			program[i] = bpf.LoadConstant{Dst: bpf.RegA, Val: values[extension.Num]}
		}
	}
	vm, err := bpf.NewVM(program)
	if err != nil {
		t.Fatal(err)
	}
	size, err := vm.Run(encode(p))
	if err != nil {
		t.Fatal(err)
	}
	return size
}

func TestFilterCopiesHeadersOfWatchedVIPs(t *testing.T) {
	f := filter{cover: cover(tableOf(nil, vip4, netip.MustParsePrefix("2001:db8::/60"))), tunnel: 9, udpPorts: []uint16{53, 123}}
	packet := func(protocol byte, from, to string) capture.Packet {
		return capture.Packet{
			Protocol: protocol, Src: netip.MustParseAddrPort(from), Dst: netip.MustParseAddrPort(to), Length: 500, Data: make([]byte, 500),
		}
	}
	request := packet(unix.IPPROTO_TCP, "10.0.0.2:4000", "192.0.2.1:80")
	reply := packet(unix.IPPROTO_TCP, "192.0.2.1:80", "10.0.0.2:4000")
	withOptions := reply
	withOptions.OptionsLength = 24
	rejection := packet(unix.IPPROTO_ICMP, "10.0.0.1:0", "10.0.0.2:0")
	rejection.Data[0] = capture.Unreachable4
	datagram := packet(unix.IPPROTO_UDP, "10.0.0.2:61000", "192.0.2.1:7847")
	datagram.Length = probemark.PathProbeSize
	pathProbe := datagram
	pathProbe.Data = pathProbeTo(vip4)
	for name, c := range map[string]struct {
		on     link
		packet capture.Packet
		want   int
	}{
		"request":               {arriving, request, 40},
		"reply":                 {leaving, reply, 40},
		"reply with options":    {leaving, withOptions, 64},
		"forwarded request":     {leaving, request, 0},
		"tunnelled request":     {link{unix.ARPHRD_ETHER, 9, unix.PACKET_OUTGOING}, request, 40},
		"for another host":      {link{unix.ARPHRD_ETHER, 2, unix.PACKET_OTHERHOST}, request, 0},
		"loopback":              {link{unix.ARPHRD_LOOPBACK, 1, unix.PACKET_HOST}, request, 0},
		"another address":       {arriving, packet(unix.IPPROTO_TCP, "10.0.0.2:4000", "192.0.2.2:80"), 0},
		"UDP in a prefix":       {arriving, packet(unix.IPPROTO_UDP, "[fd00::2]:4000", "[2001:db8:0:f::7]:53"), 48},
		"beside a prefix":       {arriving, packet(unix.IPPROTO_UDP, "[fd00::2]:4000", "[2001:db8:0:10::7]:53"), 0},
		"path probe":            {arriving, pathProbe, 62},
		"datagram of its size":  {arriving, datagram, 28},
		"echo":                  {arriving, packet(unix.IPPROTO_ICMP, "10.0.0.2:0", "192.0.2.1:0"), 28},
		"this host's rejection": {leaving, rejection, 52},
		"another's rejection":   {arriving, rejection, 0},
		"answer from the host":  {leaving, packet(unix.IPPROTO_UDP, "10.0.0.1:53", "10.0.0.2:4000"), 28},
		"the same, last port":   {leaving, packet(unix.IPPROTO_UDP, "[fd00::1]:123", "[fd00::2]:4000"), 48},
		"the host's own query":  {leaving, packet(unix.IPPROTO_UDP, "10.0.0.1:4000", "10.0.0.2:53"), 0},
		"request to the host":   {arriving, packet(unix.IPPROTO_UDP, "10.0.0.2:53", "10.0.0.1:53"), 0},
	} {
		if got := run(t, f, c.on, c.packet); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}

// The tracker takes silence for failure, so it must know exactly which packets the filter accepts.
func TestFilterSamplesAsTheTrackerExpects(t *testing.T) {
	f := largestFilter()
	random := rand.New(rand.NewPCG(3, 4))
	if len(f.sampling.rules) == 0 || f.sampling.rest == (levels{}) {
		t.Fatalf("want rules and shared levels: %+v", f.sampling)
	}
	for range 2000 {
		server := netip.AddrPortFrom(f.cover[random.IntN(len(f.cover))].Addr(), 80+uint16(random.IntN(2)))
		client := netip.AddrPortFrom(server.Addr().Next(), uint16(random.Uint32()))
		p := capture.Packet{Src: client, Dst: server, Protocol: unix.IPPROTO_TCP, Flags: capture.ACK}
		on := arriving
		ph := established
		switch random.IntN(4) {
		case 0:
			p.Protocol = unix.IPPROTO_UDP
		case 1:
			p.Flags = capture.SYN
			ph = opening
		case 2:
			p.Flags = capture.RST
			ph = opening
		}
		if random.IntN(2) == 0 {
			p.Src = server
			p.Dst = client
			on = leaving
		} else if p.Protocol == unix.IPPROTO_UDP {
			ph = opening
		}
		want := f.sampling.levels(server.Addr(), Port{server.Port(), p.Protocol == unix.IPPROTO_UDP}).visible(sampleHash(client, f.salt))[ph]
		if got := run(t, f, on, p) > 0; got != want {
			t.Fatalf("%+v: accepted %t, want %t", p, got, want)
		}
	}
}

func TestCoverIsShortAndComplete(t *testing.T) {
	vips := scatteredVIPs(4000)
	got := cover(tableOf(nil, vips...))
	if len(got) > maxCover4+maxCover6 {
		t.Errorf("%d prefixes", len(got))
	}
	for _, vip := range vips {
		if !slices.ContainsFunc(got, vip.Overlaps) {
			t.Fatalf("%s is not in %v", vip, got)
		}
	}
}

func TestABusyVIPWithManyPortsHidesNoQuietPort(t *testing.T) {
	var ports []Port
	demands := map[class]demand{{vip4, Port{}, opening}: {rate: 1e6}}
	for i := range uint16(128) {
		port := Port{Number: 9000 + i/2, UDP: i%2 == 1}
		ports = append(ports, port)
		if i >= 4 {
			demands[class{vip4, port, opening}] = demand{rate: float64(int(1000) << (i % 7))}
			demands[class{vip4, port, established}] = demand{rate: float64(int(1000) << (i % 11))}
		}
	}
	table := tableOf(ports, vip4)
	f := filter{cover: cover(table), sampling: allot(demands, table, packetBudget), salt: 1}
	if f.sampling.rest != (levels{}) {
		t.Errorf("the other VIPs are sampled at the levels %v", f.sampling.rest)
	}
	for port, isQuiet := range map[uint16]bool{9000: true, 9001: true, 9002: false, 9063: false, 80: false} {
		accepted := 0
		for client := range uint16(50) {
			syn := capture.Packet{
				Src: netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), 40000+client), Dst: netip.AddrPortFrom(vip4.Addr(), port),
				Protocol: unix.IPPROTO_TCP, Flags: capture.SYN,
			}
			accepted += min(1, run(t, f, arriving, syn))
		}
		if (accepted == 50) != isQuiet {
			t.Errorf("port %d: %d of 50 flows are accepted", port, accepted)
		}
	}
}
