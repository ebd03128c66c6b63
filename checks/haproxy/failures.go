package haproxy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/sys/prose"
)

// This file reports the backends to which HAProxy cannot connect clients. Only a cause that rhid has seen counts: HAProxy's checks, the
// test of servertest.go, or a lack of source ports. Any other failure of clients is a warning.

const (
	mostServersNamed = 4
	// sourcePortsMemory bridges the moments in which a few source ports are free again.
	sourcePortsMemory = 2500 * time.Millisecond
	// That memory ends sooner if manyClients have come without any failure for sourcePortsFree.
	sourcePortsFree = 700 * time.Millisecond
	// warningMemory is how long the warning outlasts the latest client that HAProxy has given up.
	warningMemory = time.Minute
)

// backendHistory is what a check remembers of one backend.
type backendHistory struct {
	counters clientTracker
	tester   serverTester
	causes   serverCauses
	isDown   bool // HAProxy's checks find no server, and the service has further backends.

	usedAt   time.Time    // when it last had a client; see trackUse
	failedAt time.Time    // when an attempt last failed
	unharmed uint64       // the clients that have come since then
	affected clientSeries // the clients that have come since the present fault, or the suspicion of one, began
	lost     clientSeries // the clients that HAProxy has given up
	overflow queueOverflow
}

func (p *prober) historyOf(backend string) *backendHistory {
	if p.histories[backend] == nil {
		p.histories[backend] = new(backendHistory)
	}
	return p.histories[backend]
}

func (h *backendHistory) lacksServers() bool { return h.isDown || h.tester.findsDown() }

func (h *backendHistory) lacksSourcePorts(now time.Time) bool {
	areServed := h.unharmed >= manyClients && now.Sub(h.failedAt) >= sourcePortsFree
	return now.Sub(h.tester.lackedSourcePortsAt) < sourcePortsMemory && !areServed
}

func (h *backendHistory) isInUse(now time.Time) bool { return now.Sub(h.usedAt) < clientMemory }

// followClients takes a reading of the service's backends, and returns those that fail clients, or nil. The result is the previous value if
// nothing has changed. It leaves the first backend with the servers by which the health is judged.
func (p *prober) followClients(ctx context.Context, backends []portBackend, now time.Time) *checks.ClientFailures {
	maps.DeleteFunc(p.histories, func(name string, _ *backendHistory) bool {
		return !slices.ContainsFunc(backends, func(b portBackend) bool { return b.name == name })
	})
	p.takeRequests(backends, now)
	for _, backend := range backends {
		p.followBackend(ctx, backend, now)
	}
	var list []checks.ClientFailure
	for _, backend := range backends {
		if failure, fails := p.failureOf(backend, now); fails {
			list = append(list, failure)
		}
	}
	if len(backends) > 1 {
		p.judgeByBestPort(backends)
	}
	if list == nil {
		p.failures = nil
	} else if p.failures == nil || !reflect.DeepEqual(p.failures.List, list) {
		p.failures = &checks.ClientFailures{List: list}
	}
	return p.failures
}

func (p *prober) followBackend(ctx context.Context, backend portBackend, now time.Time) {
	h := p.historyOf(backend.name)
	latest := h.counters.observe(backend.backendStats, p.worker.pid)
	if backend.excuseLackOfSourcePorts() {
		h.tester.lackedSourcePortsAt = now
	}
	if len(p.backends) == 1 {
		h.isDown = false
	} else if p.gradeServers(backend.backendStats) != uncheckedServers { // A reload of HAProxy repairs no server.
		h.isDown = !backend.sum.up()
	}
	p.trackUse(backend, &latest, now)
	h.tester.observe(&latest, h.isInUse(now) && !h.isDown, now)
	p.advanceTest(ctx, backend, &latest, now)
	if (h.isDown || h.lacksSourcePorts(now)) && now.Sub(h.tester.targetsReadAt) >= targetsMaxAge {
		p.readTargets(ctx, backend, &h.tester, now) // The alarm names the servers' addresses.
	}

	h.unharmed += latest.clients
	if latest.hasFailures() {
		h.failedAt = now
		h.unharmed = 0
	}
	switch {
	case h.isDown:
		h.affected.add(latest.lost, now, clientMemory)
	case !h.tester.isRunning() && !h.lacksSourcePorts(now):
		h.affected = clientSeries{}
	case h.affected.count == 0 && latest.hasFailures(): // That client may have come before the previous reading.
		h.affected.add(max(1, latest.clients), now, clientMemory)
	default:
		h.affected.add(latest.clients, now, clientMemory)
	}
	h.lost.add(latest.lost, now, warningMemory)
	h.overflow.observe(&latest, now)
}

// trackUse records whether a backend gets clients. One that shares its port with a working backend may be meant to be closed, like one for
// certbot, and anybody can send a request there. So that one is in use only if it has served clients, and they have kept coming since.
func (p *prober) trackUse(backend portBackend, latest *reading, now time.Time) {
	h := p.historyOf(backend.name)
	serves := latest.answers > 0
	if !backend.sum.http {
		serves = (latest.clients > 0 || backend.sum.sessions > 0) && !h.isDown && !latest.hasFailures() && now.Sub(h.failedAt) >= retryPause
	}
	hasClient := latest.clients > 0 || latest.hasFailures()
	if serves || (hasClient && (h.isInUse(now) || !p.sharesPort(backend))) {
		h.usedAt = now
	}
}

