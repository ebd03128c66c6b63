package server

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/rawsock"
)

const (
	udpBufferSize = 1 << 20 // bytes; the kernel caps it at net.core.rmem_max and wmem_max
	maxUDPSockets = 8
)

// listener has the sockets of one address. The kernel spreads the resolvers over the UDP sockets, one for each core.
type listener struct {
	udp []*net.UDPConn
	tcp *net.TCPListener
}

type socketOption struct{ level, name, value int }

func listen(address netip.AddrPort) (*listener, error) {
	family := "6"
	packetInfo := socketOption{unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1}
	if address.Addr().Unmap().Is4() {
		family = "4"
		packetInfo = socketOption{unix.IPPROTO_IP, unix.IP_PKTINFO, 1}
	}
	// The address may be a VIP that the host gets later. The option applies to IPv6 too.
	freeBind := socketOption{unix.IPPROTO_IP, unix.IP_FREEBIND, 1}
	udpOptions := []socketOption{
		freeBind, {unix.SOL_SOCKET, unix.SO_REUSEPORT, 1},
		{unix.SOL_SOCKET, unix.SO_RCVBUF, udpBufferSize}, {unix.SOL_SOCKET, unix.SO_SNDBUF, udpBufferSize},
	}
	if address.Addr().Unmap().IsUnspecified() { // only a wildcard needs packet info, which costs a route lookup for each query
		udpOptions = append(udpOptions, packetInfo)
	}
	tcpOptions := []socketOption{freeBind, {unix.SOL_SOCKET, unix.SO_RCVBUF, tcpBufferSize}, {unix.SOL_SOCKET, unix.SO_SNDBUF, tcpBufferSize}}
	// TCP comes first, because it is not shared: a second server fails here, before it can take any query.
	tcp, err := listenConfig(tcpOptions...).Listen(context.Background(), "tcp"+family, address.String())
	if err != nil {
		return nil, err
	}
	l := &listener{tcp: tcp.(*net.TCPListener)} //nolint:errcheck // the network determines the type
	for range min(runtime.NumCPU(), maxUDPSockets) {
		udp, err := listenConfig(udpOptions...).ListenPacket(context.Background(), "udp"+family, address.String())
		if err != nil {
			l.close()
			return nil, err
		}
		l.udp = append(l.udp, udp.(*net.UDPConn)) //nolint:errcheck // the network determines the type
	}
	return l, nil
}

func listenConfig(options ...socketOption) *net.ListenConfig {
	return &net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		return rawsock.Control(conn, func(fd int) (err error) {
			for _, o := range options {
				err = errors.Join(err, unix.SetsockoptInt(fd, o.level, o.name, o.value))
			}
			return err
		})
	}}
}

func (l *listener) close() {
	for _, udp := range l.udp {
		udp.Close()
	}
	l.tcp.Close()
}

func bindAdvice(err error) string {
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return " (find its owner with ss -lntup, or use another address)"
	case errors.Is(err, unix.EACCES):
		return " (ports below 1024 need CAP_NET_BIND_SERVICE, which rhid-dns.service has)"
	}
	return ""
}
