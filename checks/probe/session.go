package probe

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"rhid/checks"
)

const answerLimit = 64 << 10 // bytes received in one session, unless the type raises the limit

// session is the connection of one probe. After the first failure its steps are no-ops, so callers need no
// error check between them.
type session struct {
	dialer
	protocol string          // for messages
	ctx      context.Context // the probe's context
	to       netip.AddrPort
	conn     net.Conn      // the underlying socket
	bounded  *boundedConn  // wraps conn, or its TLS layer
	in       *bufio.Reader // buffers bounded
	unbind   func() bool
	failed   *checks.Failure

	backoffLimit time.Duration // set if repeating the failure harms the target
	certPending  bool          // the server has yet to accept or refuse the client certificate, or its absence

	certificateEnd certificateEnd // of the server, after a handshake
}

// sessionProber is the prober of a type that runs one session for each probe.
type sessionProber struct {
	dialer
	network  string // "tcp" or "udp"
	protocol string // for messages
	talk     func(s *session) (good string)
	backoff  backoff
	expiry   expiryWarning
}

func newSessionProber(t checks.Target, network, protocol string, talk func(s *session) (good string)) checks.Prober {
	return &sessionProber{dialer: dialer{t}, network: network, protocol: protocol, talk: talk}
}

func (p *sessionProber) Probe(ctx context.Context) checks.Result {
	if res, active := p.backoff.active(); active {
		return res
	}
	s := p.connect(ctx, p.network)
	res := p.over(s)
	p.backoff.record(res, s.backoffLimit)
	return res
}

func (p *sessionProber) over(s *session) checks.Result {
	defer s.close()
	if s.failed != nil {
		return s.failed.Result("")
	}
	s.protocol = p.protocol
	good := p.talk(s)
	return p.expiry.warnOfExpiry(s.failed.Result(good), s.certificateEnd)
}

func (d dialer) connect(ctx context.Context, network string) *session {
	to, f := d.Resolve(ctx)
	if f != nil {
		return &session{dialer: d, ctx: ctx, failed: f}
	}
	return d.connectTo(ctx, network, to)
}

// connectTo opens a session to the given address, which need not be the target's.
func (d dialer) connectTo(ctx context.Context, network string, to netip.AddrPort) *session {
	conn, f := d.dial(ctx, network, to)
	if f != nil {
		return &session{dialer: d, ctx: ctx, failed: f}
	}
	s := d.begin(ctx, conn)
	s.to = to
	return s
}

func (d dialer) begin(ctx context.Context, conn net.Conn) *session {
	s := &session{dialer: d, ctx: ctx, conn: conn, unbind: bind(ctx, conn)}
	s.over(conn)
	return s
}

func (s *session) over(conn net.Conn) {
	s.bounded = &boundedConn{Conn: conn, byteLimit: answerLimit}
	s.in = bufio.NewReader(s.bounded)
}

func (s *session) close() {
	if s.conn != nil {
		s.unbind()
		s.bounded.Close()
	}
}

func (s *session) fail(c checks.Cause, format string, args ...any) {
	if s.failed == nil {
		s.failed = checks.Failf(c, format, args...)
	}
}

// secure upgrades the session to TLS, and verifies cfg.ServerName or else the target's name. It fails if unread
// data arrived before the handshake, because such data is not authenticated.
func (s *session) secure(cfg *tls.Config) {
	switch {
	case s.failed != nil:
		return
	case s.in.Buffered() > 0:
		s.fail(checks.CauseTLS, "the target sent unexpected data before the TLS handshake")
		return
	}
	cfg = withCurrentCAs(cfg)
	cfg.ServerName = cmp.Or(cfg.ServerName, s.Host)
	requested := watchCertificateRequest(cfg)
	tc := tls.Client(s.conn, cfg)
	if err := tc.HandshakeContext(s.ctx); err != nil {
		s.failed = s.handshakeFailure(err, cfg.ServerName, time.Now())
		return
	}
	s.certPending = *requested && tc.ConnectionState().Version >= tls.VersionTLS13
	s.certificateEnd = certificateEndOf(tc.ConnectionState())
	s.over(tc)
}

func (s *session) send(b []byte) {
	if s.failed != nil {
		return
	}
	if _, err := s.bounded.Write(b); err != nil {
		s.failed = s.connFailure(err, "connected, but could not send within "+s.Within())
	}
}

