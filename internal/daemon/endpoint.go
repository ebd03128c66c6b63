package daemon

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/sys/async"
	"rhid/internal/sys/vrf"
)

const (
	// endpointRetry is the delay between attempts to open an endpoint. A failure must not stop the announcements.
	endpointRetry = 5 * time.Second
	// certificateExpiryWarning is how long before its expiry a certificate raises an alarm.
	certificateExpiryWarning = 14 * 24 * time.Hour
	// overflowAlarmHold is how long the alarm lasts after the connection limit was last exceeded.
	overflowAlarmHold = time.Minute
)

type endpoint struct {
	key, code  string // configuration key and alarm code
	conf       *config.Endpoint
	listen     string // address and port
	handler    http.Handler
	handshakes int // TLS handshakes per second
	// secrets reloads the tokens and returns the client CAs. After an error, the previous credentials stay in use.
	secrets func() (*x509.CertPool, error)
	// clientCAs reads only the client CAs; nil if the endpoint takes no client certificates.
	clientCAs func(readFile func(string) ([]byte, error)) (*x509.CertPool, error)
	log       *slog.Logger
	retry     time.Duration
	tls       atomic.Pointer[tls.Config] // nil without TLS, and until the files are loaded

	mu       sync.Mutex
	fault    string // why the endpoint is not open, or not as configured
	since    time.Time
	overflow overflow
}

func (e *endpoint) serve(ctx context.Context) error {
	if e.conf.TLS != nil {
		var watcher sync.WaitGroup
		defer watcher.Wait()
		watcher.Go(func() { e.watchCertificates(ctx) })
	}
	for ctx.Err() == nil {
		if err := e.serveOnce(ctx); err != nil {
			e.setFault(err)
		}
		async.Sleep(ctx, e.retry)
	}
	return nil
}

func (e *endpoint) serveOnce(ctx context.Context) error {
	if err := e.read(); err != nil {
		return err
	}
	lc := net.ListenConfig{Control: e.vrf().Control}
	l, err := lc.Listen(ctx, "tcp", e.listen)
	if err != nil {
		return fmt.Errorf("%s: %w", e.key, err)
	}
	e.setFault(nil)
	at := controlhttp.Endpoint{Handler: e.handler, Handshakes: e.handshakes, Crowded: e.recordOverflow}
	if e.conf.TLS != nil {
		at.TLS = e.tls.Load
	}
	return controlhttp.ServeEndpoint(ctx, l, at, e.log)
}

func (e *endpoint) vrf() vrf.Name {
	if e.conf.VRF != "" {
		return vrf.Name(config.VRFDevice(e.conf.VRF))
	}
	at, _ := netip.ParseAddrPort(e.listen) //nolint:errcheck // validated
	return vrf.ReadLayout().OfAddress(at.Addr(), "")
}

// read loads the tokens and certificates. Whatever fails to load keeps its previous value.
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
		c.ClientCAs = clients
		c.ClientAuth = tls.VerifyClientCertIfGiven
	}
	e.tls.Store(c)
	return nil
}

func (e *endpoint) setFault(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case err == nil:
		e.fault = ""
	case err.Error() != e.fault:
		e.fault = err.Error()
		e.since = time.Now()
		e.log.Error("HTTP endpoint is not as configured", "endpoint", e.key, "listen", e.listen, "error", err, "retry", e.retry)
	}
}

type overflow struct {
	closed      int // connections refused or evicted
	from        string
	since, last time.Time
}

// recordOverflow counts a connection that was refused or evicted.
func (e *endpoint) recordOverflow(from string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if now.Sub(e.overflow.last) > overflowAlarmHold {
		e.overflow = overflow{since: now}
		e.log.Error("HTTP endpoint has too many connections", "endpoint", e.key, "listen", e.listen, "from", from)
	}
	e.overflow.closed++
	e.overflow.from = from
	e.overflow.last = now
}

func (e *endpoint) alarms(now time.Time) []control.Alarm {
	var out []control.Alarm
	add := func(since time.Time, detail string) {
		out = append(out, control.Alarm{Code: e.code, What: e.listen, Since: since, Detail: detail})
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fault != "" {
		add(e.since, e.fault)
	}
	if c := e.overflow; c.closed > 0 && now.Sub(c.last) <= overflowAlarmHold {
		add(c.since, fmt.Sprintf("too many connections: %d were closed, the last from %s", c.closed, c.from))
	}
	if c := e.tls.Load(); c != nil {
		switch end := c.Certificates[0].Leaf.NotAfter; {
		case !now.Before(end):
			add(end, "the certificate in "+e.conf.TLS.CertFile+" expired "+end.UTC().Format(time.RFC3339))
		case end.Sub(now) < certificateExpiryWarning:
			add(end.Add(-certificateExpiryWarning), "the certificate in "+e.conf.TLS.CertFile+" expires "+end.UTC().Format(time.RFC3339))
		}
	}
	return out
}
