package transport

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/rawsock"
)

// StartHandshake opens a TCP connection without waiting. finish reports whether the handshake has completed,
// and closes the connection; it must be called, and may be called again.
//
// Both kernels do the work, so the result does not depend on how soon either process is scheduled.
// A net.Dialer's timeout would.
func (t *Transport) StartHandshake(to netip.AddrPort) (finish func() (established bool)) {
	failed := func() bool { return false }
	family := unix.AF_INET6
	if to.Addr().Unmap().Is4() {
		family = unix.AF_INET
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return failed
	}
	err = errors.Join(t.vrf.Bind(fd), unix.Bind(fd, sockaddr(netip.AddrPortFrom(t.address, 0))))
	if err == nil {
		err = unix.Connect(fd, sockaddr(to))
	}
	if err != nil && !errors.Is(err, unix.EINPROGRESS) {
		_ = unix.Close(fd) // nothing was written
		return failed
	}
	return sync.OnceValue(func() bool {
		_, err := unix.Getpeername(fd) // fails unless connected
		_ = unix.Close(fd)             // nothing was written
		return err == nil
	})
}

// recordRoundTrip stores the kernel's round-trip time of a connection. A busy process does not lengthen that measurement.
func (t *Transport) recordRoundTrip(c net.Conn) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	var info *unix.TCPInfo
	infoErr := rawsock.WithDescriptor(tcp, func(fd int) (err error) {
		info, err = unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err
	})
	if to, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil && infoErr == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.roundTrips[to.Addr().Unmap()] = time.Duration(info.Rtt) * time.Microsecond
	}
}

// RoundTrip returns the round-trip time of the latest connection to a node, or 0.
func (t *Transport) RoundTrip(to netip.Addr) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.roundTrips[to.Unmap()]
}

func sockaddr(at netip.AddrPort) unix.Sockaddr {
	if address := at.Addr().Unmap(); address.Is4() {
		return &unix.SockaddrInet4{Addr: address.As4(), Port: int(at.Port())}
	}
	return &unix.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())}
}
