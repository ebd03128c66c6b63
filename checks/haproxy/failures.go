package haproxy

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

// This file reports the clients that fail behind HAProxy, with the servers and the ports. clients.go finds them.

// mostServersNamed limits how many servers a failure names.
const mostServersNamed = 4

// backendHistory is what a check remembers of one backend.
type backendHistory struct {
	clients clientTracker
	causes  serverCauses
	isDown  bool // It has no server, and the service has further backends.

	// These are read once for each failure.
	addresses    map[[2]string]string
	checkedPorts []uint16
}

func (p *prober) historyOf(backend string) *backendHistory {
	if p.histories[backend] == nil {
		p.histories[backend] = new(backendHistory)
	}
	return p.histories[backend]
}

// followClients takes a reading of the service's backends, and returns how its clients fail, or nil. The result is the previous value if
// nothing has changed. It leaves the first backend with the servers by which the health is judged.
func (p *prober) followClients(ctx context.Context, backends []portBackend, now time.Time) *checks.ClientFailures {
	maps.DeleteFunc(p.histories, func(name string, _ *backendHistory) bool {
		return !slices.ContainsFunc(backends, func(b portBackend) bool { return b.name == name })
	})
	for _, backend := range backends {
		p.historyOf(backend.name).clients.observe(backend.backendStats, p.worker.pid, now)
		backend.excuseLackOfSourcePorts()
	}
	own := *backends[0].backendStats
	if len(backends) > 1 {
		p.judgeByBestPort(backends)
	}
	var list []checks.ClientFailure
	for i, backend := range backends {
		servers := backend.servers
		if i == 0 {
			servers = own.servers
		}
		if failure, fails := p.failureOf(ctx, backend, servers, backends[1:]); fails {
			failure.Partial = failure.Partial || p.sharesPort(backend, backends)
			list = append(list, failure)
		}
	}
	if list == nil {
		p.failures = nil
	} else if p.failures == nil || !reflect.DeepEqual(p.failures.List, list) {
		p.failures = &checks.ClientFailures{List: list}
	}
	return p.failures
}

// failureOf describes how the clients of one backend fail.
func (p *prober) failureOf(ctx context.Context, backend portBackend, servers []statsRow, further []portBackend,
) (failure checks.ClientFailure, fails bool) {
	history := p.historyOf(backend.name)
	found := &history.clients.failure
	names := found.servers
	switch {
	case history.isDown && len(further) > 0:
		failure.Cause = checks.PortLacksServers
		names = nil
		for i := range servers {
			names = append(names, servers[i].name)
		}
	case found.lasts():
		lastAt := found.since.Add(found.lastAt.Sub(found.since).Truncate(time.Second))
		failure = checks.ClientFailure{Cause: found.cause, Partial: found.isPartial, Since: found.since, LastAt: lastAt}
	default:
		history.addresses = nil
		history.checkedPorts = nil
		return failure, false
	}
	if history.addresses == nil && p.statsReader.Socket != "" {
		p.readServerDetails(ctx, backend.name, history)
	}
	failure.Servers = describeServers(backend.name, names, history.addresses)
	failure.Ports = p.listed.portsOf(backend)
	if failure.Ports == nil {
		for _, other := range further {
			failure.OtherPorts = append(failure.OtherPorts, p.listed.portsOf(other)...)
		}
		if failure.Cause == checks.ServersFailClients && len(further) == 0 {
			failure.OtherPorts = history.checkedPorts
		}
	}
	return failure, true
}

// readServerDetails asks HAProxy for the addresses of a backend's servers. It also finds the ports that are checked at servers which get
// each client at the client's own port.
func (p *prober) readServerDetails(ctx context.Context, backend string, into *backendHistory) {
	s := p.askSocket(ctx, "show servers state "+backend)
	defer s.close()
	answer := s.readAll()
	if s.failed != nil {
		return
	}
	into.addresses = parseAddresses(answer)
	for get := range serverStates(answer) {
		if port, err := strconv.ParseUint(get("srv_check_port"), 10, 16); err == nil && get("srv_port") == "0" {
			into.checkedPorts = append(into.checkedPorts, uint16(port))
		}
	}
}

// describeServers returns, for example, "atm-1 (10.9.1.1:9000), atm-2 (10.9.1.2:9000)".
func describeServers(backend string, names []string, addresses map[[2]string]string) string {
	var parts []string
	for _, name := range names[:min(len(names), mostServersNamed)] {
		text := checks.OneLine([]byte(name), checks.QuoteLimit)
		if address := addresses[[2]string{backend, name}]; address != "" {
			text += " (" + address + ")"
		}
		parts = append(parts, text)
	}
	if len(names) > mostServersNamed {
		parts = append(parts, fmt.Sprint("and ", len(names)-mostServersNamed, " more"))
	}
	return strings.Join(parts, ", ")
}

// excuseLackOfSourcePorts counts a server as up if its checks fail only because the clients have used up this host's source ports. That
// load would follow the service, and take it from node to node.
func (b *backendStats) excuseLackOfSourcePorts() {
	for i := range b.servers {
		if row := &b.servers[i]; row.lacksSourcePorts {
			row.status = "UP"
			row.failing = false
			b.sum.status = "UP"
		}
	}
}
