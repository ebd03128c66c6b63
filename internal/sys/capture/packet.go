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
)

// Packet holds the headers of a TCP segment.
type Packet struct {
	Src, Dst netip.AddrPort
	Seq      uint32
	Flags    byte
	Window   uint16
	Length   uint32 // payload length, even if the capture was truncated
	Data     []byte // the captured payload; valid until the next packet
}

// Parse parses a packet from its IP header on. It rejects later fragments and IPv6 extension
// headers, as does the filter.
func Parse(b []byte) (s Packet, ok bool) {
	if len(b) < IPv4Header {
		return s, false
	}
	var header, total int
	var src, dst netip.Addr
	switch b[0] >> 4 {
	case 4:
		header, total = int(b[0]&0xf)*4, int(binary.BigEndian.Uint16(b[2:]))
		fragment := binary.BigEndian.Uint16(b[6:])&0x1fff != 0
		if header < IPv4Header || fragment || b[9] != unix.IPPROTO_TCP {
			return s, false
		}
		src, dst = netip.AddrFrom4([4]byte(b[12:16])), netip.AddrFrom4([4]byte(b[16:20]))
	case 6:
		if len(b) < IPv6Header || b[6] != unix.IPPROTO_TCP {
			return s, false
		}
		header, total = IPv6Header, IPv6Header+int(binary.BigEndian.Uint16(b[4:]))
		src, dst = netip.AddrFrom16([16]byte(b[8:24])), netip.AddrFrom16([16]byte(b[24:40]))
	default:
		return s, false
	}
	if len(b) < header+TCPHeader {
		return s, false
	}
	t := b[header:]
	offset := int(t[12]>>4) * 4
	if offset < TCPHeader || total < header+offset {
		return s, false
	}
	s = Packet{
		Src: netip.AddrPortFrom(src, binary.BigEndian.Uint16(t)), Dst: netip.AddrPortFrom(dst, binary.BigEndian.Uint16(t[2:])),
		Seq: binary.BigEndian.Uint32(t[4:]), Flags: t[13], Window: binary.BigEndian.Uint16(t[14:]),
		Length: uint32(total - header - offset), //nolint:gosec // at most 64 KiB
	}
	if offset < len(t) {
		s.Data = t[offset:min(len(t), offset+int(s.Length))]
	}
	return s, true
}

// IsServiceProbe reports whether this is the SYN of a node's service probe, which is never completed and is no client.
func (s *Packet) IsServiceProbe() bool {
	const window = 7847
	return s.Flags == SYN && s.Window == window
}
