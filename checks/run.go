package checks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"time"

	"rhid/internal/sys/beat"
)

// Run runs the checks until ctx ends, once. It returns nil.
func (r *Runner) Run(ctx context.Context) error {
	r.mu.Lock()
	if r.ctx != nil {
		r.mu.Unlock()
		return errors.New("the checks were started before")
	}
	// A deadline of ctx is not to become one of the probes under way: they
	// would take it for their own, and blame the target.
	parent := ctx
	ctx, cancel := context.WithCancel(context.WithValue(context.WithoutCancel(parent), sessionsKey{}, r.opts.Sessions))
	defer cancel()
	defer context.AfterFunc(parent, cancel)()
	now := time.Now()
	r.ctx, r.lastBeat, r.origin = ctx, now, beat.Next(now, heartbeat).Add(-heartbeat)
	for _, e := range r.entries {
		r.begin(e, now)
	}
	r.replan()
	r.mu.Unlock()

	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		wake, e, event := r.pass(ctx)
		timer.Reset(time.Until(wake))
		var out chan Event
		var next Event
		if event != nil {
			out, next = r.events, *event
		}
		select {
		case <-ctx.Done():
		case <-r.poke:
		case <-timer.C:
		case out <- next:
			r.delivered(e, event)
		}
	}
	r.stop(timer)
	return nil
}

// pass does all that is due. It returns when to pass again at the latest, and the
// event to deliver meanwhile, if there is one.
func (r *Runner) pass(ctx context.Context) (wake time.Time, from *entry, event *Event) {
	r.beats.Add(1)
	r.locked(func(now time.Time) {
		r.noticeStall(now)
		if !now.Before(r.wakeAt) { // an event waits for no look at all checks
			r.attendAll(ctx, now)
		}
		for len(r.outbox) > 0 && r.outbox[0].event == nil {
			r.outbox[0] = nil
			r.outbox = r.outbox[1:] // delivered, or of a check that was removed
		}
		if len(r.outbox) > 0 {
			from, event = r.outbox[0], r.outbox[0].event
		}
		wake = r.wakeAt
	})
	return wake, from, event
}

// attendAll looks at the times of all checks. Nothing has to keep them in order.
func (r *Runner) attendAll(ctx context.Context, now time.Time) {
	r.wakeAt = beat.Next(now, heartbeat)
	for i := range r.plan {
		s := &r.plan[i]
		if !s.at.IsZero() && !s.at.After(now) {
			r.attend(ctx, s.entry, now)
			s.at = s.entry.wake()
		}
		r.wakeAt = sooner(r.wakeAt, s.at)
	}
}

// delivered takes an event out of the outbox, unless a newer one is in its place.
func (r *Runner) delivered(e *entry, event *Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.event == event {
		e.event = nil
	}
}

// attend gives up a probe that does not end, or starts the next.
func (r *Runner) attend(ctx context.Context, e *entry, now time.Time) {
	if e.spec.Passive {
		e.judge.age(now)
		r.report(e, now)
	}
	u := e.run
	late := u != nil && !u.giveUp.After(now)
	switch {
	case late && !u.settled:
		u.settled = true
		res := Failf(CauseTimeout, "no result within %s", e.spec.Timing.Timeout).Result("")
		res.Start, res.Took = u.start, Millis(now.Sub(u.start))
		r.record(e, res)
	case e.next.IsZero() || e.next.After(now):
		return
	case late:
		res := Failf(CauseTimeout, "previous run still has not ended after %s", now.Sub(u.start).Round(time.Millisecond)).Result("")
		res.Start = now
		r.record(e, res)
	case u == nil:
		r.launch(ctx, e, now)
	}
	e.next, e.putOff = e.slot(now), false
}

func (r *Runner) launch(ctx context.Context, e *entry, now time.Time) {
	timeout, p := e.spec.Timing.Timeout, e.spec.Prober
	ctx, cancel := context.WithTimeout(ctx, timeout)
	u := &run{entry: e, start: now, giveUp: now.Add(timeout + grace(timeout)), cancel: cancel}
	e.run = u
	r.probes.Go(func() {
		defer cancel()
		res := r.guarded(ctx, p)
		res.began(now)
		r.locked(func(now time.Time) { r.conclude(u, res, now) })
	})
}

