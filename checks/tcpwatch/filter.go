package tcpwatch

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

const (
	// snap is how much of a packet is copied: both headers at their longest,
	// and an HTTP status line.
	snap = 60 + 60 + 16

	// MaxSample is the sparsest sampling ratio: one connection in MaxSample.
	MaxSample = 1024
)

// pattern is one alternative of a BPF filter. A packet that fails one of its tests continues with the next
// pattern.
type pattern []bpf.Instruction

// must appends the load instructions and a test of the loaded value.
func (p *pattern) must(cond bpf.JumpTest, val uint32, load ...bpf.Instruction) {
	*p = append(append(*p, load...), bpf.JumpIf{Cond: cond, Val: val})
}

// matchAddr appends a test for addr at the offset at.
func (p *pattern) matchAddr(addr netip.Addr, at uint32) {
	for b := addr.AsSlice(); len(b) > 0; b, at = b[4:], at+4 {
		p.must(bpf.JumpEqual, binary.BigEndian.Uint32(b), bpf.LoadAbsolute{Off: at, Size: 4})
	}
}

// pass ends the pattern: it accepts up to length bytes of a packet that passed all tests.
func (p pattern) pass(length uint32) pattern {
	p = append(p, bpf.RetConstant{Val: length})
	for i := range p {
		if j, ok := p[i].(bpf.JumpIf); ok {
			j.SkipFalse = uint8(len(p) - i - 1) //nolint:gosec // a few dozen
			p[i] = j
		}
	}
	return p
}

// attach installs a filter that drops packets matching no pattern before they are queued.
func attach(fd int, patterns ...pattern) error {
	var prog pattern
	for _, p := range patterns {
		prog = append(prog, p...)
	}
	raw, err := bpf.Assemble(append(prog, bpf.RetConstant{Val: 0}))
	if err != nil {
		return fmt.Errorf("assembling the filter: %w", err)
	}
	filters := make([]unix.SockFilter, len(raw))
	for i, r := range raw {
		filters[i] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(filters)), Filter: &filters[0]}) //nolint:gosec // a few dozen
	return os.NewSyscallError("setsockopt SO_ATTACH_FILTER", err)
}

// setBuffer requests a receive buffer of 2 MiB, which the kernel doubles. Without CAP_NET_ADMIN the
// system's limit applies, and a busy host drops more.
func setBuffer(fd int) error {
	const size = 2 << 20
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, size) == nil {
		return nil
	}
	return os.NewSyscallError("setsockopt SO_RCVBUF", unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size))
}

// packets matches TCP from or to the server, for one in sample connections, chosen by a hash of the
// client's port. With loopback it skips outgoing packets, which would be seen twice.
func packets(server netip.AddrPort, from bool, sample int, loopback bool) pattern {
	var p pattern
	proto, next, addr := uint32(unix.ETH_P_IP), uint32(9), uint32(12)
	if server.Addr().Is6() {
		proto, next, addr = unix.ETH_P_IPV6, 6, 8
	}
	ours, theirs := uint32(0), uint32(2) // offsets of the ports
	if !from {
		addr += uint32(server.Addr().BitLen() / 8) //nolint:gosec // 4 or 16
		ours, theirs = theirs, ours
	}
	p.must(bpf.JumpEqual, proto, bpf.LoadExtension{Num: bpf.ExtProto})
	if loopback {
		p.must(bpf.JumpNotEqual, unix.PACKET_OUTGOING, bpf.LoadExtension{Num: bpf.ExtType})
	}
	p.must(bpf.JumpEqual, unix.IPPROTO_TCP, bpf.LoadAbsolute{Off: next, Size: 1})
	p.matchAddr(server.Addr(), addr)
	header := bpf.Instruction(bpf.LoadConstant{Dst: bpf.RegX, Val: ipv6Header})
	if server.Addr().Is4() {
		p.must(bpf.JumpBitsNotSet, 0x1fff, bpf.LoadAbsolute{Off: 6, Size: 2}) // first fragments only
		header = bpf.LoadMemShift{Off: 0}
	}
	p.must(bpf.JumpEqual, uint32(server.Port()), header, bpf.LoadIndirect{Off: ours, Size: 2})
	// The kernel assigns ports in steps of two; Knuth's multiplicative hash spreads them.
	p.must(bpf.JumpEqual, 0, bpf.LoadIndirect{Off: theirs, Size: 2},
		bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: 2654435761},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 20},
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: uint32(sample - 1)}) //nolint:gosec // a power of two
	return p.pass(snap)
}
