package controlhttp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// open connects and writes text, leaving the connection open.
func open(t *testing.T, network, address, text string) net.Conn {
	t.Helper()
	c, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_, _ = io.WriteString(c, text) // the server may already have evicted the connection
	return c
}

const unfinished = "POST /v1/intents HTTP/1.1\r\nHost: rhid\r\nContent-Length: 100\r\n\r\n{"

// A runaway script that leaves requests unfinished must not lock operators out.
func TestUnfinishedBodiesDoNotKeepOperatorsOut(t *testing.T) {
	path, client, _ := serve(t)
	for range 500 {
		open(t, "unix", path, unfinished)
	}
	ctx, cancel := context.WithTimeout(t.Context(), requestTimeout/2)
	defer cancel()
	if _, err := client.Status(ctx); err != nil {
		t.Errorf("an operator, beside 500 requests without end: %v", err)
	}
}

func TestUnfinishedBodyIsTimedOut(t *testing.T) {
	t.Parallel()
	path, _, src := serve(t)
	for _, request := range []string{unfinished, strings.Replace(unfinished, "POST /v1/intents", "GET /v1/status", 1)} {
		c := open(t, "unix", path, request)
		if err := c.SetReadDeadline(time.Now().Add(10 * requestTimeout)); err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(c)
		if err != nil || !strings.HasPrefix(string(b), "HTTP/1.1 408 ") {
			t.Errorf("answered %q, %v", b, err)
		}
	}
	if len(src.intent) > 0 {
		t.Error("half an intent was taken")
	}
}

func TestBodyTooLongIsRefused(t *testing.T) {
	path, client, _ := serve(t)
	err := client.Report(t.Context(), []control.Report{{Service: strings.Repeat("x", maxBody), OK: 1}})
	if err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("a body of more than %d bytes: %v", maxBody, err)
	}
	if _, err := NewClient(path).Status(t.Context()); err != nil {
		t.Error(err)
	}
}

// A control.socket that names a file by mistake must not delete it.
func TestFileInTheSocketsPlaceIsLeftAlone(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "rhid.yaml")
	if err := os.WriteFile(file, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{file, link, dir} {
		if _, err := Listen(path, ""); err == nil || !strings.Contains(err.Error(), "not a socket") {
			t.Errorf("listening on %s: %v", path, err)
		}
	}
	if b, err := os.ReadFile(link); err != nil || string(b) != "precious" {
		t.Errorf("the file has %q, %v", b, err)
	}
}

// The monitoring socket serves the same reports as the control socket, and refuses every change.
func TestMonitorOnlyReads(t *testing.T) {
	path := filepath.Join(t.TempDir(), "monitor")
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	src := &source{intent: make(chan control.Intent, 1), events: []control.Event{{Seq: 1}}}
	go func() { done <- ServeMonitor(ctx, path, "", src, slog.New(slog.DiscardHandler)) }()
	c := NewClient(path)
	for _, err := c.Status(ctx); err != nil; _, err = c.Status(ctx) { // until it listens
		if !errors.Is(err, ErrUnreachable) {
			t.Fatal(err)
		}
	}
	_, explained := c.Explain(ctx, "e sign/ature")
	_, happened := c.Events(ctx, 0, 0)
	_, checked := c.Checks(ctx, "atm", "")
	_, foreseen := c.Foresee(ctx, []string{"node:a"})
	if err := errors.Join(explained, happened, checked, foreseen); err != nil {
		t.Error(err)
	}
	_, ran := c.TestCheck(ctx, "atm-echo@10.9.1.1:9100")
	_, trusted := c.TrustNode(ctx, "lb-3")
	for what, err := range map[string]error{
		"drain": c.Intend(ctx, control.Intent{Kind: "drain", Subject: "node:lb-1"}), "reload": c.Reload(ctx, false),
		"report": c.Report(ctx, []control.Report{{Service: "atm", OK: 1}}),
		"keys":   c.RotateKey(ctx, []byte("0123456789abcdef")), "test": ran, "trust": trusted,
	} {
		if err == nil || !strings.Contains(err.Error(), "for monitoring") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if len(src.intent)+len(src.reports) > 0 {
		t.Error("something was taken")
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// noTimeoutListener accepts connections whose reads never time out, so that only eviction frees a slot.
type noTimeoutListener struct{ net.Listener }

func (l noTimeoutListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return noTimeoutConn{c}, err
}

type noTimeoutConn struct{ net.Conn }

// SetReadDeadline keeps a deadline in the past, with which net/http interrupts its own reads.
func (c noTimeoutConn) SetReadDeadline(deadline time.Time) error {
	if deadline.After(time.Now()) {
		deadline = time.Time{}
	}
	return c.Conn.SetReadDeadline(deadline)
}

// Idle unauthenticated connections must not block applications' reports, and their eviction is reported.
func TestIdleConnectionsDoNotBlockReports(t *testing.T) {
	const token = "0123456789abcdef"
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	var turned atomic.Int64
	src := &source{}
	log := slog.New(slog.DiscardHandler)
	at := Endpoint{Handler: ReportsHandler(func() string { return token }, src, log), Crowded: func(string) { turned.Add(1) }}
	go func() { done <- ServeEndpoint(ctx, noTimeoutListener{l}, at, log) }()
	report := func(c *http.Client) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+l.Addr().String()+"/v1/reports",
			strings.NewReader(`[{"service":"atm","ok":1}]`))
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := c.Do(req)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, resp.Body)
		if err == nil && resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("answered %s", resp.Status)
		}
		return errors.Join(err, resp.Body.Close())
	}
	app := &http.Client{Transport: &http.Transport{}} // keeps its connection
	if err := report(app); err != nil {
		t.Fatal(err)
	}
	for i := range 1200 {
		from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 9, byte(i/60), 1)}} // 60 each from 20 addresses
		c, err := from.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
	}
	if err := report(app); err != nil {
		t.Error("the application, on the connection it had:", err)
	}
	if err := report(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}); err != nil {
		t.Error("the application, on a new connection:", err)
	}
	if n := turned.Load(); n < 1200-endpointConns {
		t.Errorf("%d connections were closed", n)
	}
	if len(src.reports) != 3 {
		t.Errorf("%d reports were taken", len(src.reports))
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
