package checks

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/sys/beat"
)

// fixed are options whose prober returns a preset result for each address.
type fixed struct {
	results map[netip.Addr]Result
}

func (f fixed) Problems() Problems { return nil }

func (f fixed) Prober(t Target) (Prober, error) {
	return ProbeFunc(func(context.Context) Result { return f.results[t.Addr] }), nil
}

func TestInvert(t *testing.T) {
	tests := []struct{ res, want Result }{
		{Result{OK: true, Degraded: true, Detail: "connected"},
			Result{Cause: CauseAnswer, Detail: "succeeded, which inverted is a failure: connected"}},
		{Result{Cause: CauseRefused, Detail: "connection refused"},
			Result{OK: true, Detail: "failed, which inverted is a success: connection refused"}},
		{Result{Cause: CauseInternal, Detail: "no descriptor left"}, Result{Cause: CauseInternal, Detail: "no descriptor left"}},
	}
	for _, tt := range tests {
		p, err := Type{}.NewProber(fixed{results: map[netip.Addr]Result{{}: tt.res}}, Target{}, Common{Invert: true})
		if err != nil {
			t.Fatal(err)
		}
		got := p.Probe(t.Context())
		if got.OK != tt.want.OK || got.Degraded || got.Cause != tt.want.Cause || got.Detail != tt.want.Detail {
			t.Errorf("%+v became %+v, want %+v", tt.res, got, tt.want)
		}
	}
}

func TestMaintenanceFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "maintenance")
	p, err := Type{}.NewProber(fixed{results: map[netip.Addr]Result{{}: {OK: true, Detail: "fine"}}}, Target{}, Common{MaintenanceFile: file})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.Maintenance || !res.OK {
		t.Errorf("without the file: %+v", res)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); !res.Maintenance || !res.OK || res.Degraded {
		t.Errorf("with the file: %+v", res)
	}
	// A path for which stat fails with an error other than ENOENT.
	p, err = Type{}.NewProber(fixed{results: map[netip.Addr]Result{{}: {OK: true, Detail: "fine"}}}, Target{},
		Common{MaintenanceFile: file + "/" + strings.Repeat("x", 300)})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.Maintenance || !res.Degraded || !strings.Contains(res.Detail, "cannot be checked") {
		t.Errorf("with a file that cannot be looked for: %+v", res)
	}
}

// The start and end of maintenance are events, and do not change the state.
func TestMaintenanceEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(good)
		r := startRunner(t, specOf("a", p))
		<-r.Events()
		since, _ := r.StatusOf("a")
		p.set(func(context.Context) Result { return Result{OK: true, Maintenance: true} })
		if ev := <-r.Events(); !ev.Maintenance || ev.State != Up {
			t.Errorf("%+v", ev)
		}
		p.set(good)
		if ev := <-r.Events(); ev.Maintenance || ev.State != Up {
			t.Errorf("%+v", ev)
		}
		if st, _ := r.StatusOf("a"); !st.Since.Equal(since.Since) {
			t.Errorf("the state is new since %s, before %s", st.Since, since.Since)
		}
	})
}

func TestEveryAddress(t *testing.T) {
	a := netip.MustParseAddr("10.0.0.1")
	b := netip.MustParseAddr("10.0.0.2")
	c := netip.MustParseAddr("fd00::3")
	fine := Result{OK: true, Detail: "fine"}
	refused := Result{Cause: CauseRefused, Detail: "connection refused"}
	tests := []struct {
		name    string
		least   Quorum
		results map[netip.Addr]Result
		want    Result
	}{
		{"all answer", Quorum{Percent: 100}, map[netip.Addr]Result{a: fine, b: fine, c: fine},
			Result{OK: true, Detail: "3 of 3 addresses of web passed, 3 required"}},
		{"one does not", Quorum{Percent: 100}, map[netip.Addr]Result{a: fine, b: refused, c: fine},
			Result{Cause: CauseRefused, Detail: "2 of 3 addresses of web passed, 3 required; 10.0.0.2: connection refused"}},
		{"two suffice", Quorum{N: 2}, map[netip.Addr]Result{a: fine, b: refused, c: fine},
			Result{OK: true, Degraded: true, Detail: "2 of 3 addresses of web passed, 2 required; 10.0.0.2: connection refused"}},
		{"one is alone", Quorum{Percent: 100}, map[netip.Addr]Result{c: refused},
			Result{Cause: CauseRefused, Detail: "fd00::3 is the only address of web; connection refused"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			e := &everyAddress{target: Target{Host: "web"}, options: fixed{results: tt.results}, min: tt.least}
			var addrs []netip.Addr
			for _, x := range []netip.Addr{a, b, c} {
				if _, there := tt.results[x]; there {
					addrs = append(addrs, x)
				}
			}
			if err := e.updateProbers(addrs); err != nil {
				t.Fatal(err)
			}
			got := e.join(addrs, e.probeAll(t.Context(), addrs))
			if got.OK != tt.want.OK || got.Degraded != tt.want.Degraded || got.Cause != tt.want.Cause || got.Detail != tt.want.Detail {
				t.Errorf("got %+v\nwant %+v", got, tt.want)
			}
		})
	}
}

