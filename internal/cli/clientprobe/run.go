// Package clientprobe measures a VIP as a client sees it, with short and held TCP
// connections. It implements `rhid probe`.
package clientprobe

import (
	"context"
	"sync"
	"time"

	"rhid/internal/sys/async"
)

const reconnectDelay = time.Second // before a lost held connection is opened again

// attempt is the result of one short connection.
type attempt struct {
	start time.Time
	took  time.Duration
	err   error
}

// Run probes with valid options until o.For has passed or ctx ends, and then waits up
// to o.Timeout for connections in progress. It calls emit for one event at a time; the
// last event carries the summary.
func Run(ctx context.Context, o *Options, emit func(ProbeEvent)) ProbeSummary {
	rec := newRecorder(o.Target.String(), time.Now(), emit)
	if o.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.For)
		defer cancel()
	}
	var running sync.WaitGroup
	for i := range o.Held {
		running.Go(func() { keepConnected(ctx, o, i+1, rec) })
	}
	// Attempts overlap, so that the precision of an outage's length is the interval and not the timeout.
	// The queue puts their results back in order.
	queue := make(chan chan attempt, maxConnections)
	running.Go(func() {
		for result := range queue {
			rec.recordAttempt(<-result)
		}
	})
	startAttempts(ctx, o, queue)
	end := time.Now()
	running.Wait()
	return rec.finish(end)
}

// startAttempts starts at least one short connection, and closes queue when ctx ends.
func startAttempts(ctx context.Context, o *Options, queue chan<- chan attempt) {
	defer close(queue)
	ticker := time.NewTicker(o.Interval)
	defer ticker.Stop()
	for {
		result := make(chan attempt, 1)
		queue <- result
		start := time.Now()
		go func() {
			conn, err := o.connect(context.WithoutCancel(ctx))
			if err == nil {
				conn.Close()
			}
			result <- attempt{start: start, took: time.Since(start), err: err}
		}()
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// keepConnected holds one connection and reopens it after a loss. Failures to connect
// are not recorded: the short connections measure those.
func keepConnected(ctx context.Context, o *Options, number int, rec *recorder) {
	// The first connections open a millisecond apart, so that a large number does not overflow the listen backlog.
	for delay := time.Duration(number-1) * time.Millisecond; async.Sleep(ctx, delay); delay = reconnectDelay {
		conn, err := o.connect(ctx)
		if err != nil {
			continue
		}
		opened := time.Now()
		rec.recordOpened(opened, o.Held)
		if err := o.hold(ctx, conn); ctx.Err() == nil {
			rec.recordLost(number, opened, time.Now(), err)
		}
	}
}
