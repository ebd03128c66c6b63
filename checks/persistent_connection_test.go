package checks

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeHolder is a Holder whose connection breaks when the test calls breaks.
type fakeHolder struct {
	*script
	mu       sync.Mutex
	broken   func(Result)
	from     *fakeHolder
	released bool
}

func (g *fakeHolder) Watch(broken func(Result)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.broken = broken
}

func (g *fakeHolder) Inherit(from Holder) { g.from, _ = from.(*fakeHolder) }
func (g *fakeHolder) Release()            { g.released = true }

func (g *fakeHolder) breaks() {
	g.mu.Lock()
	broken := g.broken
	g.mu.Unlock()
	broken(Result{Cause: CauseNetwork, Detail: "broke", Start: time.Now()})
}

func newFakeHolder() *fakeHolder { return &fakeHolder{script: newScript(good)} }

func heldSpec(key string, g *fakeHolder) Spec {
	s := specOf("a", g)
	s.Key = key
	s.Timing = Timing{Interval: 10 * time.Second, Timeout: time.Second, Rise: 1, Fall: 1}
	return s
}

func TestConnectionLossCountsBetweenProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeHolder()
		r := startRunner(t, heldSpec("1", g))
		if ev := <-r.Events(); ev.State != Up {
			t.Fatalf("first event %+v", ev)
		}
		elapse(3 * time.Second)
		g.breaks()
		begin := time.Now()
		ev := <-r.Events()
		if d := time.Since(begin); ev.State != Down || ev.Result.Detail != "broke" || d != 0 {
			t.Errorf("event %+v after %s, want down at once", ev, d)
		}
		if n := len(g.times()); n != 1 {
			t.Errorf("%d probes, want none more before its time", n)
		}
		if ev := <-r.Events(); ev.State != Up || time.Since(begin) != 7*time.Second {
			t.Errorf("event %+v after %s, want up at the next slot", ev, time.Since(begin))
		}
		if st, _ := r.StatusOf("a"); st.Runs != 3 || st.Fails != 1 {
			t.Errorf("status %+v, want 3 results, one of them failed", st)
		}
	})
}

// A server that drops every connection at once is not probed more often.
func TestConnectionLossCausesNoReconnectLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeHolder()
		g.set(func(ctx context.Context) Result {
			go g.breaks()
			return good(ctx)
		})
		s := heldSpec("1", g)
		s.Timing.FastInterval = 2 * time.Second
		r := startRunner(t, s)
		go func() {
			for {
				select {
				case <-r.Events():
				case <-t.Context().Done():
					return
				}
			}
		}()
		elapse(60 * time.Second)
		if n := len(g.times()); n > 31 {
			t.Errorf("%d probes in 60 s with a fast interval of 2 s", n)
		}
	})
}

func TestReloadHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeHolder()
		same := newFakeHolder()
		other := newFakeHolder()
		r := startRunner(t, heldSpec("1", g))
		<-r.Events()
		mustUpdate(t, r, heldSpec("1", same))
		if same.from != g || g.released {
			t.Errorf("the same check: %+v inherited, released %t", same.from, g.released)
		}
		mustUpdate(t, r, heldSpec("2", other))
		if other.from != nil || !same.released {
			t.Errorf("another check: %+v inherited, released %t", other.from, same.released)
		}
		same.breaks() // a late report from the old prober
		elapse(time.Millisecond)
		wantState(t, r, "a", Up)
		mustUpdate(t, r)
		if !other.released {
			t.Error("a check that is gone still holds")
		}
		other.breaks()
		if _, known := r.StatusOf("a"); known {
			t.Error("a check that is gone came back")
		}
	})
}

func TestStopReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeHolder()
		r := NewRunner(slog.New(slog.DiscardHandler), RunnerOptions{})
		mustUpdate(t, r, heldSpec("1", g))
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-r.Events()
			cancel()
		}()
		if err := r.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if !g.released {
			t.Error("the runner ended and still holds")
		}
		g.breaks()
		if st, _ := r.StatusOf("a"); st.Fails != 0 {
			t.Errorf("status %+v after the end", st)
		}
	})
}

// The common settings apply to a holder's reports, and its other methods pass through.
func TestCommonSettingsApplyToHolder(t *testing.T) {
	made := map[string]*fakeHolder{}
	holds := Type{Target: TargetPort, Holds: true}
	prober := func(name string) Holder {
		made[name] = newFakeHolder()
		settings := Common{Invert: true, MaintenanceFile: t.TempDir()}
		p, err := holds.NewProber(holderOptions{made[name]}, Target{Host: "10.0.0.1", Port: 1}, settings)
		if err != nil {
			t.Fatal(err)
		}
		return p.(Holder)
	}
	first, next := prober("first"), prober("next")
	reported := make(chan Result, 1)
	first.Watch(func(res Result) { reported <- res })
	made["first"].breaks()
	if res := <-reported; !res.OK || !res.Maintenance || res.Detail != "failed, which inverted is a success: broke" {
		t.Errorf("told %+v", res)
	}
	next.Inherit(first)
	next.Release()
	if made["next"].from != made["first"] || !made["next"].released {
		t.Errorf("%+v: it was not asked to inherit and to release", made["next"])
	}
	if _, err := holds.NewProber(holderOptions{newFakeHolder()}, Target{Host: "host.example", Port: 1}, Common{ResolveAll: true}); err == nil {
		t.Error("one connection to many addresses")
	}
}

type holderOptions struct{ g *fakeHolder }

func (holderOptions) Problems() Problems              { return nil }
func (o holderOptions) Prober(Target) (Prober, error) { return o.g, nil }
