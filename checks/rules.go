package checks

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"
)

// Rules are the health rules besides Timing.Rise and Timing.Fall. A zero rule is disabled. A check is Down
// as soon as one rule is Down. It is Up when rise and fall, or the window that replaces them, is Up and
// the rate is not Down. A rate with too few samples abstains, and does not prevent Up.
type Rules struct {
	Window  Window  // replaces Rise and Fall
	Link    Link    // replaces Rise, Fall and Window, for path probes
	Rate    Rate    // success rate; the only rule that takes a passive check down
	Latency Latency // causes Degraded, never Down
}

// Window is an N-of-M rule: Down at Fail failures in the last Size results, Up at Recover successes.
type Window struct {
	// The window holds this many of the latest results.
	Size int `yaml:"size" required:"true" min:"1" max:"64"` // 0 disables the window

	// The check goes down when this many results in the window are failures.
	Fail int `yaml:"fail" required:"true" min:"1" max:"64"`

	// The check comes up again when this many results in the window are successes. By default all must be.
	Recover int `yaml:"recover" min:"1" max:"64"`
}

// maxWindow is the largest Window.Size.
const maxWindow = 64

// Rate is a rule on the success rate of the Last results not older than Over. A batch of counts that is
// partly within the last results counts in full.
type Rate struct {
	// The success rate is computed from the results of this past period.
	Over time.Duration `yaml:"over" default:"10m" min:"1s" max:"24h"`

	// At most this many of the latest results count. By default all within `over` do.
	Last int `yaml:"last" min:"1" max:"10000"`

	// The check goes down when its success rate falls below this.
	Min Percent `yaml:"min" default:"90%"`

	// The check comes up again when its success rate reaches this. The default is halfway between `min` and 100 %.
	Recover Percent `yaml:"recover"`

	// The rate is judged only with at least this many results, so that one failure in a quiet hour does not decide. The default is
	// 20, or `last` if that is less.
	MinSamples int `yaml:"min_samples" min:"1" max:"10000"`
}

// defaultRate returns the rule for a passive check that configures none.
func defaultRate() Rate { return Rate{Over: time.Minute, Min: 90} }

const defaultMinSamples = 20

// Resolve fills in the defaults that depend on other values.
func (r *Rate) Resolve() {
	r.Recover = cmp.Or(r.Recover, (r.Min+100)/2)
	if r.Last > 0 {
		r.MinSamples = cmp.Or(r.MinSamples, min(defaultMinSamples, r.Last))
	}
	r.MinSamples = cmp.Or(r.MinSamples, defaultMinSamples)
}

// Latency limits the 95th percentile of the durations of successful probes. The check becomes degraded
// after exceeding the limit for the time For, and recovers after meeting it for as long.
type Latency struct {
	// The latency is too high unless 95 of 100 successful runs finish within this time.
	P95 time.Duration `yaml:"p95" required:"true" min:"1ns"`

	// The percentile is computed from the results of this past period.
	Over time.Duration `yaml:"over" default:"1m" min:"1s" max:"24h"`

	// The latency must stay high for this long to degrade the check, and low for as long to end that.
	For time.Duration `yaml:"for" default:"30s" max:"24h"`

	// The latency changes the check's state only if there are at least this many results.
	MinSamples int `yaml:"min_samples" default:"20" min:"1" max:"10000"`
}

// Counts are results that another program has observed.
type Counts struct {
	OK      uint64 `json:"ok"`
	Fail    uint64 `json:"fail"`
	Latency Millis `json:"latency_ms,omitempty"` // per success, if known; the mean is sufficient
	Detail  string `json:"detail,omitempty"`     // one sentence on the failures, or on why there is nothing to count
}

// Counted returns the result of a passive probe that observed c.
func Counted(c Counts) Result { return Result{OK: true, Detail: c.Detail, Counts: &c} }

// RateStatus is the current state of a rate rule.
type RateStatus struct {
	OK      uint64  `json:"ok"`
	Fail    uint64  `json:"fail"`
	Percent float64 `json:"percent"` // success rate; 0 without samples
	Min     float64 `json:"min"`
	Needed  int     `json:"min_samples"`
}

// nOfM applies a Window to results.
type nOfM struct {
	Window
	state State
	bits  uint64 // the last results, the newest lowest; 1 is a success
	n     int    // number of results, up to Size
}

func newNOfM(w Window, state State) *nOfM {
	w.Size = min(w.Size, maxWindow)
	w.Recover = cmp.Or(w.Recover, w.Size)
	return &nOfM{Window: w, state: state}
}

func (m *nOfM) observe(r Result) {
	m.bits <<= 1
	if r.OK {
		m.bits |= 1
	}
	m.bits &= 1<<m.Size - 1
	m.n = min(m.n+1, m.Size)
	switch {
	case m.failed() >= m.Fail:
		m.state = Down
	case m.succeeded() >= m.Recover:
		m.state = Up
	}
}

func (m *nOfM) succeeded() int { return bits.OnesCount64(m.bits) }

func (m *nOfM) failed() int { return m.n - m.succeeded() }

func (m *nOfM) current() State { return m.state }

func (m *nOfM) streak() int {
	if m.state == Down {
		return m.succeeded()
	}
	return m.failed()
}

func (m *nOfM) sentence() string {
	if m.state != Down {
		return ""
	}
	return fmt.Sprintf("%d of the last %d results failed", m.failed(), m.n)
}

