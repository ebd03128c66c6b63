package daemons

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/announce/kernel"
	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/test/sim"
)

// speaker is the BGP side of a host: a target of the real announcer whose routers are the world's.
// The world's lock guards it.
type speaker struct {
	world   *sim.World
	host    *sim.Host
	allowed []netip.Prefix
	routes  map[netip.Prefix]announce.Route // as they were last put
	sighted map[sighting]bool

	changes, sightings chan struct{}
}

// sighting is a prefix that a router has advertised in one session.
type sighting struct {
	router netip.Addr
	since  time.Time
	prefix netip.Prefix
}

func newSpeaker(w *sim.World, h *sim.Host) *speaker {
	return &speaker{
		world: w, host: h, routes: map[netip.Prefix]announce.Route{}, sighted: map[sighting]bool{},
		changes: make(chan struct{}, 1), sightings: make(chan struct{}, 1),
	}
}

func (s *speaker) wake() {
	if s != nil {
		announce.Signal(s.changes)
		announce.Signal(s.sightings)
	}
}

func (s *speaker) Name() string { return "bgp" }

func (s *speaker) Read(context.Context) (map[netip.Prefix]announce.Seen, error) {
	seen := map[netip.Prefix]announce.Seen{}
	s.world.Locked(func() {
		for _, vip := range s.world.VIPs {
			if vip.Offers(s.host) {
				seen[vip.Prefix] = announce.Seen{Here: true, Route: s.routes[vip.Prefix], Places: vip.Places(s.host)}
			}
		}
	})
	return seen, nil
}

func (s *speaker) Put(_ context.Context, r announce.Route) (err error) {
	s.world.Locked(func() {
		switch {
		case !s.host.On: // its daemon is about to end
		case s.host.SpeakerHangs:
			err = errors.New("the speaker hangs")
		default:
			s.routes[r.Prefix] = r
			s.world.VIP(r.Prefix.Addr()).Announce(s.host, r.Attrs)
		}
	})
	return err
}

func (s *speaker) Remove(_ context.Context, p netip.Prefix) error {
	s.world.Locked(func() { s.world.VIP(p.Addr()).Withdraw(s.host) })
	return nil
}

func (s *speaker) Same(r announce.Route, seen announce.Seen) bool {
	return r.Prefix == seen.Route.Prefix && r.Attrs.Equal(seen.Route.Attrs)
}

func (s *speaker) Changes() <-chan struct{}                  { return s.changes }
func (s *speaker) Sighted() <-chan struct{}                  { return s.sightings }
func (s *speaker) Lost(netip.Addr, string)                   {}
func (s *speaker) Overlaps() map[netip.Prefix][]bgp.Sighting { return nil }
func (s *speaker) Stop(context.Context, string) error        { return nil }

func (s *speaker) Neighbours() (all []bgp.NeighbourStatus) {
	s.world.Locked(func() {
		for i, session := range s.host.Sessions {
			n := bgp.NeighbourStatus{Name: fmt.Sprint("r", i), Address: session.Router.String(), ASN: 65000, State: "active", Since: session.Since}
			if !session.Down {
				n.State = "established"
				n.Families = []string{"ipv4"}
				n.HoldSeconds = 3
			}
			all = append(all, n)
		}
	})
	return all
}

func (s *speaker) Sightings() map[netip.Prefix][]bgp.Sighting {
	all := map[netip.Prefix][]bgp.Sighting{}
	s.world.Locked(func() {
		for _, prefix := range s.allowed {
			route := s.world.VIP(prefix.Addr()).Reflected(s.host)
			for _, session := range s.host.Sessions {
				key := sighting{session.Router, session.Since, prefix}
				seen := bgp.Sighting{Neighbour: session.Router.String()}
				if route.Origin != "" {
					seen.Here = true
					seen.LargeCommunities = route.Attrs.LargeCommunities
				}
				if !session.Down && (seen.Here || s.sighted[key]) {
					s.sighted[key], all[prefix] = true, append(all[prefix], seen)
				}
			}
		}
	})
	return all
}

