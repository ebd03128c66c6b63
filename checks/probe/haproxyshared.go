package probe

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"
	"time"

	"rhid/checks"
	"rhid/checks/internal/tick"
)

// This file reads a HAProxy once for all its checks. The scheduler starts their probes together, and the first of them
// asks for the full statistics. See package tick.

const (
	// haproxyRequestCost is what a request for one backend costs HAProxy, as a multiple of that backend's part of the full statistics.
	haproxyRequestCost = 5
	// haproxyShareBackoff is how long the checks send their own requests after a shared reading has failed.
	haproxyShareBackoff = 10 * time.Second
	// haproxySourceIdle is the time until an unused source is forgotten.
	haproxySourceIdle = 10 * time.Minute
)

// haproxySource is what the checks of one socket or page remember together.
type haproxySource struct {
	usedAt time.Time

	proxies   int       // in the last shared reading
	shareFrom time.Time // the end of the backoff

	process        haproxyProcess
	processAskedAt time.Time
}

type haproxyCache struct {
	mu      sync.Mutex
	sources map[string]*haproxySource
}

//nolint:gochecknoglobals // the probers of different checks have no common owner.
var sharedHAProxyStats = haproxyCache{sources: map[string]*haproxySource{}}

func (c *haproxyCache) source(key string, now time.Time) *haproxySource {
	source := c.sources[key]
	if source == nil {
		maps.DeleteFunc(c.sources, func(_ string, s *haproxySource) bool { return now.Sub(s.usedAt) > haproxySourceIdle })
		source = &haproxySource{}
		c.sources[key] = source
	}
	source.usedAt = now
	return source
}

// haproxyFullReading is the full statistics of one moment. It is never changed.
type haproxyFullReading struct {
	stats  haproxyStats
	worker haproxyWorker
}

// readIfCheaper calls fetch if the full statistics cost less than a request from each of the probes, and else returns nil.
// fetch returns nil when it fails.
func (c *haproxyCache) readIfCheaper(key tick.Source, probes int, fetch func() *haproxyFullReading) *haproxyFullReading {
	now := time.Now()
	c.mu.Lock()
	source := c.source(string(key), now)
	isCheaper := probes > 1 && probes*haproxyRequestCost >= source.proxies
	backsOff := now.Before(source.shareFrom)
	c.mu.Unlock()
	if !isCheaper || backsOff {
		return nil
	}
	reading := fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	if reading == nil {
		source.shareFrom = now.Add(haproxyShareBackoff)
	} else {
		source.proxies = len(reading.stats)
	}
	return reading
}

// haproxySourceOf identifies a socket, or else a page. The timeout is part of it, because a probe waits for another's reading.
func haproxySourceOf(socket string, page *httpProbe) tick.Source {
	if socket != "" {
		return tick.Source(fmt.Sprintln(socket, page.Limit))
	}
	connection := fmt.Sprintln(page.Addr, page.Source, page.Device, page.Mark, page.ProxyProtocol)
	return tick.Source(fmt.Sprintln(page.req.URL, page.req.Header, connection, page.Limit))
}

// SharedSource implements tick.Reader.
func (r *haproxyReader) SharedSource() tick.Source { return r.source }

// readShared returns the backend from the shared reading. It returns nil if the check must send its own request,
// which then also yields the message for any failure.
func (r *haproxyReader) readShared(ctx context.Context) *haproxyBackend {
	reading := tick.Share(ctx, func(probes int) *haproxyFullReading {
		return sharedHAProxyStats.readIfCheaper(r.source, probes, func() *haproxyFullReading { return r.fetchAll(ctx) })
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
func (r *haproxyReader) fetchAll(ctx context.Context) *haproxyFullReading {
	ctx, cancel := context.WithTimeout(ctx, r.http.Limit/2)
	defer cancel()
	if r.Socket != "" {
		s := r.askSocket(ctx, "show stat")
		defer s.close()
		return r.parseAll(s, s.in)
	}
	s := r.http.connect(ctx, "tcp")
	defer s.close()
	resp := r.http.ask(s, r.http.req)
	if s.failed != nil || resp.StatusCode != http.StatusOK {
		return nil
	}
	return r.parseAll(s, resp.Body)
}

func (r *haproxyReader) parseAll(s *session, in io.Reader) *haproxyFullReading {
	if s.failed != nil {
		return nil
	}
	s.bounded.byteLimit = haproxyStatsLimit + answerLimit
	answer := &lastByteReader{in: in}
	stats, err := readHAProxyProxies(answer, func(string) bool { return true })
	if err != nil || answer.last != '\n' { // In a line that breaks off, the status would seem to be missing.
		return nil
	}
	return &haproxyFullReading{stats: stats, worker: r.worker}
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

// readAllStats returns a whole answer, or nil. An answer that exceeds the limit fails the session.
func readAllStats(s *session, in io.Reader) []byte {
	if s.failed != nil {
		return nil
	}
	s.bounded.byteLimit = haproxyStatsLimit + answerLimit
	stats, err := io.ReadAll(limitStats(in))
	if exceedsStatsLimit(err) {
		s.fail(checks.CauseAnswer, "%v", ErrHAProxyStatsLimit)
	}
	if err != nil {
		return nil
	}
	return stats
}
