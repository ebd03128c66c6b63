package sim

import (
	"maps"
	"slices"
	"time"

	"rhid/checks"
)

// This file has the faults in which a proxy accepts new clients and cannot connect them, and what its counters show of that.

// proxyFault is why a proxy cannot connect new clients. Its terminals keep working.
type proxyFault uint8

const (
	noProxyFault proxyFault = iota
	serversRefuseClients
	secondPortLacksServers
	noSourcePorts
)

func proxyFaultNames() map[string]proxyFault {
	return map[string]proxyFault{"refused": serversRefuseClients, "second-port": secondPortLacksServers, "source-ports": noSourcePorts}
}

// These were measured with the HAProxy file that `rhid init` writes.
const (
	failingClientNoticed = 1400 * time.Millisecond
	servedClientNoticed  = time.Second
)

// behindProxy is the fault behind one host's proxy, and what the host's health checks report of it.
type behindProxy struct {
	fault    proxyFault
	reported map[string]*checks.ClientFailures // by service
	isDue    map[string]bool                   // A report on the service is on its way.
}

func (b *behindProxy) isFaulty() bool { return b.fault != noProxyFault }

func (b *behindProxy) fails(c *client, h *Host) bool {
	isSpared := c.connection == h || (b.fault == secondPortLacksServers && c.port != secondPort)
	return b.isFaulty() && !isSpared
}

func (s *Script) actBehindProxy(a *action) {
	fault := proxyFaultNames()[a.oneOf(slices.Sorted(maps.Keys(proxyFaultNames())))]
	hosts := a.hosts()
	a.during(func(on bool) { each(hosts, func(h *Host) { s.World.failBehindProxy(h, fault, on) }) })
}

// failBehindProxy begins or ends a fault. Only a port without servers is noticed without a client.
func (w *World) failBehindProxy(h *Host, fault proxyFault, on bool) {
	behind := &h.servers.behind
	if behind.reported == nil {
		behind.reported = map[string]*checks.ClientFailures{}
		behind.isDue = map[string]bool{}
	}
	behind.fault = noProxyFault
	if on {
		behind.fault = fault
	}
	w.noteFault("servers", h.Name, h.servers.hasFault())
	if fault != secondPortLacksServers {
		return
	}
	var failure *checks.ClientFailure
	if on {
		failure = &checks.ClientFailure{Cause: checks.PortLacksServers, Ports: []uint16{secondPort}, Servers: "srv-" + h.Site}
	}
	w.after(time.Duration(1+h.index%4)*serverCheckStagger+refusalFallTime, func() {
		for _, vip := range w.VIPs {
			w.reportClients(h, vip.Service, failure)
		}
	})
}

// countAtProxy lets the proxy at which a new connection arrives notice whether it fails.
func (c *client) countAtProxy(now time.Time) {
	h, w, service := c.arrival, c.vip.w, c.vip.Service
	if h == nil || c.connection == h || !c.admittedBy(h) {
		return
	}
	behind := &h.servers.behind
	before := behind.reported[service]
	if behind.isDue[service] || behind.fault == secondPortLacksServers || (before == nil && !behind.isFaulty()) {
		return
	}
	delay := servedClientNoticed
	var failure *checks.ClientFailure
	if behind.isFaulty() {
		delay = failingClientNoticed
		failure = &checks.ClientFailure{Servers: "srv-" + h.Site, Since: now, LastAt: now.Add(delay)}
		if behind.fault == noSourcePorts {
			failure.Cause = checks.NoSourcePorts
		}
		if before != nil {
			failure.Since = before.List[0].Since
		}
	}
	behind.isDue[service] = true
	w.after(delay, func() {
		behind.isDue[service] = false
		if failure == nil || behind.isFaulty() { // After a repair, the client's retry has worked.
			w.reportClients(h, service, failure)
		}
	})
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
