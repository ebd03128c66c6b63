package checks

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/sys/async"
)

const (
	// History is the number of results that Recent keeps for each check.
	History = 10

	heartbeat      = 250 * time.Millisecond // Progress increases at least this often
	stallThreshold = 500 * time.Millisecond // a scheduler that wakes later than this has been stalled
	maxDiscards    = 3                      // consecutive results that may be discarded because of stalls
	maxTimeouts    = 64                     // unread IDs that Timeouts holds
	stopWait       = time.Second            // how long Run waits for cancelled probes
)

// Sessions reports whether the BFD session with a router is up, and the reason if it is not.
type Sessions func(router string) (up bool, why string)

// sessionsKey is the context key under which a Runner passes RunnerOptions.Sessions to probes.
type sessionsKey struct{}

// SessionsOf returns the Sessions of the Runner that started the probe, or nil.
func SessionsOf(ctx context.Context) Sessions {
	sessions, _ := ctx.Value(sessionsKey{}).(Sessions)
	return sessions
}

// RunnerOptions are the settings of a Runner.
type RunnerOptions struct {
	// Sessions serves bfd checks, which fail without it. It must not block.
	Sessions Sessions
	// Phase delays the scheduler's wake-ups, which are aligned with Unix time. Give each host a different phase,
	// so that the hosts do not all probe a target at the same moment.
	Phase time.Duration
	// FirewallReloading, if set, is asked after each failed probe whether this host's firewall drops all new connections
	// for a moment. The result is then Blind. It is called concurrently.
	FirewallReloading func() bool
}

// Runner runs checks and keeps their states. No method waits for a probe.
type Runner struct {
	log  *slog.Logger
	opts RunnerOptions

	events   chan Event
	timeouts chan string
	wakeUp   chan struct{} // wakes the scheduler
	beats    atomic.Uint64
	probes   sync.WaitGroup // in flight

	mu         sync.Mutex
	ctx        context.Context // nil until Run starts
	entries    map[string]*entry
	plan       []turn          // one element for each entry
	left       map[string]*run // probes in flight whose checks were removed
	outbox     []*entry        // entries with an undelivered event, oldest first
	queuedLogs []slog.Record   // logged after mu is released
	wakeAt     time.Time       // the scheduler's next pass
	lastBeat   time.Time
	origin     time.Time // base of all phases, set when Run starts

	processes map[int]*watchedProcess // by PID
}

type entry struct {
	spec      Spec
	judge     evaluator
	reported  reportedState // state in the last event
	run       *run          // the probe in flight, or nil
	turn      int           // index in Runner.plan
	next      time.Time     // the next slot; zero for a check without probes
	phase     time.Time     // the time of one slot; all other slots are whole intervals away
	postponed bool          // its slot was postponed because of a stall
	discarded int           // consecutive results discarded because of stalls
	event     *Event        // undelivered event, or nil
	exit      exitWatch

	lastGood time.Time // start of the last successful probe
	onset    time.Time // see Event.Onset
	recent   []Result  // the last History results
	stats    Status    // only Since, Last, Runs, Fails, Causes and Took are set
}

type run struct {
	entry   *entry // nil if its check was removed
	start   time.Time
	giveUp  time.Time // when it counts as failed if it is still running
	cancel  context.CancelFunc
	settled bool // timed out: its result is ignored unless it has Counts
	void    bool // started for an earlier Spec: its result is ignored
	stalled bool // the process stalled while it ran

	process    *watchedProcess // the process that its check watched when it started, or nil
	killSeenAt time.Time       // when that process was first seen to be killed
}

// NewRunner returns a Runner that logs probes at debug level and state changes at info level.
func NewRunner(log *slog.Logger, opts RunnerOptions) *Runner {
	return &Runner{
		log:       log,
		opts:      opts,
		events:    make(chan Event),
		timeouts:  make(chan string, maxTimeouts),
		wakeUp:    make(chan struct{}, 1),
		entries:   map[string]*entry{},
		left:      map[string]*run{},
		processes: map[int]*watchedProcess{},
	}
}

