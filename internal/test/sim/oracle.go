package sim

import (
	"slices"
	"time"
)

const (
	sampleInterval = 100 * time.Millisecond
	// failoverBound is Limits.Failover for the default timers.
	failoverBound = 3 * time.Second
)

// Limits are the bounds that the oracle enforces.
type Limits struct {
	// Failover is how long rhid may leave a client without service. It counts once for each filter and
	// cut uplink, black hole and silent host, because a host finds those only by trying.
	Failover time.Duration
	// PerFailedExport is added for each healthy host that cannot export, since it may be elected first.
	PerFailedExport time.Duration
	// RequireAlarm demands an alarm for an unavoidable outage. The oracle cannot wait for a whole daemon to answer.
	RequireAlarm bool
}

// client uses one VIP from the branch behind a router.
type client struct {
	branch     string
	vip        *VIP
	server     *Host // nil during an outage
	lastServer *Host // while it stays able to serve
	ableSince  map[*Host]time.Time
	outage     time.Duration
	avoidable  time.Duration // of the outage since the last fault: the routers had converged

	outages int // these three since a test last reset them
	longest time.Duration
	moves   int
	visited []*Host // the servers, in turn
}

// StartClients puts a client of every VIP into every branch, and has the oracle judge what they reach.
func (w *World) StartClients() {
	for _, vip := range w.VIPs {
		for _, branch := range w.routers {
			c := &client{branch: branch, vip: vip, server: vip.server(branch), ableSince: map[*Host]time.Time{}}
			c.visited, w.clients = []*Host{c.server}, append(w.clients, c)
		}
	}
	w.sampleClients()
}

func (v *VIP) server(branch string) *Host {
	if h := v.arrival(branch); h != nil && v.w.works(h, v.Service) {
		return h
	}
	return nil
}

// works reports that a host serves the clients that the routers send to it.
func (w *World) works(h *Host, service string) bool {
	return w.Healthy(h, service) && h.BlackHole == "" && !h.linkSilent()
}

// HasClients reports that clients make progress at a host.
func (v *VIP) HasClients(h *Host) bool {
	return !v.w.IdleClients && slices.ContainsFunc(v.w.routers, func(branch string) bool { return v.server(branch) == h })
}

// Served reports that every branch reaches a healthy host that has the VIP.
func (v *VIP) Served() bool {
	return !slices.ContainsFunc(v.w.routers, func(branch string) bool { return v.server(branch) == nil })
}

func (w *World) sampleClients() {
	w.after(sampleInterval, w.sampleClients)
	for _, c := range w.clients {
		server := c.vip.server(c.branch)
		if server != c.server {
			if c.moves++; server != nil && c.visited[len(c.visited)-1] != server {
				c.visited = append(c.visited, server)
			}
			w.Tracef("    branch %s reaches %s at %s", c.branch, c.vip.Prefix.Addr(), server)
		}
		if c.server = server; server == nil {
			w.judgeOutage(c)
			continue
		}
		c.lastServer, c.outage, c.avoidable = server, 0, 0
		clear(c.ableSince)
	}
}

// judgeOutage checks the availability guarantee, and that an outage has an alarm.
func (w *World) judgeOutage(c *client) {
	if c.outage += sampleInterval; c.outage == sampleInterval {
		c.outages++
	}
	c.longest = max(c.longest, c.outage)
	if w.Drained[c.vip.Service] {
		c.avoidable, c.lastServer = 0, nil
		return
	}
	w.trackAbleHosts(c)
	w.judgeReports(c)
	if c.vip.pending == 0 {
		c.avoidable += sampleInterval
	}
	bound := w.outageBound(c.vip.Service)
	if c.avoidable = min(c.avoidable, w.Now().Sub(w.lastFault)); c.avoidable < bound {
		return
	}
	switch h := w.longestAble(c); {
	case h != nil && w.Now().Sub(c.ableSince[h]) < bound:
		return
	case h != nil:
		w.Violatef("branch %s has not reached %s for %s, and %s could serve it", c.branch, c.vip.Prefix, c.outage, h)
	case w.Limits.RequireAlarm && w.observed(c) && len(w.alarms()) == 0:
		w.Violatef("branch %s has not reached %s for %s, and there is no alarm", c.branch, c.vip.Prefix, c.outage)
	}
	c.avoidable = 0
}

