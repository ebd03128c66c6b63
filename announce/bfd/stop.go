package bfd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/announce"
)

// BeginStop prepares for Stop. From now on, a session that the peer ends stays down, although BIRD starts a new one immediately.
func (s *Speaker) BeginStop() {
	s.locked(func(time.Time) {
		for _, e := range s.entries {
			e.ending = true
		}
	})
}

// Stop sends AdminDown to every peer until it is acknowledged or ctx ends, then closes the sockets. An established
// session first continues for grace, at most half the time until ctx's deadline, so that the peer can end it. Stop
// must be called only once.
func (s *Speaker) Stop(ctx context.Context, grace time.Duration) error {
	if end, ok := ctx.Deadline(); ok {
		grace = min(grace, time.Until(end)/2)
	}
	s.BeginStop()
	s.locked(func(now time.Time) {
		for _, e := range s.entries {
			if e.state != Up && !e.closing {
				e.shutDown(now)
			}
		}
	})
	announce.Signal(s.wake)
	graceTimer := time.NewTimer(grace)
	defer graceTimer.Stop()
	var err error
	for s.closing() && err == nil {
		select {
		case <-s.gone:
		case <-graceTimer.C:
			s.Configure(nil)
		case <-ctx.Done():
			err = fmt.Errorf("bfd: not every peer has acknowledged the shutdown: %w", ctx.Err())
		}
	}
	close(s.quit)
	s.locked(func(time.Time) {
		for _, e := range s.entries {
			e.close()
		}
		s.unused = slices.AppendSeq(s.unused, maps.Values(s.listeners))
		clear(s.listeners)
	})
	s.tasks.Wait()
	return err
}

func (s *Speaker) closing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.entries) > 0
}
