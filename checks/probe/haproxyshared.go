package probe

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

// A request for one backend costs HAProxy about five times that backend's part of the
// full statistics. So when most backends are checked often, their checks share one reading.
const (
	haproxyShareRate    = 80               // probes a second from which readings are shared
	haproxyShareBackoff = 10 * time.Second // after a failed reading
	haproxySourceIdle   = time.Minute      // until an unused source is forgotten
)

// A shared reading is used for haproxyRestFactor times as long as it took to fetch, within these bounds, so that a
// slow HAProxy is read less often. The upper bound is below the default check interval.
const (
	haproxyRestFactor     = 30
	haproxyMinSnapshotAge = 500 * time.Millisecond
	haproxyMaxSnapshotAge = 950 * time.Millisecond
)

// haproxySnapshot is the full statistics of one moment. It is never changed.
type haproxySnapshot struct {
	at      time.Time // when it was requested
	expires time.Time
	header  []byte
	lines   map[string][]byte // by proxy name
	worker  haproxyWorker
}

// haproxySource is what the checks of one socket or page have in common.
type haproxySource struct {
	windowStart        time.Time
	probes, lastProbes int // in this window of a second, and in the one before
	nextFetch          time.Time
	snapshot           haproxySnapshot

	process        haproxyProcess
	processAskedAt time.Time
}

type haproxyCache struct {
	mu      sync.Mutex
	sources map[string]*haproxySource
}

//nolint:gochecknoglobals // the probers of different checks have no common owner.
var sharedHAProxyStats = haproxyCache{sources: map[string]*haproxySource{}}

// snapshot returns recent statistics that are newer than after, if sharing is worthwhile.
// No caller waits for another's fetch. fetch returns nil when it fails.
func (c *haproxyCache) snapshot(key string, after time.Time, fetch func() ([]byte, haproxyWorker)) (haproxySnapshot, bool) {
	now := time.Now()
	c.mu.Lock()
	source := c.countProbe(key, now)
	snapshot := source.snapshot
	busy := max(source.probes, source.lastProbes) >= max(haproxyShareRate, len(snapshot.lines)/2)
	due := busy && !now.Before(source.nextFetch)
	if due {
		source.nextFetch = now.Add(haproxyShareBackoff)
	}
	c.mu.Unlock()
	if due {
		if stats, worker := fetch(); stats != nil {
			snapshot = newHAProxySnapshot(stats, now)
			snapshot.worker = worker
			snapshot.expires = now.Add(min(max(haproxyRestFactor*time.Since(now), haproxyMinSnapshotAge), haproxyMaxSnapshotAge))
			c.mu.Lock()
			source.snapshot = snapshot
			source.nextFetch = snapshot.expires
			c.mu.Unlock()
		}
	}
	return snapshot, snapshot.at.After(after) && now.Before(snapshot.expires)
}

func (c *haproxyCache) source(key string, now time.Time) *haproxySource {
	source := c.sources[key]
	if source == nil {
		maps.DeleteFunc(c.sources, func(_ string, s *haproxySource) bool { return now.Sub(s.windowStart) > haproxySourceIdle })
		source = &haproxySource{windowStart: now}
		c.sources[key] = source
	}
	return source
}

func (c *haproxyCache) countProbe(key string, now time.Time) *haproxySource {
	source := c.source(key, now)
	if now.Sub(source.windowStart) >= time.Second {
		source.windowStart = now
		source.lastProbes = source.probes
		source.probes = 0
	}
	source.probes++
	return source
}

func newHAProxySnapshot(stats []byte, at time.Time) haproxySnapshot {
	snapshot := haproxySnapshot{at: at, lines: map[string][]byte{}}
	for line := range bytes.Lines(stats) {
		name, _, isRow := bytes.Cut(line, []byte(","))
		switch {
		case snapshot.header == nil:
			snapshot.header = bytes.Clone(line)
		case isRow && bytes.HasSuffix(line, []byte("\n")):
			snapshot.lines[string(name)] = append(snapshot.lines[string(name)], line...)
		}
	}
	return snapshot
}

// readShared returns the backend from the shared reading. It returns nil if the check must send its own request,
// which then also yields the message for any failure. A check never sees a reading twice, or a reading that is
// older than its last.
func (r *haproxyReader) readShared(ctx context.Context) *haproxyBackend {
	snapshot, ok := sharedHAProxyStats.snapshot(r.sourceKey(), r.lastRead, func() ([]byte, haproxyWorker) {
		stats := r.fetchAll(ctx)
		return stats, r.worker
	})
	if !ok {
		return nil
	}
	stats := slices.Concat(snapshot.header, snapshot.lines[r.Backend])
	if r.frontend != r.Backend {
		stats = append(stats, snapshot.lines[r.frontend]...)
	}
	b, err := readHAProxyStats(bytes.NewReader(stats), r.Backend, r.frontend)
	if err != nil || !b.exists() || r.lacksFrontend(b) {
		return nil
	}
	r.worker = snapshot.worker
	return b
}

func (r *haproxyReader) sourceKey() string {
	if r.Socket != "" {
		return r.Socket
	}
	return fmt.Sprint(r.http.req.URL, r.http.req.Header, r.http.Addr, r.http.Source, r.http.Device, r.http.Mark, r.http.ProxyProtocol)
}

// fetchAll reads the full statistics, or returns nil. It uses at most half of the probe's timeout, which leaves
// time for the check's own request.
func (r *haproxyReader) fetchAll(ctx context.Context) []byte {
	ctx, cancel := context.WithTimeout(ctx, r.http.Limit/2)
	defer cancel()
	if r.Socket != "" {
		s := r.askSocket(ctx, "show stat")
		defer s.close()
		return readAllStats(s, s.in)
	}
	s := r.http.connect(ctx, "tcp")
	defer s.close()
	resp := r.http.ask(s, r.http.req)
	if s.failed != nil || resp.StatusCode != http.StatusOK {
		return nil
	}
	return readAllStats(s, resp.Body)
}

func readAllStats(s *session, in io.Reader) []byte {
	if s.failed != nil {
		return nil
	}
	s.bounded.byteLimit = haproxyStatsLimit + answerLimit
	stats, err := io.ReadAll(io.LimitReader(in, haproxyStatsLimit))
	if err != nil {
		return nil
	}
	return stats
}
