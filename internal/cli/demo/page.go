package demo

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// pageDescriptor is where the stage inherits the status page's socket from the launcher.
const pageDescriptor = 3

// inheritPage takes over the status page's socket, so that the stage's children do not inherit it too.
func inheritPage() (net.Listener, error) {
	syscall.CloseOnExec(pageDescriptor)
	file := os.NewFile(pageDescriptor, "status page")
	defer file.Close()
	listener, err := net.FileListener(file)
	if err != nil {
		return nil, fmt.Errorf("taking over the port of the status page: %w", err)
	}
	return listener, nil
}

// servePage passes the requests of the user's browser to the observer, whose own port that browser cannot reach.
// It keeps their Host header, by which the daemon refuses DNS rebinding.
func (s *stage) servePage(listener net.Listener) error {
	address := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if s.layout.Loopback {
		address = s.hosts[observer].Address
	}
	dialObserver := func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		// The demo prints the page's address before the observer has started, so an early request waits for it.
		err = await(ctx, func() error {
			return s.network.onHost(observer, func() error {
				conn, err = dial(ctx, address, s.layout.WebPort)
				return err
			})
		})
		return conn, err
	}
	discard := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = observer
		},
		Transport: &http.Transport{DialContext: dialObserver},
		ErrorLog:  discard,
	}
	server := &http.Server{Handler: proxy, ReadHeaderTimeout: 10 * time.Second, ErrorLog: discard}
	return fmt.Errorf("serving the status page: %w", server.Serve(listener))
}