// Events delivers state changes in order. An unread event is replaced when its check changes again, so a slow
// reader sees the latest state and delays no probe. An event of a check that was just removed may still arrive.
func (r *Runner) Events() <-chan Event { return r.events }

// Timeouts delivers the ID of a check whose probe has timed out while the check is still up, so that a reader can
// gather other evidence before the check goes down. IDs are dropped if nobody reads them.
func (r *Runner) Timeouts() <-chan string { return r.timeouts }

// Progress returns a counter for a watchdog. It increases at least four times a second while the scheduler runs.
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
	async.Signal(r.wakeUp)
	return nil
}

// locked runs f with the lock held. It writes f's log records after unlocking, because logging may block.
func (r *Runner) locked(f func(now time.Time)) {
	r.mu.Lock()
	f(time.Now())
	queuedLogs := r.queuedLogs
	r.queuedLogs = nil
	r.mu.Unlock()
	for _, record := range queuedLogs {
		_ = r.log.Handler().Handle(context.Background(), record) // slog.Logger ignores this error too
	}
}

// queueLog queues a log record. The caller must hold the lock.
func (r *Runner) queueLog(level slog.Level, msg string, attrs ...slog.Attr) {
	if r.log.Enabled(context.Background(), level) {
		record := slog.NewRecord(time.Now(), level, msg, 0)
		record.AddAttrs(attrs...)
		r.queuedLogs = append(r.queuedLogs, record)
	}
}

// add starts a check. If it was removed earlier and still has a probe in flight, the next probe waits for
// that one.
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
	old := e.spec
	criteria := criteriaOf(&s)
	e.spec = s
	r.handOver(e, &old)
	if old.Key != s.Key {
		e.abandon()
	}
	same := old.Key == s.Key && e.judge.criteria == criteria
	if !same {
		e.judge.setCriteria(criteria)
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
	// Align with origin, so that checks added at different times also share wake-ups.
	interval := e.spec.Timing.Interval
	grain := grainFor(interval, len(r.entries))
	if source := sharedSourceOf(e.spec.Prober); source != "" {
		// The checks of one source have the same phase, so that one reading serves them all.
		e.phase = r.origin.Add(offset(string(source), interval).Truncate(heartbeat))
	} else {
		e.phase = slotAfter(now, r.origin, grain).Add(offset(e.spec.ID, interval).Truncate(grain))
	}
	e.next = e.slot(now)
}

// drop removes a check. It remembers a probe in flight, so that the check never runs twice at once if it
// is added again.
func (r *Runner) drop(e *entry) {
	e.abandon()
	holderOf(e.spec.Prober).Release()
	e.releaseProcess()
	e.event = nil
	delete(r.entries, e.spec.ID)
	if e.run != nil {
		e.run.entry = nil
		r.left[e.spec.ID] = e.run
	}
}

// abandon cancels the probe in flight and discards its result.
func (e *entry) abandon() {
	if e.run != nil {
		e.run.settled = true
		e.run.void = true
		e.run.cancel()
	}
}

// Status returns the status of all checks, sorted by ID.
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
	st := e.stats
	judge := &e.judge
	st.ID = e.spec.ID
	st.Name = e.spec.Name
	st.Type = e.spec.Type
	st.Target = e.spec.Target
	st.Passive = e.spec.Passive
	st.State = judge.state
	st.Degraded = judge.degraded
	st.Maintenance = judge.maintenance
	st.Blind = judge.blind
	st.Causes = maps.Clone(st.Causes)
	st.Streak = judge.base.streak()
	st.Why = judge.why()
	st.Last.Unwatched = cmp.Or(st.Last.Unwatched, e.exit.failure)
	st.NextRun = e.next
	st.Interval = Millis(e.step())
	if judge.rate != nil {
		st.Rate = judge.rate.status()
	}
	if link, ok := judge.base.(*linkWindow); ok {
		st.Link = link.status()
	}
	return st
}
