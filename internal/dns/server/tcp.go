package server

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/feed"
)

const (
	tcpTimeout      = 10 * time.Second // to send a whole query and read its response
	tcpBufferSize   = 16 << 10         // bytes in the kernel, in each direction
	maxTCPQuerySize = 4096
	acceptBackoff   = 100 * time.Millisecond
)

// connectionPool bounds the TCP connections of all listeners. It evicts the one idle for
// longest (RFC 9210, section 4.2), so that idle connections cannot lock resolvers out.
type connectionPool struct {
	mu   sync.Mutex
	open list.List // of net.Conn, least recently used first
}

func (p *connectionPool) add(conn net.Conn, limit int) (entry *list.Element, evicted []net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.open.Len() >= limit {
		oldest, _ := p.open.Remove(p.open.Front()).(net.Conn)
		evicted = append(evicted, oldest)
	}
	return p.open.PushBack(conn), evicted
}

func (p *connectionPool) markUsed(entry *list.Element) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open.MoveToBack(entry)
}

func (p *connectionPool) remove(entry *list.Element) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open.Remove(entry)
}

func (s *server) acceptTCP(listener *net.TCPListener) {
	ctx, closeConnections := context.WithCancel(context.Background())
	defer closeConnections()
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.log.Warn("cannot receive queries", "error", err)
			<-time.After(acceptBackoff)
			continue
		}
		source, _ := conn.RemoteAddr().(*net.TCPAddr)
		s.admitTCP(ctx, conn, source.AddrPort().Addr())
	}
}

// admitTCP makes room for conn and serves it in the background, at most until ctx ends.
func (s *server) admitTCP(ctx context.Context, conn net.Conn, source netip.Addr) {
	entry, evicted := s.connections.add(conn, cmp.Or(s.catalog.Load().settings.TCPConnections, feed.DefaultTCPConnections))
	for _, idle := range evicted {
		s.counters.tcpEvicted.Add(1)
		idle.Close()
	}
	s.running.Go(func() {
		defer conn.Close()
		defer s.connections.remove(entry)
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		s.serveTCP(&dns.Conn{Conn: conn}, source, entry)
	})
}

func (s *server) serveTCP(conn *dns.Conn, source netip.Addr, entry *list.Element) {
	r := &responder{server: s}
	query := make([]byte, maxTCPQuerySize)
	var reply []byte
	for conn.SetDeadline(time.Now().Add(tcpTimeout)) == nil {
		size, err := conn.Read(query)
		if err != nil {
			return
		}
		s.connections.markUsed(entry)
		s.counters.tcpQueries.Add(1)
		reply = r.respond(query[:size], source, time.Now(), reply)
		if reply == nil {
			return
		}
		if _, err := conn.Write(reply); err != nil {
			return
		}
	}
}
