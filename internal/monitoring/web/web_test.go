package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/report"
)

// source is a fake daemon that has only a phase.
type source struct {
	Source
	phase string
	taken atomic.Int32
}

func (s *source) Snapshot(context.Context) (*report.Snapshot, error) {
	s.taken.Add(1)
	return &report.Snapshot{Phase: s.phase, Model: &model.Model{}}, nil
}

func (s *source) TestCheck(context.Context, string) ([]control.CheckTest, error) {
	return []control.CheckTest{{Name: "echo"}}, nil
}

// get sends a request to h, and checks the security headers of the response.
func get(t *testing.T, h http.Handler, request string, change func(*http.Request)) *httptest.ResponseRecorder {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://127.0.0.1:9152"+path, nil)
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if csp := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") {
		t.Errorf("%s: policy %q", request, csp)
	}
	for name, want := range map[string]string{"X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY",
		"Referrer-Policy": "no-referrer"} {
		if got := w.Header().Get(name); got != want {
			t.Errorf("%s: %s %q", request, name, got)
		}
	}
	return w
}

func bearer(token string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+token) }
}

func certificate(name string, verified bool) func(*http.Request) {
	return func(r *http.Request) {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name + ".bank.example"}}
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{c}}
		if verified {
			r.TLS.VerifiedChains = [][]*x509.Certificate{{c}}
		}
	}
}

// Each endpoint requires its role. Anonymous clients get only liveness and readiness.
func TestRolePermissions(t *testing.T) {
	const viewer, operator = "a-viewer's-token", "an-operator's-token"
	access := &Access{
		{Role: Viewer, Token: viewer, Names: []string{"prometheus.bank.example"}},
		{Role: Operator, Token: operator, Names: []string{"noc"}},
		{Role: Operator},
	}
	password := func(r *http.Request) { r.SetBasicAuth("li.wei", viewer) }
	elsewhere := func(r *http.Request) {
		bearer(operator)(r)
		r.Header.Set("Sec-Fetch-Site", "cross-site")
	}
	const health, status, check = "GET /healthz", "GET /api/v1/status", "POST /api/v1/checks/echo/test"
	for _, tt := range []struct {
		name    string
		change  func(*http.Request)
		request string
		want    int
	}{
		{"nobody", nil, health, 200},
		{"nobody", nil, "GET /readyz", 200},
		{"nobody", nil, status, 401},
		{"nobody", nil, check, 401},
		{"a wrong token", bearer("another-token-1234"), status, 401},
		{"no token, where a role has none", bearer(""), check, 401},
		{"a viewer", bearer(viewer), status, 200},
		{"a viewer", bearer(viewer), check, 403},
		{"a viewer who wants to drain", bearer(viewer), "POST /api/v1/intents", 405},
		{"a viewer with a browser", password, status, 200},
		{"an operator", bearer(operator), status, 200},
		{"an operator", bearer(operator), check, 200},
		{"an operator who wants to drain", bearer(operator), "POST /api/v1/intents", 405},
		{"an operator, sent by a page from elsewhere", elsewhere, check, 403},
		{"a certificate by its DNS name", certificate("prometheus", true), status, 200},
		{"a certificate by its common name", certificate("noc", true), check, 200},
		{"a certificate with another name", certificate("web", true), status, 401},
		{"a certificate from anywhere", certificate("noc", false), status, 401},
		{"nowhere", bearer(viewer), "GET /etc/passwd", 404},
	} {
		h := Handler(&source{phase: "running"}, func() *Access { return access }, slog.New(slog.DiscardHandler))
		if w := get(t, h, tt.request, tt.change); w.Code != tt.want {
			t.Errorf("%s, %s: %d %s, want %d", tt.name, tt.request, w.Code, w.Body, tt.want)
		}
	}
}

// Without roles, a foreign Host header is refused, which prevents DNS rebinding.
func TestLoopbackRejectsForeignHostHeader(t *testing.T) {
	h := Handler(&source{phase: "running"}, func() *Access { return &Access{} }, slog.New(slog.DiscardHandler))
	for host, want := range map[string]int{
		"127.0.0.1:9152": 200, "[::1]:9152": 200, "localhost:9152": 200, "localhost": 200,
		"evil.example:9152": 401, "127.0.0.1.evil.example": 401,
	} {
		if w := get(t, h, "GET /api/v1/status", func(r *http.Request) { r.Host = host }); w.Code != want {
			t.Errorf("%s: %d, want %d", host, w.Code, want)
		}
	}
}

// Anonymous clients cannot exhaust the rate limit of authenticated ones.
func TestAnonymousClientsHaveOwnRateLimit(t *testing.T) {
	access := &Access{{Role: Viewer, Token: "0123456789abcdef"}}
	h := Handler(&source{phase: "running"}, func() *Access { return access }, slog.New(slog.DiscardHandler))
	turned := 0
	for range 10 * requestBurst {
		if w := get(t, h, "GET /api/v1/status", nil); w.Code == http.StatusTooManyRequests {
			turned++
		}
	}
	if turned == 0 {
		t.Error("no stranger was turned away")
	}
	if w := get(t, h, "GET /api/v1/status", bearer("0123456789abcdef")); w.Code != http.StatusOK {
		t.Errorf("a viewer: %d", w.Code)
	}
}

// A thousand concurrent requests cost the event loop one snapshot, which is never older than a request.
func TestBrowsersShareSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &source{}
		c := newSharedSource(src)
		began := time.Now()
		ask := func(n int) {
			var all sync.WaitGroup
			for range n {
				all.Go(func() {
					before := src.taken.Load()
					if _, err := c.Snapshot(t.Context()); err != nil || src.taken.Load() == before {
						t.Errorf("%v; a snapshot from before it was asked for: %v", err, src.taken.Load() == before)
					}
				})
			}
			all.Wait()
		}
		ask(1)
		if d := time.Since(began); d != 0 {
			t.Errorf("the first waited for %v", d)
		}
		ask(1000)
		ask(1000)
		if n, d := src.taken.Load(), time.Since(began); n != 3 || d != 2*snapshotInterval {
			t.Errorf("%d snapshots in %v, want 3 in %v", n, d, 2*snapshotInterval)
		}
	})
}
