package probe

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/checks"
)

// answers returns a server that reads what is sent, at most once, and answers.
func answers(read bool, parts ...string) func(net.Conn) {
	return func(c net.Conn) {
		if read {
			var buf [2048]byte
			_, _ = c.Read(buf[:]) // the reply does not depend on the request
		}
		for _, p := range parts {
			_, _ = io.WriteString(c, p) // the probe may have closed already
		}
	}
}

// holds answers and then keeps the connection open until the other side is
// done.
func holds(parts ...string) func(net.Conn) {
	return func(c net.Conn) {
		answers(false, parts...)(c)
		_, _ = io.Copy(io.Discard, c) // until the probe closes
	}
}

// asked answers the first request, and then keeps the connection open.
func asked(answer string) func(net.Conn) {
	return func(c net.Conn) {
		answers(true, answer)(c)
		holds()(c)
	}
}

// halfCloses answers a request, half-closes and keeps reading, because closing at once could send a reset.
func halfCloses(parts ...string) func(net.Conn) {
	return func(c net.Conn) {
		answers(len(parts) > 0, parts...)(c)
		_ = c.(*net.TCPConn).CloseWrite() // a failure shows as another result
		_, _ = io.Copy(io.Discard, c)
	}
}

// inTurn sends the first part at once, and each further part after a packet from the probe.
func inTurn(parts ...string) func(net.Conn) {
	return func(c net.Conn) {
		for _, p := range parts {
			answers(false, p)(c)
			answers(true)(c)
		}
		holds()(c)
	}
}

// fakeConn is a connection that returns fixed data, whatever is written to it. Reads block until the first
// write or Close.
type fakeConn struct {
	net.Conn
	data  io.Reader
	sent  bytes.Buffer
	once  sync.Once
	asked chan struct{}
}

func newFakeConn(data []byte) *fakeConn {
	return &fakeConn{data: bytes.NewReader(data), asked: make(chan struct{})}
}

func (m *fakeConn) Read(b []byte) (int, error) {
	<-m.asked
	return m.data.Read(b)
}

func (m *fakeConn) Write(b []byte) (int, error) {
	m.once.Do(func() { close(m.asked) })
	return m.sent.Write(b)
}

func (m *fakeConn) Close() error {
	m.once.Do(func() { close(m.asked) })
	return nil
}

func (m *fakeConn) SetDeadline(time.Time) error { return nil }

// fuzzSession feeds arbitrary bytes to probes as the server's response. Each probe must return a
// well-formed result, and no library may panic.
func fuzzSession(f *testing.F, options []checks.Options, seeds ...string) {
	f.Helper()
	for i := range options {
		for _, s := range seeds {
			f.Add(uint8(i), []byte(s))
		}
	}
	greets := []string{"SMTP", "FTP"}
	f.Fuzz(func(t *testing.T, which uint8, data []byte) {
		prober, err := options[int(which)%len(options)].Prober(checks.Target{Host: "a.example", Port: 1})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), probeLimit)
		defer cancel()
		conn := newFakeConn(data)
		var res checks.Result
		switch p := prober.(type) {
		case *mysqlProber:
			conn.Close()
			res = p.probeOver(ctx, conn)
		case *sessionProber:
			if slices.Contains(greets, p.protocol) {
				conn.Close()
			}
			res = p.over(p.begin(ctx, conn))
		}
		if res.OK != (res.Cause == checks.CauseNone) || res.Detail == "" || res.Cause == checks.CauseTimeout ||
			len(res.Detail) > 1000 || strings.ContainsAny(res.Detail, "\n\x00\x1b") || strings.Contains(res.Detail, "the library failed") {
			t.Fatalf("%+v", res)
		}
	})
}
