package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Leave announces a graceful leave, so that peers do not treat it as a failure. Only the end of
// Run may follow. An error means that delivery could not be confirmed.
func (c *Cluster) Leave(ctx context.Context, reason string) error {
	c.mu.Lock()
	if c.ended || c.leaving != "" {
		c.mu.Unlock()
		return nil
	}
	c.leaving = cmp.Or(reason, "leaving")
	err := c.republish()
	c.mu.Unlock()
	for err == nil && !c.idle() {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-c.flushed:
		}
	}
	timeout := c.profile.TCPTimeout
	if d, ok := ctx.Deadline(); ok {
		timeout = max(time.Millisecond, min(timeout, time.Until(d)))
	}
	c.mu.Lock()
	ended := c.ended
	c.mu.Unlock()
	if ended {
		return nil
	}
	signal(c.burst.news)
	if err = errors.Join(err, c.list.Leave(timeout)); err != nil {
		return fmt.Errorf("cluster: leave: %w", err)
	}
	return nil
}

func (c *Cluster) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.run == nil || c.ended {
		return true
	}
	for _, p := range c.peers {
		if p.alive && (p.busy || !p.out.empty()) {
			return false
		}
	}
	return true
}
