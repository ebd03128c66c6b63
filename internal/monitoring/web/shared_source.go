package web

import (
	"context"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/async"
)

// snapshotInterval is the minimum interval between snapshots. It bounds the load on the event loop for any number of clients.
const snapshotInterval = 100 * time.Millisecond

// sharedSource is a Source that coalesces concurrent snapshot requests. A snapshot is never older than the request it serves.
type sharedSource struct {
	Source

	turn chan struct{} // semaphore, held while a snapshot is taken
	last *report.Snapshot
	at   time.Time // when last was requested from Source
}

func newSharedSource(src Source) *sharedSource {
	return &sharedSource{Source: src, turn: make(chan struct{}, 1)}
}

func (c *sharedSource) Snapshot(ctx context.Context) (*report.Snapshot, error) {
	asked := time.Now()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.at.After(asked) {
		return c.last, nil
	}
	if !async.Sleep(ctx, time.Until(c.at.Add(snapshotInterval))) {
		return nil, ctx.Err()
	}
	began := time.Now()
	s, err := c.Source.Snapshot(ctx)
	if err == nil {
		c.last = s
		c.at = began
	}
	return s, err
}

func (c *sharedSource) Status(ctx context.Context) (control.Status, error) {
	s, err := c.Snapshot(ctx)
	if err != nil {
		return control.Status{}, err
	}
	return report.Status(s), nil
}

func (c *sharedSource) Explain(ctx context.Context, service string) (control.Explanation, error) {
	s, err := c.Snapshot(ctx)
	if err != nil {
		return control.Explanation{}, err
	}
	return report.Explain(s, service)
}
