package sim

import (
	"slices"
	"time"

	"rhid/internal/failover"
)

const (
	sampleInterval = 100 * time.Millisecond
	// failoverBound is how long rhid may leave a client without service after a fault.
	failoverBound = 3 * time.Second
	// guardBound is the outage that one failed guarded withdrawal may cause.
	guardBound = 1500 * time.Millisecond
)

// client uses one VIP from the branch behind a router.
type client struct {
	branch    string
	routing   *routing
	server    *host // nil during an outage
	outage    time.Duration
	avoidable time.Duration // of the outage since the last fault: the routers had converged, and a host could have served

	outages int // these three since resetClients
	longest time.Duration
	moves   int
}

func (w *world) startClients() {
	for _, r := range w.routing {
		for _, branch := range w.routers {
			w.clients = append(w.clients, &client{branch: branch, routing: r, server: r.server(branch)})
		}
	}
	w.sampleClients()
}

func (w *world) resetClients() {
	for _, c := range w.clients {
		c.outages, c.longest, c.moves = 0, 0, 0
	}
}

func (r *routing) server(branch string) *host {
	if h := r.forward(branch); h != nil && h.daemon.hasVIP(r) && !h.failed[r.service] {
		return h
	}
	return nil
}

func (w *world) sampleClients() {
	w.after(sampleInterval, w.sampleClients)
	for _, c := range w.clients {
		server := c.routing.server(c.branch)
		if server != c.server {
			c.moves++
			w.trace("    branch %s reaches %s at %s", c.branch, c.routing.vip.Addr(), server)
		}
		if c.server = server; server != nil {
			c.outage, c.avoidable = 0, 0
		} else {
			w.judgeOutage(c)
		}
	}
}

func (h *host) String() string {
	if h == nil {
		return "no host"
	}
	return h.name
}

// judgeOutage checks the availability guarantee, and that an outage has an alarm.
func (w *world) judgeOutage(c *client) {
	if c.outage += sampleInterval; c.outage == sampleInterval {
		c.outages++
	}
	c.longest = max(c.longest, c.outage)
	if c.routing.pending == 0 {
		c.avoidable += sampleInterval
	}
	if c.avoidable = min(c.avoidable, w.now.Sub(w.lastFault)); c.avoidable <= w.outageBound() {
		return
	}
	if h := w.ableHost(c); h != nil {
		w.violate("branch %s has not reached %s for %s, and %s could serve it", c.branch, c.routing.vip, c.outage, h)
	} else if w.observed(c) && len(w.alarms()) == 0 {
		w.violate("branch %s has not reached %s for %s, and there is no alarm", c.branch, c.routing.vip, c.outage)
	}
	c.avoidable = 0
}

// outageBound allows one more failover for each further network fault, because a host finds out only by trying.
func (w *world) outageBound() time.Duration {
	return failoverBound * time.Duration(max(1, len(w.filters)+len(w.cut)))
}

// ableHost returns a host whose route would give the client its service.
func (w *world) ableHost(c *client) *host {
	for _, h := range w.hosts {
		able := h.daemon != nil && h.daemon.engine.Phase() == failover.Running && !h.failed[c.routing.service]
		if able && c.routing.withBackup(h).forward(c.branch) == h {
			return h
		}
	}
	return nil
}

// observed reports that some node is in a position to see the client's outage: rhid has no agent in a branch.
func (w *world) observed(c *client) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.daemon != nil && c.routing.forward(h.site) == nil })
}

// alarms returns the alarm codes of all nodes.
func (w *world) alarms() (codes []string) {
	for _, h := range w.hosts {
		if h.daemon != nil {
			for _, alarm := range h.daemon.alarms() {
				codes = append(codes, alarm.Code)
			}
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// expectOutages checks what each client has seen since the last call.
func (w *world) expectOutages(most int, longest time.Duration) {
	for _, c := range w.clients {
		if c.outages > most || c.longest > longest {
			w.violate("branch %s had %d outages of %s, up to %s; want at most %d of %s",
				c.branch, c.outages, c.routing.vip, c.longest, most, longest)
		}
	}
	w.resetClients()
}

func (w *world) expectAlarms(want ...string) {
	if got := w.alarms(); !slices.Equal(got, want) {
		w.violate("alarms are %v, want %v", got, want)
	}
}

func (w *world) expectAnnouncers(want ...string) {
	if got := w.routing[0].announcers(); !slices.Equal(got, want) {
		w.violate("s0 is announced by %v, want %v", got, want)
	}
}

func (w *world) expectMoves(want int) {
	for _, c := range w.clients {
		if c.moves != want {
			w.violate("branch %s changed its server %d times, want %d", c.branch, c.moves, want)
		}
	}
}

func (w *world) expectAnyAlarm() {
	if len(w.alarms()) == 0 {
		w.violate("no alarm")
	}
}