// message reads a length-prefixed message. It reads head bytes, from which rest computes how many follow.
func (s *session) message(what string, head int, rest func(head []byte) int) []byte {
	if s.failed != nil {
		return nil
	}
	m := make([]byte, head)
	_, err := io.ReadFull(s.in, m)
	if err == nil {
		more := rest(m)
		if s.failed != nil {
			return nil
		}
		m = append(m, make([]byte, more)...)
		_, err = io.ReadFull(s.in, m[head:])
	}
	if err != nil {
		s.failed = s.readFailure(err, what)
		return nil
	}
	return m
}

// wrongProtocol fails the session because the target speaks another protocol.
func (s *session) wrongProtocol() {
	received, _ := s.bounded.state()
	s.fail(checks.CauseAnswer, "the target does not speak %s: answered %s", s.protocol, checks.Quoted(received))
}

// readFailure explains an error while waiting for what, such as "answer to the bind". It prefers the
// connection's own error, which libraries report only in part.
func (s *session) readFailure(err error, what string) *checks.Failure {
	received, ended := s.bounded.state()
	if ended != nil {
		err = ended
	}
	switch {
	case errors.Is(err, errByteLimit):
		return checks.Failf(checks.CauseAnswer, "the target sends more than %d bytes and no whole %s", s.bounded.byteLimit, what)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return checks.Failf(checks.CauseAnswer, "the target closed the connection without a whole %s", what)
	}
	var ne net.Error
	if ended == nil && s.ctx.Err() == nil && !errors.As(err, &ne) {
		return checks.Failf(checks.CauseAnswer, "the %s is not %s: %s", what, s.protocol, checks.OneLine([]byte(err.Error()), 120))
	}
	late := "no " + what + " within " + s.Within()
	if !s.datagrams() {
		late = "connected, but " + late
	}
	f := s.connFailure(err, late)
	if f.Cause == checks.CauseTimeout && received != nil {
		return checks.Failf(checks.CauseAnswer, "no whole %s within %s", what, s.Within())
	}
	return f
}

func (s *session) datagrams() bool {
	_, is := s.conn.(*net.UDPConn)
	return is
}

// connFailure explains a connection error. late is the message for a timeout.
func (s *session) connFailure(err error, late string) *checks.Failure {
	if oe, ok := errors.AsType[*net.OpError](err); ok && oe.Op == "remote error" {
		return checks.Failf(checks.CauseTLS, "the target refused the TLS connection: %s", strings.TrimPrefix(oe.Err.Error(), "tls: "))
	}
	if s.datagrams() && errors.Is(err, syscall.ECONNREFUSED) {
		return checks.Failf(checks.CauseRefused, "port closed: the target says that nothing listens there (ICMP port unreachable)")
	}
	f := checks.NetFailure(s.ctx, err, late)
	if why, ok := strings.CutPrefix(f.Detail, "tls: "); ok && f.Cause == checks.CauseNetwork {
		return checks.Failf(checks.CauseTLS, "TLS failed: %s", checks.Cut(why, 120))
	}
	return f
}

var (
	errByteLimit     = errors.New("the target sends too much")
	errWrongProtocol = errors.New("the target speaks another protocol")
)

// boundedConn is a connection whose reads fail after a byte limit, or on an unexpected first byte. A
// library may still read from it while the probe finishes.
type boundedConn struct {
	net.Conn
	byteLimit int
	firstByte byte // the required first byte of a response; 0 accepts any

	mu        sync.Mutex
	bytesRead int
	received  []byte // the first bytes received since the last write
	ended     error
	frozen    bool
}

// freezeState keeps later reads and writes from changing the result of state.
func (c *boundedConn) freezeState() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = true
}

func (c *boundedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	if !c.frozen {
		c.received = nil
	}
	c.mu.Unlock()
	return c.Conn.Write(b)
}

func (c *boundedConn) Read(b []byte) (n int, err error) {
	c.mu.Lock()
	left := c.byteLimit - c.bytesRead
	c.mu.Unlock()
	if left > 0 {
		n, err = c.Conn.Read(b[:min(len(b), left)])
	} else {
		err = errByteLimit
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytesRead += n
	if c.frozen {
		return n, err
	}
	if c.received == nil && n > 0 {
		c.received = bytes.Clone(b[:min(n, checks.QuoteLimit+1)])
		if c.firstByte != 0 && b[0] != c.firstByte {
			n = 0
			err = errWrongProtocol
		}
	}
	if c.ended == nil {
		c.ended = err
	}
	return n, err
}

// state returns what was received, and the first error.
func (c *boundedConn) state() (received []byte, ended error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.received, c.ended
}