// ChangedSightings has every VIP that has ever been seen, with nil where no route is left.
func (s *speaker) ChangedSightings() map[netip.Prefix][]bgp.Sighting {
	all := s.Sightings()
	s.world.Locked(func() {
		for key := range s.sighted {
			if _, still := all[key.prefix]; !still {
				all[key.prefix] = nil
			}
		}
	})
	return all
}

func (s *speaker) Configure(_ context.Context, settings bgp.Settings) error {
	s.world.Locked(func() { s.allowed = settings.Allowed })
	return nil
}

func (s *speaker) Exportable() (allowed []netip.Prefix) {
	s.world.Locked(func() { allowed = s.allowed })
	return allowed
}

func (s *speaker) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// probeSocket carries a host's path probes through the world.
type probeSocket struct {
	driver *driver
	host   *sim.Host
	inbox  chan probeDatagram
}

type probeDatagram struct {
	to      netip.Addr
	payload []byte
	service pathprobe.ServicePacket // without a payload
}

func (s *probeSocket) Gateways(netip.Prefix, pathprobe.Settings) ([]pathprobe.Gateway, bool) {
	return s.driver.world.Gateways(s.host), true
}

func (s *probeSocket) SendVia(gateway pathprobe.Gateway, to netip.Addr, payload []byte) error {
	s.driver.world.Locked(func() { s.driver.world.SendRouted(s.host, gateway.SourcePort, to, s.delivery(to, payload)) })
	return nil
}

func (s *probeSocket) Send(to netip.Addr, payload []byte) error {
	s.driver.world.Locked(func() { s.driver.world.SendDirect(s.host, to, s.delivery(to, payload)) })
	return nil
}

func (s *probeSocket) SendService(gateway pathprobe.Gateway, packet pathprobe.ServicePacket) error {
	s.driver.world.Locked(func() {
		s.driver.world.SendService(s.host, gateway.Source, packet, func(answer pathprobe.ServicePacket) {
			if len(s.inbox) < cap(s.inbox) {
				s.inbox <- probeDatagram{service: answer}
			}
		})
	})
	return nil
}

func (s *probeSocket) delivery(to netip.Addr, payload []byte) func(*sim.Host) {
	datagram := probeDatagram{to: to, payload: slices.Clone(payload)}
	return func(h *sim.Host) {
		if socket := s.driver.nodes[h.Name].probes; socket != nil && len(socket.inbox) < cap(socket.inbox) {
			socket.inbox <- datagram
		}
	}
}

func (s *probeSocket) Receive(ctx context.Context, to pathprobe.Receiver) {
	for {
		select {
		case <-ctx.Done():
			return
		case d := <-s.inbox:
			if d.payload == nil {
				to.DeliverService(d.service)
			} else {
				to.Deliver(d.to, d.payload)
			}
		}
	}
}

// memory is an in-memory target for addresses or kernel routes.
type memory struct {
	name    string
	mu      sync.Mutex
	routes  map[netip.Prefix]announce.Route
	changes chan struct{}
}

func newMemory(name string) *memory {
	return &memory{name: name, routes: map[netip.Prefix]announce.Route{}, changes: make(chan struct{}, 1)}
}

func (m *memory) Name() string             { return m.name }
func (m *memory) Changes() <-chan struct{} { return m.changes }

func (m *memory) Read(context.Context) (map[netip.Prefix]announce.Seen, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[netip.Prefix]announce.Seen{}
	for p, r := range m.routes {
		out[p] = announce.Seen{Here: true, Route: r, Places: []announce.Place{{Name: "lo", State: announce.Present}}}
	}
	return out, nil
}

func (m *memory) has(p netip.Prefix) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ok := m.routes[p]
	return ok
}

func (m *memory) Put(_ context.Context, r announce.Route) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.routes[r.Prefix] = r
	return nil
}

func (m *memory) Remove(_ context.Context, p netip.Prefix) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.routes, p)
	return nil
}

