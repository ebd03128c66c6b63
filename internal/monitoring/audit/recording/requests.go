package recording

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rhid/internal/api/control"
)

// A caller may be refused refusalBurst times at once, and then gets one record in each refusalCost, which counts the
// others. A runaway script thus cannot push the history out of the journal, nor hide the refusals of another caller.
const (
	refusalBurst = 20
	refusalCost  = 10 * time.Minute
)

// An application may send health results all the time, so it is named once in reporterEvery. Beyond maxReporters in that
// time, further ones are not.
const (
	reporterEvery = 24 * time.Hour
	maxReporters  = 256
)

// RequestRecorder records, at a bounded rate, the requests that can come at any rate.
type RequestRecorder struct {
	emit Emitter

	mu        sync.Mutex
	budgets   map[string]*refusalBudget
	reporters map[string]bool // the callers that were named since namedFrom
	namedFrom time.Time
}

type refusalBudget struct {
	paidAt time.Time // when the records so far will no longer count against refusalBurst
	held   int       // the refusals that wait for the next record
	latest control.Event
	timer  *time.Timer // runs while some are held
}

// NewRequestRecorder returns a recorder. The caller must call Flush before it closes the journal.
func NewRequestRecorder(emit Emitter) *RequestRecorder {
	return &RequestRecorder{emit: emit, budgets: map[string]*refusalBudget{}, reporters: map[string]bool{}}
}

// Refused records the event of a refused request, or counts it in a later record of the same caller.
func (r *RequestRecorder) Refused(caller string, event control.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	budget := r.budgets[caller]
	if budget == nil {
		budget = &refusalBudget{}
		r.budgets[caller] = budget
	}
	if now := time.Now(); budget.paidAt.Before(now) {
		budget.paidAt = now
	}
	budget.held++
	budget.latest = event
	switch wait := time.Until(budget.paidAt) - (refusalBurst-1)*refusalCost; {
	case budget.timer != nil:
	case wait <= 0:
		r.release(budget)
	default:
		budget.timer = time.AfterFunc(wait, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.release(budget)
		})
	}
}

// release writes one record for the refusals that are held. The caller holds the lock.
func (r *RequestRecorder) release(budget *refusalBudget) {
	if budget.timer != nil {
		budget.timer.Stop()
		budget.timer = nil
	}
	if budget.held == 0 {
		return
	}
	event := budget.latest
	if budget.held > 1 {
		event.Detail = fmt.Sprintf("the last of %d refused requests: %s", budget.held, event.Detail)
	}
	budget.held = 0
	budget.paidAt = budget.paidAt.Add(refusalCost)
	r.emit(slog.LevelInfo, event)
}

// Flush records the refusals that are still held.
func (r *RequestRecorder) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, budget := range r.budgets {
		r.release(budget)
	}
}

// Reported names a caller that sends health results.
func (r *RequestRecorder) Reported(who string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.namedFrom) >= reporterEvery {
		r.namedFrom = time.Now()
		clear(r.reporters)
	}
	if !r.reporters[who] && len(r.reporters) < maxReporters {
		r.reporters[who] = true
		r.emit(slog.LevelInfo, control.Event{Kind: "daemon", Subject: "health results", What: "reported", Who: who, Detail: "by " + who})
	}
}