// guarded turns a panic in a prober into a failed result: a fault in one check
// is not to take the routes of all services with it.
func (r *Runner) guarded(ctx context.Context, p Prober) (res Result) {
	defer func() {
		if v := recover(); v != nil {
			r.log.LogAttrs(ctx, slog.LevelError, "probe panicked", slog.Any("panic", v), slog.String("stack", string(debug.Stack())))
			res = Result{Cause: CauseInternal, Detail: "the probe failed with an internal error; see the log"}
		}
	}()
	return p.Probe(ctx)
}

// conclude takes in the result of a probe that ended.
func (r *Runner) conclude(u *run, res Result, now time.Time) {
	r.noticeStall(now)
	e := u.entry // which may be another than at the start
	if e == nil {
		maps.DeleteFunc(r.left, func(_ string, left *run) bool { return left == u })
		return
	}
	e.run = nil
	switch {
	case r.ctx.Err() != nil || u.void || u.settled && res.Counts == nil: // what was counted, no other probe will see
	case u.spans && !res.OK && e.discarded < maxDiscards:
		e.discarded++
		e.next = now
		r.trace(e, &res, true)
	default:
		e.discarded = 0
		r.record(e, res)
		e.next = e.slot(now)
	}
	r.hurry(e)
}

// record counts a result, by which the check may change.
func (r *Runner) record(e *entry, res Result) {
	r.count(e, res)
	e.judge.observe(res)
	r.report(e, res.End())
}

func (r *Runner) count(e *entry, res Result) {
	r.trace(e, &res, false)
	if len(e.recent) == History {
		e.recent = slices.Delete(e.recent, 0, 1)
	}
	e.recent = append(e.recent, res)
	if res.OK && !e.spec.Passive {
		e.lastGood = res.Start
	}
	st := &e.stats
	st.Last = res
	st.Runs++
	st.Took.Add(time.Duration(res.Took))
	if !res.OK {
		st.Fails++
		if st.Causes == nil {
			st.Causes = map[Cause]uint64{}
		}
		st.Causes[res.Cause]++
	}
}

func (r *Runner) trace(e *entry, res *Result, void bool) {
	r.say(slog.LevelDebug, "probe",
		slog.String("check", e.spec.Name), slog.String("target", e.spec.Target), slog.Bool("ok", res.OK), slog.Bool("void", void),
		slog.String("cause", string(res.Cause)), slog.String("detail", res.Detail), slog.Duration("took", time.Duration(res.Took)))
}

// report queues an event when the check changed, at the time at.
func (r *Runner) report(e *entry, at time.Time) {
	is, was, last := e.judge.reportedState, e.reported, e.stats.Last
	if is == was {
		return
	}
	e.reported = is
	if is.state != was.state {
		e.stats.Since = at
	}
	if e.event == nil {
		r.outbox = append(r.outbox, e)
	}
	e.event = &Event{
		ID: e.spec.ID, State: is.state, Degraded: is.degraded, Maintenance: is.maintenance, Blind: is.blind,
		At: at, Why: e.judge.why(), Result: last, LastGood: e.lastGood,
	}
	r.wakeUp()
	r.say(slog.LevelInfo, "check changed its state",
		slog.String("check", e.spec.Name), slog.String("target", e.spec.Target), slog.String("state", is.state.String()),
		slog.Bool("degraded", is.degraded), slog.Bool("blind", is.blind), slog.Bool("maintenance", is.maintenance),
		slog.String("cause", string(last.Cause)), slog.String("detail", e.event.Why), slog.Duration("took", time.Duration(last.Took)))
}

// stop lets go of all that probers hold, and waits for probes that end soon. One that
// does not is left behind: the process is about to end, or the check hangs in the
// kernel.
func (r *Runner) stop(timer *time.Timer) {
	r.mu.Lock()
	for _, e := range r.entries {
		holderOf(e.spec.Prober).Release()
	}
	r.mu.Unlock()
	timer.Reset(stopWait)
	done := make(chan struct{})
	go func() {
		r.probes.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-timer.C:
	}
}
