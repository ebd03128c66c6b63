package sim

import (
	"slices"
	"time"
)

// loggedFault is a fault of a run. The bound of an outage depends on the number of faults.
type loggedFault struct {
	kind, subject string
	ended         time.Time
}

// noteFault records the beginning or the end of a fault. A fault that returns is still one fault.
func (w *World) noteFault(kind, subject string, on bool) {
	w.lastEvent = w.Now()
	i := slices.IndexFunc(w.faults, func(f loggedFault) bool { return f.kind == kind && f.subject == subject })
	isInForce := i >= 0 && w.faults[i].ended.IsZero()
	switch {
	case on == isInForce:
	case !on:
		w.faults[i].ended = w.Now()
		w.lastRepair = w.Now()
	case i < 0:
		w.faults = append(w.faults, loggedFault{kind: kind, subject: subject})
		w.lastFault = w.Now()
	default:
		w.faults[i].ended = time.Time{}
		w.lastFault = w.Now()
	}
}

// faultsSince counts the faults that were in force at or after a time; at least one.
func (w *World) faultsSince(since time.Time) int {
	count := 0
	for _, f := range w.faults {
		if f.ended.IsZero() || !f.ended.Before(since) {
			count++
		}
	}
	if w.independentFaults > 0 {
		count = min(count, w.independentFaults)
	}
	return max(1, count)
}
