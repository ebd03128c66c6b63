// Package controlhttp has the server and the client of the daemon's API: HTTP and JSON over a unix socket. It holds no
// state; every response comes from the daemon through control.Source.
package controlhttp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/async"
	"rhid/internal/sys/duration"
)

// maxWait bounds how long an events request waits for an event.
const maxWait = 30 * time.Second

// Serve serves the control API on l until ctx ends, then closes it.
func Serve(ctx context.Context, l net.Listener, src control.Source, log *slog.Logger) error {
	return serveSocket(ctx, l, Handler(src, log), src, log)
}

// monitorRetry is the delay between attempts to open the monitoring socket.
const monitorRetry = 5 * time.Second

// ServeMonitor serves the read-only API on a second socket until ctx ends. It retries if the socket cannot be opened,
// because that must not stop the announcements.
func ServeMonitor(ctx context.Context, path, group string, src control.Source, log *slog.Logger) error {
	for lastError := ""; ctx.Err() == nil; {
		l, err := Listen(path, group)
		if err == nil {
			err = serveSocket(ctx, l, MonitorHandler(src, log), src, log)
		}
		if err != nil && err.Error() != lastError {
			log.Error("socket for monitoring is not open", "socket", path, "error", err, "retry", monitorRetry)
			lastError = err.Error()
		}
		async.Sleep(ctx, monitorRetry)
	}
	return nil
}

// keyRequest carries a gossip key: for all nodes or, with Here, for this one only.
type keyRequest struct {
	Key  []byte
	Here bool `json:",omitempty"`
}

// Handler returns the HTTP interface over src.
func Handler(src control.Source, log *slog.Logger) http.Handler {
	mux := http.NewServeMux()
	handleAll(routes(mux, src, log), src)
	// For profiling a busy daemon with go tool pprof, over the socket.
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	return mux
}

// handleAll registers the routes of the control socket. Each one that changes something must name its caller.
func handleAll(handle route, src control.Source) {
	handleReadOnly(handle, src)
	handle("POST /v1/checks/{name}/test", func(r *http.Request) (any, error) {
		return src.TestCheck(r.Context(), r.PathValue("name"))
	})
	handleReloads(handle, src)
	handle("POST "+rolloutPath, withBody(func(r *http.Request, record control.RolloutRecord) (any, error) {
		record.Who = Caller(r.Context())
		return struct{}{}, src.RecordRollout(r.Context(), record)
	}))
	handle("GET "+doctorPath, func(r *http.Request) (any, error) { return src.Diagnose(r.Context()) })
	handle("POST /v1/drill", withBody(func(r *http.Request, drill control.DrillRequest) (any, error) {
		drill.Who = Caller(r.Context())
		started, err := src.StartDrill(r.Context(), drill)
		return started, withAttempt(err, "drill "+drill.Subject)
	}))
	handle("POST /v1/drill/stop", func(r *http.Request) (any, error) {
		return src.StopDrill(r.Context(), r.URL.Query().Get("id"), Caller(r.Context()))
	})
	handle("POST "+previewPath, func(r *http.Request) (any, error) {
		text, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, &badRequest{"the configuration cannot be read: " + err.Error()}
		}
		if query := r.URL.Query(); query.Has("rollout") {
			request := control.RolloutPreviewRequest{Configuration: string(text), AwaitsFiles: query.Has("awaits_files")}
			return src.PreviewRollout(r.Context(), request)
		}
		return src.Preview(r.Context(), string(text))
	})
	handle("POST /v1/intents", withBody(func(r *http.Request, i control.Intent) (any, error) {
		i.Who = Caller(r.Context())
		return struct{}{}, withAttempt(src.Intend(r.Context(), i), describeIntent(&i))
	}))
	handle("POST /v1/reports", func(r *http.Request) (any, error) { return struct{}{}, acceptReports(r, src) })
	handle("POST /v1/keys", withBody(func(r *http.Request, k keyRequest) (any, error) {
		if k.Here {
			return struct{}{}, src.AddKey(r.Context(), k.Key)
		}
		return struct{}{}, src.RotateKey(r.Context(), k.Key)
	}))
	handle("POST /v1/trust", withBody(func(r *http.Request, t control.Trust) (any, error) {
		t.Who = Caller(r.Context())
		trusted, err := src.TrustNode(r.Context(), t)
		return trusted, withAttempt(err, "trust "+t.Node)
	}))
}

var errReadOnly = errors.New("this socket is for monitoring: it is read-only")

// MonitorHandler is the read-only subset of Handler.
func MonitorHandler(src control.Source, log *slog.Logger) http.Handler {
	mux := http.NewServeMux()
	handleReadOnly(routes(mux, src, log), src)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		recordRefusal(src, r, errReadOnly)
		writeJSON(w, http.StatusForbidden, control.Problem{Error: errReadOnly.Error()}, log)
	})
	return mux
}

// route registers a function that answers the requests for a pattern with JSON.
type route func(pattern string, f func(*http.Request) (any, error))

