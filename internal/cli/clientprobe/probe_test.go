package clientprobe

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// serve starts a loopback server and returns options with which to probe it.
func serve(t *testing.T, handle func(*net.TCPConn)) *Options {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.AcceptTCP()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return &Options{
		Target: netip.MustParseAddrPort(listener.Addr().String()), Send: "ping", Expect: "ping",
		For: time.Minute, Interval: time.Hour, Timeout: time.Minute, HeldTimeout: time.Minute,
	}
}

func TestFailuresAreClassified(t *testing.T) {
	for _, tt := range []struct {
		name, cause string
		fail        func(*net.TCPConn)
		timeout     time.Duration
	}{
		{"reset", "reset", func(c *net.TCPConn) { _ = c.SetLinger(0) }, time.Minute},
		{"orderly close", "closed", func(*net.TCPConn) {}, time.Minute},
		{"wrong answer", "answer", func(c *net.TCPConn) { _, _ = io.WriteString(c, "503") }, time.Minute},
		{"late match", "answer", func(c *net.TCPConn) { _, _ = io.WriteString(c, strings.Repeat("x", maxAnswer)+"ping") }, time.Minute},
		{"hang", "timeout", func(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c) }, 50 * time.Millisecond},
	} {
		failAfter := func(requests int64) *Options {
			return serve(t, func(c *net.TCPConn) {
				_, _ = io.CopyN(c, c, 4*requests)
				_, _ = io.CopyN(io.Discard, c, 4)
				tt.fail(c)
			})
		}
		short := failAfter(0)
		short.For = time.Nanosecond
		short.Timeout = tt.timeout
		if s := Run(t.Context(), short, func(ProbeEvent) {}); s.OK() || !s.Down || s.Failed[tt.cause] != 1 {
			t.Errorf("%s of a short connection: want cause %s, got\n%v", tt.name, tt.cause, s)
		}
		held := failAfter(3)
		held.Held = 1
		held.HeldInterval = minInterval
		held.HeldTimeout = tt.timeout
		ctx, cancel := context.WithCancel(t.Context())
		s := Run(ctx, held, func(e ProbeEvent) {
			if e.Kind == KindLost {
				cancel()
			}
		})
		cancel()
		if s.OK() || s.Outages != 0 || s.HeldLost[tt.cause] != 1 {
			t.Errorf("%s of a held connection: want cause %s, got\n%v", tt.name, tt.cause, s)
		}
	}
}

func TestStoppingIsNoLoss(t *testing.T) {
	o := serve(t, func(c *net.TCPConn) { _, _ = io.Copy(c, c) })
	o.Held = 5
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := Run(ctx, o, func(e ProbeEvent) {
		if e.Kind == KindHolding {
			cancel()
		}
	})
	if !s.OK() || s.HeldOpened != 5 {
		t.Error(s)
	}
}

func TestOutagesAreTimed(t *testing.T) {
	start := time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)
	var got string
	rec := newRecorder("vip", start, func(e ProbeEvent) { got += e.String() + "\n" })
	for i, err := range []error{nil, os.ErrDeadlineExceeded, syscall.ENETUNREACH, nil, syscall.ECONNREFUSED} {
		rec.recordAttempt(attempt{start.Add(time.Duration(i) * time.Second), 1500 * time.Millisecond, err})
	}
	rec.finish(start.Add(6 * time.Second))
	const want = `2026-03-01 09:00:01.500 +0000  reachable
2026-03-01 09:00:01.000 +0000  outage: timeout
2026-03-01 09:00:04.500 +0000  recovered after 3.5s
2026-03-01 09:00:04.000 +0000  outage: refused

vip, probed for 6s
short connections: 5 tried, 3 failed (1 refused, 1 timeout, 1 unreachable), slowest success 1.5s
outages:           2, longest 3.5s, total 5s, still down at the end
held connections:  0 opened, 0 lost
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestParseTarget(t *testing.T) {
	for text, valid := range map[string]bool{
		"192.0.2.1:443": true, "[2001:db8::1]:443": true, "": false, "192.0.2.1": false, "192.0.2.1:0": false,
		"192.0.2.1:65536": false, "2001:db8::1:443": false, "atm:443": false, "0.0.0.0:443": false, "[ff02::1]:443": false,
	} {
		if _, err := ParseTarget(text); (err == nil) != valid {
			t.Errorf("%q: error %v, want valid=%v", text, err, valid)
		}
	}
}

func FuzzUnescape(f *testing.F) {
	for _, seed := range []string{"", "GET /\r\n", "\x00\xff", `"银行\`, `\x1`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := Unescape(text); !strings.Contains(text, `\`) && got != text {
			t.Errorf("Unescape(%q) = %q", text, got)
		}
		quoted := strconv.QuoteToASCII(text)
		if got, err := Unescape(quoted[1 : len(quoted)-1]); err != nil || got != text {
			t.Errorf("Unescape(%s) = %q, %v", quoted, got, err)
		}
	})
}
