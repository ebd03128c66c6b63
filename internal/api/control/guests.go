package control

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// guests is a listener that bounds its connections, in all and from one source: an
// address, or a user of this host. Where there are too many, the one that has been
// strange for longest is closed for the new one, or else that one is turned away.
type guests struct {
	net.Listener
	total, source int
	crowded       func(from string) // called when a connection is refused or evicted

	mu  sync.Mutex
	all map[*guest]bool
}

type guest struct {
	net.Conn
	host  *guests
	from  string
	uid   string // of a user of this host
	since time.Time
	known bool // has shown who it is; under host.mu
	once  sync.Once

	streaming, keptAlive bool // its reservations; under host.mu
}

func limitGuests(l net.Listener, total, source int, crowded func(from string)) *guests {
	return &guests{Listener: l, total: total, source: source, crowded: crowded, all: map[*guest]bool{}}
}

func (l *guests) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		g := &guest{Conn: c, host: l, since: time.Now()}
		g.from, g.uid = origin(c)
		out := l.admit(g)
		if out != nil {
			_ = out.Close() // the connection is being evicted
			l.crowded(out.from)
		}
		if out != g {
			return g, nil
		}
	}
}

// admit takes g in and returns who has to go for that, maybe g, or nil.
func (l *guests) admit(g *guest) (out *guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all, mine []*guest
	for o := range l.all {
		all = append(all, o)
		if o.from == g.from {
			mine = append(mine, o)
		}
	}
	switch {
	case len(mine) >= l.source:
		out = longestStrange(mine, g)
	case len(all) >= l.total:
		out = longestStrange(all, g)
	}
	delete(l.all, out)
	if out != g {
		l.all[g] = true
	}
	return out
}

// longestStrange is the oldest that has not shown who it is, else or.
func longestStrange(of []*guest, or *guest) *guest {
	of = slices.DeleteFunc(of, func(g *guest) bool { return g.known })
	if len(of) == 0 {
		return or
	}
	return slices.MinFunc(of, func(a, b *guest) int { return a.since.Compare(b.since) })
}

func (g *guest) Close() error {
	err := net.ErrClosed
	g.once.Do(func() {
		g.host.mu.Lock()
		delete(g.host.all, g)
		g.host.mu.Unlock()
		err = g.Conn.Close()
	})
	return err
}

// guestKey finds in a request's context its connection.
type guestKey struct{}

func withGuest(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return context.WithValue(ctx, guestKey{}, c)
}

// Vouch notes that the connection of a request has shown who it is.
func Vouch(r *http.Request) {
	if g, ok := r.Context().Value(guestKey{}).(*guest); ok {
		g.host.mu.Lock()
		g.known = true
		g.host.mu.Unlock()
	}
}

// origin is where a connection comes from: an address, or a user of this host, whose ID
// is there too (SO_PEERCRED).
func origin(c net.Conn) (from, uid string) {
	local, ok := c.(*net.UnixConn)
	if !ok {
		from, _, _ = net.SplitHostPort(c.RemoteAddr().String())
		return from, ""
	}
	if raw, err := local.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil { //nolint:gosec // a descriptor fits
				uid = strconv.FormatUint(uint64(cred.Uid), 10)
			}
		})
	}
	return "uid " + uid, uid
}
