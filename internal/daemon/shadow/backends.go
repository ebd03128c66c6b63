// Package shadow is what `rhid run --shadow` has in place of the host: backends that only remember what they are
// told, and a comparison of the elections with what the hosts really do. Nothing here changes a host.
package shadow

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/announce/forward"
	"rhid/announce/kernel"
	"rhid/announce/kernel/readback"
	"rhid/internal/config/model"
)

// target accepts every route at once.
type target struct {
	name string

	mu   sync.Mutex
	seen map[netip.Prefix]announce.Seen
}

func newTarget(name string) *target {
	return &target{name: name, seen: map[netip.Prefix]announce.Seen{}}
}

func (t *target) Name() string             { return t.name }
func (t *target) Changes() <-chan struct{} { return nil }

func (t *target) Read(context.Context) (map[netip.Prefix]announce.Seen, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.seen), nil
}

func (t *target) Put(_ context.Context, r announce.Route) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen[r.Prefix] = announce.Seen{Here: true, Route: r, Places: []announce.Place{{Name: "shadow", State: announce.Present}}}
	return nil
}

func (t *target) Remove(_ context.Context, p netip.Prefix) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.seen, p)
	return nil
}

func (t *target) Same(r announce.Route, s announce.Seen) bool {
	return r.Local == s.Route.Local && r.Attrs.Equal(s.Route.Attrs) && r.Towards.Equal(s.Route.Towards)
}

// idle is a backend without background work.
type idle struct{}

func (idle) Sighted() <-chan struct{} { return nil }

func (idle) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// Kernel stands in for kernel.World.
type Kernel struct {
	idle

	addresses, routes *target
}

// NewKernel returns a kernel without addresses or routes.
func NewKernel() *Kernel {
	return &Kernel{addresses: newTarget(announce.AddressTarget), routes: newTarget(model.ViaKernel)}
}

// Addresses returns the target for the VIPs.
func (k *Kernel) Addresses() announce.Target { return k.addresses }

// Routes returns the target for the announcement routes.
func (k *Kernel) Routes() announce.Target { return k.routes }

// Sightings returns none, because the real routes were not announced by the shadow's peers.
func (*Kernel) Sightings() (kernel.Sightings, error) { return kernel.Sightings{}, nil }

// Alone returns nothing, because the shadow presumes that the routing daemons work.
func (*Kernel) Alone() []readback.Alone { return nil }

// Configure has nothing to apply.
func (*Kernel) Configure(kernel.Settings) {}

// KeepLease never takes the lease, so no lease guard is started.
func (k *Kernel) KeepLease(ctx context.Context, _ func() bool, _ func()) error { return k.Run(ctx) }

// Close has nothing to release.
func (*Kernel) Close() error { return nil }

// Speaker stands in for bgp.Speaker. It presumes that every session is established, and receives no route.
type Speaker struct {
	idle
	*target

	neighbours []bgp.NeighbourStatus // guarded by the target's lock
}

// NewSpeaker returns a speaker without neighbours.
func NewSpeaker() *Speaker { return &Speaker{target: newTarget(model.ViaBGP)} }

// Configure replaces the neighbours.
func (s *Speaker) Configure(_ context.Context, settings bgp.Settings) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.neighbours
	s.neighbours = nil
	for _, n := range settings.Neighbours {
		status := bgp.NeighbourStatus{Name: n.Name, Address: n.Address.Unmap().String(), State: "established", Since: time.Now()}
		status.HoldSeconds = int(n.Hold / time.Second)
		if i := slices.IndexFunc(previous, func(p bgp.NeighbourStatus) bool { return p.Address == status.Address }); i >= 0 {
			status.Since = previous[i].Since
		}
		if n.IPv4 {
			status.Families = append(status.Families, "ipv4")
		}
		if n.IPv6 {
			status.Families = append(status.Families, "ipv6")
		}
		s.neighbours = append(s.neighbours, status)
	}
	return nil
}

// Neighbours returns the presumed sessions.
func (s *Speaker) Neighbours() []bgp.NeighbourStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.neighbours)
}

// Sightings returns none, because the shadow receives no routes.
func (*Speaker) Sightings() map[netip.Prefix][]bgp.Sighting { return nil }

// ChangedSightings returns none, because the shadow receives no routes.
func (*Speaker) ChangedSightings() map[netip.Prefix][]bgp.Sighting { return nil }

// Overlaps is empty.
func (*Speaker) Overlaps() map[netip.Prefix][]bgp.Sighting { return nil }

// Exportable is empty.
func (*Speaker) Exportable() []netip.Prefix { return nil }

// Lost has no session to end.
func (*Speaker) Lost(netip.Addr, string) {}

// Stop has no session to end.
func (*Speaker) Stop(context.Context, string) error { return nil }

// PresumeRouters gives each unnumbered router a placeholder address, because discovery would send packets.
func PresumeRouters(m *model.Model) (*model.Model, error) {
	address := netip.MustParseAddr("fe80::5ad0:0")
	for _, device := range m.Interfaces() {
		address = address.Next()
		var err error
		if m, err = m.WithRouter(model.Found{Interface: device, Address: address.WithZone(device)}, nil); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Forwarder stands in for forward.Forwarder. It presumes that every peer answers, and has no connections.
type Forwarder struct {
	changed chan struct{}

	mu     sync.Mutex
	status forward.Status
}

// NewForwarder returns a forwarder without VIPs.
func NewForwarder() *Forwarder { return &Forwarder{changed: make(chan struct{}, 1)} }

// Set takes effect at once.
func (f *Forwarder) Set(desired forward.Desired) {
	status := forward.Status{Peers: map[string]forward.PeerStatus{}, Connections: map[netip.Prefix]int{}}
	for _, peer := range desired.Peers {
		status.Peers[peer.Name] = forward.PeerStatus{Answers: true, Probed: true}
	}
	for _, vip := range desired.VIPs {
		status.Connections[vip.Prefix] = 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status = status
	announce.Signal(f.changed)
}

// Status returns the state from the latest Set, as if the connections had just been counted.
func (f *Forwarder) Status() forward.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status.CountedAt = time.Now()
	return f.status
}

// Await does nothing, because the shadow presumes that every peer answers.
func (*Forwarder) Await([]string) {}

// SetResting does nothing, because the shadow sends no probes.
func (*Forwarder) SetResting(bool) {}

// Refresh does nothing, because the shadow has no connections.
func (*Forwarder) Refresh(context.Context) {}

// Recount signals a new count.
func (f *Forwarder) Recount() { announce.Signal(f.changed) }

// Changed signals a new Status.
func (f *Forwarder) Changed() <-chan struct{} { return f.changed }

// Run waits until ctx ends.
func (*Forwarder) Run(ctx context.Context) { <-ctx.Done() }
