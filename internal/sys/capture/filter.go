package capture

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// Pattern is one alternative of a BPF filter. A packet that fails one of its tests continues with the next
// pattern.
type Pattern []bpf.Instruction

// Must appends the load instructions and a test of the loaded value.
func (p *Pattern) Must(cond bpf.JumpTest, val uint32, load ...bpf.Instruction) {
	*p = append(append(*p, load...), bpf.JumpIf{Cond: cond, Val: val})
}

// MatchAddr appends a test for addr at the offset at.
func (p *Pattern) MatchAddr(addr netip.Addr, at uint32) {
	for b := addr.AsSlice(); len(b) > 0; b, at = b[4:], at+4 {
		p.Must(bpf.JumpEqual, binary.BigEndian.Uint32(b), bpf.LoadAbsolute{Off: at, Size: 4})
	}
}

// Pass ends the pattern: it accepts up to length bytes of a packet that passed all tests.
func (p Pattern) Pass(length uint32) Pattern { return p.Then(bpf.RetConstant{Val: length}) }

// Then ends the pattern with the instructions to run if all tests pass. The whole pattern may have at most 256 instructions.
func (p Pattern) Then(body ...bpf.Instruction) Pattern {
	p = slices.Concat(p, body)
	for i := range len(p) - len(body) {
		if j, ok := p[i].(bpf.JumpIf); ok {
			j.SkipFalse = uint8(len(p) - i - 1) //nolint:gosec // see above
			p[i] = j
		}
	}
	return p
}

// FirstOf combines patterns that have been ended with Then. After the first pattern that matches, the filter continues
// with the instructions that follow the result. A packet that matches none is dropped.
func FirstOf(patterns ...Pattern) Pattern {
	rest := Pattern{bpf.RetConstant{}}
	for _, p := range slices.Backward(patterns) {
		p = append(slices.Clone(p), bpf.Jump{Skip: uint32(len(rest))}) //nolint:gosec // a few hundred
		for i := range p {
			if j, ok := p[i].(bpf.JumpIf); ok && i+int(j.SkipFalse) == len(p)-2 {
				j.SkipFalse++ // a failed test also skips the added jump
				p[i] = j
			}
		}
		rest = append(p, rest...)
	}
	return rest
}

// Attach installs a filter that drops packets matching no pattern before they are queued.
func Attach(fd int, patterns ...Pattern) error {
	raw, err := bpf.Assemble(append(slices.Concat(patterns...), bpf.RetConstant{Val: 0}))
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

// SetBuffer requests a receive buffer of 2 MiB, which the kernel doubles. Without CAP_NET_ADMIN the
// system's limit applies, and a busy host drops more.
func SetBuffer(fd int) error { return resizeBuffer(fd, 2<<20) }

func resizeBuffer(fd, size int) error {
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, size) == nil {
		return nil
	}
	return os.NewSyscallError("setsockopt SO_RCVBUF", unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size))
}
