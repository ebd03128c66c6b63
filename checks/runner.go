package checks

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// History is how many results of a check Recent knows.
	History = 10

	heartbeat   = 250 * time.Millisecond // how often Progress grows at the least
	lateWaking  = 500 * time.Millisecond // a longer delay is a stall of the process
	maxDiscards = 3                      // results in a row that a stall may make void
	stopWait    = time.Second            // for probes that are stopped at the end of Run
)

// Sessions says whether the BFD session with a router is up, and where not, why.
type Sessions func(router string) (up bool, why string)

// sessionsKey is under which a Runner hands RunnerOptions.Sessions to probes.
type sessionsKey struct{}

// SessionsOf returns the Sessions of the Runner that makes a probe, nil without any.
func SessionsOf(ctx context.Context) Sessions {
	sessions, _ := ctx.Value(sessionsKey{}).(Sessions)
	return sessions
}

// RunnerOptions are the settings of a Runner.
type RunnerOptions struct {
	// Sessions answers bfd checks; without it they fail. It must not wait.
	Sessions Sessions
}

// Runner runs checks and keeps their states. No method waits for a probe.
type Runner struct {
	log  *slog.Logger
	opts RunnerOptions

	events chan Event
	poke   chan struct{} // makes the scheduler look again
	beats  atomic.Uint64
	probes sync.WaitGroup // under way

	mu       sync.Mutex
	ctx      context.Context // of Run, nil while it does not run
	entries  map[string]*entry
	plan     []turn          // of all entries
	left     map[string]*run // under way for checks that are no longer there
	outbox   []*entry        // whose event is to be delivered, the oldest first
	said     []slog.Record   // to be logged when mu is free
	wakeAt   time.Time       // when the scheduler looks again
	lastBeat time.Time
	origin   time.Time // of all phases, when Run began
}

type entry struct {
	spec      Spec
	judge     evaluator
	reported  reportedState // what the last event said
	run       *run          // under way, nil when there is none
	turn      int           // in the runner's plan
	next      time.Time     // the next slot; zero where nothing is run
	phase     time.Time     // a slot; all others are whole intervals away
	putOff    bool          // its slot was put off because of a stall
	discarded int           // void results in a row
	event     *Event        // waiting for delivery, nil without one

	lastGood time.Time // start of the last successful probe
	recent   []Result  // the last ones, up to History
	stats    Status    // what is counted: Since, Last, Runs, Fails, Causes, Took
}

type run struct {
	entry   *entry // nil when its check is gone
	start   time.Time
	giveUp  time.Time // when it counts as failed although it has not ended
	cancel  context.CancelFunc
	settled bool // given up: its result no longer counts, but for evidence
	void    bool // meant for another Spec: nothing counts
	spans   bool // the process was stalled meanwhile
}

// NewRunner logs probes at debug and changes of state at info.
func NewRunner(log *slog.Logger, opts RunnerOptions) *Runner {
	return &Runner{
		log:     log,
		opts:    opts,
		events:  make(chan Event),
		poke:    make(chan struct{}, 1),
		entries: map[string]*entry{},
		left:    map[string]*run{},
	}
}

// Events delivers state changes in order. An unread event is replaced when its check changes again, so a slow
// reader sees the latest state and delays no probe. An event of a check that was just removed may still arrive.
func (r *Runner) Events() <-chan Event { return r.events }

// Progress grows four times a second while the scheduler lives, for a watchdog.
func (r *Runner) Progress() uint64 { return r.beats.Load() }

// Update replaces the set of checks. A check with an unchanged ID and Key keeps its state and phase, and continues
// with the new Spec's Prober. One with another Key ignores any probe in flight and is probed again, but keeps its
// state until rise or fall changes it. Removed checks are stopped. After an error nothing has changed.
func (r *Runner) Update(specs []Spec) error {
	wanted := make(map[string]bool, len(specs))
	for i := range specs {
		s := &specs[i]
		if wanted[s.ID] {
			return fmt.Errorf("check %s is listed twice", s.ID)
		}
		wanted[s.ID] = true
		if s.Prober == nil && !s.Passive {
			return fmt.Errorf("check %s has no prober", s.ID)
		}
	}
	r.locked(func(now time.Time) {
		for id, e := range r.entries {
			if !wanted[id] {
				r.drop(e)
			}
		}
		for _, s := range specs {
			if e := r.entries[s.ID]; e != nil {
				r.replace(e, s, now)
			} else {
				r.add(s, now)
			}
		}
		r.replan()
	})
	r.wakeUp()
	return nil
}

