package announce

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/sys/beat"
)

const vip1 = "10.255.0.10/32"

func pfx(s string) netip.Prefix { return netip.MustParsePrefix(s) }

// rig is an Announcer with two fake targets. They share one trace, so that tests can check the order of operations
// across targets.
type rig struct {
	*Announcer
	t         *testing.T
	addr, bgp *fake
	log       bytes.Buffer

	mu    sync.Mutex
	start time.Time
	trace []string
}

// withRig runs f at several phases of the periodic read. Tests mostly act on whole seconds, so the read falls
// on an action, after it, or up to a ReadGap before it.
func withRig(t *testing.T, f func(r *rig)) {
	t.Helper()
	for _, ms := range []time.Duration{0, 1, 50, 100, 500, 899, 900, 901, 950, 999} {
		phase := ms * time.Millisecond
		t.Run("phase="+phase.String(), func(t *testing.T) { withRigAt(t, phase, f) })
	}
}

// withRigAt runs f in a synctest bubble with a running Announcer.
func withRigAt(t *testing.T, phase time.Duration, f func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, start: time.Now()}
		r.addr = newFake(r, AddressTarget)
		r.bgp = newFake(r, "bgp")
		withoutTime := func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}
		log := slog.New(slog.NewTextHandler(&r.log, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
		pace := DefaultPace()
		pace.Phase = phase
		r.Announcer = New(r.addr, []Target{r.bgp}, pace, log)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- r.Run(ctx) }()
		f(r)
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
}

// set sets the desired state of the test VIP and waits for d.
func (r *rig) set(action Action, metric uint32, d time.Duration) {
	r.Set(one(action, metric), true)
	synctest.Sleep(d)
}

func one(action Action, metric uint32) []*VIP {
	return []*VIP{{
		Prefix: pfx(vip1), Service: "atm", Action: action, Local: LocalAddress,
		Linger: 3 * time.Second, Via: []string{"bgp"}, Attrs: Attrs{Metric: metric},
	}}
}

// status returns the status of the test VIP's route.
func (r *rig) status() RouteStatus { return r.Status()[0].Routes["bgp"] }

func (r *rig) note(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trace = append(r.trace, fmt.Sprintf("%v ", time.Since(r.start).Round(time.Millisecond))+fmt.Sprintf(format, args...))
}

// wantTrace checks the trace and resets it.
func (r *rig) wantTrace(what string, want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if d := cmp.Diff(want, r.trace); d != "" {
		r.t.Errorf("%s (-want +got):\n%s", what, d)
	}
	r.trace = nil
	r.start = time.Now()
}

// resetTrace clears the trace and restarts its clock.
func (r *rig) resetTrace() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trace = nil
	r.start = time.Now()
}

// fake is a Target backed by a map.
type fake struct {
	readDelay atomic.Int64 // of the next read; each is a little quicker

	r       *rig
	name    string
	changes chan struct{}

	mu    sync.Mutex
	have  map[netip.Prefix]Route
	place map[netip.Prefix]Place // overrides the place that Read returns
	fail  map[string]error       // by operation: "put", "remove", "read"
	other bool                   // Same returns false, even for equal routes
	anew  bool                   // Read sets Seen.Anew
	reads int
	read  time.Time     // of the last Read
	slow  time.Duration // duration of a Put
}

func newFake(r *rig, name string) *fake {
	return &fake{
		r: r, name: name, changes: make(chan struct{}, 1),
		have: map[netip.Prefix]Route{}, place: map[netip.Prefix]Place{}, fail: map[string]error{},
	}
}

func (f *fake) Name() string             { return f.name }
func (f *fake) Changes() <-chan struct{} { return f.changes }

func (f *fake) Same(r Route, s Seen) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.other && reflect.DeepEqual(r.Attrs, s.Route.Attrs) && reflect.DeepEqual(r.Towards, s.Route.Towards) && r.Local == s.Route.Local
}

func (f *fake) Read(context.Context) (map[netip.Prefix]Seen, error) {
	if delay := f.readDelay.Load(); delay > 0 {
		f.readDelay.Add(-int64(time.Microsecond))
		<-time.After(time.Duration(delay))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads++
	f.read = time.Now()
	out := map[netip.Prefix]Seen{}
	for p, r := range f.have {
		out[p] = Seen{Here: true, Route: r, Places: []Place{{Name: "here", State: Present}}, Anew: f.anew}
	}
	for p, place := range f.place {
		s := out[p]
		s.Places = []Place{place}
		out[p] = s
	}
	return out, f.fail["read"]
}

func (f *fake) Put(_ context.Context, r Route) error {
	defer func() { <-time.After(f.slow) }()
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.fail["put"]; err != nil {
		f.r.note("%s put %s failed", f.name, r.Prefix)
		return err
	}
	f.r.note("%s put %s metric %d", f.name, r.Prefix, r.Attrs.Metric)
	f.have[r.Prefix] = r
	f.other = false
	f.anew = false
	return nil
}

func (f *fake) Remove(_ context.Context, p netip.Prefix) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.fail["remove"]; err != nil {
		f.r.note("%s remove %s failed", f.name, p)
		return err
	}
	f.r.note("%s remove %s", f.name, p)
	delete(f.have, p)
	return nil
}

// changeExternally changes the target, bypassing the reconciler, and signals Changes.
func (f *fake) changeExternally(change func()) {
	f.mu.Lock()
	change()
	f.mu.Unlock()
	Signal(f.changes)
}

func (f *fake) removeExternally() { f.changeExternally(func() { delete(f.have, pfx(vip1)) }) }

func (f *fake) addLeftovers(routes ...Route) {
	f.changeExternally(func() {
		for _, r := range routes {
			f.have[r.Prefix] = r
		}
	})
}

// overridePlace fixes the place that Read returns for the test VIP. Without arguments it ends the override.
func (f *fake) overridePlace(places ...Place) {
	f.changeExternally(func() {
		delete(f.place, pfx(vip1))
		for _, p := range places {
			f.place[pfx(vip1)] = p
		}
	})
}

func (f *fake) set(op string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail[op] = err
}

// untilRead returns when a change that is made now is read back: ReadGap after the last read, periodic or not,
// or at the next periodic read if that is earlier.
func (f *fake) untilRead() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	pace := f.r.address.pace
	return min(max(0, pace.ReadGap-time.Since(f.read)), beat.Phase(pace.Phase).Until(pace.Resync))
}

// countReads returns how often the target is read during d.
func (f *fake) countReads(d time.Duration) int {
	count := func() int {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.reads
	}
	before := count()
	synctest.Sleep(d)
	return count() - before
}

// wantRoutes checks the installed routes and their metrics.
func (f *fake) wantRoutes(what string, want ...string) {
	f.r.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	var lines []string
	for p, r := range f.have {
		lines = append(lines, fmt.Sprintf("%s metric %d", p, r.Attrs.Metric))
	}
	slices.Sort(lines)
	if d := cmp.Diff(strings.Join(want, "\n"), strings.Join(lines, "\n")); d != "" {
		f.r.t.Errorf("%s: %s has (-want +got):\n%s", what, f.name, d)
	}
}

var errTest = errors.New("made to fail")
