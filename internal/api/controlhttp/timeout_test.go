package controlhttp

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
)

func TestRequestsToFrozenDaemonEnd(t *testing.T) {
	const halfAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{"
	for _, tt := range []struct {
		method, path, answer string
		limit                time.Duration
		advice               string
	}{
		{http.MethodGet, "/v1/status", "", 10 * time.Second, "stopped or frozen"},
		{http.MethodGet, "/v1/status", halfAnswer, 10 * time.Second, "stopped or frozen"},
		{http.MethodGet, "/v1/events?wait=20s", "", 30 * time.Second, "stopped or frozen"},
		{http.MethodPost, "/v1/reload", "", time.Minute, "whether the command has taken effect"},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			go func() {
				_, _ = far.Read(make([]byte, 4096))
				_, _ = io.WriteString(far, tt.answer)
			}()
			dial := func(context.Context, string, string) (net.Conn, error) { return near, nil }
			client := &Client{http: &http.Client{Transport: &http.Transport{DialContext: dial}}}
			began := time.Now()
			_, err := ask[control.Status](t.Context(), client, tt.method, tt.path, nil)
			if took := time.Since(began); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), tt.advice) || took != tt.limit {
				t.Errorf("%s: after %v: %v", tt.path, took, err)
			}
		})
	}
}
