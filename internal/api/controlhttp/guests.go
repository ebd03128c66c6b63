package controlhttp

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// connLimiter is a listener that limits its connections, in total and per source (an address or a local user). At a
// limit it evicts the oldest unauthenticated connection or, if there is none, refuses the new one.
type connLimiter struct {
	net.Listener
	total, source int
	crowded       func(from string) // called when a connection is refused or evicted

	mu  sync.Mutex
	all map[*limitedConn]bool
}

type limitedConn struct {
	net.Conn
	limiter       *connLimiter
	from          string
	peer          *unix.Ucred // nil except on a unix socket
	since         time.Time
	authenticated bool // guarded by limiter.mu

	streaming bool // it holds a reservation from ReserveStream; guarded by limiter.mu
	keptAlive bool // it holds a reservation from ReserveKeepAlive; guarded by limiter.mu
}

func limitConnections(l net.Listener, total, source int, crowded func(from string)) *connLimiter {
	return &connLimiter{Listener: l, total: total, source: source, crowded: crowded, all: map[*limitedConn]bool{}}
}

func (l *connLimiter) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		g := &limitedConn{Conn: c, limiter: l, since: time.Now()}
		g.from, g.peer = origin(c)
		evicted := l.admit(g)
		if evicted != nil {
			_ = evicted.Close() // the connection is being evicted
			l.crowded(evicted.from)
		}
		if evicted != g {
			return g, nil
		}
	}
}

// admit registers g and returns the connection to evict: g itself if it is refused, or nil.
func (l *connLimiter) admit(g *limitedConn) (evicted *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Collect(maps.Keys(l.all))
	sameSource := slices.DeleteFunc(slices.Clone(all), func(o *limitedConn) bool { return o.from != g.from })
	switch {
	case len(sameSource) >= l.source:
		evicted = oldestUnauthenticated(sameSource, g)
	case len(all) >= l.total:
		evicted = oldestUnauthenticated(all, g)
	}
	delete(l.all, evicted)
	if evicted != g {
		l.all[g] = true
	}
	return evicted
}

// oldestUnauthenticated returns the oldest connection that has not authenticated, or fallback.
func oldestUnauthenticated(conns []*limitedConn, fallback *limitedConn) *limitedConn {
	conns = slices.DeleteFunc(conns, func(g *limitedConn) bool { return g.authenticated })
	if len(conns) == 0 {
		return fallback
	}
	return slices.MinFunc(conns, func(a, b *limitedConn) int { return a.since.Compare(b.since) })
}

func (g *limitedConn) Close() error {
	g.limiter.mu.Lock()
	delete(g.limiter.all, g)
	g.limiter.mu.Unlock()
	return g.Conn.Close()
}

// connKey is the context key of a request's connection.
type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// Vouch marks the connection of a request as authenticated, which protects it from eviction.
func Vouch(r *http.Request) {
	if g, ok := r.Context().Value(connKey{}).(*limitedConn); ok {
		g.limiter.mu.Lock()
		g.authenticated = true
		g.limiter.mu.Unlock()
	}
}

// origin returns the source of a connection: an IP address or, on a unix socket, the peer's user and credentials (SO_PEERCRED).
func origin(c net.Conn) (from string, peer *unix.Ucred) {
	local, ok := c.(*net.UnixConn)
	if !ok {
		from, _, _ = net.SplitHostPort(c.RemoteAddr().String())
		return from, nil
	}
	from = "uid "
	if raw, err := local.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil { //nolint:gosec // a descriptor fits
				from += strconv.FormatUint(uint64(cred.Uid), 10)
				peer = cred
			}
		})
	}
	return from, peer
}
