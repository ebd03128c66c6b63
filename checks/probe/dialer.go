package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/rawsock"
)

// dialer opens sockets to a Target.
type dialer struct{ checks.Target }

// dial opens a TCP connection or a connected UDP socket.
func (d dialer) dial(ctx context.Context, network string, to netip.AddrPort) (net.Conn, *checks.Failure) {
	kind := unix.SOCK_STREAM
	if network == "udp" {
		kind = unix.SOCK_DGRAM
	}
	f, err := d.open(ctx, kind, 0, to, nil)
	if err != nil {
		return nil, d.dialFailure(ctx, err)
	}
	defer f.Close() // net.FileConn makes its own copy
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, d.dialFailure(ctx, err)
	}
	return conn, nil
}

func (d dialer) dialFailure(ctx context.Context, err error) *checks.Failure {
	if setupErr, ok := errors.AsType[socketSetupError](err); ok {
		return checks.Failf(checks.CauseInternal, "%s", setupErr)
	}
	f := checks.NetFailure(ctx, err, "no answer within "+d.Within()+" (SYN not answered)")
	var call *os.SyscallError
	if errors.As(err, &call) && call.Syscall == "connect" && errors.Is(err, syscall.EADDRNOTAVAIL) {
		f.Blind = true // connect chooses the port; see bindSource
	}
	if d.Source.IsValid() && errors.Is(err, syscall.EADDRNOTAVAIL) {
		f.Detail = fmt.Sprintf("source address %s is not on this host, or it has no free port left", d.Source)
	}
	return f
}

// open returns a connected socket. It uses few system calls, to keep a thousand tcp checks a second cheap:
// net.Dialer would start a goroutine and set options. If set is not nil, it sets further socket options.
func (d dialer) open(ctx context.Context, kind, proto int, to netip.AddrPort, set func(fd int) error) (*os.File, error) {
	sock, err := d.startConnect(ctx, kind, proto, to, set)
	if err != nil {
		return nil, err
	}
	f, err := sock.await(ctx)
	if err != nil || d.ProxyProtocol == 0 || kind != unix.SOCK_STREAM {
		return f, err
	}
	if err := sendProxyHeader(f, sock.fd, d.ProxyProtocol, to); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Handshake opens one TCP connection to an address, and closes it at once. It uses the source address, device, mark and
// PROXY protocol of from, and waits until ctx ends. checks.NetFailure explains its error.
func Handshake(ctx context.Context, from checks.Target, to netip.AddrPort) error {
	return dialer{from}.handshake(ctx, to)
}

// handshake opens a TCP connection and closes it. It uses the poller only if it must wait.
func (d dialer) handshake(ctx context.Context, to netip.AddrPort) error {
	if d.ProxyProtocol != 0 { // the server would log an error for each connection without a header
		f, err := d.open(ctx, unix.SOCK_STREAM, 0, to, nil)
		if err != nil {
			return err
		}
		return f.Close()
	}
	sock, err := d.startConnect(ctx, unix.SOCK_STREAM, 0, to, deferHandshakeAck)
	if err != nil {
		return err
	}
	if !sock.pending {
		_, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(sock.fd), 0, 0) // cannot block; an error would say nothing about the target
		return nil
	}
	f, err := sock.await(ctx)
	if err != nil {
		return err
	}
	defer f.Close()
	return nil
}

// deferHandshakeAck delays the last ACK of the TCP handshake. Where this side sends or closes first, that segment
// carries the ACK, which saves one packet.
func deferHandshakeAck(fd int) error {
	return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0))
}

// rawSocket is a non-blocking socket that is not yet registered with the poller.
type rawSocket struct {
	fd      int
	peer    rawsock.Address
	pending bool // the handshake is in progress
}

// startConnect makes a socket and starts to connect it. The caller must await or close it.
func (d dialer) startConnect(ctx context.Context, kind, proto int, to netip.AddrPort, set func(fd int) error) (rawSocket, error) {
	zone, err := zoneID(to.Addr().Zone())
	if err != nil {
		return rawSocket{}, err
	}
	sa := rawsock.NewAddress(to, zone)
	fd, err := unix.Socket(ipaddr.Family(to.Addr()), kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, proto)
	if err != nil {
		return rawSocket{}, os.NewSyscallError("socket", err)
	}
	sock := rawSocket{fd: fd, peer: sa}
	if set != nil {
		err = set(fd)
	}
	if err == nil {
		err = d.bindSource(fd, proto == 0)
	}
	if err == nil {
		sock.pending, err = tryConnect(fd, sa)
	}
	if sock.pending && ctx.Err() == nil {
		// Ask again at once. A target on this host has answered by now, and then no timers need to be set up for a
		// wait.
		sock.pending, err = tryConnect(fd, sa)
	}
	if err != nil {
		return rawSocket{}, errors.Join(err, unix.Close(fd))
	}
	return sock, nil
}

