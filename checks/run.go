package checks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"rhid/checks/internal/tick"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/times"
)

// Run runs the checks until ctx ends, and then returns nil. A second call returns an error.
func (r *Runner) Run(ctx context.Context) error {
	r.mu.Lock()
	if r.ctx != nil {
		r.mu.Unlock()
		return errors.New("the checks were started before")
	}
	// Probes must not inherit a deadline of ctx: they would report it as a timeout of the target.
	parent := ctx
	ctx, cancel := context.WithCancel(context.WithValue(context.WithoutCancel(parent), sessionsKey{}, r.opts.Sessions))
	defer cancel()
	defer context.AfterFunc(parent, cancel)()
	now := time.Now()
	r.ctx = ctx
	r.lastBeat = now
	r.origin = beat.Phase(r.opts.Phase).Next(now, heartbeat).Add(-heartbeat)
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
			out = r.events
			next = *event
		}
		select {
		case <-ctx.Done():
		case <-r.wakeUp:
		case <-timer.C:
		case out <- next:
			r.delivered(e, event)
		}
	}
	r.stop()
	return nil
}

// pass does all work that is due. It returns the latest time for the next pass, and the event to deliver
// meanwhile, if any.
func (r *Runner) pass(ctx context.Context) (wake time.Time, from *entry, event *Event) {
	r.beats.Add(1)
	r.locked(func(now time.Time) {
		r.noticeStall(now)
		if !now.Before(r.wakeAt) { // delivering an event needs no scan of all checks
			r.handleDueChecks(ctx, now)
		}
		for len(r.outbox) > 0 && r.outbox[0].event == nil {
			r.outbox[0] = nil
			r.outbox = r.outbox[1:] // delivered, or of a check that was removed
		}
		if len(r.outbox) > 0 {
			from = r.outbox[0]
			event = r.outbox[0].event
		}
		wake = r.wakeAt
	})
	return wake, from, event
}

// handleDueChecks handles every check that is due. It scans them all, so the plan needs no sorting.
func (r *Runner) handleDueChecks(ctx context.Context, now time.Time) {
	r.wakeAt = beat.Phase(r.opts.Phase).Next(now, heartbeat)
	var together tick.Tick
	defer together.Close()
	for i := range r.plan {
		s := &r.plan[i]
		if !s.at.IsZero() && !s.at.After(now) {
			r.handleCheck(ctx, s.entry, &together, now)
			s.at = s.entry.wake()
		}
		r.wakeAt = times.MinNonZero(r.wakeAt, s.at)
	}
}

// delivered removes an event from the outbox, unless a newer one has replaced it.
func (r *Runner) delivered(e *entry, event *Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.event == event {
		e.event = nil
	}
}

// handleCheck times out an overdue probe, or starts the next one.
func (r *Runner) handleCheck(ctx context.Context, e *entry, together *tick.Tick, now time.Time) {
	if e.spec.Passive {
		e.judge.age(now)
		r.report(e, now)
	}
	inFlight := e.run
	late := inFlight != nil && !inFlight.giveUp.After(now)
	switch {
	case late && !inFlight.settled:
		inFlight.settled = true
		res := Failf(CauseTimeout, "no result within %s", e.spec.Timing.Timeout).Result("")
		res.Start = inFlight.start
		res.Took = Millis(now.Sub(inFlight.start))
		r.record(e, res)
	case e.next.IsZero() || e.next.After(now):
		return
	case late:
		res := Failf(CauseTimeout, "previous run still has not ended after %s", now.Sub(inFlight.start).Round(time.Millisecond)).Result("")
		res.Start = now
		r.record(e, res)
	case inFlight == nil:
		r.launch(ctx, e, together, now)
	}
	e.next = e.slot(now)
	e.postponed = false
}

