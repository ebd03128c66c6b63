// Package capture reads packet headers from the links: a packet socket, its BPF filter and a parser.
package capture

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Socket is a packet socket that is polled: a wake-up for each packet would cost more than reading it.
type Socket struct {
	fd     int
	maxAge time.Duration
	buf    []byte
	oob    [64]byte
}

// Frame is a captured packet.
type Frame struct {
	Data      []byte // from the IP header on; valid until the next Read
	At        time.Time
	Interface int // its index
	Outgoing  bool
}

// Open captures up to snap bytes of each packet on an interface, or on all interfaces if index is 0, in the thread's
// network namespace. A timestamp older than maxAge is ignored, because the clock has probably been stepped. Open needs
// CAP_NET_RAW.
func Open(index, snap int, maxAge time.Duration, filter ...Pattern) (*Socket, error) {
	// With protocol 0, no packet arrives before the filter is attached and the socket is bound.
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("opening a packet socket, which needs CAP_NET_RAW: %w", os.NewSyscallError("socket", err))
	}
	const all = uint16(unix.ETH_P_ALL>>8 | unix.ETH_P_ALL<<8&0xff00) // in network order
	err = errors.Join(Attach(fd, filter...), SetBuffer(fd),
		os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)),
		os.NewSyscallError("bind", unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: index})))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("setting up a packet socket: %w", err), unix.Close(fd))
	}
	return &Socket{fd: fd, maxAge: maxAge, buf: make([]byte, snap)}, nil
}

// Filter replaces the filter. Packets that the previous one accepted stay queued.
func (s *Socket) Filter(patterns ...Pattern) error { return Attach(s.fd, patterns...) }

// ResizeBuffer requests a receive buffer of another size in bytes; see SetBuffer.
func (s *Socket) ResizeBuffer(size int) error { return resizeBuffer(s.fd, size) }

// Close closes the socket. It must be called only once.
func (s *Socket) Close() error { return os.NewSyscallError("close", unix.Close(s.fd)) }

// Read returns the next queued packet, if there is one. It never waits.
func (s *Socket) Read() (frame Frame, ok bool, err error) {
	for {
		n, oobn, _, from, err := unix.Recvmsg(s.fd, s.buf, s.oob[:], unix.MSG_DONTWAIT)
		switch {
		case err == nil:
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.ENETDOWN): // the interface may come back
			return frame, false, nil
		default:
			return frame, false, os.NewSyscallError("recvmsg", err)
		}
		frame = Frame{Data: s.buf[:n], At: s.packetTime(s.oob[:oobn], time.Now())}
		if link, ok := from.(*unix.SockaddrLinklayer); ok {
			frame.Interface = link.Ifindex
			frame.Outgoing = link.Pkttype == unix.PACKET_OUTGOING
		}
		return frame, true, nil
	}
}

// Discard drops the queued packets.
func (s *Socket) Discard() {
	var b [1]byte
	for {
		if _, err := unix.Read(s.fd, b[:]); err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// Drops returns how many packets have found the queue full since the previous call.
func (s *Socket) Drops() (uint32, error) {
	stats, err := unix.GetsockoptTpacketStats(s.fd, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err != nil {
		return 0, os.NewSyscallError("getsockopt PACKET_STATISTICS", err)
	}
	return stats.Drops, nil
}

// packetTime returns the kernel's timestamp of a packet that was read at time now, with a monotonic
// reading. The packet may have waited in the queue.
func (s *Socket) packetTime(oob []byte, now time.Time) time.Time {
	msgs, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return now
	}
	for _, m := range msgs {
		if m.Header.Level != unix.SOL_SOCKET || m.Header.Type != unix.SCM_TIMESTAMPNS || len(m.Data) < 16 {
			continue
		}
		at := time.Unix(int64(binary.NativeEndian.Uint64(m.Data)), int64(binary.NativeEndian.Uint64(m.Data[8:]))) //nolint:gosec // signed
		if age := now.Round(0).Sub(at); age > 0 && age < s.maxAge {
			return now.Add(-age)
		}
	}
	return now
}
