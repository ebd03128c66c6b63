package sim

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// guardBound is the outage that one failed guarded withdrawal may cause.
const guardBound = 1500 * time.Millisecond

// scene is a world of bare engines, with assertions.
type scene struct {
	*World

	t     *testing.T
	setup setup
}

func newScene(t *testing.T, s setup, seed uint64) *scene {
	t.Helper()
	w, err := s.newWorld(seed, newEngines)
	if err != nil {
		t.Fatal(err)
	}
	known.checkAtEnd(t, w)
	return &scene{w, t, s}
}

func (s setup) newWorld(seed uint64, driver func(*World) Driver) (*World, error) {
	text, err := s.configuration()
	if err != nil {
		return nil, err
	}
	return New(Options{Network: s.network(), Config: text, Seed: seed, Driver: driver})
}

func (w *scene) String() string { return fmt.Sprintf("%+v\n%s", w.setup, w.Trace()) }

// boot starts all hosts, lets the network converge, and then starts the clients.
func (w *scene) boot() {
	for _, h := range w.Hosts {
		w.after(w.jitter(), func() { w.Start(h) })
	}
	w.Advance(45 * time.Second)
	w.settle()
	w.StartClients()
}

// settle runs until no route has changed for longer than any default timer.
func (w *scene) settle() {
	for quiet, waited := 0, 0; quiet < 45; quiet, waited = quiet+1, waited+1 {
		if waited == 300 {
			w.Violatef("the routes have not come to rest in five minutes")
			return
		}
		before := w.routeChanges
		if w.Advance(time.Second); w.routeChanges != before || w.holdDownRuns() {
			quiet = 0
		}
	}
}

func (w *World) holdDownRuns() bool {
	for _, h := range w.Hosts {
		for _, vip := range w.VIPs {
			if h.On && w.driver.Status(h, vip.Service).awaitsFailback {
				return true
			}
		}
	}
	return false
}

func (w *scene) override(kind, subject, arg string, set bool) {
	if err := w.Override(Override{Kind: kind, Subject: subject, Arg: arg, Clear: !set}); err != nil {
		w.t.Fatal(err)
	}
}

// reorder reloads all nodes with another takeover order of s0.
func (w *scene) reorder(order string) {
	w.setup.Order = order
	for _, h := range w.Hosts {
		if err := w.Reload(h, w.setup.plainConfiguration()); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (v *VIP) announcers() []string { return slices.Sorted(maps.Keys(v.announced)) }

func (w *scene) resetClients() {
	for _, c := range w.clients {
		c.outages = 0
		c.longest = 0
		c.moves = 0
	}
}

// expectOutages checks what each client has seen since the last call.
func (w *scene) expectOutages(most int, longest time.Duration) {
	for _, c := range w.clients {
		if c.outages > most || c.longest > longest {
			w.Violatef("branch %s had %d outages of %s, up to %s; want at most %d of %s",
				c.branch, c.outages, c.vip.Prefix, c.longest, most, longest)
		}
	}
	w.resetClients()
}

func (w *scene) expectAlarms(want ...string) {
	if got := w.alarms(); !slices.Equal(got, want) {
		w.Violatef("alarms are %v, want %v", got, want)
	}
}

func (w *scene) expectAnnouncers(want ...string) {
	if got := w.VIPs[0].announcers(); !slices.Equal(got, want) {
		w.Violatef("s0 is announced by %v, want %v", got, want)
	}
}

func (w *scene) expectMoves(want int) {
	for _, c := range w.clients {
		if c.moves != want {
			w.Violatef("branch %s changed its server %d times, want %d", c.branch, c.moves, want)
		}
	}
}

func (w *scene) expectAnyAlarm() {
	if len(w.alarms()) == 0 {
		w.Violatef("no alarm")
	}
}
