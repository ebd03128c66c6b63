package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Start switches a host on if it is off.
func (w *World) Start(h *Host) {
	if !w.when(func() bool { return !h.On }, func() {
		h.On = true
		h.timedOut = h.unplugged
		h.neverConnected = h.unplugged
		w.noteFault("off", h.Name, false)
		w.updateSessions(h)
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
	if w.when(func() bool { return h.On && !h.Stopping }, func() {
		h.Stopping = true
		w.noteFault("off", h.Name, true)
	}) {
		w.driver.Stop(h)
	}
}

// restart stops a daemon gracefully, and starts it again when it has exited. Like systemd, it kills one that does not.
func (w *World) restart(h *Host) {
	const stopTimeout = 30 * time.Second
	w.Stop(h)
	for waited := time.Duration(0); waited < stopTimeout && w.stateOf(h) != "off"; waited += sampleInterval {
		w.Advance(sampleInterval)
	}
	w.Kill(h)
	w.Start(h)
}

// PowerOff ends a graceful shutdown.
func (w *World) PowerOff(h *Host) { w.when(func() bool { return h.On }, func() { w.powerOff(h) }) }

func (w *World) powerOff(h *Host) {
	h.On = false
	h.Stopping = false
	h.paused = false
	h.frozen = false
	w.noteFault("off", h.Name, true)
	w.noteFault("paused", h.Name, false)
	for _, vip := range w.VIPs {
		vip.drop(h)
		vip.history[h.index].order.excused = true
	}
	for _, c := range w.clients {
		if c.availability.lastServer == h {
			c.availability.lastServer = nil
		}
	}
	w.topologyChanged()
}

// when runs change if a condition holds, both under the lock, and reports whether it did.
func (w *World) when(condition func() bool, change func()) (did bool) {
	w.Locked(func() {
		did = condition()
		if did {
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
	oldText := h.Config
	old := h.parsed
	running := false
	w.Locked(func() {
		h.configure(text, cfg)
		w.configureServices(cfg)
		w.excuseFromOrder()
		w.noteCommand()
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
	w.Locked(func() {
		if service, ok := strings.CutPrefix(o.Subject, "service:"); ok && o.Kind == "drain" && !strings.Contains(service, "@") {
			w.Drained[service] = !o.Clear
		}
		w.overrides[overrideKey{o.Kind, o.Subject}] = overrideValue{o.Arg, w.Now()}
		if o.Clear {
			delete(w.overrides, overrideKey{o.Kind, o.Subject})
		}
		w.noteCommand()
	})
	return w.driver.Override(o)
}

type overrideKey struct{ kind, subject string }

type overrideValue struct {
	arg string
	at  time.Time
}

// noteCommand lets every client move once.
func (w *World) noteCommand() {
	w.lastEvent = w.Now()
	for _, c := range w.clients {
		c.allowMove(commandWindow)
	}
}

func (w *World) isDrained(h *Host, service string) bool {
	return w.Drained[service] || !w.drainedAt(h).IsZero()
}

// drainedAt returns when a host or its site was last drained; zero if neither is.
func (w *World) drainedAt(h *Host) (latest time.Time) {
	for key, value := range w.overrides {
		if key.kind == "drain" && (key.subject == "node:"+h.Name || key.subject == "site:"+h.Site) && value.at.After(latest) {
			latest = value.at
		}
	}
	return latest
}

// FailCheck makes a service or a shared check fail on a host, or work again.
func (w *World) FailCheck(h *Host, name string, fails bool) {
	on := false
	w.Locked(func() {
		h.Failed[name] = fails
		on = h.On
		w.checksDue = w.Now().Add(w.CheckDelay)
		w.noteFault("check", name+"@"+h.Name, fails)
	})
	if on {
		w.driver.ChecksChanged(h)
	}
}

// SetSessions changes some sessions of a host, by index, or all of them.
func (w *World) SetSessions(h *Host, down, refuses bool, indices ...int) {
	w.changeTopology(func() {
		for i := range h.Sessions {
			if s := &h.Sessions[i]; indices == nil || slices.Contains(indices, i) {
				s.dropped = down
				s.Refuses = refuses
			}
		}
		w.noteFault("session", h.Name, slices.ContainsFunc(h.Sessions, func(s Session) bool { return s.dropped || s.Refuses }))
		w.updateSessions(h)
	})
}

func (w *World) updateSessions(h *Host) {
	for i := range h.Sessions {
		if s := &h.Sessions[i]; s.Down != (s.dropped || h.timedOut) {
			s.Down = !s.Down
			s.Since = w.Now()
		}
	}
}

// interrupt applies a change that may pause or silence a host, or end that. Its sessions follow after a delay.
func (w *World) interrupt(h *Host, change func()) {
	was := h.interrupted()
	change()
	w.noteFault("paused", h.Name, h.paused)
	w.noteFault("unplugged", h.Name, h.unplugged)
	w.checkServers()
	w.topologyChanged()
	if h.interrupted() == was {
		return
	}
	delay := reconnectDelay
	if h.interrupted() {
		delay = w.holdTime(h)
	} else if h.neverConnected {
		delay = firstConnectDelay
	}
	w.rearm(&h.sessionTimer, w.Now().Add(delay), func() {
		if h.timedOut != h.interrupted() {
			h.timedOut = h.interrupted()
			h.neverConnected = false
			w.updateSessions(h)
			w.topologyChanged()
		}
	})
}

// holdTime is how long the routers keep the routes of a host that they do not hear.
func (w *World) holdTime(h *Host) time.Duration {
	routers := h.parsed.RoutersOf(h.Name)
	switch {
	case len(routers) > 0 && routers[0].BFD != nil:
		return routers[0].BFD.Interval * time.Duration(routers[0].BFD.Multiplier)
	case w.Policy == HostOSPF && h.parsed.Kernel.OSPF.BFD != nil:
		return h.parsed.Kernel.OSPF.BFD.Detection()
	case w.Policy == HostOSPF:
		return h.parsed.Kernel.OSPF.Dead()
	default:
		return routers[0].Hold
	}
}

// SilenceLink makes a host's uplink drop everything while it keeps its carrier, or ends that.
func (w *World) SilenceLink(h *Host, silent bool) {
	w.Locked(func() { w.interrupt(h, func() { h.unplugged = silent }) })
}

// HangSpeaker makes a host lose its routes and export none while its sessions stay up, or ends that.
func (w *World) HangSpeaker(h *Host, hangs bool) {
	w.changeTopology(func() {
		h.SpeakerHangs = hangs
		w.noteFault("speaker", h.Name, hangs)
		for _, vip := range w.VIPs {
			if hangs {
				vip.drop(h)
			}
		}
	})
}

// CutUplink disconnects a site's router from the WAN, or reconnects it.
func (w *World) CutUplink(site string, cut bool) {
	w.changeTopology(func() {
		toggle(w.cut, site, cut)
		w.noteFault("cut uplink", site, cut)
	})
}

// SilenceUplink makes a site's uplink drop everything while it keeps its carrier, or ends that.
func (w *World) SilenceUplink(site string, silent bool) {
	w.changeTopology(func() {
		toggle(w.silentUplinks, site, silent)
		w.noteFault("silent uplink", site, silent)
		if w.uplinkTimers[site] == nil {
			w.uplinkTimers[site] = new(time.Time)
		}
		var expiry time.Time
		if silent {
			expiry = w.Now().Add(routerHoldTime)
		} else {
			delete(w.timedOut, site)
		}
		w.rearm(w.uplinkTimers[site], expiry, func() {
			w.timedOut[site] = true
			w.topologyChanged()
		})
	})
}

// SilenceLine makes the line between the sites drop the nodes' packets, or ends that.
// No client crosses it, and the routers keep their routes.
func (w *World) SilenceLine(silent bool) {
	w.changeTopology(func() {
		w.lineSilent = silent
		w.noteFault("silent line", "", silent)
	})
}

// StallRouter makes a site's router forward nothing while its sessions stay up, or ends that.
func (w *World) StallRouter(site string, stalled bool) {
	w.changeTopology(func() {
		toggle(w.stalled, site, stalled)
		w.noteFault("stalled router", site, stalled)
		w.checkServers()
	})
}

// DropTransit makes a site's router drop what it would forward to a VIP in another site, or ends that. Its own packets pass.
func (w *World) DropTransit(site string, drop bool) {
	w.changeTopology(func() {
		toggle(w.noTransit, site, drop)
		w.noteFault("no transit", site, drop)
	})
}

// SetBlackHole gives a host a black hole, or repairs it.
func (w *World) SetBlackHole(h *Host, kind BlackHole, on bool) {
	w.Locked(func() {
		h.BlackHoles &^= kind
		if on {
			h.BlackHoles |= kind
		} else {
			w.lastSilentRepair = w.Now()
		}
		w.noteFault("black hole: "+kind.String(), h.Name, on)
	})
}

// DropServiceProbes makes a firewall drop every service probe, or ends that.
func (w *World) DropServiceProbes(drop bool) {
	w.Locked(func() {
		w.serviceProbesDropped = drop
		w.noteFault("service probes", "", drop)
	})
}

// LoseWayBack drops every answer to the branch at the WAN router, or ends that. No node's probes take that way.
func (w *World) LoseWayBack(lost bool) {
	w.Locked(func() {
		w.wayBackLost = lost
		w.noteFault("way back", "", lost)
	})
}

// SetFirewall changes where path probes are dropped.
func (w *World) SetFirewall(where Firewall) {
	w.Locked(func() {
		w.Firewall = where
		w.noteFault("firewall", "", where != NoFirewall)
	})
}

// Filter makes a router drop a host's route of one VIP, or of all for the zero prefix, or ends that.
func (w *World) Filter(router string, h *Host, vip netip.Prefix, on bool) {
	w.changeTopology(func() {
		toggle(w.filters, filter{router, h.Name, vip}, on)
		w.noteFault("filter", fmt.Sprint(router, h, vip), on)
	})
}

// Backdoor makes a router send its own branch's traffic straight to a host whenever that announces, or ends that.
func (w *World) Backdoor(router string, h *Host, on bool) {
	w.changeTopology(func() {
		toggle(w.backdoors, filter{router: router, origin: h.Name}, on)
		w.noteFault("backdoor", fmt.Sprint(router, h), on)
	})
}

// DropGossip drops the gossip from some hosts to others, in that direction only, or ends that.
func (w *World) DropGossip(from, to []*Host, drop bool) {
	w.changeTopology(func() {
		for _, a := range from {
			for _, b := range to {
				toggle(w.gossipDrops, [2]*Host{a, b}, drop && a != b)
			}
		}
		w.noteFault("gossip", "", len(w.gossipDrops) > 0)
	})
}

func (w *World) changeTopology(change func()) {
	w.Locked(func() {
		change()
		w.topologyChanged()
	})
}

func toggle[K comparable](set map[K]bool, key K, on bool) {
	if on {
		set[key] = true
	} else {
		delete(set, key)
	}
}
