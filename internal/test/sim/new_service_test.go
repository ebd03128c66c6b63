package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// reloadScene is a running cluster whose nodes get a new file one by one. It follows the routes of the last VIP.
type reloadScene struct {
	*scene

	vip       *VIP
	announced []string // the nodes that have begun to announce the VIP since the boot, in that order
}

// bootWithOldFile starts the nodes with an edited copy of the setup's file. Reloads then give them the file itself.
func bootWithOldFile(t *testing.T, s setup, edit func(file string) string) *reloadScene {
	t.Helper()
	w := &reloadScene{scene: newScene(t, s, 1)}
	w.vip = w.VIPs[len(w.VIPs)-1]
	for _, h := range w.Hosts {
		if err := w.Reload(h, edit(s.plainConfiguration())); err != nil {
			t.Fatal(err)
		}
		w.Start(h)
	}
	w.Advance(bootTime)
	w.OnRoute = func(change RouteChange) {
		if change.VIP == w.vip && change.Attrs != nil && !change.Update {
			w.announced = append(w.announced, change.Host.Name)
		}
	}
	return w
}

// withoutS1 removes the service s1, whose takeover order is b1, b2, a1, a2.
func withoutS1(file string) string {
	before, _, _ := strings.Cut(file, "  - {name: s1,")
	return before
}

func replacing(old, replacement string) func(string) string {
	return func(file string) string { return strings.Replace(file, old, replacement, 1) }
}

// reloadInTurn reloads some nodes with a pause after each, and wants no node to report an outage meanwhile.
func (w *reloadScene) reloadInTurn(pause time.Duration, nodes ...string) {
	w.t.Helper()
	for _, node := range nodes {
		if err := w.Reload(w.Host(node), w.setup.plainConfiguration()); err != nil {
			w.t.Fatal(err)
		}
		for range pause / time.Second {
			w.Advance(time.Second)
			w.wantNoOutageReport()
		}
	}
}

func (w *reloadScene) wantNoOutageReport() {
	w.t.Helper()
	for _, h := range w.Hosts {
		if !h.On {
			continue
		}
		isDown := w.driver.Assess(h, w.vip.Service).State == control.StateDown
		alarms := w.driver.Alarms(h)
		if isDown || slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmFewHolders }) {
			w.t.Fatalf("%s reports an outage: %+v\n%s", h, alarms, w)
		}
	}
}

func (w *reloadScene) wantAnnounced(want ...string) {
	w.t.Helper()
	if !slices.Equal(w.announced, want) || len(w.Violations) > 0 {
		w.t.Fatalf("%v have announced %s, want %v\n%s", w.announced, w.vip.Prefix, want, w)
	}
}

