package daemon

import (
	"context"
	"log/slog"

	"rhid/internal/config/model"
	"rhid/internal/sys/state"
)

// The files for failover.Effects.Holds, StepDowns and FailedBackends.
const (
	failedBackendsFile = "failed-backends.json"
	holdsFile          = "holds.json"
	stepDownsFile      = "step-downs.json"
)

// openState opens the state directory and starts its background writer.
func (d *Daemon) openState(m *model.Model) {
	d.state = state.NewDir(d.stateDir)
	if len(m.Nodes) == 1 {
		d.drains = openDrainStore(d.state, m)
	}
	running, stop := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		d.state.Run(running, d.phase)
		flushState(d.state, d.log)
	}()
	d.closers.add("state", func(ctx context.Context) error {
		stop()
		select {
		case <-stopped:
		case <-ctx.Done(): // a hung disk must not prevent the exit
		}
		return nil
	})
}

// flushState waits for queued writes. A failure raises an alarm instead of returning an
// error, because a full disk must not prevent a drain.
func flushState(dir *state.Dir, log *slog.Logger) {
	if err := dir.Flush(); err != nil {
		log.Warn("state is kept in memory only", "error", err)
	}
}
