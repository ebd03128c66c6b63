package daemon

import (
	"context"
	"fmt"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// rollback is the pending return to the last confirmed configuration.
type rollback struct {
	to    *config.Config
	at    time.Time
	timer *time.Timer
}

// scheduleRollback sets or moves the deadline. A pending rollback keeps its target.
func (x *reloader) scheduleRollback(to *config.Config, after time.Duration) {
	if earlier := x.rollback; earlier != nil {
		earlier.timer.Stop()
		to = earlier.to
	}
	pending := &rollback{to: to, at: time.Now().Add(after)}
	pending.timer = time.AfterFunc(after, func() {
		_ = x.inLoop(context.Background(), func() error { x.beginRollback(pending); return nil }) // fails only when the daemon stops
	})
	x.rollback = pending
}

// beginRollback starts a rollback that is due. It runs as an ordinary reload, so it too is refused if it would take a
// service's last node down.
func (x *reloader) beginRollback(due *rollback) {
	if x.rollback != due { // the reload was confirmed, or its deadline moved, while the timer fired
		return
	}
	if x.reading != nil { // another reload is in progress
		due.timer.Reset(tick)
		return
	}
	x.reload(request{restore: due.to})
}

// rollbackTarget returns the configuration that is being restored, or nil.
func (x *reloader) rollbackTarget() *config.Config {
	if len(x.reading) == 0 {
		return nil
	}
	return x.reading[0].restore
}

func (x *reloader) finishRollback(r *preparedReload, err error) {
	x.rollback = nil
	event := control.Event{Kind: "daemon", Subject: x.model().Self.Name, Code: control.AlarmConfig}
	if err != nil {
		x.lastErr = "the reload was not confirmed, but stays in effect because the rollback was refused: " + err.Error()
		event.What = "rollback-refused"
		event.Detail = x.lastErr
		x.lastGood.save(x.model().Config, "")
	} else {
		x.lastErr = "the reload was not confirmed and was rolled back; the file still has the change: correct it and run rhid reload"
		event.What = "rolled-back"
		event.Detail = x.model().Digest + ": " + summarizeChanges(r.changes)
	}
	x.journal.add(event)
}

// Confirm keeps the configuration in force and cancels its rollback.
func (x *reloader) Confirm(ctx context.Context, who string) error {
	defer x.changeIsFinal(ctx)
	defer x.lastGood.flush()
	return x.inLoop(ctx, func() error {
		if x.rollback == nil || x.rollbackTarget() != nil {
			return fmt.Errorf("%w: no reload awaits confirmation on this node; rhid status shows whether one was rolled back", control.ErrRefused)
		}
		x.rollback.timer.Stop()
		x.rollback = nil
		x.lastGood.save(x.model().Config, "")
		m := x.model()
		x.journal.add(control.Event{Kind: "daemon", Subject: m.Self.Name, What: "confirmed", Who: who, Detail: m.Digest + " by " + who})
		return nil
	})
}
