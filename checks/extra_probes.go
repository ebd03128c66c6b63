package checks

import (
	"time"

	"rhid/internal/sys/times"
)

// This file has the probes between a check's slots. They follow the exit of a watched process, and a result that the target has
// confirmed itself. Only what they prove is recorded, so a check that merely gets no answer goes down no sooner than without them.

// ConfirmedInterval is the longest time between two probes while their results are confirmed; see Result.Confirmed.
const ConfirmedInterval = heartbeat

// nextProbe returns the start of the first probe after now.
func (r *Runner) nextProbe(e *entry, now time.Time) time.Time {
	switch {
	case e.probesQuickly(now):
		// The probes keep the check's phase, so that the checks of one proxy still share their readings.
		step := max(quickInterval, time.Duration(len(r.entries))*quickIntervalPerCheck)
		return times.MinNonZero(e.slot(now), slotAfter(now, e.phase, step))
	case e.stats.Last.Confirmed:
		return times.MinNonZero(e.slot(now), slotAfter(now, e.phase, ConfirmedInterval))
	default:
		return e.slot(now)
	}
}

// recordProbe records the result of a probe that has ended, unless the probe was an extra one and has shown nothing new.
func (r *Runner) recordProbe(e *entry, res Result, now time.Time) {
	last := e.stats.Last
	isQuick := e.probesQuickly(now)
	isExtra := (isQuick || last.Confirmed) && res.Start.Before(slotAfter(last.Start, e.phase, e.step()))
	exitChanged := e.noteExit(res, now)
	clientsDiffer := res.ClientFailures != e.judge.foundClientFailures || res.ClientsFailToo != e.judge.foundFailedClient
	differs := res.OK != last.OK || res.OnBackups != e.judge.usesBackups || res.ServersFailing != e.judge.foundServersFailing || clientsDiffer
	serversChanged := res.Confirmed && !res.Inconclusive && differs
	tookSlot := res.Cause == CauseTimeout && !isQuick // It has lasted so long that it stands for the probe of a slot.
	switch {
	case !isExtra || serversChanged || tookSlot:
		r.record(e, res)
	case exitChanged:
		res.Inconclusive = res.Inconclusive || !res.OK
		r.record(e, res)
	}
	if res.OK || res.PID != 0 {
		r.watchProcess(e, res.PID, now)
	}
}
