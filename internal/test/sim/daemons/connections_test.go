package daemons

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/forward"
	"rhid/internal/test/sim/seeds"
)

// connectionKeys returns the service keys for KeepConnections.
func (s Shape) connectionKeys() string {
	switch {
	case !s.KeepConnections:
		return ""
	case s.Apart: // its checks connect to the VIP
		return ", keep_connections: true, vip: {bind: always}"
	default:
		return ", keep_connections: true, vip: {bind: announcing}"
	}
}

// forwarder models a host's forwarding rules and its TCP connections.
type forwarder struct {
	changed chan struct{}

	mu          sync.Mutex
	peers       map[string]forward.PeerStatus // The tunnel always works.
	chains      map[netip.Prefix][]string
	connections map[netip.Prefix]int
}

func newForwarder() *forwarder {
	return &forwarder{changed: make(chan struct{}, 1)}
}

func (f *forwarder) Run(ctx context.Context)  { <-ctx.Done() }
func (f *forwarder) Await([]string)           {}
func (f *forwarder) SetResting(bool)          {}
func (f *forwarder) Refresh(context.Context)  {}
func (f *forwarder) Recount()                 { announce.Signal(f.changed) }
func (f *forwarder) Changed() <-chan struct{} { return f.changed }

func (f *forwarder) Set(desired forward.Desired) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peers = map[string]forward.PeerStatus{}
	for _, peer := range desired.Peers {
		f.peers[peer.Name] = forward.PeerStatus{Answers: true, Probed: true}
	}
	old := f.connections
	f.chains = map[netip.Prefix][]string{}
	f.connections = map[netip.Prefix]int{}
	for _, vip := range desired.VIPs {
		f.chains[vip.Prefix], f.connections[vip.Prefix] = vip.Chain, old[vip.Prefix]
	}
	announce.Signal(f.changed)
}

func (f *forwarder) Status() forward.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return forward.Status{Peers: f.peers, Connections: maps.Clone(f.connections)}
}

func (f *forwarder) setConnections(vip netip.Prefix, count int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, kept := f.connections[vip]; kept {
		f.connections[vip] = count
		announce.Signal(f.changed)
	}
}

func (f *forwarder) forwardsTo(vip netip.Prefix, node string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.chains[vip], node)
}

// eachKeptVIP visits the VIPs with keep_connections on every running host, with the world locked.
func (w *harness) eachKeptVIP(visit func(h *node, vip netip.Prefix, connections int)) {
	w.Locked(func() {
		for _, name := range w.names {
			if h := w.nodes[name]; h.On {
				for vip, count := range h.forwarder.Status().Connections {
					visit(h, vip, count)
				}
			}
		}
	})
}

func (w *harness) sendsRoute(name string, vip netip.Prefix) bool {
	return w.VIP(vip.Addr()).Offers(w.Host(name))
}

func (w *harness) hasVIP(h *node, vip netip.Prefix) bool {
	return h.kernel.addresses.has(vip)
}

func connectClients(w *harness) {
	w.eachKeptVIP(func(h *node, vip netip.Prefix, count int) {
		if count > 0 && !w.hasVIP(h, vip) {
			w.Violatef("%s removed %s with %d connections", h.Name, vip, count)
		}
		if w.sendsRoute(h.Name, vip) {
			h.forwarder.setConnections(vip, count+1)
		}
	})
}

func checkChainsAndDisconnect(w *harness) {
	w.eachKeptVIP(func(h *node, vip netip.Prefix, count int) {
		for _, other := range w.names {
			mustForward := count > 0 && other != h.Name && w.unpartitioned() && w.sendsRoute(other, vip)
			if mustForward && !w.nodes[other].forwarder.forwardsTo(vip, h.Name) {
				w.Violatef("%s announces %s and does not forward to %s, which has connections", other, vip, h.Name)
			}
		}
	})
	w.eachKeptVIP(func(h *node, vip netip.Prefix, _ int) { h.forwarder.setConnections(vip, 0) })
}

// Clients connect between the steps of the random worlds. The availability guarantee must still hold,
// a host must keep a VIP while it has connections, and every announcer must forward to that host.
func TestRandomWorldsKeepConnections(t *testing.T) {
	connect := step{kind: "connections", text: "clients connect", do: connectClients}
	disconnect := step{kind: "connections", text: "clients disconnect", do: checkChainsAndDisconnect}
	seeds.Run(t, 5, func(t *testing.T, seed uint64) {
		shape, faults, gaps := random(seed)
		shape.KeepConnections = true
		var all []step
		var pauses []time.Duration
		for j := range faults {
			all = append(all, connect, faults[j])
			pauses = append(pauses, 0, gaps[j])
		}
		all = append(all, connect, connect, disconnect)
		pauses = append(pauses, 30*time.Second, 5*time.Second, 10*time.Second)
		if broken := runTraced(t, shape, seed, all, pauses); len(broken) > 0 {
			t.Errorf("%s\n%s  %q", shape, describe(all, pauses), broken)
		}
	})
}
