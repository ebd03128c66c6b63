package controlhttp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config/strict"
)

// Limits of the unix sockets. A runaway script must not prevent an operator from draining.
const (
	socketConns    = 256 // concurrent connections
	socketPerUser  = 64  // concurrent connections of one user
	socketIdle     = 30 * time.Second
	requestTimeout = 5 * time.Second // for a whole request
	// writeTimeout exceeds the longest events poll and the duration of a profile.
	writeTimeout = time.Minute
	maxHeader    = 8 << 10  // bytes
	maxBody      = 64 << 10 // bytes; enough for every request except a preview

	previewPath = "/v1/preview"
	maxPreview  = strict.MaxBytes
	previews    = 2 // concurrent preview requests
)

// serveSocket serves on a unix socket until ctx ends, then closes it.
func serveSocket(ctx context.Context, l net.Listener, h http.Handler, src control.Source, log *slog.Logger) error {
	l = limitConnections(l, socketConns, socketPerUser, func(from string) {
		log.Warn("control connection closed: connection limit reached", "socket", l.Addr().String(), "from", from)
	})
	return serveUntil(ctx, l, &http.Server{Handler: bufferBody(h, src, log), IdleTimeout: socketIdle}, log)
}

// serveUntil serves until ctx ends, then gives requests in progress a second to finish.
func serveUntil(ctx context.Context, l net.Listener, srv *http.Server, log *slog.Logger) error {
	srv.ReadHeaderTimeout = requestTimeout
	srv.WriteTimeout = writeTimeout
	srv.MaxHeaderBytes = maxHeader
	srv.BaseContext = func(net.Listener) context.Context { return ctx }
	srv.ConnContext = withConn
	srv.ErrorLog = slog.NewLogLogger(log.Handler(), slog.LevelDebug)
	done := make(chan error, 1)
	go func() { done <- srv.Serve(l) }()
	select {
	case err := <-done:
		return fmt.Errorf("serving %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	sctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if srv.Shutdown(sctx) != nil {
		return srv.Close()
	}
	return nil
}

// bufferBody reads the whole body before calling h, so that an oversized or unfinished request ties up only its
// connection, and only for a few seconds.
func bufferBody(h http.Handler, src control.Source, log *slog.Logger) http.Handler {
	large := make(chan struct{}, previews)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 {
			Vouch(r)
			h.ServeHTTP(w, r)
			return
		}
		limit := int64(maxBody)
		if r.URL.Path == previewPath {
			large <- struct{}{}
			defer func() { <-large }()
			limit = maxPreview
		}
		c := http.NewResponseController(w)
		err := c.SetReadDeadline(time.Now().Add(requestTimeout))
		var body []byte
		if err == nil {
			body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
		}
		if err != nil {
			code := http.StatusBadRequest
			why := "the body cannot be read: " + err.Error()
			if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
				code = http.StatusRequestEntityTooLarge
				why = fmt.Sprintf("the body is longer than %d bytes", limit)
			} else if errors.Is(err, os.ErrDeadlineExceeded) {
				code = http.StatusRequestTimeout
				why = fmt.Sprintf("the body was not received within %v", requestTimeout)
			}
			recordRefusal(src, r, errors.New(why))
			w.Header().Set("Connection", "close")
			writeJSON(w, code, control.Problem{Error: why}, log)
			return
		}
		_ = c.SetReadDeadline(time.Time{}) // the same call succeeded above
		Vouch(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		h.ServeHTTP(w, r)
	})
}