// judgeReports checks that no node reports a service as verified after a whole site has lost it for 2 s.
func (w *World) judgeReports(c *client) {
	if !w.Limits.RequireAlarm || c.outage%time.Second != 0 || min(c.outage, w.Now().Sub(w.lastFault)) < 2*time.Second {
		return
	}
	witness := func(h *Host) bool { return h.router == c.branch && h.On && !h.paused && !c.vip.Offers(h) }
	if target := c.vip.arrival(c.branch); !slices.ContainsFunc(w.Hosts, witness) || target != nil && !w.Healthy(target, c.vip.Service) {
		return // no node is in a position to see it, or only a health check can
	}
	for _, h := range w.Hosts {
		if h.On && !h.paused && w.driver.Status(h, c.vip.Service).Verified {
			w.Violatef("branch %s has not reached %s for %s, and %s reports it as verified", c.branch, c.vip.Prefix, c.outage, h)
		}
	}
}

func (w *World) outageBound(service string) time.Duration {
	bound, faults := time.Duration(0), len(w.filters)+len(w.cut)+len(w.silentUplinks)
	for _, h := range w.Hosts {
		if h.BlackHole != "" || h.linkSilent() {
			faults++
		}
		if h.On && w.Healthy(h, service) && !h.Exports() {
			bound += w.Limits.PerFailedExport
		}
	}
	return bound + w.Limits.Failover*time.Duration(max(1, faults))
}

// trackAbleHosts notes since when in this outage each host has been obliged to serve. A host that a reload
// took out of the takeover order stays obliged to its clients until they reach another.
func (w *World) trackAbleHosts(c *client) {
	service := c.vip.Service
	for _, h := range w.Hosts {
		inOrder, configured := h.inOrder[service]
		able := w.canServe(h, service) && w.HasQuorum(h) && (inOrder || configured && h == c.lastServer)
		if able && c.ableSince[h].IsZero() {
			c.ableSince[h] = w.Now()
		} else if !able {
			if delete(c.ableSince, h); h == c.lastServer {
				c.lastServer = nil
			}
		}
	}
}

func (w *World) canServe(h *Host, service string) bool {
	return h.On && !h.Stopping && !h.paused && w.works(h, service) && h.Exports()
}

// Able reports that a host is in a service's takeover order, runs, is healthy and can export.
func (w *World) Able(h *Host, service string) bool {
	return h.inOrder[service] && w.canServe(h, service)
}

// HasQuorum is false if `partition: quorum` forbids a host to take a service over.
func (w *World) HasQuorum(h *Host) bool {
	if !w.quorum {
		return true
	}
	reached := 0
	for _, other := range w.Hosts {
		if other.On && !other.paused && w.Connected(h, other) {
			reached++
		}
	}
	return 2*reached > len(w.Hosts)
}

// longestAble returns, of the hosts whose route would give the client its service, the one that has been able longest.
func (w *World) longestAble(c *client) (longest *Host) {
	for _, h := range w.Hosts {
		since, able := c.ableSince[h]
		if able && (longest == nil || since.Before(c.ableSince[longest])) && c.vip.withBackup(h).forward(c.branch) == h {
			longest = h
		}
	}
	return longest
}

// observed reports that some node is in a position to see the client's outage: rhid has no agent in a branch.
func (w *World) observed(c *client) bool {
	return slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		target := c.vip.forward(h.router)
		return h.On && !h.paused && (target == nil || target != h && target.BlackHole != "")
	})
}
