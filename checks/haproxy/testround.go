package haproxy

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rhid/checks"
	"rhid/checks/internal/batch"
	"rhid/checks/probe"
	"rhid/internal/sys/sockets"
)

// This file makes the connections of the test in servertest.go. A round runs beside the probes, because a silent server takes long.

const (
	// The first round has two tries, so that it can see a client's connection complete between them. Together they last as long as one.
	connectLimit    = 600 * time.Millisecond
	firstTryLimit   = 150 * time.Millisecond
	pauseAfterFirst = 100 * time.Millisecond

	mostConnectsAtOnce = 64
)

// testTarget is a server at the port of its clients.
type testTarget struct {
	server     string
	clientPort uint16 // the port at which those clients arrive; 0 if all clients of the backend go to the same port of the server
	address    netip.AddrPort
	control    netip.AddrPort // where HAProxy checks the server, if that is another address or port
	usesTLS    bool
}

func (t testTarget) hasControl() bool { return t.control.IsValid() }

// parseTestTargets returns the targets of each server in an answer to "show servers state". A server without a port gets each client at the
// client's own port. A server without an IP address has no target.
func parseTestTargets(answer []byte, clientPorts []uint16) map[string][]testTarget {
	targets := map[string][]testTarget{}
	ports := []uint16{0}
	for get := range serverStates(answer) {
		if get("srv_port") == "0" && get("srv_addr") != "-" {
			ports = clientPorts
		}
	}
	for get := range serverStates(answer) {
		address, addressErr := netip.ParseAddr(get("srv_addr"))
		ownPort, portErr := strconv.ParseUint(get("srv_port"), 10, 16)
		if addressErr != nil || portErr != nil || address.IsUnspecified() {
			continue
		}
		for _, clientPort := range ports {
			target := testTarget{server: get("srv_name"), clientPort: clientPort, usesTLS: get("srv_use_ssl") == "1"}
			target.address = netip.AddrPortFrom(address, uint16(ownPort))
			if ownPort == 0 {
				target.address = netip.AddrPortFrom(address, clientPort)
			}
			if checked := checkedAddress(get, target.address); checked != target.address {
				target.control = checked
			}
			targets[target.server] = append(targets[target.server], target)
		}
	}
	return targets
}

// checkedAddress returns the address of a server with its `addr` and `port`, if it has those for HAProxy's check.
func checkedAddress(get func(column string) string, server netip.AddrPort) netip.AddrPort {
	if address, err := netip.ParseAddr(get("srv_check_addr")); err == nil {
		server = netip.AddrPortFrom(address, server.Port())
	}
	if port, err := strconv.ParseUint(get("srv_check_port"), 10, 16); err == nil && port != 0 {
		server = netip.AddrPortFrom(server.Addr(), uint16(port))
	}
	return server
}

// connection is a connection from this host to a server that has completed its handshake. It may have been closed since.
type connection struct{ local, server netip.AddrPort }

// testRound connects once to the servers of each port. Its results may be read when done is closed.
type testRound struct {
	from    checks.Target
	targets []testTarget
	// known has the connections that earlier rounds have seen, and afterwards those of this one. It is nil for the first round.
	known              map[connection]bool
	hasClients         bool // HAProxy has tried to connect a client since the previous round.
	hasReachedControls bool // An earlier round has done that.

	done             chan struct{}
	failed           []testTarget // the servers of the ports at which none was reached
	cannotTest       atomic.Bool  // rhid cannot connect as HAProxy does.
	lacksSourcePorts atomic.Bool
}

func (r *testRound) run(ctx context.Context) {
	defer close(r.done)
	failed, limit := r.targets, connectLimit
	if r.known == nil {
		if failed = r.findFailingPorts(ctx, failed, firstTryLimit); len(failed) == 0 {
			return
		}
		r.known = listConnections(failed)
		r.hasClients = true
		limit -= firstTryLimit
		<-time.After(pauseAfterFirst)
	}
	if failed = r.findFailingPorts(ctx, failed, limit); len(failed) == 0 {
		return
	}
	if !r.hasReachedControls && !r.reachesControls(ctx, failed) {
		r.cannotTest.Store(true)
	}
	if r.hasClients {
		failed = r.withoutServedPorts(failed)
	}
	if !r.cannotTest.Load() && !r.lacksSourcePorts.Load() {
		r.failed = failed
	}
}

