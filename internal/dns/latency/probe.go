package latency

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

const (
	probeTimeout = time.Second
	dnsPort      = 53
	headerSize   = 12
	responseFlag = 0x80 // in the header's third byte
)

// ErrNoReply means that a probe was sent, but not answered.
var ErrNoReply = errors.New("no reply")

// ProbeFunc measures one round trip. An error other than ErrNoReply means that nothing was sent.
type ProbeFunc func(ctx context.Context, sources []netip.Addr, target netip.AddrPort) (time.Duration, error)

// Probe asks for the root's SOA record, without recursion, so the resolver answers from its cache or refuses.
// Either shows the round trip. A forged reply would have to guess the ID and the port of a new socket.
func Probe(ctx context.Context, sources []netip.Addr, target netip.AddrPort) (time.Duration, error) {
	conn, err := dialFrom(sources, target)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	query := [headerSize + 5]byte{5: 1, headerSize + 2: 6, headerSize + 4: 1} // one question: . SOA IN
	_, _ = rand.Read(query[:2])                                               // never fails
	sent := time.Now()
	if err := conn.SetDeadline(sent.Add(probeTimeout)); err != nil {
		return 0, err
	}
	if _, err := conn.Write(query[:]); err != nil {
		return 0, err
	}
	for {
		var reply [headerSize]byte // a refusal may have no question, so only the header is matched
		size, err := conn.Read(reply[:])
		if err != nil {
			return 0, ErrNoReply
		}
		if size == headerSize && [2]byte(reply[:]) == [2]byte(query[:]) && reply[2]&responseFlag != 0 {
			return time.Since(sent), nil
		}
	}
}

// dialFrom uses the first source that the host has, so that a site's nodes can share one list.
func dialFrom(sources []netip.Addr, target netip.AddrPort) (conn *net.UDPConn, err error) {
	remote := net.UDPAddrFromAddrPort(target)
	if len(sources) == 0 {
		return net.DialUDP("udp", nil, remote)
	}
	for _, source := range sources {
		if source.Is4() == target.Addr().Is4() {
			if conn, err = net.DialUDP("udp", &net.UDPAddr{IP: source.AsSlice()}, remote); err == nil {
				return conn, nil
			}
		}
	}
	return nil, cmp.Or(err, fmt.Errorf("no source address of the same family as %s", target.Addr()))
}
