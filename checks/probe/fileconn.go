package probe

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// connectPlain opens a TCP session for one request without TLS. It saves the dozen system calls
// of net.FileConn, and so sets neither TCP_NODELAY nor keepalives.
func (d dialer) connectPlain(ctx context.Context, to netip.AddrPort) *session {
	f, err := d.open(ctx, unix.SOCK_STREAM, 0, to, deferHandshakeAck)
	if err != nil {
		return &session{dialer: d, ctx: ctx, failed: d.dialFailure(ctx, err)}
	}
	s := d.begin(ctx, &fileConn{File: f, peer: to})
	s.to = to
	return s
}

// fileConn is a connected TCP socket as a net.Conn.
type fileConn struct {
	*os.File
	peer netip.AddrPort
}

func (c *fileConn) Read(b []byte) (int, error) {
	n, err := c.File.Read(b)
	return n, asNetError(err)
}

func (c *fileConn) Write(b []byte) (int, error) {
	n, err := c.File.Write(b)
	return n, asNetError(err)
}

// LocalAddr returns nil, which net.Conn allows for an address that is not known.
func (*fileConn) LocalAddr() net.Addr { return nil }

func (c *fileConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer) }

// asNetError converts an error of os.File to the form that package net uses, because sessions classify failures by
// that form.
func asNetError(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return &net.OpError{Op: pe.Op, Net: "tcp", Err: os.NewSyscallError(pe.Op, pe.Err)}
	}
	return err
}
