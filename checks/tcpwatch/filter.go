package tcpwatch

import (
	"net/netip"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
)

const (
	// snap is how much of a packet is copied: both headers at their longest,
	// and an HTTP status line.
	snapLength = 60 + 60 + 16

	// MaxSample is the sparsest sampling ratio: one connection in MaxSample.
	MaxSample = 1024
)

// packets matches TCP from or to the server, for one in sample connections, chosen by a hash of the
// client's port. With loopback it skips outgoing packets, which would be seen twice.
func packets(server netip.AddrPort, fromServer bool, sample int, loopback bool) capture.Pattern {
	var p capture.Pattern
	proto := uint32(unix.ETH_P_IP)
	protocolOffset := uint32(9) // offset of the protocol in the IP header
	addrOffset := uint32(12)    // offset of the source address
	if server.Addr().Is6() {
		proto = unix.ETH_P_IPV6
		protocolOffset = 6
		addrOffset = 8
	}
	serverPortOffset, clientPortOffset := uint32(0), uint32(2) // offsets of the ports
	if !fromServer {
		addrOffset += uint32(server.Addr().BitLen() / 8) //nolint:gosec // 4 or 16
		serverPortOffset, clientPortOffset = clientPortOffset, serverPortOffset
	}
	p.Must(bpf.JumpEqual, proto, bpf.LoadExtension{Num: bpf.ExtProto})
	if loopback {
		p.Must(bpf.JumpNotEqual, unix.PACKET_OUTGOING, bpf.LoadExtension{Num: bpf.ExtType})
	}
	p.Must(bpf.JumpEqual, unix.IPPROTO_TCP, bpf.LoadAbsolute{Off: protocolOffset, Size: 1})
	p.MatchAddr(server.Addr(), addrOffset)
	header := bpf.Instruction(bpf.LoadConstant{Dst: bpf.RegX, Val: capture.IPv6Header})
	if server.Addr().Is4() {
		p.Must(bpf.JumpBitsNotSet, 0x1fff, bpf.LoadAbsolute{Off: 6, Size: 2}) // first fragments only
		header = bpf.LoadMemShift{Off: 0}
	}
	p.Must(bpf.JumpEqual, uint32(server.Port()), header, bpf.LoadIndirect{Off: serverPortOffset, Size: 2})
	// The kernel assigns ports in steps of two; Knuth's multiplicative hash spreads them.
	p.Must(bpf.JumpEqual, 0, bpf.LoadIndirect{Off: clientPortOffset, Size: 2},
		bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: 2654435761},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 20},
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: uint32(sample - 1)}) //nolint:gosec // a power of two
	return p.Pass(snapLength)
}
