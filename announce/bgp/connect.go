package bgp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp/internal/diagnose"
	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/times"
)

const (
	// maxConns limits a neighbour's connections in setup: one inbound, one outbound and one stalled.
	maxConns    = 3
	logInterval = time.Minute    // minimum between repeats of a listener's log message
	untilWoken  = 24 * time.Hour // a wait that only an event is expected to end
)

func (s *Speaker) accept(ctx context.Context, l *net.TCPListener) {
	var unknownHosts, failures logLimiter
	for {
		c, err := l.AcceptTCP()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			failures.log(s.log.Error, "cannot accept connections", "error", err)
			pause(ctx.Done(), maxPollInterval)
			continue
		}
		from := remoteAddr(c)
		s.mu.Lock()
		n := neighbourAt(s.neighbours, from)
		s.mu.Unlock()
		if n == nil {
			_ = c.Close()
			unknownHosts.log(s.log.Info, "closed connections of hosts that are not neighbours", "last", from)
			continue
		}
		if err := n.admit(c); err != nil {
			_ = c.Close()
			s.noSession(n, Down{Kind: DownSetup, Text: err.Error()})
			continue
		}
		s.startSession(n, c, false)
	}
}

// logLimiter rate-limits log lines that any remote host can cause.
type logLimiter struct {
	since time.Time
	count int
}

// log logs msg at most once per logInterval, with the number of occurrences since the last line.
func (h *logLimiter) log(log func(string, ...any), msg string, args ...any) {
	h.count++
	if time.Since(h.since) > logInterval {
		log(msg, append(args, "count", h.count)...)
		h.since = time.Now()
		h.count = 0
	}
}

func (n *neighbour) admit(c *net.TCPConn) error {
	source, err := n.conf.source()
	if err != nil {
		return err
	}
	if own := addrOf(c.LocalAddr()); source.IsValid() && own.WithZone("") != source.WithZone("") {
		return fmt.Errorf("the neighbour connects to %v, and the session's source here is %v", own, source)
	}
	return rawsock.WithDescriptor(c, n.setIPOptions)
}

func (s *Speaker) keepDialling(n *neighbour) {
	for n.ctx.Err() == nil {
		s.mu.Lock()
		wait := time.Until(n.dialAt)
		// A router may wait minutes on a connection that a stop has abandoned, and refuse the restarted daemon meanwhile.
		if s.stopping || slices.ContainsFunc(n.conns, func(x *session) bool { return x.dialled || x.confirmed }) {
			wait = untilWoken
		} else if wait <= 0 {
			n.dialAt = time.Now().Add(jitter(max(n.conf.ConnectRetry, n.shutdownPause())))
		}
		s.mu.Unlock()
		if wait > 0 {
			select {
			case <-n.kick:
			case <-n.ctx.Done():
			case <-time.After(wait):
			}
			continue
		}
		capture := diagnose.Start(n.captureSettings())
		c, err := dial(n.ctx, n, s.vrf)
		if err != nil {
			s.noSession(n, dialReason(err, capture.Explain(n.captureSettings(), diagnose.NotConnected)))
		} else {
			s.startSession(n, c, true)
		}
		_ = capture.Close() // fails harmlessly if the capture never started
	}
}

// startSession registers and serves a connection, unless a session is established. If too many
// are in setup the oldest is closed: a router that dials again has abandoned it.
func (s *Speaker) startSession(n *neighbour, c *net.TCPConn, dialled bool) {
	x := &session{
		s: s, n: n, conn: c, dialled: dialled, capture: diagnose.Start(n.captureSettings()),
		over: make(chan struct{}), connClosed: make(chan struct{}), acks: make(chan struct{}, 1),
		due: map[netip.Prefix]bool{}, kick: make(chan struct{}, 1),
	}
	s.mu.Lock()
	if s.stopping || !slices.Contains(s.neighbours, n) || n.established() {
		s.mu.Unlock()
		_ = c.Close()
		_ = x.capture.Close()
		return
	}
	var oldest *session
	if len(n.conns) >= maxConns {
		oldest = n.conns[0]
	}
	n.conns = append(n.conns, x)
	if !dialled {
		n.dialAt = times.Max(n.dialAt, time.Now().Add(n.conf.ConnectRetry)) // avoids a connection collision
	}
	s.mu.Unlock()
	if oldest != nil {
		oldest.end(&fault{down: Down{Kind: DownCollision, Text: "the neighbour opened a new connection"}})
	}
	go x.serve()
}

func (n *neighbour) captureSettings() diagnose.Neighbour {
	c := &n.conf
	source, _ := c.source() // without one, the capture takes any
	return diagnose.Neighbour{Address: c.Address, Source: source, Password: c.Password, TTLSecurity: c.TTLSecurity, IBGP: n.ibgp}
}
