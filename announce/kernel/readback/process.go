package readback

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"rhid/announce"
	"rhid/internal/sys/beat"
)

const (
	responseTimeout     = time.Second            // timeout after which a process counts as unresponsive
	fastPollInterval    = 30 * time.Millisecond  // polling interval just after a change
	fastPollPeriod      = 2 * time.Second        // how long fastPollInterval applies
	pendingPollInterval = 250 * time.Millisecond // polling interval while a change remains unconfirmed
	minPauseRatio       = 10                     // minimum ratio of pause to query duration
	redial              = time.Second            // maximum interval between connection attempts
	maxAnswer           = 64 << 20               // bytes
	minReadSize         = 4 << 10                // bytes
)

type process struct {
	vrf        string
	name       string // display name
	dial       func(context.Context) (net.Conn, error)
	ipv4, ipv6 bool // address families in its OSPF database
	ask        func(*conn) (answer, error)
	inspect    func(*Instance, *conn) error // reads its interfaces and LSAs; nil for zebra
	client     string                       // zebra client name, or "" if it is not a client
	keeper     *lsaKeeper                   // nil except for ospfd

	log      *slog.Logger
	interval time.Duration
	changes  chan<- struct{}
	wake     chan struct{}

	mu                sync.Mutex
	answer            // latest response
	acks              // acknowledgement state of its prefixes
	links             linkWatch
	asked             time.Time             // start of the last successful query
	cost              beat.Cost             // how long a query takes
	silent            time.Time             // when it became unresponsive; zero while it responds
	refused           error                 // why there is no connection
	expected          map[netip.Prefix]bool // expected presence; false entries are dropped once confirmed
	expectedChangedAt time.Time             // when expected changed last
}

// handlesFamilyOf reports whether the process's OSPF database covers the address family of prefix.
func (p *process) handlesFamilyOf(prefix netip.Prefix) bool {
	return (p.ipv4 && prefix.Addr().Is4()) || (p.ipv6 && prefix.Addr().Is6())
}

func (p *process) expect(prefix netip.Prefix, present bool) {
	p.mu.Lock()
	p.expected[prefix] = present
	p.expectedChangedAt = time.Now()
	p.mu.Unlock()
	announce.Signal(p.wake)
}

func (p *process) answerFor(prefix netip.Prefix) Answer {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Answer{
		Continued: p.has[prefix] && p.keeper != nil && p.keeper.hasContinued(prefix),
		Has:       p.has[prefix], Full: p.full, Stub: p.onlyStub(), Unlinked: p.links.isFault(),
		Ack: p.ack(prefix), Asked: p.asked, Fault: p.faultLocked(),
		Gone: p.refused != nil, Stale: p.refused != nil && time.Since(p.silent) < deadInterval,
	}
}

// helperFault returns why p, which is zebra, does not serve the process other, or "" if no reason is known.
func (p *process) helperFault(other *process) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if fault := p.faultLocked(); fault != "" || p.asked.IsZero() || p.clients[other.client] {
		return fault
	}
	return other.name + " is not connected to " + p.name
}

func (p *process) faultLocked() string {
	switch {
	case p.refused != nil:
		return fmt.Sprintf("%s has been unreachable since %s: %v", p.name, formatClock(p.silent), p.refused)
	case !p.silent.IsZero():
		return fmt.Sprintf("%s does not answer since %s", p.name, formatClock(p.silent))
	}
	return ""
}

// formatClock formats an absolute time, so that the message of a persistent fault stays constant.
func formatClock(t time.Time) string { return t.Format("15:04:05 MST") }

func (p *process) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := p.session(ctx); ctx.Err() == nil {
			p.lost(err)
			wait(ctx, nil, p.redialPause())
		}
	}
}

// redialPause returns the pause before the next connection attempt. It is short just after the connection broke, because
// only a failed attempt shows that the process has exited.
func (p *process) redialPause() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(max(fastPollInterval, time.Since(p.silent)), redial)
}

