package probe

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/checks"
)

func TestBFDCheckFollowsSessionState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up atomic.Bool
		up.Store(true)
		sessions := func(router string) (bool, string) {
			return router == "tor" && up.Load(), "nothing heard for 300ms"
		}
		r := checks.NewRunner(slog.New(slog.DiscardHandler), checks.RunnerOptions{Sessions: sessions})
		p, err := newProber(&BFDOptions{Router: "tor"}, checks.Target{})
		if err != nil {
			t.Fatal(err)
		}
		spec := checks.Spec{ID: "tor", Name: "tor", Type: "bfd", Prober: p, Timing: checks.Timing{
			Interval: 100 * time.Millisecond, FastInterval: 100 * time.Millisecond, Timeout: 80 * time.Millisecond, Rise: 1, Fall: 1,
		}}
		if err := r.Update([]checks.Spec{spec}); err != nil {
			t.Fatal(err)
		}
		go func() { _ = r.Run(t.Context()) }()
		if e := <-r.Events(); e.State != checks.Up || e.Result.Detail != "BFD session with tor is up" {
			t.Errorf("event %+v", e)
		}
		up.Store(false)
		began := time.Now()
		if e := <-r.Events(); e.State != checks.Down || e.Result.Detail != "BFD session with tor is down: nothing heard for 300ms" {
			t.Errorf("event %+v", e)
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("noticed after %v", took)
		}
	})
	p, err := newProber(&BFDOptions{Router: "tor"}, checks.Target{})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.OK || res.Cause != checks.CauseInternal {
		t.Errorf("without a daemon: %+v", res)
	}
}
