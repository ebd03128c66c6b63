package checks

import (
	"errors"
	"log/slog"
	"time"

	"rhid/checks/internal/procexit"
)

// This file watches the process that a probe has named in Result.PID. Its exit is only a reason to probe at once, because a
// reload ends processes too. If that probe fails, the check reports Exited, and does not wait for fall.
//
// The kernel reports an exit only after it has closed the process's sockets, which takes up to a second for a large proxy. Its
// listeners close last, so a probe gets neither an answer nor a refusal meanwhile. While a probe waits, the Runner therefore
// also asks whether the process has been killed.

const (
	// quickInterval is the time between the probes that follow an exit. They show that the program is gone, and then that it is back.
	quickInterval = 20 * time.Millisecond
	// quickIntervalPerCheck spaces those probes further if there are many checks, which may all watch one proxy.
	quickIntervalPerCheck = time.Millisecond
	// quickProbingTime is how long they go on at most.
	quickProbingTime = 5 * time.Second
	// killCheckInterval is how long a probe waits before each look at the process. A running proxy answers sooner.
	killCheckInterval = 25 * time.Millisecond
	// slowExitTime is how long a killed process must go on exiting while the probe waits. After a reload, a signal can also end the
	// old worker. That one has no clients left, so it exits sooner, and the probe may then wait for the new worker.
	slowExitTime = 100 * time.Millisecond
)

// exitWatch is a check's watch of a process.
type exitWatch struct {
	pid      int       // 0 if no process is known to run
	stop     func()    // nil if that process cannot be watched
	failure  string    // why it cannot
	exitedAt time.Time // when the last process exited; zero once another is watched
	killed   int       // that process, if it was found killed before its exit
}

// isKilled reports whether a probe has named the process that was killed. That process still seems to run until its exit.
func (w *exitWatch) isKilled(pid int, now time.Time) bool {
	return pid != 0 && pid == w.killed && w.isRecent(now)
}

func (w *exitWatch) release() {
	if w.stop != nil {
		w.stop()
	}
	w.pid = 0
	w.stop = nil
	w.failure = ""
}

// probesQuickly reports whether a check is still up although its process has just exited.
func (e *entry) probesQuickly(now time.Time) bool {
	return e.exit.isRecent(now) && e.judge.state == Up
}

func (w *exitWatch) isRecent(now time.Time) bool {
	return !w.exitedAt.IsZero() && now.Sub(w.exitedAt) < quickProbingTime
}

// noteExit records what a probe's result says about the watched process, and reports whether that has changed.
func (e *entry) noteExit(res Result, now time.Time) (changed bool) {
	wasGone := e.judge.programIsGone
	switch {
	case (res.OK || res.PID != 0) && !e.exit.isKilled(res.PID, now):
		e.judge.programIsGone = false
	case e.exit.isRecent(now) && !res.Blind && res.Cause != CauseTimeout:
		e.judge.programIsGone = true
	}
	return e.judge.programIsGone != wasGone
}

// watchProcess moves a check's watch to a process, or ends it if pid is 0. A watch that has failed is tried again.
func (r *Runner) watchProcess(e *entry, pid int, now time.Time) {
	if (pid == e.exit.pid && e.exit.failure == "") || e.exit.isKilled(pid, now) {
		return
	}
	hadFailed := e.exit.failure != ""
	e.exit.release()
	if pid == 0 {
		return
	}
	stop, err := procexit.Watch(pid, func() { r.processExited(e, pid) })
	switch {
	case errors.Is(err, procexit.ErrExited): // It has exited since the probe, or its workers answer for a moment longer.
		if e.exit.exitedAt.IsZero() {
			e.exit.exitedAt = now
		}
	case err != nil:
		if !hadFailed {
			r.queueLog(slog.LevelWarn, "watch_exit has no effect", slog.String("check", e.spec.Name), slog.String("error", err.Error()))
		}
		e.exit = exitWatch{pid: pid, failure: err.Error()}
	default:
		e.exit = exitWatch{pid: pid, stop: stop}
	}
}

// processExited has a check probed at once, unless it has been removed or watches another process by now.
func (r *Runner) processExited(e *entry, pid int) {
	r.locked(func(now time.Time) {
		if e.exit.pid != pid || r.ctx.Err() != nil {
			return
		}
		e.exit = exitWatch{exitedAt: now}
		e.next = now
		r.reschedule(e)
	})
}

// watchForKill looks at a check's process for as long as a probe is in flight. The caller ends that with stop.
func (r *Runner) watchForKill(inFlight *run) (stop func()) {
	watch := inFlight.entry.exit
	if watch.stop == nil {
		return func() {}
	}
	ended := make(chan struct{})
	timer := time.AfterFunc(killCheckInterval, func() {
		for !procexit.IsKilled(watch.pid) {
			select {
			case <-ended:
				return
			case <-time.After(killCheckInterval):
			}
		}
		select {
		case <-ended:
		case <-time.After(slowExitTime):
			r.processKilled(inFlight, watch.pid)
		}
	})
	return func() {
		timer.Stop()
		close(ended)
	}
}

// processKilled records a failure in place of a probe that still waits for the killed process.
func (r *Runner) processKilled(inFlight *run, pid int) {
	r.locked(func(now time.Time) {
		e := inFlight.entry
		if e == nil || e.run != inFlight || inFlight.void || e.exit.pid != pid || r.ctx.Err() != nil {
			return
		}
		e.exit.release()
		e.exit = exitWatch{exitedAt: now, killed: pid}
		res := Failf(CauseRefused, "process %d has been killed", pid).Result("")
		res.NoProxy = true
		res.setTimes(inFlight.start)
		r.recordProbe(e, res, now)
	})
}
