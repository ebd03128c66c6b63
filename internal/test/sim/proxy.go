package sim

import (
	"slices"
	"time"
)

// proxyState is what a health check with watch_exit says about a host's proxy.
type proxyState uint8

const (
	proxyRuns      proxyState = iota
	proxyHasExited            // The check has not failed three times yet.
	proxyIsDown
)

// proxyFallTime is how long three failed health checks take on average.
const proxyFallTime = 2500 * time.Millisecond

// ExitProxy ends the proxy of all a host's services, or starts it again.
func (w *World) ExitProxy(h *Host, exits bool) {
	report := func(state proxyState) {
		h.proxy = state
		if h.On {
			w.driver.ChecksChanged(h)
		}
	}
	w.SetBlackHole(h, NoListener, exits)
	if !exits {
		report(proxyRuns)
		return
	}
	report(proxyHasExited)
	w.rearm(&h.proxyCheckDue, w.now.Add(proxyFallTime), func() {
		if h.proxy == proxyHasExited {
			report(proxyIsDown)
		}
	})
}

// serverState says which of the servers behind a host's proxy are up.
type serverState uint8

const (
	allServers serverState = iota
	onlyBackups
	noServers
	failingServers // The proxy's checks of all servers have begun to fail. Only a health check reports this state.
)

// The times after which a health check learns of refusing servers, with the file of `rhid init`.
const (
	// serverCheckStagger is how much later each host's proxy checks a server than that of the host before.
	serverCheckStagger = 250 * time.Millisecond
	// serverFallTime lies between a proxy's first failed check of a server and its verdict.
	serverFallTime = 450 * time.Millisecond
)

// LoseServers fails the servers behind the proxy of all a host's services, or repairs them. The backup servers may stay up.
// A health check with watch_servers reports that a moment later, and on the first host first. Before a failure of all servers it
// reports that they fail their checks.
func (w *World) LoseServers(h *Host, keepsBackups, loses bool) {
	switch {
	case !loses:
		h.servers = allServers
	case keepsBackups:
		h.servers = onlyBackups
	default:
		h.servers = noServers
	}
	w.noteFault("servers", h.Name, loses)
	report := func(state serverState) {
		h.reportedServers = state
		if h.On {
			w.driver.ChecksChanged(h)
		}
	}
	nextCheck := time.Duration(1+slices.Index(w.Hosts, h)%4) * serverCheckStagger
	w.rearm(&h.serverCheckDue, w.now.Add(nextCheck), func() {
		if !loses {
			report(allServers)
			return
		}
		if h.servers == noServers && h.reportedServers == allServers {
			report(failingServers)
		}
		w.rearm(&h.serverCheckDue, w.now.Add(serverFallTime+h.serverVerdictDelay), func() { report(h.servers) })
	})
}

// yieldsOnBackups reports whether a host has only backup servers, while another host that could serve has active ones.
func (w *World) yieldsOnBackups(h *Host, service string) bool {
	hasServers := func(other *Host) bool {
		return other.servers == allServers && w.Able(other, service) && !w.isDrained(other, service)
	}
	return h.servers == onlyBackups && slices.ContainsFunc(w.Hosts, hasServers)
}
