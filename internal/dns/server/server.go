// Package server is the authoritative DNS server of `rhid dns`. It answers from the latest
// snapshot that the daemon sent, unless that is unreliable and another name server's is not.
package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/dns/feed"
	"rhid/internal/dns/latency"
	"rhid/internal/sys/async"
)

// Run serves the snapshots from the daemon's socket until ctx ends. It binds no address before the first one.
func Run(ctx context.Context, socket string, log *slog.Logger) {
	s := newServer(log)
	defer s.close()
	s.running.Go(func() { s.watchOtherServers(ctx, queryHealth) })
	feed.Subscribe(ctx, socket, s, log)
}

// server implements feed.Subscriber.
type server struct {
	log         *slog.Logger
	catalog     atomic.Pointer[catalog]
	freshUntil  atomic.Pointer[time.Time]
	applied     chan struct{}                   // signals a new catalog
	monitor     atomic.Pointer[latency.Monitor] // nil unless a name prefers latency
	probe       latency.ProbeFunc
	cookies     latency.CookieSecret
	limiter     *rateLimiter
	counters    counters
	connections connectionPool
	running     sync.WaitGroup

	// Only the feed's goroutine uses these.
	listeners   map[netip.AddrPort]*listener
	bindError   string
	latencyPlan *latency.Plan
}

func newServer(log *slog.Logger) *server {
	s := &server{log: log, applied: make(chan struct{}, 1), limiter: newRateLimiter(), listeners: map[netip.AddrPort]*listener{}}
	s.probe = latency.Probe
	s.cookies = latency.NewCookieSecret()
	s.freshUntil.Store(new(time.Time))
	return s
}

func (s *server) Apply(snapshot feed.Snapshot) error {
	next, err := newCatalog(snapshot, s.catalog.Load())
	if err != nil {
		return err
	}
	s.catalog.Store(next)
	s.updateMonitor()
	s.Confirm()
	async.Signal(s.applied)
	return nil
}

func (s *server) Confirm() {
	settings := s.catalog.Load().settings
	s.freshUntil.Store(new(time.Now().Add(cmp.Or(settings.StaleAfter, feed.DefaultStaleAfter))))
	s.updateListeners(settings.Listen) // also retries the addresses that failed
}

func (s *server) Report() feed.Report {
	return feed.Report{
		Error:     s.bindError,
		Listening: slices.SortedFunc(maps.Keys(s.listeners), netip.AddrPort.Compare),
		Counters:  s.counters.read(s.catalog.Load()),
	}
}

// updateListeners leaves unchanged addresses alone. It closes before it binds, because
// a wildcard and a specific address cannot share a port.
func (s *server) updateListeners(addresses []netip.AddrPort) {
	for address, l := range s.listeners {
		if !slices.Contains(addresses, address) {
			l.close()
			delete(s.listeners, address)
			s.log.Info("stopped listening", "address", address)
		}
	}
	var failures []string
	for _, address := range addresses {
		if s.listeners[address] != nil {
			continue
		}
		l, err := listen(address)
		if err != nil {
			failures = append(failures, fmt.Sprintf("dns.listen: %v%s", err, bindAdvice(err)))
			continue
		}
		s.listeners[address] = l
		for _, udp := range l.udp {
			s.running.Go(func() { s.serveUDP(udp) })
		}
		s.running.Go(func() { s.acceptTCP(l.tcp) })
		s.log.Info("listening", "address", address)
	}
	previous := s.bindError
	s.bindError = strings.Join(failures, "; ")
	if s.bindError != "" && s.bindError != previous {
		s.log.Error("cannot listen, retrying every second", "error", s.bindError)
	}
}

func (s *server) close() {
	s.updateListeners(nil)
	s.stopMonitor()
	s.running.Wait()
}