// Link is the rule for a path that is probed several times a second, over a sliding window of the last
// Size probes.
//
// The path is Down as soon as more than MaxLoss percent of Size probes were lost, even before the window
// is full, so that a dead path is detected early. It is also Down when more than half of Size probes, and
// hence the median, took longer than MaxDelay. It is Up again when a full window has at most half as many
// of each. A reply after the probe's timeout counts as lost.
//
// With Fall, it is Down after that many consecutive losses. If Fall is more than MaxLoss allows, a run of
// losses counts as one in the window, which would otherwise decide first. With Rise, it is Up after that
// many consecutive timely replies and no sooner, and the window restarts.
type Link struct {
	Size     int           // probes in the window; 0 disables the rule
	MaxLoss  int           // percent; 100 ignores loss
	MaxDelay time.Duration // 0 ignores delay
	Fall     int           // 0 leaves it to the window
	Rise     int           // 0 leaves it to the window
}

// allowed returns how many probes of a full window may be lost.
func (l Link) allowed() int { return l.Size * l.MaxLoss / 100 }

type linkWindow struct {
	rule       Link
	last       []Result // up to Size, the oldest first
	lost, slow int      // counts within last
	state      State

	lostInARow, goodInARow int
}

func (w *linkWindow) observe(r Result) {
	switch {
	case !r.OK:
		w.lostInARow++
		w.goodInARow = 0
	case w.isSlow(r):
		w.lostInARow = 0
		w.goodInARow = 0
	default:
		w.lostInARow = 0
		w.goodInARow++
	}
	if countedOnce := w.lostInARow > 1 && w.rule.Fall > w.rule.allowed()+1; !countedOnce {
		w.last = append(w.last, r)
		w.count(r, 1)
		w.keepLast(w.rule.Size)
	}
	w.evaluate()
}

func (w *linkWindow) keepLast(n int) {
	for len(w.last) > n {
		w.count(w.last[0], -1)
		w.last = w.last[1:]
	}
}

func (w *linkWindow) isSlow(r Result) bool {
	return w.rule.MaxDelay > 0 && time.Duration(r.Took) > w.rule.MaxDelay
}

func (w *linkWindow) hasFallen() bool { return w.rule.Fall > 0 && w.lostInARow >= w.rule.Fall }

// hasRecovered reports whether a link that is Down may be Up again by its window.
func (w *linkWindow) hasRecovered() bool {
	clean := w.lost <= w.rule.allowed()/2 && w.slow <= w.rule.Size/4
	return w.rule.Rise == 0 && len(w.last) == w.rule.Size && clean
}

func (w *linkWindow) count(r Result, n int) {
	switch {
	case !r.OK:
		w.lost += n
	case w.isSlow(r):
		w.slow += n
	}
}

func (w *linkWindow) current() State { return w.state }

func (w *linkWindow) streak() int { return 0 }

// evaluate updates the state. It stays Unknown until there are enough probes for it to have become Down.
func (w *linkWindow) evaluate() {
	allowed := w.rule.allowed()
	n := len(w.last)
	switch {
	case w.state != Up && w.rule.Rise > 0 && w.goodInARow >= w.rule.Rise:
		w.keepLast(w.goodInARow) // drop the old losses, which would take the link down again
		w.state = Up
	case w.hasFallen() || w.lost > allowed || w.slow > w.rule.Size/2:
		w.state = Down
	case w.state == Down && !w.hasRecovered():
	// The link stays Down.
	case w.rule.Fall > 0 && w.lostInARow > 0:
	// The state is unchanged, because the current run of losses may yet reach Fall.
	case w.state == Unknown && n <= min(allowed, w.rule.Size-1):
		// There are too few probes to decide.
	default:
		w.state = Up
	}
}

func (w *linkWindow) sentence() string {
	n := len(w.last)
	if n == 0 {
		return "no probe has ended yet"
	}
	if w.hasFallen() {
		return fmt.Sprintf("%d probes in a row lost, fall is %d", w.lostInARow, w.rule.Fall)
	}
	text := fmt.Sprintf("%d of the last %d probes lost (%d %%)", w.lost, n, 100*w.lost/n)
	if w.rule.MaxLoss < 100 {
		text += fmt.Sprintf(", %d of %d may be", w.rule.allowed(), w.rule.Size)
	}
	if w.lost == n {
		return text
	}
	text += "; median delay " + w.median().Round(10*time.Microsecond).String()
	if w.rule.MaxDelay > 0 {
		text += fmt.Sprintf(", %s may be", w.rule.MaxDelay)
	}
	return text
}

// median returns the median delay of the replies.
func (w *linkWindow) median() time.Duration {
	var took []time.Duration
	for _, r := range w.last {
		if r.OK {
			took = append(took, time.Duration(r.Took))
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// LinkStatus is the current state of a Link rule.
type LinkStatus struct {
	Probes   int    `json:"probes"` // in the window
	Size     int    `json:"size"`
	Lost     int    `json:"lost"`
	Slow     int    `json:"slow"` // answers that took longer than allowed
	Delay    Millis `json:"median_delay_ms"`
	Allowed  int    `json:"may_be_lost"` // losses allowed per Size probes
	MaxDelay Millis `json:"max_delay_ms,omitempty"`
}

func (w *linkWindow) status() *LinkStatus {
	return &LinkStatus{
		Probes: len(w.last), Size: w.rule.Size, Lost: w.lost, Slow: w.slow, Delay: Millis(w.median()),
		Allowed: w.rule.allowed(), MaxDelay: Millis(w.rule.MaxDelay),
	}
}
