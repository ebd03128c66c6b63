package lab

import (
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	pauseTick = 5 * time.Millisecond
	latePause = 20 * time.Millisecond // shorter delays are normal on a busy machine
)

// Pauses detects machine stalls by measuring how late a sleeping goroutine wakes. A virtual machine stalls
// occasionally, along with all its programs.
type Pauses struct {
	stop chan struct{}
	done sync.WaitGroup

	mu      sync.Mutex
	longest time.Duration
	pauses  []pause
}

// pause is one machine stall.
type pause struct{ from, to time.Time }

// WatchPauses starts measuring stalls.
func WatchPauses() *Pauses {
	p := &Pauses{stop: make(chan struct{})}
	p.done.Go(func() {
		tick := time.NewTimer(pauseTick)
		defer tick.Stop()
		for {
			due := time.Now().Add(pauseTick)
			select {
			case <-p.stop:
				return
			case <-tick.C:
			}
			p.add(due, time.Now())
			tick.Reset(pauseTick)
		}
	})
	return p
}

// add records one sleep by its scheduled and actual end.
func (p *Pauses) add(due, woke time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	late := woke.Sub(due)
	p.longest = max(p.longest, late)
	if late >= latePause {
		p.pauses = append(p.pauses, pause{from: due, to: woke})
	}
}

// Within returns the total stall time between two times, excluding very short stalls.
func (p *Pauses) Within(from, to time.Time) (still time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, each := range p.pauses {
		begin := each.from
		end := each.to
		if from.After(begin) {
			begin = from
		}
		if to.Before(end) {
			end = to
		}
		still += max(0, end.Sub(begin))
	}
	return still
}

// Longest returns the longest stall so far.
func (p *Pauses) Longest() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.longest
}

// Stop ends the watch and returns the longest pause.
func (p *Pauses) Stop() time.Duration {
	close(p.stop)
	p.done.Wait()
	return p.Longest()
}

// Measure runs one measurement, which returns the bounds that it missed. A miss fails the
// test. The report includes the machine's longest stall, to tell a starved machine from a fault.
func Measure(tb testing.TB, measure func() (misses []string)) {
	tb.Helper()
	pauses := WatchPauses()
	defer pauses.Stop()
	if misses := measure(); len(misses) > 0 {
		tb.Errorf("%s\n(the machine stalled for at most %v)", strings.Join(misses, "\n"), pauses.Longest().Round(time.Millisecond))
	}
}
