// Package transport carries gossip over UDP and TCP, with a source address filter and connection limits.
package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/internal/sys/async"
	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/vrf"
)

const (
	packetMax    = 64 << 10 // bytes in a packet
	packetBuffer = 2 << 20  // socket receive buffer, in bytes
	packetQueue  = 256      // lets LastPacket advance while memberlist waits for a lock
	acceptRetry  = 50 * time.Millisecond
)

// Transport replaces memberlist's UDP and TCP transport, so that inbound traffic passes the Gate first. It
// dials from the bound address, because the kernel might otherwise choose a VIP as the source. Outbound
// streams have a write deadline, as memberlist sets one only on streams that it reads. Shutdown closes
// them, so that an unresponsive peer cannot delay it.
type Transport struct {
	address netip.Addr
	vrf     vrf.Name // the VRF that has the address
	gate    *Gate
	udp     *net.UDPConn
	tcp     *net.TCPListener
	packets chan *memberlist.Packet
	streams chan net.Conn
	ctx     context.Context // until Shutdown
	cancel  context.CancelFunc
	readers sync.WaitGroup

	mu         sync.Mutex
	arrivals   map[netip.Addr]arrivals      // by admitted source
	roundTrips map[netip.Addr]time.Duration // of the latest connection to each node
}

// Listen binds the UDP and TCP ports.
func Listen(bind netip.Addr, port int, g *Gate) (*Transport, error) {
	at := netip.AddrPortFrom(bind, uint16(port)).String()
	in := vrf.ReadLayout().OfAddress(bind, "")
	lc := net.ListenConfig{Control: in.Control}
	streams, err := lc.Listen(context.Background(), "tcp", at)
	if err != nil {
		return nil, err
	}
	packets, err := lc.ListenPacket(context.Background(), "udp", at)
	if err != nil {
		return nil, errors.Join(err, streams.Close())
	}
	tcp := streams.(*net.TCPListener) //nolint:errcheck // the network determines the type
	udp := packets.(*net.UDPConn)     //nolint:errcheck // the network determines the type
	// The kernel silently caps the size at the host's limit.
	if err := udp.SetReadBuffer(packetBuffer); err != nil {
		return nil, errors.Join(err, tcp.Close(), udp.Close())
	}
	reader, err := rawsock.NewReader(udp, packetMax, 0)
	if err != nil {
		return nil, errors.Join(err, tcp.Close(), udp.Close())
	}
	t := &Transport{
		address: bind, vrf: in, gate: g, udp: udp, tcp: tcp, streams: make(chan net.Conn),
		packets: make(chan *memberlist.Packet, packetQueue), arrivals: map[netip.Addr]arrivals{}, roundTrips: map[netip.Addr]time.Duration{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.readers.Go(func() { t.readPackets(reader) })
	t.readers.Go(t.accept)
	return t, nil
}

func (t *Transport) readPackets(reader *rawsock.Reader) {
	for d, open := reader.Read(); open; d, open = reader.Read() {
		from := d.From
		heartbeat := len(d.Payload) == 0
		if !t.gate.allows(from.Addr()) {
			if !heartbeat {
				t.gate.refused(from.Addr().Unmap().WithZone(""), NotConfigured)
			}
			continue
		}
		now := time.Now()
		t.recordArrival(from.Addr(), heartbeat, now)
		if heartbeat {
			continue
		}
		p := &memberlist.Packet{Buf: slices.Clone(d.Payload), From: net.UDPAddrFromAddrPort(from), Timestamp: now}
		select {
		case t.packets <- p:
		case <-t.ctx.Done():
		}
	}
}

func (t *Transport) accept() {
	for t.ctx.Err() == nil {
		c, err := t.tcp.AcceptTCP()
		if err != nil {
			// Probably out of file descriptors; pending connections wait in the backlog.
			async.Sleep(t.ctx, acceptRetry)
			continue
		}
		s := t.gate.stream(c)
		if s == nil {
			continue
		}
		select {
		case t.streams <- s:
		case <-t.ctx.Done():
			s.Close()
		}
	}
}

// FinalAdvertiseAddr returns the bound address.
func (t *Transport) FinalAdvertiseAddr(_ string, port int) (net.IP, int, error) {
	return t.address.Unmap().AsSlice(), port, nil
}

// PacketCh delivers admitted packets.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh delivers admitted connections.
func (t *Transport) StreamCh() <-chan net.Conn { return t.streams }

// WriteTo sends a UDP packet.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("send a packet: %w", err)
	}
	err = t.send(b, to)
	return time.Now(), err
}

// send sends a UDP packet. It waits only if the socket's buffer is full.
func (t *Transport) send(b []byte, to netip.AddrPort) error {
	err := rawsock.Send(t.udp, netip.AddrPortFrom(to.Addr().Unmap(), to.Port()), b, nil)
	if err != nil {
		_, err = t.udp.WriteToUDPAddrPort(b, to)
	}
	return err
}

// DialTimeout connects from the bound address.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout, LocalAddr: &net.TCPAddr{IP: t.address.AsSlice()}, Control: t.vrf.Control}
	c, err := d.DialContext(t.ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	t.recordRoundTrip(c)
	s := &stream{Conn: c, timeout: timeout}
	s.forget = context.AfterFunc(t.ctx, func() { c.Close() })
	return s, nil
}

// Shutdown closes the sockets and all outbound connections.
func (t *Transport) Shutdown() error {
	t.cancel()
	err := errors.Join(t.udp.Close(), t.tcp.Close())
	t.readers.Wait()
	return err
}

// stream is an outbound connection.
type stream struct {
	net.Conn
	timeout time.Duration
	forget  func() bool
}

func (s *stream) Write(b []byte) (int, error) {
	if err := s.SetWriteDeadline(time.Now().Add(s.timeout)); err != nil {
		return 0, err
	}
	return s.Conn.Write(b)
}

func (s *stream) Close() error {
	s.forget()
	return s.Conn.Close()
}
