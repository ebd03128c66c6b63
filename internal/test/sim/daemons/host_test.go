package daemons

import (
	"context"
	"errors"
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
)

// speaker is the BGP side of a host: a target of the real announcer whose
// routers are the world's.
type speaker struct {
	net     *network
	node    string
	allowed []netip.Prefix
	routes  map[netip.Prefix]announce.Route // of this host; under the network's lock
	sent    map[netip.Prefix]announce.Route // of these, what has reached the routers
	changes chan struct{}
	sighted chan struct{}
}

func newSpeaker(n *network, node string) *speaker {
	return &speaker{net: n, node: node, routes: map[netip.Prefix]announce.Route{}, sent: map[netip.Prefix]announce.Route{},
		changes: make(chan struct{}, 1), sighted: make(chan struct{}, 1)}
}

func (s *speaker) Name() string { return "bgp" }

func (s *speaker) Read(context.Context) (map[netip.Prefix]announce.Seen, error) {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	out := map[netip.Prefix]announce.Seen{}
	for p, r := range s.routes {
		out[p] = announce.Seen{Here: true, Route: r, Places: s.net.places(s.node, r)}
	}
	return out, nil
}

func (s *speaker) Put(_ context.Context, r announce.Route) error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	switch {
	case s.net.hosts[s.node] != s: // the host is no longer there
		return nil
	case s.net.mute[s.node]:
		return errors.New("the speaker hangs")
	}
	s.routes[r.Prefix] = r
	time.AfterFunc(onItsWay, func() { s.arrive(r) })
	return nil
}

// onItsWay is how long a route takes until the routers have it.
const onItsWay = 20 * time.Millisecond

// arrive puts a route into the routers' tables, if it is still the one that is
// wanted.
func (s *speaker) arrive(r announce.Route) {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if now, ok := s.routes[r.Prefix]; !ok || s.net.hosts[s.node] != s || !now.Attrs.Equal(r.Attrs) {
		return
	}
	_, had := s.sent[r.Prefix]
	s.sent[r.Prefix] = r
	s.net.fill(s)
	s.net.came(s.node, r.Prefix, had)
	s.net.tell()
}

func (s *speaker) Remove(_ context.Context, p netip.Prefix) error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if _, had := s.routes[p]; !had || s.net.hosts[s.node] != s {
		return nil
	}
	delete(s.routes, p)
	delete(s.sent, p)
	s.net.fill(s)
	s.net.gone(s.node, p)
	s.net.tell()
	return nil
}

func (s *speaker) Same(r announce.Route, seen announce.Seen) bool {
	return r.Prefix == seen.Route.Prefix && r.Attrs.Equal(seen.Route.Attrs)
}

func (s *speaker) Changes() <-chan struct{}                  { return s.changes }
func (s *speaker) Sighted() <-chan struct{}                  { return s.sighted }
func (s *speaker) Neighbours() []bgp.NeighbourStatus         { return s.net.neighbours(s.node) }
func (s *speaker) Lost(netip.Addr, string)                   {}
func (s *speaker) Overlaps() map[netip.Prefix][]bgp.Sighting { return nil }
func (s *speaker) Stop(context.Context, string) error        { return nil }

func (s *speaker) Sightings() map[netip.Prefix][]bgp.Sighting {
	s.net.mu.Lock()
	allowed := s.allowed
	s.net.mu.Unlock()
	return s.net.sightings(s.node, allowed)
}

func (s *speaker) Configure(_ context.Context, st bgp.Settings) error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	s.allowed = st.Allowed
	return nil
}

func (s *speaker) Exportable() []netip.Prefix {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	return s.allowed
}

func (s *speaker) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// memory is a target that has what it is given: addresses, kernel routes.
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

// ground is the kernel side of a host.
type ground struct{ addresses, routes *memory }

func newGround() *ground { return &ground{newMemory(announce.AddressTarget), newMemory("kernel")} }

func (g *ground) Addresses() announce.Target           { return g.addresses }
func (g *ground) Routes() announce.Target              { return g.routes }
func (g *ground) Sighted() <-chan struct{}             { return nil }
func (g *ground) Sightings() (kernel.Sightings, error) { return kernel.Sightings{}, nil }
func (g *ground) Alone() []readback.Alone              { return nil }
func (g *ground) Configure(kernel.Settings)            {}
func (g *ground) Close() error                         { return nil }
func (g *ground) Run(ctx context.Context) error        { <-ctx.Done(); return nil }
func (g *ground) KeepLease(ctx context.Context, _ func() bool, first func()) error {
	first()
	<-ctx.Done()
	return nil
}

// answerAfter is how long a check takes to come to its first answer.
const answerAfter = 500 * time.Millisecond

// prober is the checks of a host: each says what the world has it say.
type prober struct {
	mu     sync.Mutex
	says   func(checks.Spec) bool
	specs  map[string]checks.Spec
	known  map[string]checks.State
	ctx    context.Context //nolint:containedctx // of Run; an answer must not come after it
	events chan checks.Event
}

func newProber(ctx context.Context, says func(checks.Spec) bool) *prober {
	return &prober{says: says, ctx: ctx, specs: map[string]checks.Spec{}, known: map[string]checks.State{},
		events: make(chan checks.Event, 1000)}
}

func (p *prober) Events() <-chan checks.Event { return p.events }
func (p *prober) Progress() uint64            { return 0 }

func (p *prober) Feed(string, checks.Counts, time.Time) bool { return false }
func (p *prober) Recent(string) []checks.Result              { return nil }

func (p *prober) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (p *prober) Update(specs []checks.Spec) error {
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

// answer gives a new check its first answer.
func (p *prober) answer(id string) {
	select {
	case <-time.After(answerAfter):
		p.look(id)
	case <-p.ctx.Done():
	}
}

// look makes a check say what it sees now; empty is all.
func (p *prober) look(ids ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ids == nil {
		ids = slices.Sorted(maps.Keys(p.known))
	}
	for _, id := range ids {
		spec, here := p.specs[id]
		state := checks.Down
		if p.says(spec) {
			state = checks.Up
		}
		if !here || p.known[id] == state {
			continue
		}
		p.known[id] = state
		p.events <- checks.Event{ID: id, State: state, At: time.Now(), Why: "the world says so"}
	}
}

func (p *prober) StatusOf(id string) (checks.Status, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, here := p.specs[id]
	return checks.Status{ID: s.ID, Name: s.Name, Type: s.Type, Target: s.Target, State: p.known[id]}, here
}

func (p *prober) Status() []checks.Status {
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
