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
//
// All checks that name one process share one watch of it, because a proxy may have hundreds of checks.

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

// watchedProcess is a process that one or more checks have named. The Runner's lock guards it.
type watchedProcess struct {
	pid    int
	checks map[*entry]bool
	end    func() // ends the watch, when the last check has left it

	probes    map[*run]bool // those of its checks that are in flight
	killTimer *time.Timer   // starts the next look at the process; it is set while there are such probes
}

// exitWatch is a check's watch of a process.
type exitWatch struct {
	pid      int             // 0 if no process is known to run
	process  *watchedProcess // nil if that process cannot be watched
	failure  string          // why it cannot
	exitedAt time.Time       // when the last process exited; zero once another is watched
	killed   int             // that process, if it was found killed before its exit
}

// isKilled reports whether a probe has named the process that was killed. That process still seems to run until its exit.
func (w *exitWatch) isKilled(pid int, now time.Time) bool {
	return pid != 0 && pid == w.killed && w.isRecent(now)
}

// releaseProcess ends a check's watch of a process.
func (e *entry) releaseProcess() {
	if p := e.exit.process; p != nil {
		delete(p.checks, e)
		if len(p.checks) == 0 {
			p.end()
		}
	}
	e.exit.pid = 0
	e.exit.process = nil
	e.exit.failure = ""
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
	e.releaseProcess()
	if pid == 0 {
		return
	}
	process, err := r.watchOf(pid)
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
		process.checks[e] = true
		e.exit = exitWatch{pid: pid, process: process}
	}
}

// watchOf returns the watch of a process, and begins it if no check has named that process yet.
func (r *Runner) watchOf(pid int) (*watchedProcess, error) {
	if p := r.processes[pid]; p != nil {
		return p, nil
	}
	p := &watchedProcess{pid: pid, checks: map[*entry]bool{}, probes: map[*run]bool{}}
	stop, err := procexit.Watch(pid, func() { r.processExited(p) })
	if err != nil {
		return nil, err
	}
	p.end = func() {
		stop()
		delete(r.processes, pid)
	}
	r.processes[pid] = p
	return p, nil
}

// processExited has the checks that still watch a process probed at once. They start together, and so can share a reading.
func (r *Runner) processExited(p *watchedProcess) {
	r.locked(func(now time.Time) {
		if r.ctx.Err() != nil {
			return
		}
		for e := range p.checks {
			e.releaseProcess()
			e.exit = exitWatch{exitedAt: now}
			e.next = now
			r.reschedule(e)
		}
	})
}

// watchForKill has a check's process looked at for as long as a probe is in flight. endKillWatch must follow.
func (r *Runner) watchForKill(inFlight *run) {
	p := inFlight.entry.exit.process
	if p == nil {
		return
	}
	inFlight.process = p
	p.probes[inFlight] = true
	switch {
	case p.killTimer == nil:
		p.killTimer = time.AfterFunc(killCheckInterval, func() { r.lookForKill(p) })
	case len(p.probes) == 1:
		p.killTimer.Reset(killCheckInterval)
	}
}

// endKillWatch notes that a probe has ended.
func (inFlight *run) endKillWatch() {
	if p := inFlight.process; p != nil {
		delete(p.probes, inFlight)
		if len(p.probes) == 0 {
			p.killTimer.Stop()
		}
	}
}

// lookForKill asks once whether a process has been killed, for all the probes that wait for it.
func (r *Runner) lookForKill(p *watchedProcess) {
	isKilled := procexit.IsKilled(p.pid)
	r.locked(func(now time.Time) {
		if r.ctx.Err() != nil || len(p.checks) == 0 || len(p.probes) == 0 {
			return
		}
		p.killTimer.Reset(killCheckInterval)
		for inFlight := range p.probes {
			if isKilled && inFlight.killSeenAt.IsZero() {
				inFlight.killSeenAt = now
			}
			if !inFlight.killSeenAt.IsZero() && now.Sub(inFlight.killSeenAt) >= slowExitTime {
				r.processKilled(inFlight, now)
			}
		}
	})
}

// processKilled records a failure in place of a probe that still waits for the killed process.
func (r *Runner) processKilled(inFlight *run, now time.Time) {
	e := inFlight.entry
	if e == nil || inFlight.void || e.exit.process != inFlight.process {
		return
	}
	pid := e.exit.pid
	e.releaseProcess()
	e.exit = exitWatch{exitedAt: now, killed: pid}
	res := Failf(CauseRefused, "process %d has been killed", pid).Result("")
	res.NoProxy = true
	res.setTimes(inFlight.start)
	r.recordProbe(e, res, now)
}
