package bfd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/vrf"
)

const (
	// The source port range (RFC 5881, 4).
	firstPort, lastPort = 49152, 65535

	ttl = 255
	tos = 0xc0 // CS6, network control

	// portTries is how many random source ports are tried.
	portTries = 100
)

type listenKey struct {
	v6   bool
	hops Hops
	vrf  vrf.Name
}

func (p Peer) listenKey(h Hops) listenKey {
	return listenKey{v6: p.Address.Is6(), hops: h, vrf: vrf.Name(p.VRF)}
}

func (k listenKey) network() string {
	if k.v6 {
		return "udp6"
	}
	return "udp4"
}

// ports are the well-known ports, unless a test overrides them.
type ports struct {
	listen, dial map[Hops]uint16
}

type listener struct {
	key    listenKey
	conn   *net.UDPConn
	raw    syscall.RawConn
	reader *rawsock.Reader
}

// controlSize holds the control messages of one packet.
const controlSize = 128

// datagram is a received packet. body is valid only until the next read.
type datagram struct {
	from     netip.Addr // with its zone if link-local
	fromPort uint16
	to       netip.Addr
	ttl      int
	hops     Hops
	body     []byte
}

func listen(k listenKey, port uint16) (*listener, error) {
	conn, raw, err := k.open("", int(port), func(fd int) error {
		if k.v6 {
			return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT, 1),
				unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1))
		}
		return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_RECVTTL, 1),
			unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_PKTINFO, 1))
	})
	if err != nil {
		return nil, fmt.Errorf("listening for BFD on UDP port %d: %w", port, err)
	}
	reader, err := rawsock.NewReader(conn, maxPacket+1, controlSize)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &listener{key: k, conn: conn, raw: raw, reader: reader}, nil
}

// open opens a socket in the family and VRF of k. options runs before it is bound.
func (k listenKey) open(host string, port int, options func(fd int) error) (*net.UDPConn, syscall.RawConn, error) {
	lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return rawsock.Control(c, func(fd int) error {
			if err := k.vrf.Bind(fd); err != nil {
				return err
			}
			return os.NewSyscallError("setsockopt", options(fd))
		})
	}}
	c, err := lc.ListenPacket(context.Background(), k.network(), net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return nil, nil, err
	}
	conn := c.(*net.UDPConn) //nolint:errcheck // a UDP network
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return conn, raw, nil
}

// serve calls ready whenever the socket becomes readable, until it is closed. ready must drain the socket, because
// the poller is edge-triggered.
func (l *listener) serve(ready func()) error {
	return l.raw.Read(func(uintptr) bool {
		ready()
		return false
	})
}

// next returns a queued datagram. An error ends the reading too, and is left to the next call.
func (l *listener) next() (datagram, bool) {
	received, ok := l.reader.Poll()
	if !ok {
		return datagram{}, false
	}
	d := datagram{from: senderOf(&received), fromPort: received.From.Port(), hops: l.key.hops, body: received.Payload}
	d.ttl, d.to = l.header(received.Control)
	return d, true
}

// header returns the TTL or hop limit and the destination from the control messages, or zero values if they are absent.
func (l *listener) header(oob []byte) (hopLimit int, to netip.Addr) {
	if l.key.v6 {
		var cm ipv6.ControlMessage
		if cm.Parse(oob) != nil {
			return 0, to
		}
		to, _ = netip.AddrFromSlice(cm.Dst)
		return cm.HopLimit, to
	}
	var cm ipv4.ControlMessage
	if cm.Parse(oob) != nil {
		return 0, to
	}
	to, _ = netip.AddrFromSlice(cm.Dst)
	return cm.TTL, to.Unmap()
}

// senderOf returns the sender's address, with its zone if it is link-local.
func senderOf(d *rawsock.Datagram) netip.Addr {
	from := d.From.Addr()
	if from.Is6() && from.IsLinkLocalUnicast() {
		if ifi, err := net.InterfaceByIndex(d.Zone); err == nil {
			return from.WithZone(ifi.Name)
		}
	}
	return from
}

// send sends a packet. The raw call is cheaper, but knows no zone and explains no error.
func send(conn *net.UDPConn, to netip.AddrPort, packet []byte) error {
	if to.Addr().Zone() == "" && rawsock.Send(conn, to, packet, nil) == nil {
		return nil
	}
	_, err := conn.WriteToUDPAddrPort(packet, to)
	return err
}

// dial opens the sending socket for a peer.
func dial(p Peer) (*net.UDPConn, error) {
	k := p.listenKey(p.Hops)
	options := func(fd int) error {
		if k.v6 {
			return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS, ttl),
				unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_TCLASS, tos))
		}
		return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TTL, ttl),
			unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TOS, tos))
	}
	host := ""
	if p.Source.IsValid() {
		host = p.Source.String()
	}
	var err error
	for range portTries {
		port := firstPort + rand.IntN(lastPort-firstPort+1) //nolint:gosec // only to be free
		var conn *net.UDPConn
		conn, _, err = k.open(host, port, options)
		if err == nil {
			return conn, nil
		}
		if !errors.Is(err, unix.EADDRINUSE) {
			break
		}
	}
	return nil, fmt.Errorf("opening a socket towards %s: %w", p.Address, err)
}

const (
	// netOff is the offset of the IP header in a socket filter (SKF_NET_OFF).
	netOff = 0xfff00000

	source4, source6 = netOff + 12, netOff + 8

	// maxFiltered limits the peers in a filter: a program has at most 4096 instructions, and an IPv6 address takes nine.
	maxFiltered = 400
)

// setFilter makes the kernel drop packets from other addresses before they occupy the socket buffer. It needs no capability.
func (l *listener) setFilter(from []netip.Addr) error {
	const whole = 1 << 16
	if len(from) > maxFiltered { // pass everything: the previous filter would drop the packets of the new peers
		return rawsock.Control(l.raw, func(fd int) error { return capture.Attach(fd, capture.Pattern{}.Pass(whole)) })
	}
	patterns := make([]capture.Pattern, len(from))
	for i, a := range from {
		offset := uint32(source6)
		if a.Is4() {
			offset = source4
		}
		patterns[i].MatchAddr(a, offset)
		patterns[i] = patterns[i].Pass(whole)
	}
	return rawsock.Control(l.raw, func(fd int) error { return capture.Attach(fd, patterns...) })
}

// setFilter restricts every listener to the configured peers.
func (s *Speaker) setFilter() {
	for k, l := range s.listeners {
		var from []netip.Addr
		for _, e := range s.entries {
			if e.peer.Address.Is6() == k.v6 {
				from = append(from, e.peer.Address)
			}
		}
		if err := l.setFilter(from); err != nil { // deliver checks the source too
			s.log.Warn("cannot filter bfd packets in the kernel", "network", k.network(), "hops", k.hops.String(), "error", err)
		}
	}
}
