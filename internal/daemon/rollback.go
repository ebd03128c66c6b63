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
func (l *loop) scheduleRollback(to *config.Config, after time.Duration) {
	if earlier := l.d.reloads.rollback; earlier != nil {
		earlier.timer.Stop()
		to = earlier.to
	}
	pending := &rollback{to: to, at: time.Now().Add(after)}
	pending.timer = time.AfterFunc(after, func() {
		_ = l.d.inLoop(context.Background(), func(l *loop) error { l.beginRollback(pending); return nil }) // fails only when the daemon stops
	})
	l.d.reloads.rollback = pending
}

// beginRollback runs as an ordinary reload, so it too is refused if it would take a service's last node down.
func (l *loop) beginRollback(due *rollback) {
	switch {
	case l.d.reloads.rollback != due: // confirmed or moved while the timer fired
	case l.reading != nil:
		due.timer.Reset(tick)
	default:
		l.reload(request{restore: due.to})
	}
}

// rollbackTarget returns the configuration that is being restored, or nil.
func (l *loop) rollbackTarget() *config.Config {
	if len(l.reading) == 0 {
		return nil
	}
	return l.reading[0].restore
}

func (l *loop) finishRollback(r *reading, err error) {
	l.d.reloads.rollback = nil
	event := control.Event{Kind: "daemon", Subject: l.m.Self.Name, Code: control.AlarmConfig}
	if err != nil {
		l.lastErr = "the reload was not confirmed, but stays in force because the rollback was refused: " + err.Error()
		event.What, event.Detail = "rollback-refused", l.lastErr
		l.d.lastGood.save(l.m.Config, "")
	} else {
		l.lastErr = "the reload was not confirmed and was rolled back; the file still has the change: correct it and run rhid reload"
		event.What, event.Detail = "rolled-back", l.m.Digest+": "+summarizeChanges(r.changes)
	}
	l.journal.add(event)
}

// Confirm keeps the configuration in force and cancels its rollback.
func (d *Daemon) Confirm(ctx context.Context, who string) error {
	defer d.lastGood.flush()
	return d.inLoop(ctx, func(l *loop) error {
		if d.reloads.rollback == nil || l.rollbackTarget() != nil {
			return fmt.Errorf("%w: no reload awaits confirmation on this node; rhid status shows whether one was rolled back", control.ErrRefused)
		}
		d.reloads.rollback.timer.Stop()
		d.reloads.rollback = nil
		d.lastGood.save(l.m.Config, "")
		l.journal.add(control.Event{Kind: "daemon", Subject: l.m.Self.Name, What: "confirmed", Who: who, Detail: l.m.Digest + " by " + who})
		return nil
	})
}
