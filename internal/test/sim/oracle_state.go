package sim

import (
	"slices"
	"time"

	"rhid/internal/api/control"
)

const (
	// stateBound is for how long the reported state of a service may differ from what its clients experience.
	stateBound = 15 * time.Second
	// restingInterval is how often the state is judged while every client is served.
	restingInterval = 5 * time.Second
)

// judgeState checks, once a second, the state that each node reports against the clients. It must be called after judgeReports.
func (v *VIP) judgeState() {
	w := v.w
	if v.reports.samples%int(time.Second/sampleInterval) != 0 || w.Drained[v.Service] {
		return
	}
	v.countNoticeableSecond()
	allServed := !v.reports.servedSince.IsZero()
	if allServed && v.reports.samples%int(restingInterval/sampleInterval) != 0 {
		return
	}
	failing := v.longestFailing()
	// A service at which no client can connect is down, even if its terminals keep their connections.
	served := slices.IndexFunc(v.clients, func(c *client) bool { return c.uptime > stateBound && (allServed || !c.terminal) })
	if failing == nil && served < 0 {
		return
	}
	for _, h := range w.Hosts {
		if !h.On || h.paused {
			continue
		}
		v.judgeStateAt(h, failing, served)
	}
}

// judgeStateAt checks one node's report against a client that fails, if any, and the index of one that is served, or -1.
func (v *VIP) judgeStateAt(h *Host, failing *client, served int) {
	w := v.w
	a := w.driver.Assess(h, v.Service)
	switch {
	case a.Delivery == control.DeliveryServed && failing != nil:
		exception := w.excuseState(h, failing.noticeable > stateBound+w.CheckDelay)
		if exception == NoException && !slices.ContainsFunc(v.clients, (*client).failsUnacceptably) {
			exception = Accepted
		}
		w.record(FalseUp, exception, "%s has failed for %s, and %s reports the service as %s", failing, failing.outage, h, a.State)
	case a.Delivery == control.DeliveryFailed && served >= 0:
		c := v.clients[served]
		exception := w.excuseState(h, c.isListed() && c.isSeenServed())
		if exception == NoException && v.strangersExplainReport(stateBound) {
			exception = Accepted
		}
		w.record(FalseDown, exception, "%s has been served for %s, and %s reports the service as down: %s", c, c.uptime, h, a.Summary)
	}
}

// failsUnacceptably reports an outage that has been noticeable for stateBound, and that the design does not allow to go unreported.
func (c *client) failsUnacceptably() bool {
	return c.noticeable > stateBound+c.vip.w.CheckDelay && !c.isRareBehindFilter()
}

// countNoticeableSecond adds a second to the time for which a node could have known of each client's outage.
func (v *VIP) countNoticeableSecond() {
	for _, c := range v.clients {
		if c.outage > 0 && c.waits() && v.w.showsInState(c) {
			c.noticeable += time.Second
		} else {
			c.noticeable = 0
		}
	}
}

// longestFailing returns the client whose outage a node could have known of for the longest time, among those that have
// failed for stateBound. It returns nil if there is none.
func (v *VIP) longestFailing() (worst *client) {
	for _, c := range v.clients {
		hasFailed := c.outage > stateBound+v.w.CheckDelay && c.waits()
		if hasFailed && (worst == nil || c.noticeable > worst.noticeable) {
			worst = c
		}
	}
	return worst
}

// excuseState returns the exception for a node's wrong state. A node can know only what is observable, and only if it hears
// every host that is on.
func (w *World) excuseState(h *Host, observable bool) Exception {
	isUnheard := func(other *Host) bool {
		return other.On && other != h && (other.paused || !w.Connected(h, other) || !w.Connected(other, h))
	}
	if !observable || slices.ContainsFunc(w.Hosts, isUnheard) {
		return Unobservable
	}
	return NoException
}

// showsInState is observable for the state of a service, which is about the ports that the service lists.
func (w *World) showsInState(c *client) bool {
	return (c.isListed() && w.arrivesAtNode(c)) || w.failsProbes(c)
}

// isListed reports that the service lists the client's port.
func (c *client) isListed() bool {
	return slices.Contains(c.vip.conf.ports, c.port) || (c.port == secondPort && c.vip.w.SecondPortUDP)
}

// isSeenServed reports that the client is served at a node that can watch it.
func (c *client) isSeenServed() bool { return c.server != nil && !c.server.paused }