func (r *Runner) launch(ctx context.Context, e *entry, together *tick.Tick, now time.Time) {
	timeout := e.spec.Timing.Timeout
	p := e.spec.Prober
	source := sharedSourceOf(p)
	if source != "" {
		ctx = together.Join(ctx, source)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	inFlight := &run{entry: e, start: now, giveUp: now.Add(timeout + grace(timeout)), cancel: cancel}
	e.run = inFlight
	r.watchForKill(inFlight)
	r.probes.Go(func() {
		defer cancel()
		if source != "" {
			growStack()
		}
		res := r.probeRecovering(ctx, p)
		if !res.OK && !res.Blind && r.opts.FirewallReloading != nil && r.opts.FirewallReloading() {
			res = Blindf("this host's firewall is being reloaded (%s)", res.Detail).Result("")
		}
		res.setTimes(now)
		r.locked(func(now time.Time) { r.conclude(inFlight, res, now) })
	})
}

// growStack enlarges the stack of a new goroutine to 16 KiB, which is what the probe of a proxy needs. The runtime must adjust every
// frame when it moves a stack, so this is cheaper now than in the middle of the probe. Hundreds of such probes run four times a second.
//
//go:noinline
func growStack() {
	var room [8 << 10]byte
	runtime.KeepAlive(&room)
}

// probeRecovering turns a panic in a prober into a failed result: a bug in one check must not withdraw the routes
// of all services.
func (r *Runner) probeRecovering(ctx context.Context, p Prober) (res Result) {
	defer func() {
		if v := recover(); v != nil {
			r.log.LogAttrs(ctx, slog.LevelError, "probe panicked", slog.Any("panic", v), slog.String("stack", string(debug.Stack())))
			res = Result{Cause: CauseInternal, Detail: "the probe failed with an internal error; see the log"}
		}
	}()
	return p.Probe(ctx)
}

// conclude processes the result of a finished probe.
func (r *Runner) conclude(inFlight *run, res Result, now time.Time) {
	r.noticeStall(now)
	inFlight.endKillWatch()
	e := inFlight.entry // a reload may have replaced or removed the entry since the probe started
	if e == nil {
		maps.DeleteFunc(r.left, func(_ string, left *run) bool { return left == inFlight })
		return
	}
	e.run = nil
	// On a host that lacks CPU time, probes return late although their targets have answered. So a late pass ends a series of failures.
	// It brings no check back, because one that hangs again and again would then flap.
	keepsCheckUp := res.OK && e.reported.state == Up
	switch {
	case r.ctx.Err() != nil || inFlight.void:
	// The Runner is stopping, or the check has changed, so the result is ignored.
	case inFlight.settled && res.Counts == nil && !keepsCheckUp:
		// The probe has already been counted as a timeout. Late Counts are still recorded below, because no later
		// probe would see that traffic.
	case inFlight.stalled && !res.OK && e.discarded < maxDiscards:
		e.discarded++
		e.next = now
		r.trace(e, &res, true)
	default:
		e.discarded = 0
		r.recordProbe(e, res, now)
		e.next = r.nextProbe(e, now)
	}
	r.reschedule(e)
}

// record counts a result and applies the check's rules to it.
func (r *Runner) record(e *entry, res Result) {
	r.count(e, res)
	e.judge.observe(res)
	r.report(e, res.End())
	if res.Cause == CauseTimeout && e.reported.state == Up {
		select {
		case r.timeouts <- e.spec.ID:
		default:
		}
	}
}

func (r *Runner) count(e *entry, res Result) {
	r.trace(e, &res, false)
	if len(e.recent) == History {
		e.recent = slices.Delete(e.recent, 0, 1)
	}
	// A blind result says nothing about the target, so a failure after hours of them has not begun with the first.
	if previous := e.stats.Last; (previous.OK != res.OK || previous.Blind != res.Blind) && !previous.Start.IsZero() && !e.spec.Passive {
		e.onset = previous.Start.Add(res.Start.Sub(previous.Start) / 2)
		if e.judge.programIsGone {
			e.onset = e.exit.exitedAt
		}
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
	r.queueLog(slog.LevelDebug, "probe",
		slog.String("check", e.spec.Name), slog.String("target", e.spec.Target), slog.Bool("ok", res.OK), slog.Bool("void", void),
		slog.String("cause", string(res.Cause)), slog.String("detail", res.Detail), slog.Duration("took", time.Duration(res.Took)))
}

// report queues an event with the time at if the check changed.
func (r *Runner) report(e *entry, at time.Time) {
	is := e.judge.reportedState
	was := e.reported
	last := e.stats.Last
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
		ID: e.spec.ID, State: is.state, Degraded: is.degraded, Full: is.full, MayHang: is.mayHang, Maintenance: is.maintenance, Blind: is.blind,
		OnBackups: is.onBackups, Exited: is.exited, At: at, Why: e.judge.why(), Result: last, LastGood: e.lastGood, Onset: e.onset,
		ServersFailing: is.serversFailing, ProgramIsGone: is.lacksProgram, ClientFailures: is.clientFailures,
		ClientsFailToo: is.clientsFailToo, Indirect: is.isIndirect, LostSocket: is.socketFault != "", Rising: is.isRising,
	}
	async.Signal(r.wakeUp)
	was.serversFailing = is.serversFailing
	was.clientsFailToo = is.clientsFailToo
	was.clientFailures = is.clientFailures
	was.isRising = is.isRising
	if is == was { // One result that contradicts the state is not worth a line, and failing clients have an alarm.
		return
	}
	r.queueLog(slog.LevelInfo, "check changed its state",
		slog.String("check", e.spec.Name), slog.String("target", e.spec.Target), slog.String("state", is.state.String()),
		slog.Bool("degraded", is.degraded), slog.Bool("blind", is.blind), slog.Bool("maintenance", is.maintenance),
		slog.String("cause", string(last.Cause)), slog.String("detail", e.event.Why), slog.Duration("took", time.Duration(last.Took)))
}

// stop releases the probers' connections and waits briefly for probes in flight. It abandons the rest: the
// process is about to exit, or the check hangs in the kernel.
func (r *Runner) stop() {
	r.mu.Lock()
	for _, e := range r.entries {
		holderOf(e.spec.Prober).Release()
		e.releaseProcess()
	}
	r.mu.Unlock()
	done := make(chan struct{})
	go func() {
		r.probes.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(stopWait):
	}
}
