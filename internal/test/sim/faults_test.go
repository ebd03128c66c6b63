package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
)

// change is a fault or an operator's command, which can be undone.
type change struct {
	name string
	set  func(w *scene, on bool)
}

func (w *scene) apply(changes ...change) { w.switchAll(changes, true, "") }
func (w *scene) undo(changes ...change)  { w.switchAll(changes, false, "over: ") }

func (w *scene) switchAll(changes []change, on bool, prefix string) {
	for _, c := range changes {
		w.Tracef("== %s%s", prefix, c.name)
		c.set(w, on)
	}
}

func drain(subject string) change {
	return change{"drain " + subject, func(w *scene, on bool) { w.override("drain", subject, "", on) }}
}

func switchTo(node string) change {
	return change{"switch s0 to " + node, func(w *scene, on bool) { w.override("pin", "service:s0", node, on) }}
}

func failback() change {
	return change{"failback", func(w *scene, on bool) { w.override("failback", "cluster", "", on) }}
}

func serviceFails(nodes ...string) change {
	return change{fmt.Sprint("s0 fails on ", nodes), func(w *scene, on bool) {
		for _, node := range nodes {
			w.FailCheck(w.Host(node), "s0", on)
		}
	}}
}

func crash(node string) change {
	return power(node+" crashes", node, (*World).Kill)
}

func sigterm(node string) change {
	return power(node+" is stopped", node, (*World).Stop)
}

func power(name, node string, off func(*World, *Host)) change {
	return change{name, func(w *scene, on bool) {
		h := w.Host(node)
		for h.Stopping {
			w.Advance(sampleInterval)
		}
		if on {
			off(w.World, h)
		} else {
			w.Start(h)
		}
	}}
}

func uplinkCut(site string) change {
	return change{"site " + site + " loses its uplink", func(w *scene, on bool) { w.CutUplink(site, on) }}
}

func filters(router, node string) change {
	return change{"router " + router + " filters " + node, func(w *scene, on bool) {
		w.Filter(router, w.Host(node), netip.Prefix{}, on)
	}}
}

func filtersFirstVIP(node string) change {
	return change{"its router filters one VIP of " + node, func(w *scene, on bool) {
		w.Filter(node[:1], w.Host(node), w.VIPs[0].Prefix, on)
	}}
}

// randomNode favours the nodes that are active at first.
func randomNode(r *rand.Rand, s setup) string {
	return oneOf(r, append(s.nodes(), "a1", "a1", "b1")...)
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
