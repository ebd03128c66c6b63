package daemon

import (
	"context"
	"fmt"
	"time"

	"rhid/internal/api/control"
)

// RecordRollout journals the end of a rollout, with the operator's reason.
func (x *reloader) RecordRollout(ctx context.Context, r control.RolloutRecord) error {
	defer x.changeIsFinal(ctx)
	return x.inLoop(ctx, func() error {
		x.undoableUntil = time.Time{}
		m := x.model()
		event := control.Event{Kind: "daemon", Subject: m.Self.Name, What: "rolled-out", Who: r.Who, Detail: m.Digest}
		if r.Undone {
			event.What = "rollout-undone"
		}
		if r.Revision != 0 {
			event.Detail += fmt.Sprintf(", revision %d,", r.Revision)
		}
		event.Brief = "by " + r.Who
		if r.Operator != "" {
			event.Brief += fmt.Sprintf(" for %.200s", r.Operator)
		}
		if r.Why != "" {
			event.Brief += fmt.Sprintf(": %.1000s", r.Why)
		}
		event.Detail += " " + event.Brief
		x.journal.add(event)
		return nil
	})
}
