package sim

import (
	"net/netip"
	"strings"
	"time"
)

// Start switches a host on if it is off.
func (w *World) Start(h *Host) {
	if !w.when(func() bool { return !h.On }, func() {
		h.On = true
		for i := range h.Sessions {
			h.Sessions[i].Since = w.Now()
		}
	}) {
		return
	}
	w.driver.Start(h)
	w.Locked(w.topologyChanged)
}

// Kill cuts a host's power. Its routers notice at once.
func (w *World) Kill(h *Host) {
	if w.when(func() bool { return h.On }, func() { w.powerOff(h) }) {
		w.driver.Kill(h)
	}
}

// Stop begins a graceful shutdown.
func (w *World) Stop(h *Host) {
	if w.when(func() bool { return h.On && !h.Stopping }, func() { h.Stopping = true }) {
		w.driver.Stop(h)
	}
}

// PowerOff ends a graceful shutdown.
func (w *World) PowerOff(h *Host) { w.when(func() bool { return h.On }, func() { w.powerOff(h) }) }

func (w *World) powerOff(h *Host) {
	h.On, h.Stopping, h.paused, h.frozen = false, false, false, false
	for _, vip := range w.VIPs {
		vip.drop(h)
	}
	for _, c := range w.clients {
		delete(c.ableSince, h)
		if c.lastServer == h {
			c.lastServer = nil
		}
	}
	w.topologyChanged()
}

// when runs change if a condition holds, both under the lock, and reports whether it did.
func (w *World) when(condition func() bool, change func()) (did bool) {
	w.Locked(func() {
		if did = condition(); did {
			change()
		}
	})
	return did
}

// Reload gives a host another configuration. It keeps the old one if its daemon refuses.
func (w *World) Reload(h *Host, text string) error {
	cfg, err := parse(text)
	if err != nil {
		return err
	}
	oldText, old, running := h.Config, h.parsed, false
	w.Locked(func() {
		h.configure(text, cfg)
		running = h.On && !h.Stopping
	})
	if !running {
		return nil
	}
	if err = w.driver.Reload(h); err != nil {
		w.Locked(func() { h.configure(oldText, old) })
	}
	return err
}

// Override sets or clears an operator override.
func (w *World) Override(o Override) error {
	if service, ok := strings.CutPrefix(o.Subject, "service:"); ok && o.Kind == "drain" && !strings.Contains(service, "@") {
		w.Locked(func() { w.Drained[service] = !o.Clear })
	}
	return w.driver.Override(o)
}

// FailCheck makes a service or a shared check fail on a host, or work again.
func (w *World) FailCheck(h *Host, name string, fails bool) {
	on := false
	if w.Locked(func() { h.Failed[name], on = fails, h.On }); on {
		w.driver.ChecksChanged(h)
	}
}

// SetSessions changes some sessions of a host, by index, or all of them.
func (w *World) SetSessions(h *Host, down, refuses bool, indices ...int) {
	set := func(s *Session) {
		if s.Down != down {
			s.Since = w.Now()
		}
		s.Down, s.Refuses = down, refuses
	}
	w.changeTopology(func() {
		for _, i := range indices {
			set(&h.Sessions[i])
		}
		for i := 0; indices == nil && i < len(h.Sessions); i++ {
			set(&h.Sessions[i])
		}
	})
}

// HangSpeaker makes a host lose its routes and export none while its sessions stay up, or ends that.
func (w *World) HangSpeaker(h *Host, hangs bool) {
	w.changeTopology(func() {
		h.SpeakerHangs = hangs
		for _, vip := range w.VIPs {
			if hangs {
				vip.drop(h)
			}
		}
	})
}

// CutUplink disconnects a site's router from the WAN, or reconnects it.
func (w *World) CutUplink(site string, cut bool) {
	w.changeTopology(func() { toggle(w.cut, site, cut) })
}

// SilenceUplink makes a site's uplink drop everything for a time, while it keeps its carrier.
func (w *World) SilenceUplink(site string, d time.Duration) {
	w.changeTopology(func() {
		w.silentUplinks[site] = true
		if d > routerHoldTime {
			w.after(routerHoldTime, func() { w.cut[site] = true; w.topologyChanged() })
		}
		w.after(d, func() {
			if delete(w.silentUplinks, site); d > routerHoldTime {
				delete(w.cut, site)
			}
			w.topologyChanged()
		})
	})
}

// SetBlackHole gives a host a black hole, or none.
func (w *World) SetBlackHole(h *Host, kind BlackHole) { w.Locked(func() { h.BlackHole = kind }) }

// Filter makes a router drop a host's route of one VIP, or of all for the zero prefix, or ends that.
func (w *World) Filter(router string, h *Host, vip netip.Prefix, on bool) {
	w.changeTopology(func() { toggle(w.filters, filter{router, h.Name, vip}, on) })
}

// Backdoor makes a router send its own branch's traffic straight to a host whenever that announces, or ends that.
func (w *World) Backdoor(router string, h *Host, on bool) {
	w.changeTopology(func() { toggle(w.backdoors, filter{router: router, origin: h.Name}, on) })
}

// DropGossip drops the gossip from some hosts to others, in that direction only, or ends that.
func (w *World) DropGossip(from, to []*Host, drop bool) {
	w.changeTopology(func() {
		for _, a := range from {
			for _, b := range to {
				toggle(w.gossipDrops, [2]*Host{a, b}, drop && a != b)
			}
		}
	})
}

func (w *World) changeTopology(change func()) {
	w.Locked(func() {
		change()
		w.topologyChanged()
	})
}

func toggle[K comparable](set map[K]bool, key K, on bool) {
	if set[key] = true; !on {
		delete(set, key)
	}
}