// failureOf describes why a backend fails its clients.
func (p *prober) failureOf(backend portBackend, now time.Time) (failure checks.ClientFailure, fails bool) {
	h := p.historyOf(backend.name)
	if !h.lacksServers() && !h.lacksSourcePorts(now) {
		return failure, false
	}
	failure = checks.ClientFailure{Backend: backend.name, Ports: p.listed.portsOf(backend), Unused: !h.isInUse(now)}
	failure.Partial = p.sharesPort(backend)
	switch {
	case h.isDown:
		failure.Cause = checks.PortLacksServers
		failure.Servers = describeServers(backend.servers, h.tester.targets)
	case h.tester.findsDown():
		failure.Cause = checks.ServersFailClients
		failure.Provisional = !h.tester.isProven
		failure.Servers = describeTargets(h.tester.failed)
		if ports := clientPortsOfTargets(h.tester.failed); ports != nil {
			failure.Ports = ports
		}
	default:
		failure.Cause = checks.NoSourcePorts
		failure.Servers = describeServers(backend.servers, h.tester.targets)
		failure.Partial = true
	}
	if failure.Ports == nil {
		failure.OtherPorts = p.portsOfFurtherBackends()
	}
	switch {
	case p.lacksAllServers():
		failure.Unused = false
		failure.Since = cmp.Or(h.affected.since, h.tester.downSince)
	case h.affected.hasSeveral() && !failure.Unused:
		failure.Since = h.affected.since
		failure.LastAt = failure.Since.Add(h.affected.lastAt.Sub(failure.Since).Truncate(time.Second))
	}
	return failure, true
}

// lacksAllServers reports whether no client of the service could be served, at any port.
func (p *prober) lacksAllServers() bool {
	return !slices.ContainsFunc(p.backends, func(backend portBackend) bool {
		h := p.historyOf(backend.name)
		failedPorts := clientPortsOfTargets(h.tester.failed)
		return !h.lacksServers() || (failedPorts != nil && len(failedPorts) < len(p.clientPortsOf(backend)))
	})
}

// clientsFail reports whether HAProxy has just failed to connect a client.
func (p *prober) clientsFail(now time.Time) bool {
	return slices.ContainsFunc(p.backends, func(b portBackend) bool { return now.Sub(p.historyOf(b.name).failedAt) < retryPause })
}

// describeLostClients returns the warning about a backend that HAProxy's checks do not explain, or "".
func (p *prober) describeLostClients(now time.Time) (warning string, since time.Time) {
	for _, backend := range p.backends {
		switch h := p.historyOf(backend.name); {
		case h.tester.findsDown():
			return "rhid cannot connect to any server of backend " + backend.name + ": " + describeTargets(h.tester.failed), h.tester.downSince
		case h.isDown || !h.lost.hasSeveral():
		case now.Sub(h.tester.couldNotTestAt) < warningMemory:
			return "HAProxy cannot connect some clients to backend " + backend.name + ", whose servers rhid cannot test", h.lost.since
		default:
			return "HAProxy cannot connect some clients to backend " + backend.name, h.lost.since
		}
	}
	return "", since
}

func clientPortsOfTargets(targets []testTarget) (ports []uint16) {
	for _, target := range targets {
		if target.clientPort != 0 && !slices.Contains(ports, target.clientPort) {
			ports = append(ports, target.clientPort)
		}
	}
	return ports
}

// describeTargets returns, for example, "atm-1 (10.9.1.1:9000), atm-2 (10.9.1.2:9000)".
func describeTargets(targets []testTarget) string {
	var names []string
	for _, target := range targets {
		names = append(names, describeTarget(target))
	}
	return prose.List(names, mostServersNamed)
}

func describeTarget(target testTarget) string {
	return fmt.Sprintf("%s (%s)", checks.Cut(target.server, checks.QuoteLimit), target.address)
}

// describeServers is like describeTargets, but gives only the name of a server whose address is unknown.
func describeServers(servers []statsRow, targets map[string][]testTarget) string {
	var names []string
	for i := range servers {
		name := servers[i].name
		if len(targets[name]) == 0 {
			names = append(names, checks.Cut(name, checks.QuoteLimit))
		}
		for _, target := range targets[name] {
			names = append(names, describeTarget(target))
		}
	}
	return prose.List(names, mostServersNamed)
}

// excuseLackOfSourcePorts counts a server as up if its checks fail only because the clients have used up this host's source ports. That
// load would follow the service, and take it from node to node. It reports whether there is such a server.
func (b *backendStats) excuseLackOfSourcePorts() (found bool) {
	for i := range b.servers {
		if row := &b.servers[i]; row.lacksSourcePorts {
			row.status = "UP"
			row.failing = false
			b.sum.status = "UP"
			found = true
		}
	}
	return found
}
