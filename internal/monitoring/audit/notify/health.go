package notify

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rhid/internal/api/control"
)

// lossAlarmTime is how long the alarm lasts after a notification was given up.
const lossAlarmTime = 5 * time.Minute

// fault is a delivery problem; the zero value is none.
type fault struct {
	since  time.Time
	detail string
}

func (f *fault) set(detail string) {
	if f.since.IsZero() {
		f.since = time.Now()
	}
	f.detail = truncate(printable(detail), 700)
}

// health is the state behind a receiver's notify alarm. It is safe for concurrent use.
type health struct {
	receiver string
	log      *slog.Logger

	mu        sync.Mutex
	failure   fault // of the last attempt
	rejection fault // of an alert that is still retried
	loss      fault
	lossCount int
	lastLoss  time.Time
}

func (h *health) setResult(err error) {
	h.mu.Lock()
	wasHealthy := h.failure.since.IsZero()
	if err == nil {
		h.failure = fault{}
	} else {
		h.failure.set(err.Error())
	}
	h.mu.Unlock()
	if wasHealthy && err != nil {
		h.log.Warn("a notification was not delivered", "receiver", h.receiver, "error", err)
	}
}

func (h *health) setRejection(f fault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rejection = f
}

func (h *health) recordLoss(cause string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.lastLoss) >= lossAlarmTime {
		h.loss = fault{}
		h.lossCount = 0
	}
	h.lossCount++
	h.lastLoss = time.Now()
	h.loss.set(fmt.Sprintf("%d failed and will not be retried; last cause: %s", h.lossCount, cause))
}

// Alarms returns the notify alarm while delivery fails, and for lossAlarmTime after a loss.
func (n *Notifier) Alarms() []control.Alarm {
	h := &n.health
	h.mu.Lock()
	defer h.mu.Unlock()
	f := cmp.Or(h.failure, h.rejection)
	if time.Since(h.lastLoss) < lossAlarmTime {
		f = cmp.Or(f, h.loss)
	}
	if f.since.IsZero() {
		return nil
	}
	return []control.Alarm{{Code: control.AlarmNotify, What: h.receiver, Since: f.since, Detail: f.detail}}
}
