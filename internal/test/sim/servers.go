package sim

import (
	"slices"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// This file has the servers behind each host's proxy, and what a health check with watch_servers learns of them.

// serverState says which of the servers behind a host's proxy are up.
type serverState uint8

const (
	allServers serverState = iota
	onlyBackups
	noServers      // All of them refuse connections.
	silentServers  // None of them answers, because the network between has failed.
	failingServers // The proxy's checks of all servers have begun to fail. Only a health check reports this state.
)

// These are the times of the HAProxy file that `rhid init` writes.
const (
	// serverCheckStagger is how much later each host's proxy checks a server than that of the host before.
	serverCheckStagger = 250 * time.Millisecond
	// connectTimeout is how long the check of a silent server takes.
	connectTimeout = 600 * time.Millisecond
	// These times lie between the end of the first failed check and the proxy's verdict.
	refusalFallTime = 450 * time.Millisecond
	silenceFallTime = refusalFallTime + 3*connectTimeout
)

// proxyServers are the servers of one host's proxy.
type proxyServers struct {
	state        serverState   // by the servers' own faults
	hang         bool          // While the active servers listen, they answer no client.
	verdictDelay time.Duration // how much longer than usual the proxy takes to mark a server down

	checked  serverState // what the proxy's checks meet now
	reported serverState // what the health check has last found
	checkDue time.Time

	behind behindProxy
}

func (s *proxyServers) failClients() bool {
	return s.state == noServers || (s.hang && s.reported != onlyBackups)
}

func (s *proxyServers) hasFault() bool {
	return s.state != allServers || s.hang || s.behind.isFaulty()
}

// LoseServers fails the servers behind the proxy of all a host's services, or repairs them. The backup servers may stay up.
func (w *World) LoseServers(h *Host, keepsBackups, loses bool) {
	switch {
	case !loses:
		h.servers.state = allServers
	case keepsBackups:
		h.servers.state = onlyBackups
	default:
		h.servers.state = noServers
	}
	w.noteFault("servers", h.Name, h.servers.hasFault())
	w.checkServers()
}

// HangServers lets the active servers of a host's proxy accept connections without answering them, or ends that.
func (w *World) HangServers(h *Host, hang bool) {
	h.servers.hang = hang
	w.noteFault("servers", h.Name, h.servers.hasFault())
}

// checkServers lets each proxy notice a change of its servers, or of the way to them. The first host's proxy checks first.
func (w *World) checkServers() {
	for _, h := range w.Hosts {
		met := h.servers.state
		if w.ServersBehindRouters && (h.unplugged || w.lacksGateway(h) || w.stalled[h.router]) {
			met = silentServers
		}
		if met != h.servers.checked {
			h.servers.checked = met
			nextCheck := time.Duration(1+h.index%4) * serverCheckStagger
			w.rearm(&h.servers.checkDue, w.now.Add(nextCheck), func() { w.beginServerCheck(h) })
		}
	}
}

// beginServerCheck reports a repair at once, and a failure after the proxy's count.
func (w *World) beginServerCheck(h *Host) {
	servers := &h.servers
	firstFailure, fallTime := time.Duration(0), refusalFallTime
	switch servers.checked { //nolint:exhaustive // The other states are refusals.
	case allServers:
		w.reportServers(h, allServers)
		return
	case silentServers:
		firstFailure, fallTime = connectTimeout, silenceFallTime
	}
	w.rearm(&servers.checkDue, w.now.Add(firstFailure), func() {
		if servers.checked != onlyBackups && servers.reported == allServers {
			w.reportServers(h, failingServers)
		}
		w.rearm(&servers.checkDue, w.now.Add(fallTime+servers.verdictDelay), func() { w.reportServers(h, servers.checked) })
	})
}

func (w *World) reportServers(h *Host, state serverState) {
	changes := h.servers.reported != state
	h.servers.reported = state
	if h.On && changes {
		w.driver.ChecksChanged(h)
	}
}

// isAboutBackupsEverywhere reports whether an alarm rightly says that no host which could serve has an active server. The
// simulator's backups serve the clients, but no node can tell them from a page of apology.
func (w *World) isAboutBackupsEverywhere(a *control.Alarm, service string) bool {
	hasActiveServers := func(h *Host) bool {
		lan := w.lanFaults[h.router]
		return h.On && h.servers.state == allServers && w.passesChecks(h, service) && !lan.lasts()
	}
	return a.Cause == alarm.CauseNoActiveServers && !slices.ContainsFunc(w.Hosts, hasActiveServers)
}

// yieldsOnBackups reports whether a host has only backup servers, while another host that could serve has active ones.
func (w *World) yieldsOnBackups(h *Host, service string) bool {
	hasServers := func(other *Host) bool {
		return !other.servers.hasFault() && w.Able(other, service) && !w.isDrained(other, service)
	}
	return h.servers.hasFault() && h.servers.state != noServers && slices.ContainsFunc(w.Hosts, hasServers)
}
