package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

// Run takes part in the cluster until ctx ends. Call it only once. It does not notify peers when it ends: call Leave first.
func (c *Cluster) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mu.Lock()
	c.run = ctx
	c.members.Start(time.Now())
	for _, name := range slices.Sorted(maps.Keys(c.replicator.Peers)) { // sorted, so that a seeded c.random is reproducible
		c.startWorker(c.replicator.Peers[name])
	}
	c.mu.Unlock()
	c.workers.Go(func() { c.receive(ctx) })
	c.workers.Go(func() { c.persistLoop(ctx) })
	c.workers.Go(func() { c.disk.Run(ctx, beat.Phase(c.s.Phase)) })
	c.workers.Go(func() { c.members.SendHeartbeats(ctx) })
	c.workers.Go(func() { c.bursts.Run(ctx, c.pingPeers) })
	for {
		select {
		case <-ctx.Done():
			return c.shutdown()
		case <-c.tick.C:
			c.sendNotice()
		case <-c.events.Wake:
		}
		c.step(time.Now())
	}
}

func (c *Cluster) step(now time.Time) {
	c.mu.Lock()
	if c.members.ObserveLoop(now) {
		c.replicator.Sync.Restart(now)
	}
	c.replicator.Step(now)
	c.members.Step(now)
	c.replicator.Sync.Step(now)
	c.overrides.Step(now)
	c.reportDiskFaults()
	c.events.Expire(now)
	c.configurations.compare(c.members.Peers, c.stateOf, c.s.Self)
	if c.publisher.leaving == "" {
		c.replicator.PublishPeerReport(now, c.configurations.hasNeverMatched)
	}
	lines := c.events.TakeLog()
	intents := c.overrides.TakeReceived()
	if c.events.Unsaved {
		async.Signal(c.save)
	}
	c.mu.Unlock()
	for _, line := range lines {
		c.log.Log(context.Background(), line.Level, line.Text, line.Args...) //nolint:sloglint // the text is a constant where it is made
	}
	for _, i := range intents {
		if c.s.OnIntent != nil {
			c.s.OnIntent(RemoteIntent{Intent: Intent(i.Intent), Cleared: i.Cleared, From: i.From})
		}
	}
}

func (c *Cluster) shutdown() error {
	c.tick.Stop()
	c.mu.Lock()
	c.ended = true
	c.events.Unsaved = true
	c.mu.Unlock()
	err := c.list.Shutdown()
	c.workers.Wait()
	if err := errors.Join(err, c.persist()); err != nil {
		return fmt.Errorf("cluster: stop: %w", err)
	}
	return nil
}

// Leave announces a graceful leave, so that peers do not treat it as a failure. Only the end of
// Run may follow. An error means that delivery could not be confirmed.
func (c *Cluster) Leave(ctx context.Context, reason string) error {
	c.mu.Lock()
	if c.ended || c.publisher.leaving != "" {
		c.mu.Unlock()
		return nil
	}
	c.publisher.leaving = cmp.Or(reason, "leaving")
	err := c.publisher.republish()
	c.mu.Unlock()
	for err == nil && !c.outboxesFlushed() {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-c.flushed:
		}
	}
	timeout := c.members.Profile.TCPTimeout
	if d, ok := ctx.Deadline(); ok {
		timeout = max(time.Millisecond, min(timeout, time.Until(d)))
	}
	c.mu.Lock()
	ended := c.ended
	c.mu.Unlock()
	if ended {
		return nil
	}
	c.bursts.Begin()
	if err = errors.Join(err, c.list.Leave(timeout)); err != nil {
		return fmt.Errorf("cluster: leave: %w", err)
	}
	return nil
}

// outboxesFlushed reports whether nothing waits to be sent to a live peer.
func (c *Cluster) outboxesFlushed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.run == nil || c.ended {
		return true
	}
	for _, p := range c.replicator.Peers {
		if p.Alive && !p.IsFlushed() {
			return false
		}
	}
	return true
}