func (m *memory) Same(r announce.Route, s announce.Seen) bool {
	return r.Prefix == s.Route.Prefix && r.Local == s.Route.Local
}

// fakeKernel is the kernel side of a host.
type fakeKernel struct{ addresses, routes *memory }

func newFakeKernel() *fakeKernel {
	return &fakeKernel{newMemory(announce.AddressTarget), newMemory("kernel")}
}

func (g *fakeKernel) Addresses() announce.Target           { return g.addresses }
func (g *fakeKernel) Routes() announce.Target              { return g.routes }
func (g *fakeKernel) Sighted() <-chan struct{}             { return nil }
func (g *fakeKernel) Sightings() (kernel.Sightings, error) { return kernel.Sightings{}, nil }
func (g *fakeKernel) Alone() []readback.Alone              { return nil }
func (g *fakeKernel) Configure(kernel.Settings)            {}
func (g *fakeKernel) Close() error                         { return nil }
func (g *fakeKernel) Run(ctx context.Context) error        { <-ctx.Done(); return nil }
func (g *fakeKernel) KeepLease(ctx context.Context, _ func() bool, first func()) error {
	first()
	<-ctx.Done()
	return nil
}

// firstResultDelay is how long a check takes to produce its first result.
const firstResultDelay = 500 * time.Millisecond

// checker simulates a host's health checks, with results from the world.
type checker struct {
	mu     sync.Mutex
	passes func(checks.Spec) bool
	specs  map[string]checks.Spec
	known  map[string]checks.State
	ctx    context.Context //nolint:containedctx // of Run; an answer must not come after it
	events chan checks.Event
}

func newChecker(ctx context.Context, passes func(checks.Spec) bool) *checker {
	return &checker{passes: passes, ctx: ctx, specs: map[string]checks.Spec{}, known: map[string]checks.State{},
		events: make(chan checks.Event, 1000)}
}

func (p *checker) Events() <-chan checks.Event { return p.events }
func (p *checker) Timeouts() <-chan string     { return nil }
func (p *checker) Progress() uint64            { return 0 }

func (p *checker) Feed(string, checks.Counts, time.Time) bool { return false }
func (p *checker) Recent(string) []checks.Result              { return nil }
func (*checker) TestServers(_, _ string)                      {}

func (*checker) ProxyServers() map[string]*checks.ProxyServers { return nil }

func (p *checker) Expiring() map[string]string { return nil }

func (p *checker) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (p *checker) Update(specs []checks.Spec) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	was := p.specs
	p.specs = map[string]checks.Spec{}
	for _, s := range specs {
		p.specs[s.ID] = s
		if _, old := was[s.ID]; !old {
			go p.answer(s.ID)
		}
	}
	maps.DeleteFunc(p.known, func(id string, _ checks.State) bool { _, here := p.specs[id]; return !here })
	return nil
}

// answer reports a new check's first result.
func (p *checker) answer(id string) {
	select {
	case <-time.After(firstResultDelay):
		p.report(id)
	case <-p.ctx.Done():
	}
}

// report sends the changed results of some checks, or of all.
func (p *checker) report(ids ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ids == nil {
		ids = slices.Sorted(maps.Keys(p.known))
	}
	for _, id := range ids {
		spec, here := p.specs[id]
		state := checks.Down
		if p.passes(spec) {
			state = checks.Up
		}
		if !here || p.known[id] == state {
			continue
		}
		p.known[id] = state
		p.events <- checks.Event{ID: id, State: state, At: time.Now(), Why: "simulated"}
	}
}

func (p *checker) StatusOf(id string) (checks.Status, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, here := p.specs[id]
	return checks.Status{ID: s.ID, Name: s.Name, Type: s.Type, Target: s.Target, State: p.known[id]}, here
}

func (p *checker) Status() []checks.Status {
	p.mu.Lock()
	ids := slices.Sorted(maps.Keys(p.specs))
	p.mu.Unlock()
	out := make([]checks.Status, 0, len(ids))
	for _, id := range ids {
		st, _ := p.StatusOf(id)
		out = append(out, st)
	}
	return out
}
