package web

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/conncount"
)

// quiet is a fake daemon without events, so long polls stay open.
type quiet struct {
	staticSource
	polling chan struct{}
}

const longPollSeq = 7

func (q quiet) Events(ctx context.Context, since uint64) ([]control.Event, error) {
	if since == longPollSeq {
		q.polling <- struct{}{}
	}
	<-ctx.Done()
	return nil, nil
}

func (quiet) Held(context.Context, time.Time) ([]control.Held, error) { return nil, nil }

func (quiet) Local(context.Context, string) (*report.Local, error) { return new(report.Local), nil }

// fetch uses a new connection and leaves it open until the test ends. It returns the status, or 0 after an error.
func fetch(t *testing.T, url string) int {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{}}
	response, err := client.Get(url)
	if err != nil {
		return 0
	}
	t.Cleanup(func() { _ = response.Body.Close() })
	if response.Header.Get("Content-Type") != "text/event-stream" {
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			return 0
		}
	}
	return response.StatusCode
}

func TestOpenConnectionsLeaveRoomForMetrics(t *testing.T) {
	const clients = 80 // more than one address may connect
	for name, paths := range map[string][]string{
		"long polls":       {"/api/v1/events?since=7&wait=30s"},
		"idle connections": {"/static/page.css"},
		"browsers":         {"/static/page.css", "/api/v1/events?since=7&wait=30s"},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			handled := make(chan struct{}, 2*clients)
			endpoint := controlhttp.Endpoint{Handler: open(quiet{staticSource{snap: busy(t, 2)}, handled}), Crowded: func(string) {}}
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			running.Go(func() {
				if err := controlhttp.ServeEndpoint(t.Context(), listener, endpoint, slog.New(slog.DiscardHandler)); err != nil {
					t.Error(err)
				}
			})
			base := "http://" + listener.Addr().String()
			for i := range clients {
				running.Go(func() {
					if status := fetch(t, base+paths[i%len(paths)]); status != http.StatusOK && i < 40 && t.Context().Err() == nil {
						t.Errorf("client %d: status %d, want 200", i, status)
					}
					handled <- struct{}{}
				})
				<-handled
			}
			if status := fetch(t, base+"/metrics"); status != http.StatusOK {
				t.Errorf("/metrics: status %d, want 200", status)
			}
		})
	}
}

func TestBrowsersDoNotUseUpTheRateLimitOfMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler := open(staticSource{snap: busy(t, 2)})
		for range requestBurst {
			get(t, handler, "GET /static/page.css", nil)
		}
		for path, want := range map[string]int{"/static/page.css": http.StatusTooManyRequests, "/metrics": http.StatusOK} {
			if got := get(t, handler, "GET "+path, nil).Code; got != want {
				t.Errorf("%s: status %d, want %d", path, got, want)
			}
		}
	})
}

func (quiet) RecordedEvents() []control.Event { return nil }

func (quiet) Summary(time.Time) journal.Summary { return journal.Summary{} }

func (quiet) Connections(context.Context) conncount.Counts { return conncount.Counts{} }
