package daemon

import (
	"context"
	"log/slog"
	"testing"
	"time"
)

// runInProcess starts the rig's daemon and returns it, for tests that reach into its loop.
func (r *rig) runInProcess(t *testing.T) *Daemon {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	d, err := New(ctx, Options{File: r.file(), Node: "lb", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- d.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return d
}

func TestSlowCommandIsNotAStall(t *testing.T) {
	r := newRig(t)
	r.write(svc("a", vipA, listen(t, "").Addr().String()))
	d := r.runInProcess(t)
	r.routes(vipA)
	err := d.inLoop(t.Context(), func(l *loop) error {
		<-time.After(stallAfter + tick)
		l.step()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range d.journal.after(t.Context(), 0) {
		if e.What == "stood still" {
			t.Errorf("a busy loop was taken for a suspended process: %+v", e)
		}
	}
}