// routes returns a route that registers on mux.
func routes(mux *http.ServeMux, src control.Source, log *slog.Logger) route {
	return func(pattern string, f func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			v, err := f(r)
			if err != nil {
				recordRefusal(src, r, err)
			}
			reply(w, v, err, log)
		})
	}
}

// handleReadOnly registers the read-only routes.
func handleReadOnly(handle route, src control.Source) {
	handle("GET /v1/drill", func(r *http.Request) (any, error) { return src.DrillReport(r.Context(), r.URL.Query().Get("id")) })
	handle("GET /v1/names/{name}", func(r *http.Request) (any, error) {
		client, err := control.ParseDNSClient(r.URL.Query().Get("client"))
		if err != nil {
			return nil, &badRequest{"client: " + err.Error()}
		}
		return src.ExplainName(r.Context(), r.PathValue("name"), client)
	})
	handle("GET /v1/status", func(r *http.Request) (any, error) { return src.Status(r.Context()) })
	handle("GET /v1/services/{name}", func(r *http.Request) (any, error) {
		return src.Explain(r.Context(), r.PathValue("name"))
	})
	handle("GET /v1/events", func(r *http.Request) (any, error) { return events(r, src) })
	handle("GET /v1/held", withSince(func(ctx context.Context, since time.Time) (any, error) { return src.Held(ctx, since) }))
	handle("GET /v1/outages", withSince(func(ctx context.Context, since time.Time) (any, error) { return src.RecentOutages(ctx, since) }))
	handle("GET /v1/checks", func(r *http.Request) (any, error) {
		q := r.URL.Query()
		return src.Checks(r.Context(), q.Get("of"), q.Get("node"))
	})
	handle("GET /v1/servers", func(r *http.Request) (any, error) {
		addresses := r.URL.Query()["address"]
		if i := slices.IndexFunc(addresses, func(text string) bool { return !control.IsAddress(text) }); i >= 0 {
			return nil, &badRequest{fmt.Sprintf("address: %q is neither an address nor a subnet", addresses[i])}
		}
		return src.Servers(r.Context(), addresses)
	})
	handle("GET /v1/foresee", func(r *http.Request) (any, error) {
		return src.Foresee(r.Context(), r.URL.Query()["fail"])
	})
}

// withSince passes the time that lies ?since=DURATION ago to f.
func withSince(f func(context.Context, time.Time) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		d, err := duration.Parse(r.URL.Query().Get("since"))
		if err != nil {
			return nil, &badRequest{"since: " + err.Error()}
		}
		return f(r.Context(), time.Now().Add(-d))
	}
}

// withBody passes the decoded JSON body of a request to f.
func withBody[T any](f func(*http.Request, T) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var body T
		dec := json.NewDecoder(r.Body)
		dec.DisallowUnknownFields()
		if err := dec.Decode(&body); err != nil {
			return nil, &badRequest{"invalid request body: " + err.Error()}
		}
		return f(r, body)
	}
}

// events serves ?since=N&wait=DURATION.
func events(r *http.Request, src control.Source) (any, error) {
	q := r.URL.Query()
	since, err := strconv.ParseUint(cmp.Or(q.Get("since"), "0"), 10, 64)
	if err != nil {
		return nil, &badRequest{fmt.Sprintf("since: %q is not a number", q.Get("since"))}
	}
	wait, err := duration.Parse(cmp.Or(q.Get("wait"), "0s"))
	if err != nil {
		return nil, &badRequest{fmt.Sprintf("wait: %q is not a duration", q.Get("wait"))}
	}
	ctx, cancel := context.WithTimeout(r.Context(), min(wait, maxWait))
	defer cancel()
	evs, err := src.Events(ctx, since)
	if evs == nil {
		evs = []control.Event{}
	}
	return evs, err
}

type badRequest struct{ msg string }

func (e *badRequest) Error() string { return e.msg }

// reply sends v, or else err as a Problem with the matching HTTP status.
func reply(w http.ResponseWriter, v any, err error, log *slog.Logger) {
	code := http.StatusOK
	switch {
	case err == nil:
	case errors.Is(err, control.ErrNotFound):
		code = http.StatusNotFound
	case errors.As(err, new(*badRequest)), errors.Is(err, control.ErrRefused):
		code = http.StatusBadRequest
	case errors.Is(err, control.ErrAway):
		code = http.StatusBadGateway
	default:
		code = http.StatusInternalServerError
	}
	if err != nil {
		v = control.Problem{Error: err.Error(), Code: cmp.Or(control.CodeOf(err), control.CodeFailed)}
	}
	writeJSON(w, code, v, log)
}

// writeJSON sends v as JSON with the given HTTP status.
func writeJSON(w http.ResponseWriter, code int, v any, log *slog.Logger) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	if err := json.NewEncoder(w).Encode(v); err != nil {
		log.Debug("control answer not delivered", "error", err)
	}
}