// findFailingPorts returns the targets of the ports at which no server accepts a connection.
func (r *testRound) findFailingPorts(ctx context.Context, targets []testTarget, limit time.Duration) (failed []testTarget) {
	reachedPorts := map[uint16]bool{}
	isReached := func(t testTarget) bool { return reachedPorts[t.clientPort] }
	for chunk := range slices.Chunk(targets, mostConnectsAtOnce) {
		chunk = slices.DeleteFunc(slices.Clone(chunk), isReached)
		for i, accepts := range r.connect(ctx, chunk, func(t testTarget) netip.AddrPort { return t.address }, limit) {
			reachedPorts[chunk[i].clientPort] = reachedPorts[chunk[i].clientPort] || accepts
		}
	}
	return slices.DeleteFunc(slices.Clone(targets), isReached)
}

// reachesControls reports whether rhid can connect where HAProxy's checks do.
func (r *testRound) reachesControls(ctx context.Context, targets []testTarget) bool {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t testTarget) bool { return !t.hasControl() })
	targets = targets[:min(len(targets), mostConnectsAtOnce)]
	return !slices.Contains(r.connect(ctx, targets, func(t testTarget) netip.AddrPort { return t.control }, connectLimit), false)
}

// connect makes a handshake with all targets at once, and returns which of them have accepted it.
func (r *testRound) connect(ctx context.Context, targets []testTarget, addressOf func(testTarget) netip.AddrPort, limit time.Duration,
) (accepts []bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	accepts = make([]bool, len(targets))
	var handshakes sync.WaitGroup
	for i, target := range targets {
		handshakes.Go(func() {
			switch err := probe.Handshake(ctx, r.from, addressOf(target)); {
			case err == nil:
				accepts[i] = true
			case errors.Is(err, syscall.EADDRNOTAVAIL):
				r.lacksSourcePorts.Store(true)
			case checks.NetFailure(ctx, err, "").Cause == checks.CauseInternal:
				r.cannotTest.Store(true)
			}
		})
	}
	handshakes.Wait()
	return accepts
}

// withoutServedPorts leaves out the ports at which a connection has completed since the last look, as at a server that is only overloaded.
func (r *testRound) withoutServedPorts(failed []testTarget) []testTarget {
	present := listConnections(failed)
	servedPorts := map[uint16]bool{}
	for c := range present {
		for _, target := range failed {
			if target.address == c.server && !r.known[c] {
				servedPorts[target.clientPort] = true
			}
		}
	}
	r.known = present
	return slices.DeleteFunc(failed, func(t testTarget) bool { return servedPorts[t.clientPort] })
}

//nolint:gochecknoglobals // The tests of different checks share one walk of the kernel's table, and have no common owner.
var socketWalks batch.Group[struct{}, []testTarget, map[connection]bool]

// listConnections returns this host's connections to some servers. It finds none if the kernel does not list the sockets.
func listConnections(targets []testTarget) map[connection]bool {
	all := maps.Clone(socketWalks.Do(struct{}{}, connectLimit, targets, func(queries [][]testTarget) map[connection]bool {
		wanted := map[netip.AddrPort]bool{}
		for _, target := range slices.Concat(queries...) {
			wanted[target.address] = true
		}
		found := map[connection]bool{}
		_ = sockets.SearchTCP(sockets.Connected|sockets.Closed, 0, func(s sockets.Socket) bool {
			if wanted[s.Remote] {
				found[connection{local: s.Local, server: s.Remote}] = true
			}
			return true
		})
		return found
	}))
	maps.DeleteFunc(all, func(c connection, _ bool) bool {
		return !slices.ContainsFunc(targets, func(t testTarget) bool { return t.address == c.server })
	})
	return all
}
