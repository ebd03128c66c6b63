package memnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	packetQueue = 1 << 14 // overflow is dropped, as in a socket buffer
	acceptQueue = 1 << 10
	headUDP     = 28 // IP and UDP header bytes
	headTCP     = 40
)

var errRefused = errors.New("connection refused")

// Transport is one node's endpoint. It implements memberlist.Transport.
type Transport struct {
	net     *Network
	addr    netip.AddrPort
	packets chan *memberlist.Packet
	streams chan net.Conn
	ctx     context.Context // until Shutdown
	cancel  context.CancelFunc
}

// Transport creates an endpoint for cluster.Settings, replacing any at the same address and port. It lasts until its Shutdown.
func (n *Network) Transport(a netip.Addr, port uint16) *Transport {
	at := netip.AddrPortFrom(a, port)
	t := &Transport{net: n, addr: at, packets: make(chan *memberlist.Packet, packetQueue), streams: make(chan net.Conn, acceptQueue)}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes[at] = t
	return t
}

// FinalAdvertiseAddr returns the node's address in the Network.
func (t *Transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

// PacketCh delivers simulated UDP packets.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh delivers simulated TCP connections.
func (t *Transport) StreamCh() <-chan net.Conn { return t.streams }

// WriteTo sends a packet, which may be lost.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return now, fmt.Errorf("send a packet: %w", err)
	}
	if t.ctx.Err() != nil {
		return now, net.ErrClosed
	}
	t.net.packets.Add(1)
	t.net.bytes.Add(uint64(len(b) + headUDP))
	to, delay := t.net.routePacket(t.addr.Addr(), at, len(b))
	if to == nil {
		return now, nil
	}
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: net.UDPAddrFromAddrPort(t.addr)}
	time.AfterFunc(delay, func() {
		p.Timestamp = time.Now()
		select {
		case <-to.ctx.Done():
		case to.packets <- p:
		default:
		}
	})
	return now, nil
}

// DialTimeout opens a stream to another node.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	to, delay, ok := t.net.handshake(t.addr.Addr(), at)
	ok = ok && delay <= timeout
	if !ok {
		delay = timeout
	}
	select {
	case <-t.ctx.Done():
		return nil, net.ErrClosed
	case <-time.After(delay):
	}
	switch {
	case !ok:
		return nil, fmt.Errorf("dial %s: %w", at, os.ErrDeadlineExceeded)
	case to == nil || to.ctx.Err() != nil:
		return nil, fmt.Errorf("dial %s: %w", at, errRefused)
	}
	mine, theirs := connect(t, to)
	select {
	case to.streams <- theirs:
		return mine, nil
	default:
		mine.Close()
		theirs.Close()
		return nil, fmt.Errorf("dial %s: the backlog is full", at)
	}
}

// Shutdown closes the endpoint and its connections, as if the process had died.
func (t *Transport) Shutdown() error {
	t.net.remove(t)
	t.cancel()
	return nil
}

// conn is one end of a connection. The network drains its pipe immediately, like a kernel send buffer.
type conn struct {
	net.Conn
	local, remote netip.AddrPort
	forget        func() bool
}

func connect(a, b *Transport) (*conn, *conn) {
	x, fromA := net.Pipe()
	y, fromB := net.Pipe()
	go a.net.deliver(a.addr.Addr(), b.addr.Addr(), fromA, fromB)
	go a.net.deliver(b.addr.Addr(), a.addr.Addr(), fromB, fromA)
	return &conn{x, a.addr, b.addr, context.AfterFunc(a.ctx, func() { x.Close() })},
		&conn{y, b.addr, a.addr, context.AfterFunc(b.ctx, func() { y.Close() })}
}

// deliver forwards one direction of a connection. After a write on a cut path, that and all later data are
// dropped, so the reader times out.
func (n *Network) deliver(from, to netip.Addr, in, out net.Conn) {
	type chunk struct {
		at time.Time
		b  []byte
	}
	queue := make(chan chunk, 1<<12)
	go func() {
		for c := range queue {
			<-time.After(time.Until(c.at))
			if len(c.b) > 0 {
				out.Write(c.b) //nolint:errcheck // fails only if the reader has closed
			} else {
				out.Close()
			}
		}
	}()
	defer close(queue)
	b := make([]byte, 16<<10)
	for intact := true; ; {
		size, err := in.Read(b)
		n.bytes.Add(uint64(size + headTCP))
		delay, ok := n.carry(from, to, size)
		intact = intact && ok
		if intact {
			queue <- chunk{time.Now().Add(delay), append([]byte(nil), b[:size]...)}
		}
		if err != nil {
			return
		}
	}
}

func (c *conn) Close() error {
	c.forget()
	return c.Conn.Close()
}

func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }
