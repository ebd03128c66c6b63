package announce

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Pace holds a Reconciler's timers. Start from DefaultPace, not the zero value.
type Pace struct {
	Resync   time.Duration // everything is read and compared at least this often
	ReadGap  time.Duration // a change is read back no sooner than this after the last read, or by the next periodic one
	RetryMin time.Duration // initial per-object backoff; doubles with each failure
	RetryMax time.Duration // maximum backoff
	Timeout  time.Duration // limit for one target operation
	Phase    time.Duration // periodic reads fall this long after each multiple of Resync, in Unix time
}

// DefaultPace returns timers that repair external changes within a second.
func DefaultPace() Pace {
	return Pace{
		Resync:   time.Second,
		ReadGap:  100 * time.Millisecond,
		RetryMin: 50 * time.Millisecond,
		RetryMax: time.Second,
		Timeout:  5 * time.Second,
	}
}

// Wish is the desired state of one prefix in a target.
type Wish struct {
	Action Action // Leave keeps the current state
	Route  Route  // meaningful with Announce
}

// RouteStatus is the status of one prefix in one target.
type RouteStatus struct {
	Wanted   bool      `json:"wanted"`
	Here     bool      `json:"here"` // rhid's object exists in the target
	Places   []Place   `json:"places,omitempty"`
	Differs  time.Time `json:"differs_since,omitzero"` // when desired and observed state diverged; zero while they agree
	Err      string    `json:"error,omitempty"`        // why the last attempt failed
	Attempts int       `json:"attempts,omitempty"`     // consecutive failures
	Repairs  *Repairs  `json:"repairs,omitempty"`      // nil unless changed externally
	acked    bool      // installed successfully, but not read back yet
	stale    bool      // the desired state has changed since, or nothing has been read yet
}

// effective reports whether the object was read back as present, or has just been installed successfully.
func (s RouteStatus) effective() bool {
	if !s.Here || s.acked {
		return s.Here
	}
	return len(s.Places) == 0 || slices.ContainsFunc(s.Places, func(p Place) bool { return p.State == Present })
}

func (s RouteStatus) none() bool { return !s.Wanted && !s.Here && len(s.Places) == 0 }

// Released reports whether this host has done its part of a withdrawal: no place has the route or is still
// waiting for the withdrawal to be sent.
func (s RouteStatus) Released() bool {
	return !s.Here && !s.stale && !slices.ContainsFunc(s.Places, func(p Place) bool { return p.State == Present || p.State == Leaving })
}

// Settled reports whether read-back confirms the desired state at every place. A change that was only just
// applied is not settled, because its places are not known yet.
func (s RouteStatus) Settled() bool {
	if s.Here != s.Wanted || s.acked || s.stale {
		return false
	}
	want := Gone
	if s.Wanted {
		want = Present
	}
	return !slices.ContainsFunc(s.Places, func(p Place) bool { return p.State != want })
}

// set is a set of prefixes.
type set map[netip.Prefix]struct{}

func (s set) add(p netip.Prefix) { s[p] = struct{}{} }

// reset empties the set. A cleared map would keep the iteration cost of its largest size.
func (s *set) reset() {
	if len(*s) > 0 {
		*s = set{}
	}
}

func (s set) has(p netip.Prefix) bool {
	_, ok := s[p]
	return ok
}

// Reconciler keeps one Target in the desired state. It compares desired and observed state whenever either may
// have changed, and at least once every Pace.Resync.
type Reconciler struct {
	target  Target
	pace    Pace
	log     *slog.Logger
	wake    chan struct{} // capacity 1
	changed chan struct{} // capacity 1; signals that takeNews has something to return

	mu       sync.Mutex // released during target I/O
	objects  map[netip.Prefix]*prefixState
	complete bool // remove objects that have no Wish
	// active holds the prefixes that may be desired or in the target. A read cannot change another prefix unless it
	// lists that prefix.
	active    set
	toCompare set // prefixes whose desired and observed state must be compared
	failing   set // prefixes whose last change failed, and must be retried
	dirty     set // prefixes whose status must be recomputed
	news      set // prefixes that the next call of takeNews returns
	readDue   time.Time
	lastRead  time.Time
	lastFull  time.Time // time of the last full comparison
	readOK    bool
	readErr   string
}

type prefixState struct {
	wish             *Wish // nil if no desired state is set
	wishGeneration   int   // counts the changes of wish
	statusGeneration int   // the value of wishGeneration that status reflects
	seen             Seen
	acked            bool // installed successfully, not yet read back
	retry            retryState
	status           RouteStatus
	repairs          *Repairs // nil unless changed externally
}

func (o *prefixState) wants(a Action) bool { return o.wish != nil && o.wish.Action == a }

// retryState holds the failures and the backoff of one prefix.
type retryState struct {
	failures int
	last     time.Time
	next     time.Time
	err      string
}

// NewReconciler returns a Reconciler for t. It does nothing until Run.
func NewReconciler(t Target, pace Pace, log *slog.Logger) *Reconciler {
	return &Reconciler{
		target: t, pace: pace, log: log.With("target", t.Name()),
		wake:      make(chan struct{}, 1),
		changed:   make(chan struct{}, 1),
		objects:   map[netip.Prefix]*prefixState{},
		active:    set{},
		toCompare: set{},
		failing:   set{},
		dirty:     set{},
		news:      set{},
	}
}

// Want sets the desired state of a prefix. Call Go to apply it.
func (r *Reconciler) Want(p netip.Prefix, w Wish) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o := r.stateFor(p); o.wish == nil || o.wish.Action != w.Action || !sameRoute(o.wish.Route, w.Route) {
		stored := w // &w would allocate for an unchanged wish too
		r.change(p, o, &stored)
	}
}

// Forget clears the desired state of a prefix.
func (r *Reconciler) Forget(p netip.Prefix) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o := r.objects[p]; o != nil {
		r.change(p, o, nil)
	}
}

// change stores a new desired state and resets the backoff, so that it is attempted immediately.
func (r *Reconciler) change(p netip.Prefix, o *prefixState, w *Wish) {
	r.stopRetrying(p, o)
	o.wish = w
	o.wishGeneration++
	r.mark(p)
}

// Go applies pending changes of the desired state. With complete, it also removes undesired prefixes.
func (r *Reconciler) Go(complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if complete && !r.complete {
		for p := range r.objects {
			r.mark(p)
		}
	}
	r.complete = complete
	if len(r.toCompare) > 0 {
		Signal(r.wake)
	}
}

// Status returns the status of a prefix in the target.
func (r *Reconciler) Status(p netip.Prefix) RouteStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.objects[p]
	if o == nil {
		return RouteStatus{}
	}
	st := o.status
	st.stale = o.statusGeneration != o.wishGeneration
	return st
}

// takeNews returns the prefixes whose status may have changed since the last call.
func (r *Reconciler) takeNews() []netip.Prefix {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := slices.Collect(maps.Keys(r.news))
	r.news.reset()
	return out
}

func (r *Reconciler) stateFor(p netip.Prefix) *prefixState {
	o := r.objects[p]
	if o == nil {
		o = &prefixState{}
		r.objects[p] = o
	}
	return o
}

// mark queues a prefix for comparison and a status update.
func (r *Reconciler) mark(p netip.Prefix) {
	r.active.add(p)
	r.dirty.add(p)
	r.toCompare.add(p)
}

func sameRoute(a, b Route) bool {
	return a.Service == b.Service && a.Local == b.Local && a.Attrs.Equal(b.Attrs) && a.Towards.Equal(b.Towards)
}

// Run reconciles until ctx ends.
func (r *Reconciler) Run(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		externalChange := false
		select {
		case <-ctx.Done():
			return nil
		case <-r.wake:
		case <-r.target.Changes():
			externalChange = true
		case <-timer.C:
		}
		timer.Reset(time.Until(r.step(ctx, externalChange)))
	}
}

// step reads back if that is due, reconciles, publishes the status and returns when to run next. The argument
// externalChange means that another program may have changed the target.
func (r *Reconciler) step(ctx context.Context, externalChange bool) (next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if externalChange {
		r.retrySoon(now)
	}
	if r.readOK {
		r.act(ctx) // act first, so that a slow read cannot delay a withdrawal
	}
	if !now.Before(r.readDue) {
		r.read(ctx)
		if r.readOK {
			r.act(ctx)
		}
	}
	r.publish(time.Now())
	next = r.readDue
	for p := range r.failing {
		if t := r.objects[p].retry.next; t.Before(next) {
			next = t
		}
	}
	return next
}

// callTarget runs an operation of the target with a timeout. It releases the lock so that Status and Want do not block.
func (r *Reconciler) callTarget(ctx context.Context, f func(context.Context) error) error {
	r.mu.Unlock()
	defer r.mu.Lock()
	ctx, cancel := context.WithTimeout(ctx, r.pace.Timeout)
	defer cancel()
	return f(ctx)
}

// retrySoon brings forward the next read and pending retries: an external change may have removed the cause of a failure.
func (r *Reconciler) retrySoon(now time.Time) {
	r.readSoon(now)
	for p := range r.failing {
		t := &r.objects[p].retry
		if soon := t.last.Add(r.pace.RetryMin); soon.Before(t.next) {
			t.next = soon
		}
	}
}
