// Package web serves the status page and the monitoring endpoints over HTTP. It changes no daemon state:
// responses are derived from snapshots by internal/monitoring/report.
//
// server.routes lists each endpoint's net/http pattern, required role and handler. Handlers take a Snapshot
// from server.src, which report.Status and report.Explain convert to the types of internal/api/control. The page
// keeps itself current by fetching itself again. Scripts and styles are served as routes, because the content
// security policy forbids inline and cross-origin content.
package web

import (
	"context"
	"html/template"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/conncount"
)

// Source provides the daemon's state.
type Source interface {
	control.Source
	// Snapshot returns the daemon's current state. Callers must not modify it.
	Snapshot(ctx context.Context) (*report.Snapshot, error)
	// Local fetches a peer's local report. The content is untrusted: only its size is checked, against report.MostLocal.
	Local(ctx context.Context, node string) (*report.Local, error)
	// Summary returns the outages and handovers from the journal, or none if there is no journal.
	Summary(since time.Time) journal.Summary
	// RecordedEvents returns a copy of the recent events of all nodes from the journal, or none if there is no journal.
	RecordedEvents() []control.Event
	// Connections counts the clients' connections on this host.
	Connections(ctx context.Context) conncount.Counts
}

// server holds the handlers' shared state.
type server struct {
	src   Source
	log   *slog.Logger
	pages map[string]*template.Template // by language

	mu      sync.Mutex
	cache   map[string]renderedPage
	others  map[string]*peerQuery // by name
	servers serverQuery
}

// route is one HTTP endpoint.
type route struct {
	pattern string
	role    Role // minimum required
	handler http.Handler
}

func (s *server) routes() []route {
	api := http.StripPrefix("/api", controlhttp.MonitorHandler(s.src, s.log))
	return []route{
		{"GET /{$}", Viewer, http.HandlerFunc(s.page)},
		{"GET /static/{file}", Viewer, http.FileServerFS(files)},
		{"GET /static/{library}/{file}", Viewer, http.FileServerFS(files)},
		{"GET /healthz", Anybody, s.health(false)},
		{"GET /readyz", Anybody, s.health(true)},
		{"GET /metrics", Viewer, s.metrics()},
		{"GET /api/v1/", Viewer, limitStreams(api)},
		{"POST /api/v1/checks/{name}/test", Operator, http.StripPrefix("/api", controlhttp.Handler(s.src, s.log))},
	}
}

// Rate limit (requests per second) and burst, applied separately to authorised and anonymous clients, so
// that none can starve the daemon of CPU.
const (
	requestRate  = 50
	requestBurst = 100
)

// Handler returns the HTTP handler for src. It calls access on each request, so that grants can change at run time.
func Handler(src Source, access func() *Access, log *slog.Logger) http.Handler {
	s := &server{src: newSharedSource(src), log: log, pages: pages(), cache: map[string]renderedPage{}, others: map[string]*peerQuery{}}
	anonymous := rate.NewLimiter(requestRate, requestBurst)
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		known := rate.NewLimiter(requestRate, requestBurst) // for each route, so that browsers cannot starve /metrics
		mux.HandleFunc(r.pattern, func(w http.ResponseWriter, q *http.Request) {
			role := access().role(q)
			limit := anonymous
			if role > Anybody {
				limit = known
				controlhttp.Vouch(q)
				if !controlhttp.ReserveKeepAlive(q) {
					w.Header().Set("Connection", "close")
				}
			}
			switch {
			case !limit.Allow():
				w.Header().Set("Retry-After", "1")
				http.Error(w, "too many requests", http.StatusTooManyRequests)
			case role >= r.role:
				r.handler.ServeHTTP(w, q)
			case role > Anybody:
				http.Error(w, "this requires the role "+r.role.String(), http.StatusForbidden)
			default:
				w.Header().Set("WWW-Authenticate", `Basic realm="rhid: any name, and the token as password", charset="UTF-8"`)
				http.Error(w, "a token or a client certificate is needed", http.StatusUnauthorized)
			}
		})
	}
	return withSecurityHeaders(http.NewCrossOriginProtection().Handler(mux))
}

// withSecurityHeaders restricts browsers to same-origin content.
func withSecurityHeaders(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for k, v := range map[string]string{
			"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
				"base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
			"Cache-Control":                "no-store",
			"Cross-Origin-Opener-Policy":   "same-origin",
			"Cross-Origin-Resource-Policy": "same-origin",
			"Referrer-Policy":              "no-referrer",
			"X-Content-Type-Options":       "nosniff",
			"X-Frame-Options":              "DENY",
		} {
			w.Header().Set(k, v)
		}
		h.ServeHTTP(w, r)
	})
}
