package haproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"rhid/checks"
	"rhid/checks/internal/tick"
	"rhid/checks/probe"
)

// This file reads a HAProxy once for all its checks. The scheduler starts their probes together, and the first of them
// asks for the full statistics. See package tick.
//
// The checks also share a failure to get an answer. If each of them asked again by itself, hundreds of requests would wait for a proxy
// that is already slow, and keep it from answering in time after its recovery.

const (
	// requestCost is what a request for one backend costs HAProxy, as a multiple of that backend's part of the full statistics.
	requestCost = 5
	// shareBackoff is how long the checks send their own requests after the full statistics have proved unusable.
	shareBackoff = 10 * time.Second
	// sourceIdle is the time until an unused source is forgotten.
	sourceIdle = 10 * time.Minute
)

// sourceState is what the checks of one socket or page remember together.
type sourceState struct {
	usedAt time.Time

	proxies   int       // in the last shared reading
	shareFrom time.Time // the end of the backoff

	process        processInfo
	processAskedAt time.Time

	watcher *watcher // only for a socket
}

type sourceCache struct {
	mu      sync.Mutex
	sources map[string]*sourceState
}

//nolint:gochecknoglobals // the probers of different checks have no common owner.
var sharedSources = sourceCache{sources: map[string]*sourceState{}}

func (c *sourceCache) source(key string, now time.Time) *sourceState {
	source := c.sources[key]
	if source == nil {
		maps.DeleteFunc(c.sources, func(_ string, s *sourceState) bool { return now.Sub(s.usedAt) > sourceIdle })
		source = &sourceState{}
		c.sources[key] = source
	}
	source.usedAt = now
	return source
}

// watcherOf returns the watcher of the HAProxy that has this runtime socket.
func (c *sourceCache) watcherOf(socket string) *watcher {
	c.mu.Lock()
	defer c.mu.Unlock()
	source := c.source(socket, time.Now())
	if source.watcher == nil {
		source.watcher = newWatcher()
	}
	return source.watcher
}

// fullReading is the outcome of one request for the full statistics. It is never changed.
type fullReading struct {
	stats   statistics // After a failure, it has only the proxies that came before.
	worker  workerProcess
	endedAt time.Time
	failure *checks.Failure // HAProxy has refused the request, or has not answered it in time.
}

// readIfCheaper calls fetch if the full statistics cost less than a request from each of the probes, and else returns nil.
// fetch returns nil if the answer is unusable.
func (c *sourceCache) readIfCheaper(key tick.Source, probes int, fetch func() *fullReading) *fullReading {
	now := time.Now()
	c.mu.Lock()
	source := c.source(string(key), now)
	isCheaper := probes > 1 && probes*requestCost >= source.proxies
	backsOff := now.Before(source.shareFrom)
	c.mu.Unlock()
	if !isCheaper || backsOff {
		return nil
	}
	reading := fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case reading == nil:
		source.shareFrom = now.Add(shareBackoff)
	case reading.failure != nil: // Even a part of the answer may show that most proxies have no check.
		source.proxies = max(source.proxies, len(reading.stats))
	default:
		source.proxies = len(reading.stats)
	}
	return reading
}

// sourceOf identifies a socket, or else a page. The timeout is part of it, because a probe waits for another's reading.
func sourceOf(socket string, page *probe.Page, timeout time.Duration) tick.Source {
	if socket != "" {
		return tick.Source(fmt.Sprintln(socket, timeout))
	}
	return tick.Source(fmt.Sprintln(page.Key(), timeout))
}

// SharedSource implements tick.Reader.
func (r *statsReader) SharedSource() tick.Source { return r.source }

// readShared returns the backend from the shared reading, or that reading's failure. Both are nil if the check must send its own request.
func (r *statsReader) readShared(ctx context.Context) (*backendStats, *checks.Failure) {
	reading := tick.Share(ctx, func(probes int) *fullReading {
		reading := sharedSources.readIfCheaper(r.source, probes, func() *fullReading { return r.fetchAll(ctx) })
		if errors.Is(ctx.Err(), context.Canceled) { // A reload has ended this probe, which says nothing about the other checks.
			return nil
		}
		return reading
	})
	if reading == nil {
		return nil, nil
	}
	r.readEndedAt = reading.endedAt
	if reading.failure != nil {
		return nil, reading.failure
	}
	b := reading.stats.backendWithFrontend(r.Backend, r.frontend, r.listed.further...)
	if !b.exists() || r.lacksFrontend(b) {
		return nil, nil
	}
	r.worker = reading.worker
	return b, nil
}

// fetchAll reads the full statistics, or returns nil if they are unusable. It asks once more after an answer that breaks off,
// because that is usually the last answer of a process which a reload has replaced.
func (r *statsReader) fetchAll(ctx context.Context) *fullReading {
	// A name may have several addresses, and each check tries them in its own order. One check's failure then says nothing about
	// the others, so they keep time for requests of their own.
	sharesFailure := r.Socket != "" || r.target.Addr.IsValid()
	if !sharesFailure {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.target.Limit/2)
		defer cancel()
	}
	reading, err := r.requestAll(ctx)
	if err != nil && !errors.Is(err, ErrStatsLimit) {
		reading, err = r.requestAll(ctx)
	}
	if err != nil || (reading.failure != nil && !sharesFailure) {
		return nil
	}
	reading.endedAt = time.Now()
	return reading
}

// requestAll sends one request for the full statistics. Its error means that HAProxy has sent an unusable answer.
func (r *statsReader) requestAll(ctx context.Context) (*fullReading, error) {
	var s *reply
	if r.Socket != "" {
		s = r.askSocket(ctx, "show stat")
	} else {
		s = r.askPage(ctx, "")
	}
	defer s.close()
	if s.failed != nil {
		return &fullReading{failure: s.failed}, nil
	}
	answer := &observedReader{in: s.in}
	if r.Socket != "" {
		answer.watcher = sharedSources.watcherOf(r.Socket)
	}
	stats, err := readProxies(answer, func(string) bool { return true })
	if late := r.timeoutFailure(ctx, err); late != nil {
		return &fullReading{stats: stats, failure: late}, nil
	}
	if err == nil && answer.last != '\n' { // In a line that breaks off, the status would seem to be missing.
		err = io.ErrUnexpectedEOF
	}
	return &fullReading{stats: stats, worker: r.worker}, err
}

// observedReader remembers the last byte that it has read, and tells a watcher that the answer is arriving.
type observedReader struct {
	in      io.Reader
	watcher *watcher // nil for the statistics page
	last    byte
}

func (r *observedReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if n > 0 {
		r.last = b[n-1]
		if r.watcher != nil {
			r.watcher.noteProgress()
		}
	}
	return n, err
}
