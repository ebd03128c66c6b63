package daemon

import (
	"sync"
	"time"
)

// stallDetector distinguishes a suspended process from a busy loop. A stall restarts every hold-down, which is work for
// every service: if that work counted as a stall too, an overloaded node would never settle.
type stallDetector struct {
	mu      sync.Mutex
	lastRan time.Time
	longest time.Duration // gap between two calls of markRunning, since the last takePause
	busy    bool
	timer   *time.Timer // calls markRunning during a long turn
}

func newStallDetector() *stallDetector {
	s := &stallDetector{lastRan: time.Now()}
	s.timer = time.AfterFunc(tick, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.busy {
			s.markRunning()
			s.timer.Reset(tick)
		}
	})
	return s
}

func (s *stallDetector) beginTurn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markRunning()
	s.busy = true
	s.timer.Reset(tick)
}

// takePause returns the longest pause since the previous call.
func (s *stallDetector) takePause() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markRunning()
	longest := s.longest
	s.longest = 0
	return longest
}

func (s *stallDetector) endTurn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
	s.timer.Stop()
}

func (s *stallDetector) markRunning() {
	now := time.Now()
	s.longest = max(s.longest, now.Sub(s.lastRan))
	s.lastRan = now
}
