package daemon

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

const (
	// endpointRetry is how long the daemon waits before it tries again to open
	// an endpoint: that it cannot is no reason to announce nothing.
	endpointRetry = 5 * time.Second
	// certificateEnds is how long before its end a certificate is an alarm.
	certificateEnds = 14 * 24 * time.Hour
	// crowdEnds is how long after the last connection too many the alarm ends.
	crowdEnds = time.Minute
)

type endpoint struct {
	key, code  string // its name in the configuration, and the code of its alarms
	conf       *config.Endpoint
	listen     string // address and port
	handler    http.Handler
	handshakes int // of TLS a second
	// secrets reads what else is in files: who may ask, and what clients'
	// certificates must come from. After an error nothing of it has changed.
	secrets func() (*x509.CertPool, error)
	// clientCAs reads only the client CAs; nil if the endpoint takes no client certificates.
	clientCAs func(readFile func(string) ([]byte, error)) (*x509.CertPool, error)
	log       *slog.Logger
	retry     time.Duration
	tls       atomic.Pointer[tls.Config] // nil without TLS, and before it was read

	mu    sync.Mutex
	wrong string // why it is not open, or not as configured
	since time.Time
	crowd crowd
}

func (e *endpoint) serve(ctx context.Context) error {
	if e.conf.TLS != nil {
		var watcher sync.WaitGroup
		defer watcher.Wait()
		watcher.Go(func() { e.watchCertificates(ctx) })
	}
	for ctx.Err() == nil {
		if err := e.serveOnce(ctx); err != nil {
			e.note(err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(e.retry):
		}
	}
	return nil
}

func (e *endpoint) serveOnce(ctx context.Context) error {
	if err := e.read(); err != nil {
		return err
	}
	l, err := net.Listen("tcp", e.listen)
	if err != nil {
		return fmt.Errorf("%s: %w", e.key, err)
	}
	e.note(nil)
	at := control.Endpoint{Handler: e.handler, Handshakes: e.handshakes, Crowded: e.crowded}
	if e.conf.TLS != nil {
		at.TLS = e.tls.Load
	}
	return control.ServeEndpoint(ctx, l, at, e.log)
}

// read takes tokens and certificates from files. What cannot be read stays as it was.
func (e *endpoint) read() error {
	clients, err := e.secrets()
	if err != nil {
		return fmt.Errorf("%s: %w", e.key, err)
	}
	if e.conf.TLS == nil {
		return nil
	}
	cert, err := e.conf.TLS.Certificate(config.ReadFile)
	if err != nil {
		return fmt.Errorf("%s.tls: %w", e.key, err)
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*cert}}
	if clients != nil {
		c.ClientCAs, c.ClientAuth = clients, tls.VerifyClientCertIfGiven
	}
	e.tls.Store(c)
	return nil
}

func (e *endpoint) note(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case err == nil:
		e.wrong = ""
	case err.Error() != e.wrong:
		e.wrong, e.since = err.Error(), time.Now()
		e.log.Error("HTTP endpoint is not as configured", "endpoint", e.key, "listen", e.listen, "error", err, "retry", e.retry)
	}
}

type crowd struct {
	turned      int // away, or closed for others
	from        string
	since, last time.Time
}

// crowded notes a connection that was turned away, or closed for another one.
func (e *endpoint) crowded(from string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if now.Sub(e.crowd.last) > crowdEnds {
		e.crowd = crowd{since: now}
		e.log.Error("HTTP endpoint has too many connections", "endpoint", e.key, "listen", e.listen, "from", from)
	}
	e.crowd.turned++
	e.crowd.from, e.crowd.last = from, now
}

func (e *endpoint) alarms(now time.Time) []control.Alarm {
	var out []control.Alarm
	add := func(since time.Time, detail string) {
		out = append(out, control.Alarm{Code: e.code, What: e.listen, Since: since, Detail: detail})
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.wrong != "" {
		add(e.since, e.wrong)
	}
	if c := e.crowd; c.turned > 0 && now.Sub(c.last) <= crowdEnds {
		add(c.since, fmt.Sprintf("too many connections: %d were closed, the last from %s", c.turned, c.from))
	}
	if c := e.tls.Load(); c != nil {
		switch end := c.Certificates[0].Leaf.NotAfter; {
		case !now.Before(end):
			add(end, "the certificate in "+e.conf.TLS.CertFile+" expired "+end.UTC().Format(time.RFC3339))
		case end.Sub(now) < certificateEnds:
			add(end.Add(-certificateEnds), "the certificate in "+e.conf.TLS.CertFile+" expires "+end.UTC().Format(time.RFC3339))
		}
	}
	return out
}