// locked runs f, and then logs what it had to say: a log may be slow.
func (r *Runner) locked(f func(now time.Time)) {
	r.mu.Lock()
	f(time.Now())
	said := r.said
	r.said = nil
	r.mu.Unlock()
	for _, record := range said {
		_ = r.log.Handler().Handle(context.Background(), record) // a Logger has no use for the error either
	}
}

// say is for functions that run locked.
func (r *Runner) say(level slog.Level, msg string, attrs ...slog.Attr) {
	if r.log.Enabled(context.Background(), level) {
		record := slog.NewRecord(time.Now(), level, msg, 0)
		record.AddAttrs(attrs...)
		r.said = append(r.said, record)
	}
}

// add begins a check. A probe of it that has not ended since the check was removed
// keeps the next from beginning.
func (r *Runner) add(s Spec, now time.Time) {
	e := &entry{spec: s, judge: newEvaluator(&s), run: r.left[s.ID], stats: Status{Since: now}}
	e.reported = e.judge.reportedState
	if e.run != nil {
		e.run.entry = e
		delete(r.left, s.ID)
	}
	r.entries[s.ID] = e
	r.handOver(e, &Spec{})
	if r.ctx != nil {
		r.begin(e, now)
	}
}

func (r *Runner) replace(e *entry, s Spec, now time.Time) {
	old, by := e.spec, criteriaOf(&s)
	e.spec = s
	r.handOver(e, &old)
	if old.Key != s.Key {
		e.abandon()
	}
	same := old.Key == s.Key && e.judge.by == by
	if !same {
		e.judge.follow(by)
	}
	switch {
	case r.ctx == nil:
	case s.Prober == nil:
		e.next = time.Time{}
	case old.Prober == nil || old.Timing.Interval != s.Timing.Interval:
		r.begin(e, now)
	case !same || old.Timing != s.Timing:
		e.next = e.slot(now)
	}
}

// begin gives e its phase and its first slot.
func (r *Runner) begin(e *entry, now time.Time) {
	if e.spec.Prober == nil {
		return
	}
	// Checks that were added at different times share places, too.
	interval := e.spec.Timing.Interval
	grain := grainFor(interval, len(r.entries))
	e.phase = slotAfter(now, r.origin, grain).Add(offset(e.spec.ID, interval).Truncate(grain))
	e.next = e.slot(now)
}

// drop ends a check. A probe that is under way is remembered, so that the same
// check, should it come back, does not run twice at once.
func (r *Runner) drop(e *entry) {
	e.abandon()
	holderOf(e.spec.Prober).Release()
	e.event = nil
	delete(r.entries, e.spec.ID)
	if e.run != nil {
		e.run.entry = nil
		r.left[e.spec.ID] = e.run
	}
}

// abandon stops the probe under way and makes its result void.
func (e *entry) abandon() {
	if e.run != nil {
		e.run.settled, e.run.void = true, true
		e.run.cancel()
	}
}

// Status returns what is known of all checks, sorted by ID.
func (r *Runner) Status() []Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]Status, 0, len(r.entries))
	for _, e := range r.entries {
		out = append(out, e.status())
	}
	slices.SortFunc(out, func(a, b Status) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// Recent returns the last results of a check, the oldest first.
func (r *Runner) Recent(id string) []Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[id]; e != nil {
		return slices.Clone(e.recent)
	}
	return nil
}

func (e *entry) status() Status {
	st, j := e.stats, &e.judge
	st.ID, st.Name, st.Type, st.Target, st.Passive = e.spec.ID, e.spec.Name, e.spec.Type, e.spec.Target, e.spec.Passive
	st.State, st.Degraded, st.Maintenance, st.Blind = j.state, j.degraded, j.maintenance, j.blind
	st.Causes = maps.Clone(st.Causes)
	st.Streak, st.Why = j.streak(), j.why()
	st.NextRun, st.Interval = e.next, Millis(e.step())
	if j.rate != nil {
		st.Rate = j.rate.status()
	}
	if link, ok := j.base.(*linkWindow); ok {
		st.Link = link.status()
	}
	return st
}

// wakeUp makes the scheduler look again, now or when it next gets round to it.
func (r *Runner) wakeUp() {
	select {
	case r.poke <- struct{}{}:
	default: // it was woken already
	}
}
