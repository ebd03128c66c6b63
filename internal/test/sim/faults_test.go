package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// change is a fault or an operator's command, which can be undone.
type change struct {
	name string
	set  func(w *world, on bool)
}

func (w *world) apply(changes ...change) { w.switchAll(changes, true, "") }
func (w *world) undo(changes ...change)  { w.switchAll(changes, false, "over: ") }

func (w *world) switchAll(changes []change, on bool, prefix string) {
	for _, c := range changes {
		w.trace("== %s%s", prefix, c.name)
		c.set(w, on)
	}
	w.lastFault = w.now
}

func drain(subject string) change {
	return change{"drain " + subject, func(w *world, on bool) { w.override("drain", subject, "", on) }}
}

func switchTo(node string) change {
	return change{"switch s0 to " + node, func(w *world, on bool) { w.override("pin", "service:s0", node, on) }}
}

func failback() change {
	return change{"failback", func(w *world, on bool) { w.override("failback", "cluster", "", on) }}
}

func serviceFails(nodes ...string) change {
	return change{fmt.Sprint("s0 fails on ", nodes), func(w *world, on bool) {
		for _, node := range nodes {
			w.host(node).failed["s0"] = on
			w.host(node).daemon.reportChecks()
		}
	}}
}

func crash(node string) change {
	return power(node+" crashes", node, (*world).powerOff)
}

func sigterm(node string) change {
	return power(node+" is stopped", node, func(_ *world, h *host) { h.daemon.step(failover.StopRequested{}) })
}

func power(name, node string, off func(*world, *host)) change {
	return change{name, func(w *world, on bool) {
		h := w.host(node)
		for h.daemon != nil && h.daemon.engine.Phase() != failover.Running {
			w.advance(sampleInterval)
		}
		if on {
			off(w, h)
		} else if h.daemon == nil {
			w.start(h)
		}
	}}
}

func sessionLost(node string) change {
	return change{node + " loses its session", func(w *world, on bool) {
		h := w.host(node)
		if h.sessionDown = on; h.daemon != nil {
			h.daemon.step(h.daemon.sessionEvent())
		}
		w.topologyChanged()
	}}
}

func uplinkCut(site string) change {
	return change{"site " + site + " loses its uplink", func(w *world, on bool) { toggle(w, w.cut, site, on) }}
}

func filters(router, node string) change {
	return change{"router " + router + " filters " + node, func(w *world, on bool) {
		toggle(w, w.filters, filter{router: router, origin: node}, on)
	}}
}

func filtersFirstVIP(node string) change {
	return change{"its router filters one VIP of " + node, func(w *world, on bool) {
		toggle(w, w.filters, filter{node[:1], node, w.routing[0].vip}, on)
	}}
}

func toggle[K comparable](w *world, set map[K]bool, key K, on bool) {
	if set[key] = true; !on {
		delete(set, key)
	}
	w.topologyChanged()
}

// randomNode favours the nodes that are active at first.
func randomNode(r *rand.Rand, s setup) string {
	return oneOf(r, append(s.nodes(), "a1", "a1", "b1")...)
}

func randomMove(r *rand.Rand, s setup) change {
	node := randomNode(r, s)
	return oneOf(r, drain("node:"+node), drain("site:"+node[:1]), switchTo(oneOf(r, s.nodes()...)))
}

func randomHostFault(r *rand.Rand, s setup) change {
	node := randomNode(r, s)
	return oneOf(r, serviceFails(node), serviceFails(node[:1]+"1", node[:1]+"2"), crash(node), sigterm(node), sessionLost(node))
}

func randomNetworkFault(r *rand.Rand, s setup) change {
	node := randomNode(r, s)
	return oneOf(r, uplinkCut(node[:1]), filters(wanRouter, node), filters(node[:1], node), filtersFirstVIP(node))
}

// reorder reloads all nodes with another takeover order of s0.
func (w *world) reorder(t *testing.T, order string) {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(strings.Replace(w.configuration(), "a1, a2, b1, b2", order, 1)), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range w.hosts {
		d := h.daemon
		adopt := func(m *model.Model, err error) {
			if err != nil {
				t.Fatal(err)
			}
			h.model = m
			d.step(failover.Reloaded{Model: m})
		}
		adopt(model.New(cfg, h.name, h.model.Next(d.engine.Announced())))
		var retire func() // as the daemon does on its tick
		retire = func() {
			if w.after(250*time.Millisecond, retire); d.engine.HasRetiredService() {
				adopt(h.model.Holding(d.engine.Announced()))
			}
		}
		retire()
	}
}
