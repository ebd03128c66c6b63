package daemon

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestEventsFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newEvents(quiet(), "a", nil)
		got := make(chan []control.Event, 1)
		go func() { got <- j.after(t.Context(), 0) }()
		synctest.Wait()
		select {
		case evs := <-got:
			t.Fatalf("events out of nothing: %v", evs)
		default:
		}
		j.add(control.Event{Kind: "check", What: "down"})
		evs := <-got
		if len(evs) != 1 || evs[0].Seq != 1 || evs[0].What != "down" || evs[0].Time.IsZero() {
			t.Errorf("got %+v", evs)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if evs := j.after(ctx, 1); evs != nil {
			t.Errorf("nothing happened, got %+v", evs)
		}
	})
}

// The oldest events are evicted, and sequence numbers keep increasing.
func TestEventsAreBounded(t *testing.T) {
	j := newEvents(quiet(), "a", nil)
	for range eventsSize + 500 {
		j.add(control.Event{Kind: "check"})
	}
	evs := j.after(t.Context(), 0)
	if len(evs) > eventsSize || len(evs) < eventsSize*8/10 {
		t.Errorf("%d events kept", len(evs))
	}
	last := evs[len(evs)-1].Seq
	if last != eventsSize+500 || evs[0].Seq != last-uint64(len(evs))+1 {
		t.Errorf("numbers run from %d to %d", evs[0].Seq, last)
	}
	if tail := j.after(t.Context(), last-3); len(tail) != 3 {
		t.Errorf("asked for the last 3, got %d", len(tail))
	}
}

// hung is a log handler that blocks until free is closed.
type hung struct {
	slog.Handler

	free  chan struct{}
	lines atomic.Int64
}

func (h *hung) Enabled(context.Context, slog.Level) bool { return true }

func (h *hung) Handle(context.Context, slog.Record) error {
	<-h.free
	h.lines.Add(1)
	return nil
}

// A thousand services fail while the log is blocked: recording does not wait, and no line is lost.
func TestBlockedLogDoesNotDelayEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &hung{free: make(chan struct{})}
		j := newEvents(slog.New(h), "a", nil)
		for range 1000 {
			j.record(slog.LevelError, control.Event{Kind: "service", What: "no-holder"})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := j.flush(ctx); err == nil {
			t.Error("all is said to be in a log that hangs")
		}
		close(h.free)
		if err := j.flush(t.Context()); err != nil || h.lines.Load() != 1000 {
			t.Errorf("%d lines, %v", h.lines.Load(), err)
		}
	})
}
