package controlhttp

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/time/rate"
)

// Limits of a network endpoint, whose clients may be unauthenticated.
const (
	endpointConns  = 512             // concurrent connections
	endpointSource = 64              // concurrent connections from one address
	endpointIdle   = 3 * time.Minute // longer than the usual scrape interval
)

// Endpoint configures an HTTP endpoint on the network.
type Endpoint struct {
	Handler http.Handler
	TLS     func() *tls.Config // called for each connection, so that certificates can change; nil means plain HTTP
	// Handshakes limits the TLS handshakes per second, with a burst of a tenth, so that they cannot starve the daemon of CPU.
	Handshakes int
	// Crowded is called with the source address of a connection that was refused or evicted at the connection limit.
	Crowded func(from string)
}

// ServeEndpoint serves on l until ctx ends, then closes it. At the connection limit, only unauthenticated connections are evicted.
func ServeEndpoint(ctx context.Context, l net.Listener, at Endpoint, log *slog.Logger) error {
	l = limitConnections(l, endpointConns, endpointSource, at.Crowded)
	if at.TLS != nil {
		limit := rate.NewLimiter(rate.Limit(at.Handshakes), max(1, at.Handshakes/10))
		l = tls.NewListener(l, &tls.Config{
			MinVersion: tls.VersionTLS12,
			GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				return at.TLS(), limit.Wait(hello.Context())
			},
		})
	}
	return serveUntil(ctx, l, &http.Server{Handler: at.Handler, ReadTimeout: requestTimeout, IdleTimeout: endpointIdle}, log)
}

// SameToken compares tokens in constant time, so that timing does not reveal the right one.
func SameToken(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
