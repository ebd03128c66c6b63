package controlhttp

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

// No request causes a panic, and every successful response is JSON.
func FuzzRequests(f *testing.F) {
	f.Add("POST", "/v1/intents", `{"kind":"drain","subject":"node:lb-1","for":1}`)
	f.Add("POST", "/v1/reports", `[{"service":"atm","ok":1}]`)
	f.Add("POST", "/v1/keys", `{"Key":"MDEyMzQ1Njc4OWFiY2RlZg=="}`)
	f.Add("POST", "/v1/trust", `{"node":"lb-1"}`)
	f.Add("GET", "/v1/events?since=-1&wait=1h", "")
	f.Add("GET", "/v1/foresee?fail=node:a&fail=%00", "")
	f.Fuzz(func(t *testing.T, method, path, body string) {
		u, err := url.ParseRequestURI(path)
		if err != nil || !strings.HasPrefix(u.Path, "/v1/") || strings.ContainsAny(method, " \r\n") {
			return // net/http would reject it, or it is a slow profiling request
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // so that an events request does not wait
		h := Handler(&source{intent: make(chan control.Intent, 1)}, slog.New(slog.DiscardHandler))
		r := &http.Request{Method: method, URL: u, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r.WithContext(ctx))
		if w.Code == http.StatusOK && !strings.HasPrefix(w.Header().Get("Content-Type"), "application/json") {
			t.Errorf("%s %s: %d %s", method, path, w.Code, w.Header().Get("Content-Type"))
		}
	})
}
