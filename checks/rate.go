package checks

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"rhid/internal/sys/times"
)

type successRate struct {
	rule  Rate
	tally tally
	state State // Abstains, Up or Down
}

func newSuccessRate(rule Rate, single bool) *successRate {
	rule.Resolve()
	return &successRate{rule: rule, tally: newTally(rule.Over, rule.Last, single), state: Abstains}
}

func (r *successRate) add(ok, fail uint64, at time.Time) {
	r.tally.add(ok, fail, at)
	r.evaluate(at)
}

func (r *successRate) evaluate(now time.Time) {
	r.tally.trim(now)
	switch p := r.tally.percent(); {
	case r.tally.total() < uint64(r.rule.MinSamples):
		r.state = Abstains
	case p < float64(r.rule.Min), r.state == Down && p < float64(r.rule.Recover):
		r.state = Down
	default:
		r.state = Up
	}
}

func (r *successRate) sentence() string {
	t := &r.tally
	if r.state == Abstains {
		return fmt.Sprintf("%d results within %s, too few to judge: %d are needed", t.total(), r.rule.Over, r.rule.MinSamples)
	}
	text := fmt.Sprintf("%d of the last %d results within %s succeeded (%s)", t.ok, t.total(), r.rule.Over, percentText(t.percent()))
	switch {
	case r.state != Down:
		return text
	case t.percent() < float64(r.rule.Min):
		return text + ", at least " + percentText(float64(r.rule.Min)) + " must"
	default:
		return text + ", up again from " + percentText(float64(r.rule.Recover))
	}
}

func (r *successRate) status() *RateStatus {
	return &RateStatus{OK: r.tally.ok, Fail: r.tally.fail, Percent: r.tally.percent(), Min: float64(r.rule.Min), Needed: r.rule.MinSamples}
}

// percentText truncates instead of rounding, so that 89.96 % is not shown as meeting a threshold of 90 %.
func percentText(p float64) string {
	return strconv.FormatFloat(float64(int64(p*10+1e-6))/10, 'f', -1, 64) + " %"
}

// slowness applies a Latency rule to the durations of successful probes.
type slowness struct {
	rule    Latency
	tally   tally // counts a fast probe as ok, and a slow probe as fail
	slow    bool
	pending time.Time // since when the samples have contradicted slow; zero if they agree
}

func (s *slowness) add(n uint64, took time.Duration, at time.Time) {
	if took > s.rule.P95 {
		s.tally.add(0, n, at)
	} else {
		s.tally.add(n, 0, at)
	}
	s.evaluate(at)
}

// evaluate updates slow at time now. The 95th percentile is above the limit exactly when more than 5 % of
// the samples are.
func (s *slowness) evaluate(now time.Time) {
	s.tally.trim(now)
	n := s.tally.total()
	above := s.tally.fail*20 > n
	if n < uint64(s.rule.MinSamples) || above == s.slow {
		s.pending = time.Time{}
		return
	}
	if s.pending.IsZero() {
		s.pending = now
	}
	if now.Sub(s.pending) >= s.rule.For {
		s.slow = above
		s.pending = time.Time{}
	}
}

// due returns when slow may change without a new sample, or zero for never.
func (s *slowness) due() time.Time {
	due := s.tally.due()
	if !s.pending.IsZero() {
		due = times.MinNonZero(due, s.pending.Add(s.rule.For))
	}
	return due
}

func (s *slowness) sentence() string {
	return fmt.Sprintf("%d of %d answers within %s took longer than %s, at most 5 %% may",
		s.tally.fail, s.tally.total(), s.rule.Over, s.rule.P95)
}

// tallyBuckets is the number of buckets of a tally that does not keep single results. A result expires at
// most 1/64 of Over early.
const tallyBuckets = 64

// tally counts results in a sliding window, limited by age (over) and by number (last), in little memory.
type tally struct {
	over    time.Duration
	grain   time.Duration // bucket width; 0 gives each result its own
	last    uint64        // 0 means no limit
	buckets []bucket      // the oldest first
	ok      uint64
	fail    uint64
}

type bucket struct {
	at       time.Time // of its first result
	ok, fail uint64
}

// newTally returns an empty tally. Set single if results arrive one at a time: the limit last is then
// exact.
func newTally(over time.Duration, last int, single bool) tally {
	t := tally{over: over, last: uint64(max(last, 0)), grain: max(over/tallyBuckets, 1), buckets: make([]bucket, 0, tallyBuckets+1)}
	if single && last > 0 {
		t.grain = 0
	}
	return t
}

func (t *tally) add(ok, fail uint64, at time.Time) {
	if ok+fail == 0 {
		return
	}
	t.trim(at)
	// The counts come from another program, and must not overflow the sums.
	ok = min(ok, math.MaxUint32)
	fail = min(fail, math.MaxUint32)
	t.ok += ok
	t.fail += fail
	if n := len(t.buckets) - 1; n >= 0 && at.Sub(t.buckets[n].at) < t.grain {
		t.buckets[n].ok += ok
		t.buckets[n].fail += fail
	} else {
		t.buckets = append(t.buckets, bucket{at, ok, fail})
	}
	t.trim(at)
}

// trim drops the buckets that are outside the window.
func (t *tally) trim(now time.Time) {
	n := 0
	for _, b := range t.buckets {
		recent := now.Sub(b.at) < t.over
		withinLast := t.last == 0 || t.total() < t.last+b.ok+b.fail
		if recent && withinLast {
			break
		}
		t.ok -= b.ok
		t.fail -= b.fail
		n++
	}
	t.buckets = slices.Delete(t.buckets, 0, n)
}

func (t *tally) total() uint64 { return t.ok + t.fail }

func (t *tally) percent() float64 {
	if t.total() == 0 {
		return 0
	}
	return 100 * float64(t.ok) / float64(t.total())
}

func (t *tally) due() time.Time {
	if len(t.buckets) == 0 {
		return time.Time{}
	}
	return t.buckets[0].at.Add(t.over)
}
