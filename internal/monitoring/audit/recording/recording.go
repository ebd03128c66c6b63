// Package recording turns what a daemon observes into journal records: the state of each service, the alarms that
// fire and resolve, and the routes that are read back.
package recording

import (
	"context"
	"log/slog"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// Snapshotter returns the daemon's present state. The snapshot's Services overwrite buffer, which may be nil.
type Snapshotter func(ctx context.Context, buffer []report.Service) (*report.Snapshot, error)

// Emitter passes an event to the journal, the log and the followers of rhid events.
type Emitter func(slog.Level, control.Event)