func permutations(names []string) (all [][]string) {
	if len(names) == 1 {
		return [][]string{names}
	}
	for i, first := range names {
		for _, rest := range permutations(slices.Concat(names[:i], names[i+1:])) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

func TestAdditionStartsOnItsMainNode(t *testing.T) {
	plain := Network{Policy: PlainBGP}
	for _, c := range []struct {
		name    string
		setup   setup
		oldFile func(string) string
		want    []string
	}{
		{"service", setup{Network: plain, Services: 2}, withoutS1, []string{"b1"}},
		{"service without fail-back", setup{Network: plain, Services: 2, Service: "failback: {mode: never}"}, withoutS1, []string{"b1"}},
		{"service over OSPF", setup{Policy: HostOSPF, Services: 2}, withoutS1, []string{"b1"}},
		{"VIP", setup{Network: plain, VIPs: 2}, replacing(", 10.255.0.2/32", ""), []string{"a1"}},
		{"main node", setup{Network: plain}, replacing("order: [a1, a2, ", "order: ["), []string{"a1"}},
		{"standbys", setup{Network: plain}, replacing("order: [a1, a2, b1, b2]", "order: [a1]"), nil},
		{"whole order", setup{Network: plain, Order: "b1, b2"}, replacing("order: [b1, b2]", "order: [a1]"), []string{"b1"}},
	} {
		for _, nodes := range permutations(c.setup.nodes()) {
			t.Run(fmt.Sprint(c.name, nodes), func(t *testing.T) {
				w := bootWithOldFile(t, c.setup, c.oldFile)
				w.reloadInTurn(5*time.Second, nodes...)
				w.Advance(2 * time.Minute) // longer than a hold-down
				w.wantAnnounced(c.want...)
			})
		}
	}
}

func TestNewServiceWaitsOnlyWhileThatHelps(t *testing.T) {
	const moment = 2 * time.Second
	for name, script := range map[string]func(*reloadScene){
		"later reloads do not extend the wait": func(w *reloadScene) {
			w.reloadInTurn(timing.ReloadWait/3, "a2", "a1")
			w.reloadInTurn(timing.ReloadWait/3+moment, "b2")
			w.wantAnnounced("b2")
		},
		"the main node is reloaded just in time": func(w *reloadScene) {
			w.reloadInTurn(timing.ReloadWait/3-time.Second, "a2", "a1", "b2")
			w.wantAnnounced()
			if got := w.driver.Status(w.Host("b2"), "s1"); got.Verdict != services.Withdraw || got.Code != services.CodeSettling {
				w.t.Errorf("a waiting node has %+v, want a verdict, so that the routes of removed services go", got)
			}
			w.reloadInTurn(moment, "b1")
			w.wantAnnounced("b1")
		},
		"the main node is never reloaded": func(w *reloadScene) {
			w.reloadInTurn(moment, "a2", "b2")
			w.reloadInTurn(timing.ReloadWait+moment, "a1")
			w.wantAnnounced("b2")
		},
		"the main node fails its check": func(w *reloadScene) {
			w.FailCheck(w.Host("b1"), "s1", true)
			w.reloadInTurn(moment, "a1", "b2", "b1")
			w.wantAnnounced("b2")
		},
		"the main node is drained": func(w *reloadScene) {
			w.override("drain", "node:b1", "", true)
			w.reloadInTurn(moment, "a1", "b2")
			w.wantAnnounced("b2")
		},
		"the main node is stopped": func(w *reloadScene) {
			w.reloadInTurn(moment, "b2")
			w.Stop(w.Host("b1"))
			w.Advance(timing.Ready)
			w.wantAnnounced("b2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			script(bootWithOldFile(t, setup{Policy: PlainBGP, Services: 2}, withoutS1))
		})
	}
}

func TestAddedNodeTakesOverWithoutWaiting(t *testing.T) {
	w := bootWithOldFile(t, setup{Policy: PlainBGP}, replacing("order: [a1, a2, b1, b2]", "order: [b2]"))
	w.reloadInTurn(2*time.Second, "a2")
	w.wantAnnounced()
	w.FailCheck(w.Host("b2"), "s0", true)
	w.Advance(time.Second)
	w.wantAnnounced("a2")
}

// An operator has removed a service by mistake, and puts it back. Its clients are failing meanwhile.
func TestRestoredServiceWaitsOnlyBriefly(t *testing.T) {
	for name, c := range map[string]struct {
		pause time.Duration
		want  []string
	}{
		"the main node follows at once":    {time.Second, []string{"b1"}},
		"the main node follows much later": {30 * time.Second, []string{"a1", "b1"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := bootWithOldFile(t, setup{Policy: PlainBGP, Services: 2}, func(file string) string { return file })
			for _, h := range w.Hosts {
				if err := w.Reload(h, withoutS1(w.setup.plainConfiguration())); err != nil {
					t.Fatal(err)
				}
			}
			w.Advance(20 * time.Second)
			w.announced = nil

			var waited time.Duration
			for _, node := range []string{"a1", "a2", "b2", "b1"} {
				for range c.pause / time.Second {
					w.reloadInTurn(time.Second, node)
					if !w.vip.Served() {
						waited += time.Second
					}
				}
			}
			if waited > timing.RestoreWait+time.Second {
				t.Errorf("clients have waited %s beside a healthy node that has the service", waited)
			}
			w.Advance(2 * time.Minute) // longer than a hold-down
			w.wantAnnounced(c.want...)
		})
	}
}