func (p *process) session(ctx context.Context) error {
	dctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	c, err := p.dial(dctx)
	if err != nil {
		return err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	control := &conn{Conn: c, vrf: p.vrf}
	if p.keeper != nil {
		p.keeper.learn(nil) // The process may have restarted.
	}
	for ctx.Err() == nil {
		began := time.Now()
		control.late = func() { p.late(began) }
		response, err := p.ask(control)
		if err != nil {
			return err
		}
		p.learn(response, began)
		p.restartTimerIfDue(ctx)
		p.checkLinks(control)
		if err := control.idle(ctx, p.wake, p.pause()); err != nil {
			return err
		}
	}
	return nil
}

// checkLinks reads the LSAs of the adjacencies if that is due. A failed query proves nothing, so it counts as no fault.
func (p *process) checkLinks(c *conn) {
	p.mu.Lock()
	wasFault := p.links.isFault()
	due := p.links.isDue(&p.answer, time.Now()) && p.inspect != nil
	p.mu.Unlock()
	in := Instance{IPv6: p.ipv6}
	unlinked := due && p.inspect(&in, c) == nil && in.hasOnlyUnlinked()
	p.mu.Lock()
	if due {
		p.links.record(unlinked, time.Now())
	}
	news := p.links.isFault() != wasFault
	p.mu.Unlock()
	if news {
		announce.Signal(p.changes)
	}
}

// late marks the process as unresponsive because a query is overdue.
func (p *process) late(since time.Time) {
	p.mu.Lock()
	news := p.silent.IsZero() || p.refused != nil
	if p.silent.IsZero() {
		p.silent = since
	}
	p.refused = nil
	p.mu.Unlock()
	if news {
		p.log.Warn("the routing daemon does not answer")
		announce.Signal(p.changes)
	}
}

// lost records a connection failure. A full listen backlog (EAGAIN) means that the process is running but unresponsive.
func (p *process) lost(err error) {
	if errors.Is(err, syscall.EAGAIN) {
		p.late(time.Now())
		return
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	p.mu.Lock()
	news := p.refused == nil || p.refused.Error() != err.Error()
	p.refused = err
	if p.silent.IsZero() {
		p.silent = time.Now()
	}
	p.mu.Unlock()
	if news {
		p.log.Warn("the routing daemon is unreachable", "error", err)
		announce.Signal(p.changes)
	}
}

func (p *process) learn(response answer, asked time.Time) {
	p.mu.Lock()
	recovered := !p.silent.IsZero()
	// The first response after a change is signalled even if identical, because the previous one could not confirm it.
	news := recovered || !p.asked.After(p.expectedChangedAt) || p.adjacencies != response.adjacencies ||
		!maps.Equal(p.has, response.has) || !maps.Equal(p.clients, response.clients)
	wasOverdue := p.setupOverdue
	p.acks.learn(p.answer, response, asked)
	news = news || p.setupOverdue != wasOverdue
	if p.keeper != nil {
		p.keeper.learn(response.own)
	}
	p.answer = response
	p.asked = asked
	p.cost.Record(min(time.Since(asked), responseTimeout)) // any excess was a stall, not the cost of the query
	p.silent = time.Time{}
	p.refused = nil
	p.mu.Unlock()
	if recovered {
		p.log.Info("the routing daemon answers")
	}
	if news {
		announce.Signal(p.changes)
	}
}

func (p *process) pause() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	gap := p.interval
	switch {
	case p.expectedChangedAt.After(p.asked):
		gap = 0
	case p.pending() && time.Since(p.expectedChangedAt) < fastPollPeriod:
		gap = fastPollInterval
	case p.pending():
		gap = min(pendingPollInterval, p.interval)
	}
	if p.keeper != nil {
		if wait, needed := p.keeper.untilRestart(); needed {
			gap = min(gap, wait)
		}
	}
	return max(gap, p.cost.Rest(minPauseRatio))
}

// pending reports whether an expected change is missing from the database or unacknowledged.
func (p *process) pending() bool {
	for prefix, present := range p.expected {
		if p.has[prefix] != present || p.ack(prefix) == Unacked {
			return true
		}
		if !present {
			delete(p.expected, prefix)
		}
	}
	return false
}

// ack returns the acknowledgement state of prefix. If the retransmission lists never drain, an announcement is presumed
// received after retransmitAckTime, provided that neighbours have acknowledged something since.
func (p *process) ack(prefix netip.Prefix) Ack {
	changedAt := p.changedAt[prefix]
	present := p.has[prefix]
	switch {
	case present && !p.some.Before(changedAt), !present && !p.every.Before(changedAt):
		return Acked
	case present && (p.withdrawsOnly || (p.unackedFellAt.After(changedAt) && time.Since(changedAt) >= retransmitAckTime)):
		return Presumed
	}
	return Unacked
}

// errTooLong rejects an implausibly large response.
var errTooLong = fmt.Errorf("the answer is longer than %d bytes", maxAnswer)

// wait returns after d, or when wake receives, or when ctx ends.
func wait(ctx context.Context, wake <-chan struct{}, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
}

// conn is a control connection that tolerates slow responses: each read timeout calls late instead of failing.
type conn struct {
	net.Conn
	late func()
	vrf  string
	buf  []byte // received but not yet consumed

	greeted  bool     // session set-up is done: BIRD's greeting or zebra's enable
	textOnly []string // commands that this FRR has no JSON form of
	types    lsaTypes // the external LSAs that FRR is asked for
}

// until reads and returns one complete response. end returns the response's length including its terminator, or
// 0 if it is incomplete.
func (c *conn) until(end func([]byte) int) ([]byte, error) {
	for {
		if n := end(c.buf); n > 0 {
			answer := slices.Clone(c.buf[:n])
			c.buf = slices.Delete(c.buf, 0, n)
			return answer, nil
		}
		if len(c.buf) > maxAnswer {
			return nil, errTooLong
		}
		if err := c.more(); err != nil {
			return nil, err
		}
	}
}

// idle is like wait, but also returns when the process closes the connection. The next query then fails.
func (c *conn) idle(ctx context.Context, wake <-chan struct{}, d time.Duration) error {
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	open, closed := context.WithCancel(ctx)
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		defer closed()
		unasked, _ := io.ReadAll(io.LimitReader(c, maxAnswer)) // until the deadline below
		c.buf = append(c.buf, unasked...)
	})
	wait(open, wake, d)
	return c.SetReadDeadline(time.Now())
}

func (c *conn) more() error {
	c.buf = slices.Grow(c.buf, max(minReadSize, len(c.buf)))
	for {
		if err := c.SetReadDeadline(time.Now().Add(responseTimeout)); err != nil {
			return err
		}
		n, err := c.Read(c.buf[len(c.buf):cap(c.buf)])
		c.buf = c.buf[:len(c.buf)+n]
		switch {
		case n > 0:
			return nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.late()
		case errors.Is(err, io.EOF):
			return errors.New("it closed the connection")
		case err != nil:
			return err
		}
	}
}

// sendCommand sends a command. Commands fit in the socket buffer, so a hung process cannot block the write.
func (c *conn) sendCommand(text string) error {
	if err := c.SetWriteDeadline(time.Now().Add(responseTimeout)); err != nil {
		return err
	}
	_, err := io.WriteString(c, text)
	return err
}