// await registers the socket with the poller and waits for the handshake. It closes the socket on failure.
func (s rawSocket) await(ctx context.Context) (*os.File, error) {
	f := os.NewFile(uintptr(s.fd), "socket")
	if s.pending {
		if err := awaitConnect(ctx, f, s.peer); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return f, nil
}

// tryConnect starts a non-blocking connect, or reports the state of the one in progress.
func tryConnect(fd int, sa rawsock.Address) (pending bool, err error) {
	switch err := rawsock.Connect(fd, &sa); {
	case err == nil, errors.Is(err, unix.EISCONN):
		return false, nil
	case errors.Is(err, unix.EINPROGRESS), errors.Is(err, unix.EALREADY), errors.Is(err, unix.EINTR):
		return true, nil
	default:
		return false, os.NewSyscallError("connect", err)
	}
}

// bindSource sets the device, mark and source address. hasPorts is false for ICMP.
func (d dialer) bindSource(fd int, hasPorts bool) error {
	if d.Device != "" {
		if err := unix.BindToDevice(fd, d.Device); err != nil {
			return newSocketSetupError("interface "+d.Device, err)
		}
	}
	if d.Mark != 0 {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, int(d.Mark)); err != nil {
			return newSocketSetupError(fmt.Sprintf("mark %#x", d.Mark), err)
		}
	}
	if !d.Source.IsValid() {
		return nil
	}
	// Let the kernel choose the port at connect. Choosing it at bind would reserve it for all targets, and
	// a thousand checks a second could exhaust the ports.
	if hasPorts {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1); err != nil {
			return os.NewSyscallError("setsockopt", err)
		}
	}
	sa, err := sockaddr(netip.AddrPortFrom(d.Source, 0))
	if err != nil {
		return err
	}
	return os.NewSyscallError("bind", unix.Bind(fd, sa))
}

// socketSetupError is an error about a device or privilege that this host lacks for a socket.
type socketSetupError string

func (l socketSetupError) Error() string { return string(l) }

func newSocketSetupError(what string, err error) error {
	switch {
	case errors.Is(err, unix.ENODEV):
		return socketSetupError(what + " is not on this host")
	case errors.Is(err, unix.EPERM):
		return socketSetupError(what + " cannot be used without CAP_NET_ADMIN")
	}
	return socketSetupError(fmt.Sprintf("%s cannot be used: %v", what, err))
}

// awaitConnect waits until the connect that is in progress on f has ended, and returns its outcome.
func awaitConnect(ctx context.Context, f *os.File, sa rawsock.Address) error {
	defer bind(ctx, f)()
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var outcome error
	err = raw.Write(func(fd uintptr) (done bool) {
		// Calling connect again returns the outcome, or that it is still pending. This is needed before
		// the wait, because the poller reports readiness only once, and after it, in case of a spurious
		// wake-up.
		var pending bool
		pending, outcome = tryConnect(int(fd), sa)
		return !pending
	})
	return errors.Join(err, outcome)
}

// deadliner is a net.Conn or a pollable file.
type deadliner interface{ SetDeadline(time.Time) error }

// bind makes reads and writes fail once ctx ends. The returned function cancels that.
func bind(ctx context.Context, conn deadliner) (unbind func() bool) {
	if d, ok := ctx.Deadline(); ok {
		// This fails only on a closed connection, which the next read reports.
		_ = conn.SetDeadline(d)
	}
	return context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
}

func sockaddr(to netip.AddrPort) (unix.Sockaddr, error) {
	a := to.Addr()
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4(), Port: int(to.Port())}, nil
	}
	zone, err := zoneID(a.Zone())
	return &unix.SockaddrInet6{Addr: a.As16(), Port: int(to.Port()), ZoneId: zone}, err
}

func zoneID(zone string) (uint32, error) {
	if n, err := strconv.ParseUint(zone, 10, 32); err == nil || zone == "" {
		return uint32(n), nil
	}
	ifi, err := net.InterfaceByName(zone)
	if err != nil {
		return 0, fmt.Errorf("find the interface %s: %w", zone, err)
	}
	return uint32(ifi.Index), nil
}
