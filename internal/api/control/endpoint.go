package control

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

// What an endpoint on the network takes from strangers.
const (
	endpointConns  = 512             // connections at once
	endpointSource = 64              // of one address
	endpointIdle   = 3 * time.Minute // longer than monitoring rests between two requests
)

// Endpoint is how an HTTP endpoint on the network answers.
type Endpoint struct {
	Handler http.Handler
	TLS     func() *tls.Config // asked at each connection, so that it can change; nil is HTTP
	// Handshakes of TLS that may begin in a second, a tenth of them at once: each takes
	// a processor from what the daemon is for.
	Handshakes int
	// Crowded is called when there were too many connections, and one from this
	// address was turned away, or closed for another.
	Crowded func(from string)
}

// ServeEndpoint answers on l until ctx ends, then closes it. Connections whose
// requests the handler trusts are the last to go when there are too many.
func ServeEndpoint(ctx context.Context, l net.Listener, at Endpoint, log *slog.Logger) error {
	l = limitGuests(l, endpointConns, endpointSource, at.Crowded)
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

// SameToken compares tokens. It takes as long whatever they are, so that the time
// tells nothing of the right one.
func SameToken(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
