package sim

import (
	"maps"
	"slices"
	"time"

	"rhid/checks"
)

// This file has the faults in which a proxy accepts new clients and does not serve them, and what its health check reports of that.

// proxyFault is why a proxy does not serve new clients. Its terminals keep working.
type proxyFault uint8

const (
	noProxyFault proxyFault = iota
	serversRefuseClients
	secondPortLacksServers
	unusedBackendLacksServers
	noSourcePorts
	serversAnswerErrors
	proxyStalls
)

func proxyFaultNames() map[string]proxyFault {
	return map[string]proxyFault{
		"refused": serversRefuseClients, "second-port": secondPortLacksServers, "unused-backend": unusedBackendLacksServers,
		"source-ports": noSourcePorts, "errors": serversAnswerErrors, "stall": proxyStalls,
	}
}

// These were measured with the HAProxy file that `rhid init` writes.
const (
	failingClientNoticed = 1400 * time.Millisecond
	servedClientNoticed  = time.Second
	// serverTestTime is how long rhid's own test of the servers needs to show their failure or their repair.
	serverTestTime = 750 * time.Millisecond
	// stallNoticed is how long a client waits for a stalled proxy before the health check goes down.
	stallNoticed = 1100 * time.Millisecond
	// errorWindow is the default of the health check's `over`.
	errorWindow = 10 * time.Second
)

// behindProxy is the fault behind one host's proxy, and what the host's health checks report of it.
type behindProxy struct {
	fault    proxyFault
	reported map[string]*checks.ClientFailures // by service
	isDue    map[string]bool                   // A report on the service is on its way.

	firstFailedAt map[string]time.Time // by service: when the first client of a port without servers came

	indirect    proxyFault // the fault for which the health checks are down; see checks.Event.Indirect
	indirectEnd time.Time
}

func (b *behindProxy) isFaulty() bool {
	return b.fault != noProxyFault && b.fault != unusedBackendLacksServers
}

func (b *behindProxy) fails(c *client, h *Host) bool {
	isSpared := c.connection == h || (b.fault == secondPortLacksServers && c.port != secondPort)
	return b.isFaulty() && !isSpared
}

// forgetTests removes what only the memory of a daemon's health checks has.
func (b *behindProxy) forgetTests() {
	maps.DeleteFunc(b.reported, func(_ string, found *checks.ClientFailures) bool {
		return found.List[0].Cause == checks.ServersFailClients
	})
}

func (s *Script) actBehindProxy(a *action) {
	fault := proxyFaultNames()[a.oneOf(slices.Sorted(maps.Keys(proxyFaultNames())))]
	hosts := a.hosts()
	a.during(func(on bool) { each(hosts, func(h *Host) { s.World.failBehindProxy(h, fault, on) }) })
}

// failBehindProxy begins or ends a fault. Without a client, only the proxy's checks and the repair of tested servers are noticed.
func (w *World) failBehindProxy(h *Host, fault proxyFault, on bool) {
	behind := &h.servers.behind
	if behind.reported == nil {
		behind.reported = map[string]*checks.ClientFailures{}
		behind.isDue = map[string]bool{}
	}
	behind.firstFailedAt = map[string]time.Time{}
	behind.fault = noProxyFault
	if on {
		behind.fault = fault
	}
	w.noteFault("servers", h.Name, h.servers.hasFault())
	report := func(failure *checks.ClientFailure) {
		for _, vip := range w.VIPs {
			w.reportClients(h, vip.Service, failure)
		}
	}
	switch {
	case fault == secondPortLacksServers || fault == unusedBackendLacksServers:
		var failure *checks.ClientFailure
		if on {
			failure = deadBackend(h)
			failure.Unused = fault == unusedBackendLacksServers
		}
		w.after(time.Duration(1+h.index%4)*serverCheckStagger+refusalFallTime, func() { report(failure) })
	case fault == serversRefuseClients && !on:
		w.after(serverTestTime, func() {
			if !behind.isFaulty() {
				report(nil)
			}
		})
	}
}

