package checks

import (
	"crypto/sha256"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/times"
)

// slotGrain is the granularity of start times, so that several checks start together. At 1,000 checks a
// second, one wake-up for each would be much of the CPU cost.
const slotGrain = 5 * time.Millisecond

// fewChecks is the number of checks that can start together without causing a burst.
const fewChecks = 64

// grainFor returns the spacing of start times for checks with this interval. Long intervals share fewer wake-ups.
// A few checks start with the scheduler's heartbeat; many are spread over at least 50 start times.
func grainFor(interval time.Duration, checks int) time.Duration {
	switch {
	case interval < time.Second:
		return slotGrain
	case checks <= fewChecks:
		return heartbeat
	default:
		return 4 * slotGrain
	}
}

// offset returns a check's phase within a step. It depends only on the ID, so that checks are spread and
// keep their phases across restarts.
func offset(id string, step time.Duration) time.Duration {
	if step < slotGrain {
		return 0
	}
	sum := sha256.Sum256([]byte(id))
	slots := binary.BigEndian.Uint64(sum[:]) % uint64(step/slotGrain)
	return time.Duration(slots) * slotGrain
}

// slotAfter returns the first time after now that is a whole number of steps from
// phase: slots that were missed are skipped.
func slotAfter(now, phase time.Time, step time.Duration) time.Time {
	d := now.Sub(phase)
	k := d / step
	if d < 0 && d%step != 0 {
		k-- // round down, not towards zero
	}
	return phase.Add((k + 1) * step)
}

// step returns the current interval between probes of e.
func (e *entry) step() time.Duration {
	t := e.spec.Timing
	if t.FastInterval > 0 && e.judge.needsFastInterval() {
		return t.FastInterval
	}
	return t.Interval
}

// slot returns the start of the first probe after now.
func (e *entry) slot(now time.Time) time.Time {
	at := slotAfter(now, e.phase, e.step())
	if j := e.spec.Timing.Jitter; j > 0 {
		at = at.Add(rand.N(j + 1))
	}
	return at
}

// wake returns when the scheduler must next handle e, or zero for never.
func (e *entry) wake() time.Time {
	if r := e.run; r != nil && !r.settled && r.giveUp.Before(e.next) {
		return r.giveUp
	}
	return times.MinNonZero(e.next, e.judge.due())
}

// grace returns how long a probe may overrun its timeout before it counts as failed.
func grace(timeout time.Duration) time.Duration {
	return min(timeout/8, 100*time.Millisecond)
}

// turn is when the scheduler must next handle a check, or zero for never. Turns are kept in one slice,
// because every slot scans them all.
type turn struct {
	at    time.Time
	entry *entry
}

// replan recomputes the schedule and wakes the scheduler.
func (r *Runner) replan() {
	r.plan = r.plan[:0]
	r.wakeAt = time.Time{}
	for _, e := range r.entries {
		e.turn = len(r.plan)
		r.plan = append(r.plan, turn{e.wake(), e})
	}
}

// reschedule updates the turn of e, and wakes the scheduler if it would otherwise be late.
func (r *Runner) reschedule(e *entry) {
	at := e.wake()
	r.plan[e.turn].at = at
	if !at.IsZero() && at.Before(r.wakeAt) {
		r.wakeAt = at
		async.Signal(r.wakeUp)
	}
}

// noticeStall detects a stall of the whole process, such as SIGSTOP, a paused VM or CPU starvation. The scheduler
// runs at least once per heartbeat, so a much longer gap is a stall. Probes in flight may have timed out through
// no fault of their targets, so they are marked and their failures discarded.
//
// The scheduler and the probes both call it, because either may wake first.
func (r *Runner) noticeStall(now time.Time) {
	gap := now.Sub(r.lastBeat)
	r.lastBeat = now
	if gap <= heartbeat+stallThreshold {
		return
	}
	r.queueLog(slog.LevelWarn, "process stalled; ignoring failures of probes in flight", slog.Duration("took", gap))
	for _, e := range r.entries {
		if inFlight := e.run; inFlight != nil {
			inFlight.stalled = true
			// Give the probe its whole timeout again. It may only now begin, or be slow to return on a host that
			// is catching up.
			timeout := e.spec.Timing.Timeout
			inFlight.giveUp = now.Add(timeout + grace(timeout))
		}
		// Checks that became due meanwhile must not start together. They are postponed by the length of the stall, which
		// keeps their spacing, or to their next slot if that is earlier. This happens only once, so that repeated stalls
		// cannot starve them.
		if !e.next.IsZero() && !e.next.After(now) && !e.postponed {
			e.postponed = true
			e.next = times.MinNonZero(e.next.Add(gap), e.slot(now))
		}
	}
	r.replan()
}