// panics are options whose prober panics.
type panics struct{}

func (panics) Problems() Problems { return nil }

func (panics) Prober(Target) (Prober, error) {
	return ProbeFunc(func(context.Context) Result { panic("a fault") }), nil
}

// A panic in one of a probe's goroutines becomes a failed result.
func TestPanicInAddressProbeFailsTheProbe(t *testing.T) {
	e := &everyAddress{target: Target{Host: "web"}, options: panics{}}
	addrs := []netip.Addr{netip.MustParseAddr("10.0.0.1")}
	if err := e.updateProbers(addrs); err != nil {
		t.Fatal(err)
	}
	res := ProbeOnce(t.Context(), ProbeFunc(func(ctx context.Context) Result { return e.join(addrs, e.probeAll(ctx, addrs)) }), time.Second)
	if res.Cause != CauseInternal || !strings.Contains(res.Detail, "a fault") {
		t.Errorf("%+v", res)
	}
}

// ProbeOnce returns at the timeout even if the probe hangs.
func TestProbeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		wait := make(chan struct{})
		res := ProbeOnce(t.Context(), ProbeFunc(func(context.Context) Result { <-wait; return Result{OK: true} }), time.Second)
		if res.OK || res.Cause != CauseTimeout || time.Since(began) > 1200*time.Millisecond {
			t.Errorf("after %s: %+v", time.Since(began), res)
		}
		close(wait)
	})
}

func TestProbesFallOnThePhase(t *testing.T) {
	for _, phase := range []time.Duration{0, time.Nanosecond, 137 * time.Millisecond, time.Second - time.Nanosecond} {
		synctest.Test(t, func(t *testing.T) {
			p := newScript(good)
			r := NewRunner(slog.New(slog.DiscardHandler), RunnerOptions{Phase: phase})
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if err := errors.Join(r.Update([]Spec{specOf("a", p)}), r.Run(ctx)); err != nil {
				t.Fatal(err)
			}
			offBeat := func(at time.Duration) bool { return at%heartbeat != phase%heartbeat }
			if starts := p.times(); len(starts) == 0 || slices.ContainsFunc(starts, offBeat) {
				t.Errorf("phase %v: probes at %v", phase, starts)
			}
		})
	}
}

// Probes start at varying delays after their slots, within the jitter.
func TestJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(good)
		s := specOf("a", p)
		s.Timing.Jitter = 300 * time.Millisecond
		s.Timing.Timeout = 500 * time.Millisecond
		firstBeat := beat.Phase(0).Until(heartbeat)
		startRunner(t, s)
		elapse(100 * time.Second)
		slot := offset("a", time.Second).Truncate(heartbeat) + firstBeat
		distances := map[time.Duration]bool{}
		for _, at := range p.times() {
			d := (at - slot) % time.Second
			if d = (d + time.Second) % time.Second; d > 300*time.Millisecond {
				t.Errorf("a probe at %s, %s after its slot", at, d)
			}
			distances[d] = true
		}
		if n := len(p.times()); n < 98 || n > 101 || len(distances) < 50 {
			t.Errorf("%d probes in 100 s at %d distances", n, len(distances))
		}
	})
}
