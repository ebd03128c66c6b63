package bgp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"slices"

	"rhid/announce/bgp/internal/collector"
	"rhid/internal/sys/vrf"
)

// Station configures the BMP collector (RFC 7854). Neighbours and the hosts in Allow may connect.
type Station struct {
	Listen netip.AddrPort // the zero value disables the collector
	Allow  []netip.Prefix
}

const (
	maxMonitors = 64 // limit on concurrent BMP connections
)

func listenBMP(ctx context.Context, st Station, in vrf.Name) (net.Listener, error) {
	if !st.Listen.IsValid() {
		return nil, nil //nolint:nilnil // no station is asked for
	}
	lc := net.ListenConfig{Control: vrf.ReadLayout().OfAddress(st.Listen.Addr(), in).Control}
	l, err := lc.Listen(ctx, "tcp", st.Listen.String())
	if err != nil {
		return nil, fmt.Errorf("listening for BMP: %w", err)
	}
	return l, nil
}

// acceptMonitors accepts BMP connections until the listener is closed.
func (s *Speaker) acceptMonitors(ctx context.Context, l net.Listener) {
	slots := make(chan struct{}, maxMonitors)
	var failures, unknownHosts, overLimit logLimiter
	for {
		c, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			failures.log(s.log.Error, "cannot accept BMP connections", "error", err)
			pause(ctx.Done(), maxPollInterval)
			continue
		}
		from := remoteAddr(c)
		if !s.mayMonitor(from) {
			unknownHosts.log(s.log.Warn, "closed BMP connections of hosts that are not configured", "last", from)
			_ = c.Close()
			continue
		}
		select {
		case slots <- struct{}{}:
			go func() {
				defer func() { <-slots }()
				s.serveMonitor(c, from)
			}()
		default:
			overLimit.log(s.log.Warn, "closed BMP connections: there are too many", "last", from, "limit", maxMonitors)
			_ = c.Close()
		}
	}
}

func (s *Speaker) mayMonitor(from netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return neighbourAt(s.neighbours, from) != nil ||
		slices.ContainsFunc(s.set.BMP.Allow, func(p netip.Prefix) bool { return p.Contains(from.WithZone("")) })
}

// serveMonitor serves one BMP connection. An error or panic closes only that connection.
func (s *Speaker) serveMonitor(c net.Conn, from netip.Addr) {
	m := newBMPConn(s)
	stop := context.AfterFunc(s.life, func() { _ = c.Close() })
	defer stop()
	defer c.Close()
	defer m.Close()
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("a BMP connection failed", "from", from, "panic", p, "stack", string(debug.Stack()))
		}
	}()
	s.log.Info("a router reports by BMP", "from", from)
	err := m.Serve(c)
	s.log.Info("a router no longer reports by BMP", "from", from, "reason", err)
}

func newBMPConn(s *Speaker) *collector.Conn {
	return collector.NewConn(collector.Speaker{
		Mutex: &s.mu, RouterID: s.routerID, Settle: refusalDelay, Sessions: s.bmpSessions, IsOwn: s.isOwn, Changed: s.changed,
		IsVIP: func(p netip.Prefix) bool { return s.seen.watched.allowed[p] },
	})
}

// bmpSessions returns the sessions between two addresses. s.mu is held.
func (s *Speaker) bmpSessions(router, local netip.Addr) (out []*collector.Session) {
	for _, n := range s.neighbours {
		if n.conf.Address.WithZone("") == router && n.local == local {
			out = append(out, &collector.Session{View: &n.bmpView, Withdrawn: func(ps []netip.Prefix) { s.resendUnresolved(n, ps) }})
		}
	}
	return out
}
