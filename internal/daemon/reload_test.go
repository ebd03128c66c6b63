package daemon

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// The file is read outside the loop, so that a hung disk cannot block it. Requests that arrive meanwhile are merged.
func TestReloadReadsFileOutsideTheLoop(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	m := &model.Model{Config: new(config.Config)}
	calls := make(chan func() error)
	l := &reloader{
		file: filepath.Join(t.TempDir(), "missing.yaml"), log: log, journal: newEvents(log, "a", nil), systemd: newSystemd(log, false),
		engine: failover.New(m, failover.Options{}, time.Now()), model: func() *model.Model { return m },
		inLoop: func(_ context.Context, f func() error) error { calls <- f; return nil },
	}
	done := make(chan error, 3)
	for range 3 {
		l.reload(request{done: done}) // does not wait for the file
	}
	for i, want := range []int{1, 3} { // the first request, then the other two together
		_ = (<-calls)()
		if len(done) != want {
			t.Errorf("after reading %d %d have their answer, want %d", i, len(done), want)
		}
	}
	for range 3 {
		if err := <-done; err == nil {
			t.Error("a configuration that is not there was taken for one")
		}
	}
	if l.reading != nil {
		t.Error("it is read once more")
	}
}
