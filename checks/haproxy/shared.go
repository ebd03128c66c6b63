package haproxy

import (
	"context"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"rhid/checks/internal/tick"
	"rhid/checks/probe"
)

// This file reads a HAProxy once for all its checks. The scheduler starts their probes together, and the first of them
// asks for the full statistics. See package tick.

const (
	// requestCost is what a request for one backend costs HAProxy, as a multiple of that backend's part of the full statistics.
	requestCost = 5
	// shareBackoff is how long the checks send their own requests after a shared reading has failed.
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

// fullReading is the full statistics of one moment. It is never changed.
type fullReading struct {
	stats  statistics
	worker workerProcess
}

// readIfCheaper calls fetch if the full statistics cost less than a request from each of the probes, and else returns nil.
// fetch returns nil when it fails.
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
	if reading == nil {
		source.shareFrom = now.Add(shareBackoff)
	} else {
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

// readShared returns the backend from the shared reading. It returns nil if the check must send its own request,
// which then also yields the message for any failure.
func (r *statsReader) readShared(ctx context.Context) *backendStats {
	reading := tick.Share(ctx, func(probes int) *fullReading {
		return sharedSources.readIfCheaper(r.source, probes, func() *fullReading { return r.fetchAll(ctx) })
	})
	if reading == nil {
		return nil
	}
	b := reading.stats.backendWithFrontend(r.Backend, r.frontend, r.listed.further...)
	if !b.exists() || r.lacksFrontend(b) {
		return nil
	}
	r.worker = reading.worker
	return b
}

// fetchAll reads the full statistics, or returns nil. It uses at most half of the probe's timeout, which leaves
// time for the check's own request.
func (r *statsReader) fetchAll(ctx context.Context) *fullReading {
	ctx, cancel := context.WithTimeout(ctx, r.target.Limit/2)
	defer cancel()
	var s *reply
	if r.Socket != "" {
		s = r.askSocket(ctx, "show stat")
	} else {
		s = r.askPage(ctx, "")
	}
	defer s.close()
	if s.failed != nil {
		return nil
	}
	answer := &lastByteReader{in: s.in}
	stats, err := readProxies(answer, func(string) bool { return true })
	if err != nil || answer.last != '\n' { // In a line that breaks off, the status would seem to be missing.
		return nil
	}
	return &fullReading{stats: stats, worker: r.worker}
}

// lastByteReader remembers the last byte that it has read.
type lastByteReader struct {
	in   io.Reader
	last byte
}

func (r *lastByteReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if n > 0 {
		r.last = b[n-1]
	}
	return n, err
}
