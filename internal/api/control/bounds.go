package control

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

	"rhid/internal/config/strict"
)

// What a socket of the host takes from those who may open it: one script that
// goes wrong must not keep operators from draining.
const (
	socketConns    = 256 // connections at once
	socketPerUser  = 64  // of one user
	socketIdle     = 30 * time.Second
	requestTimeout = 5 * time.Second // for a whole request
	// writeTimeout is longer than an events request waits and a profile lasts.
	writeTimeout = time.Minute
	maxHeader    = 8 << 10  // bytes of a request's header
	maxBody      = 64 << 10 // bytes, more than any request of ours needs but for one

	previewPath = "/v1/preview"
	maxPreview  = strict.MaxBytes
	previews    = 2 // at once
)

// serveSocket answers on a socket of the host until ctx ends, then closes it.
func serveSocket(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	l = limitGuests(l, socketConns, socketPerUser, func(from string) {
		log.Warn("control connection closed: connection limit reached", "socket", l.Addr().String(), "from", from)
	})
	return serveUntil(ctx, l, &http.Server{Handler: wholeRequest(h, log), IdleTimeout: socketIdle}, log)
}

// serveUntil serves until ctx ends, and then lets requests under way end.
func serveUntil(ctx context.Context, l net.Listener, srv *http.Server, log *slog.Logger) error {
	srv.ReadHeaderTimeout, srv.WriteTimeout, srv.MaxHeaderBytes = requestTimeout, writeTimeout, maxHeader
	srv.BaseContext = func(net.Listener) context.Context { return ctx }
	srv.ConnContext = withGuest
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

// wholeRequest reads a request's body before anybody works on it, so that one that
// is too long or never ends holds a connection for a few seconds, and nothing else.
func wholeRequest(h http.Handler, log *slog.Logger) http.Handler {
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
			code, why := http.StatusBadRequest, "the body cannot be read: "+err.Error()
			if long := new(http.MaxBytesError); errors.As(err, &long) {
				code, why = http.StatusRequestEntityTooLarge, fmt.Sprintf("the body is longer than %d bytes", limit)
			} else if errors.Is(err, os.ErrDeadlineExceeded) {
				code, why = http.StatusRequestTimeout, fmt.Sprintf("the body was not received within %v", requestTimeout)
			}
			w.Header().Set("Connection", "close")
			answer(w, code, Problem{Error: why}, log)
			return
		}
		_ = c.SetReadDeadline(time.Time{}) // it could be set a moment ago
		Vouch(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		h.ServeHTTP(w, r)
	})
}

// caller is the user at the other end of the socket, for the audit log.
func caller(r *http.Request) string {
	g, ok := r.Context().Value(guestKey{}).(*guest)
	if !ok || g.uid == "" {
		return "unknown"
	}
	return describePeer(g.Conn, g.uid)
}