func deadBackend(h *Host) *checks.ClientFailure {
	return &checks.ClientFailure{Cause: checks.PortLacksServers, Backend: "second", Ports: []uint16{secondPort}, Servers: "srv-" + h.Site}
}

func refusingBackend(h *Host, since time.Time) *checks.ClientFailure {
	return &checks.ClientFailure{Cause: checks.ServersFailClients, Backend: "first", Servers: "srv-" + h.Site, Since: since}
}

// testServers carries out a node's request for a test of its servers.
func (w *World) testServers(h *Host, service string) {
	w.after(serverTestTime, func() {
		if behind := &h.servers.behind; behind.fault == serversRefuseClients && behind.reported[service] == nil {
			w.reportClients(h, service, refusingBackend(h, w.now))
		}
	})
}

// countAtProxy lets the proxy at which a new connection arrives notice whether it fails.
func (c *client) countAtProxy(now time.Time) {
	h, w, service := c.arrival, c.vip.w, c.vip.Service
	if h == nil || c.connection == h || !c.admittedBy(h) || h.servers.behind.isDue[service] {
		return
	}
	behind := &h.servers.behind
	before := behind.reported[service]
	switch {
	case behind.fault == serversAnswerErrors || behind.fault == proxyStalls:
		w.noticeLater(h, service, stallNoticed, func() { w.failIndirectly(h) })
	case behind.fault == secondPortLacksServers && c.port == secondPort:
		w.countAtDeadBackend(h, service)
	case behind.fault == serversRefuseClients && before == nil:
		w.noticeLater(h, service, failingClientNoticed, func() { w.reportClients(h, service, refusingBackend(h, now)) })
	case behind.fault == noSourcePorts:
		failure := &checks.ClientFailure{Cause: checks.NoSourcePorts, Servers: "srv-" + h.Site, Since: now, LastAt: now.Add(failingClientNoticed)}
		if before != nil {
			failure.Since = before.List[0].Since
		}
		w.noticeLater(h, service, failingClientNoticed, func() { w.reportClients(h, service, failure) })
	case behind.fault == noProxyFault && before != nil && before.List[0].Cause == checks.NoSourcePorts:
		w.noticeLater(h, service, servedClientNoticed, func() { w.reportClients(h, service, nil) })
	}
}

// noticeLater calls report after a delay, unless the fault has changed meanwhile. After a repair, the client's retry has worked.
func (w *World) noticeLater(h *Host, service string, delay time.Duration, report func()) {
	behind := &h.servers.behind
	fault := behind.fault
	behind.isDue[service] = true
	w.after(delay, func() {
		behind.isDue[service] = false
		if behind.fault == fault {
			report()
		}
	})
}

// countAtDeadBackend reports an outage from the second client on.
func (w *World) countAtDeadBackend(h *Host, service string) {
	behind := &h.servers.behind
	if behind.firstFailedAt[service].IsZero() {
		behind.firstFailedAt[service] = w.now
	} else if before := behind.reported[service]; before != nil && w.now.Sub(before.List[0].LastAt) >= time.Second {
		failure := deadBackend(h)
		failure.Since = behind.firstFailedAt[service]
		failure.LastAt = w.now
		w.after(0, func() { w.reportClients(h, service, failure) })
	}
}

// failIndirectly takes a host's health checks down, until the errors have left their window or the stall has ended.
func (w *World) failIndirectly(h *Host) {
	behind := &h.servers.behind
	report := func(fault proxyFault) {
		changes := behind.indirect != fault
		behind.indirect = fault
		if h.On && changes {
			w.driver.ChecksChanged(h)
		}
	}
	report(behind.fault)
	lasts := errorWindow
	if behind.fault == proxyStalls {
		lasts = 2 * stallNoticed
	}
	w.rearm(&behind.indirectEnd, w.now.Add(lasts), func() { report(noProxyFault) })
}

func (w *World) reportClients(h *Host, service string, failure *checks.ClientFailure) {
	delete(h.servers.behind.reported, service)
	if failure != nil {
		h.servers.behind.reported[service] = &checks.ClientFailures{List: []checks.ClientFailure{*failure}}
	}
	if h.On {
		w.driver.ChecksChanged(h)
	}
}
