package firewallreload

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestReloadDetector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Bool
		d := &Detector{log: slog.New(slog.DiscardHandler), isClosed: closed.Load}
		for _, step := range []struct {
			what      string
			closed    bool
			after     time.Duration
			reloading bool
		}{
			{"closed since the start", true, 0, false},
			{"open", false, time.Second, false},
			{"a reload begins", true, time.Second, true},
			{"it goes on", true, 5 * time.Second, true},
			{"it has just ended", false, time.Second, true},
			{"it is over", false, time.Second, false},
			{"another reload", true, time.Hour, true},
			{"it takes too long", true, longestReload, false},
			{"it is stuck", true, time.Minute, false},
			{"it has ended", false, time.Minute, false},
			{"a third reload", true, time.Second, true},
			{"it is over", false, time.Minute, false},
		} {
			closed.Store(step.closed)
			synctest.Sleep(step.after)
			if got := d.Reloading(); got != step.reloading {
				t.Errorf("%s: reloading is %v", step.what, got)
			}
		}
	})
}
