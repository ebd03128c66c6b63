package capture

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// NetworkHeader is the offset at which a filter finds the IP header, wherever the packet's data begins (SKF_NET_OFF).
const NetworkHeader = 0xfff00000

// UDPSocket is a raw socket. It gets a copy of each UDP datagram that the kernel delivers locally, and so only of those
// that have passed the firewall. Like a Socket, it is polled.
type UDPSocket struct {
	fd  int
	buf [128]byte
	oob [64]byte
}

// Datagram holds the addresses of a UDP datagram.
type Datagram struct{ Src, Dst netip.AddrPort }

// OpenUDP opens a UDPSocket for the family AF_INET or AF_INET6, in the thread's network namespace. The data that the filter
// sees begins with the IP header for IPv4, and with the UDP header for IPv6. OpenUDP needs CAP_NET_RAW.
func OpenUDP(family int, filter ...Pattern) (*UDPSocket, error) {
	fd, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_UDP)
	if err != nil {
		return nil, fmt.Errorf("opening a raw socket: %w", os.NewSyscallError("socket", err))
	}
	err = errors.Join(Attach(fd, filter...), SetBuffer(fd))
	if err == nil && family == unix.AF_INET6 {
		err = os.NewSyscallError("setsockopt IPV6_RECVPKTINFO", unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("setting up a raw socket: %w", err), unix.Close(fd))
	}
	return &UDPSocket{fd: fd}, nil
}

// Filter replaces the filter. Datagrams that the previous one accepted stay queued.
func (s *UDPSocket) Filter(patterns ...Pattern) error { return Attach(s.fd, patterns...) }

// ResizeBuffer requests a receive buffer of another size in bytes; see SetBuffer.
func (s *UDPSocket) ResizeBuffer(size int) error { return resizeBuffer(s.fd, size) }

// Close closes the socket. It must be called only once.
func (s *UDPSocket) Close() error { return os.NewSyscallError("close", unix.Close(s.fd)) }

// Read returns the next queued datagram, if there is one. It never waits. A malformed datagram has no addresses.
func (s *UDPSocket) Read() (d Datagram, ok bool, err error) {
	for {
		n, oobn, _, from, err := unix.Recvmsg(s.fd, s.buf[:], s.oob[:], unix.MSG_DONTWAIT)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN):
			return d, false, nil
		case err != nil:
			return d, false, os.NewSyscallError("recvmsg", err)
		}
		if source, isIPv6 := from.(*unix.SockaddrInet6); isIPv6 {
			return datagram6(source, s.buf[:n], s.oob[:oobn]), true, nil
		}
		if p, valid := ParseAny(s.buf[:n]); valid {
			d = Datagram{Src: p.Src, Dst: p.Dst}
		}
		return d, true, nil
	}
}

// datagram6 takes the ports from a UDP header, and the destination from the control message IPV6_PKTINFO.
func datagram6(source *unix.SockaddrInet6, udp, oob []byte) Datagram {
	messages, err := unix.ParseSocketControlMessage(oob)
	if err != nil || len(messages) == 0 || len(messages[0].Data) < unix.SizeofInet6Pktinfo || len(udp) < UDPHeader {
		return Datagram{}
	}
	return Datagram{
		Src: netip.AddrPortFrom(netip.AddrFrom16(source.Addr), binary.BigEndian.Uint16(udp)),
		Dst: netip.AddrPortFrom(netip.AddrFrom16([16]byte(messages[0].Data)), binary.BigEndian.Uint16(udp[2:])),
	}
}
