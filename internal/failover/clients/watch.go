package clients

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/observe/clientwatch"
)

// Watch holds what this node has seen of one service's clients and listeners since it began to watch them. The zero value watches nothing.
type Watch struct {
	request  clientwatch.Request
	vips     map[netip.Prefix]*vip
	began    time.Time
	lossTime time.Duration

	hasWorked bool // The service has worked for some client, at any VIP.

	// connected has the ports to which a new connection has completed at this node during their loss. The map is kept between watches,
	// because a reload or the restart of a standby can interrupt a watch while a filter is still in place.
	connected map[target]bool
}

// target is one port of a VIP.
type target struct {
	vip  netip.Prefix
	port clientwatch.Port
}

// vip holds the facts about one VIP, and the results that follow from them.
type vip struct {
	ports map[clientwatch.Port]*port // one entry for each configured port, and one with the zero Port for all other ports
	seen  vipFacts

	wholeLossSince   time.Time // When the VIP's path probes began to be lost. It is zero while they are answered.
	wholeLossIsKnown bool      // At wholeLossSince, a filter against probes was known to drop the path probes.
	lossPassedHere   bool      // the value of Loss.PassedHere at the last call of Decide

	cutOff     bool // No packets arrive for the VIP any more.
	fellSilent bool // Some of the VIP's busy connections have stopped sending.
}

// port holds the facts about one port of a VIP, and the result that follows from them.
type port struct {
	seen portFacts
	loss portLoss

	verdict       cluster.ClientVerdict
	awaitsClients bool // This node is still waiting for the port's first new connection; see mustAwaitClients.
}

// Requests tell package clientwatch how to watch each VIP.
type Requests = map[netip.Prefix]clientwatch.Request

// Set changes how closely the service is watched, which starts a new watch. It returns the requests for package clientwatch, or nil if the
// mode is the same.
func (w *Watch) Set(mode clientwatch.Mode, conf *config.Service, now time.Time, lossTime time.Duration) Requests {
	if mode == w.request.Mode {
		return nil
	}
	requests := Requests{}
	for address := range w.vips {
		requests[address] = clientwatch.Request{}
	}
	*w = Watch{connected: w.connected}
	if mode == clientwatch.Off {
		return requests
	}
	request := clientwatch.Request{Mode: mode, Ports: ListedPorts(conf)}
	*w = Watch{request: request, vips: map[netip.Prefix]*vip{}, began: now, lossTime: lossTime, connected: w.connected}
	for _, address := range conf.VIPs {
		w.vips[address] = newVIP(request.Ports)
		requests[address] = request
	}
	return requests
}

func newVIP(listed []clientwatch.Port) *vip {
	v := &vip{ports: map[clientwatch.Port]*port{}}
	v.ports[clientwatch.Port{}] = &port{verdict: cluster.ClientsUnknown}
	for _, key := range listed {
		v.ports[key] = &port{verdict: cluster.ClientsUnknown}
	}
	return v
}

// Request returns how each VIP is being watched.
func (w *Watch) Request() clientwatch.Request { return w.request }

// Covers reports whether the watch can go on with a new configuration of the service: it watches exactly the configured VIPs and ports, or
// it is off.
func (w *Watch) Covers(conf *config.Service) bool {
	unwatched := func(address netip.Prefix) bool { return w.vips[address] == nil }
	sameVIPs := len(w.vips) == len(conf.VIPs) && !slices.ContainsFunc(conf.VIPs, unwatched)
	return w.request.Mode == clientwatch.Off || (sameVIPs && slices.Equal(w.request.Ports, ListedPorts(conf)))
}

// ListedPorts returns the TCP and UDP ports that a service lists.
func ListedPorts(conf *config.Service) (ports []clientwatch.Port) {
	for _, number := range conf.Ports {
		ports = append(ports, clientwatch.Port{Number: uint16(number)}) //nolint:gosec // validated
	}
	for _, number := range conf.UDPPorts {
		ports = append(ports, clientwatch.Port{Number: uint16(number), UDP: true}) //nolint:gosec // validated
	}
	return ports
}

// Observe records a report, renews the results for its VIP, and reports whether anything has changed that a decision depends on. Most
// reports change nothing of that kind, and must not trigger an election.
func (w *Watch) Observe(address netip.Prefix, r clientwatch.Report, now time.Time) (changed bool) {
	v := w.vips[address]
	if v == nil {
		return false
	}
	failing := w.describeFailures(v)
	factsChanged := w.record(v, &r, now)
	verdictsChanged := w.renewVerdicts(v, now)
	return factsChanged || verdictsChanged || !maps.Equal(failing, w.describeFailures(v))
}

// failure has the facts about a failing port that isMoveFutile reads, besides the port's result.
type failure struct{ onlyNewConnections, isSteady, othersHaveWorked bool }

func (w *Watch) describeFailures(v *vip) (failures map[clientwatch.Port]failure) {
	for key, p := range v.ports {
		if p.verdict != cluster.ClientsFailing {
			continue
		}
		if failures == nil {
			failures = map[clientwatch.Port]failure{}
		}
		failures[key] = failure{w.failsOnlyForNewConnections(v, key), p.hasSteadyHandshakes(), w.hasWorked}
	}
	return failures
}

// Sampled reports whether package clientwatch has sent at least one report for every VIP.
func (w *Watch) Sampled() bool { return !w.anyVIP(func(v *vip) bool { return !v.seen.reported }) }

// Answers reports whether the service answers its clients' requests, and leaves none waiting.
func (w *Watch) Answers() bool {
	working := 0
	for _, v := range w.vips {
		for _, p := range v.ports {
			latest := p.seen.latest
			handshakesFail := p.seen.failedHandshakes.hasBegun()
			if handshakesFail || latest.Stalled+latest.Waiting > 0 {
				return false
			}
			working += latest.Working
		}
	}
	return working > 0
}

func (w *Watch) anyVIP(match func(*vip) bool) bool {
	for _, v := range w.vips {
		if match(v) {
			return true
		}
	}
	return false
}

func (w *Watch) anyPort(match func(*port) bool) bool {
	for _, v := range w.vips {
		for _, p := range v.ports {
			if match(p) {
				return true
			}
		}
	}
	return false
}
