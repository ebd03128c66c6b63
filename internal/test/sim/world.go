package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// Gossip as measured with `detection: fast`.
const (
	gossipDelay   = 15 * time.Millisecond
	detectionTime = 600 * time.Millisecond
)

// world is one simulated network with its cluster.
type world struct {
	setup
	clock

	rand    *rand.Rand
	began   time.Time
	hosts   []*host
	routers []string
	routing []*routing

	cut       map[string]bool // sites without their uplink
	filters   map[filter]bool
	overrides []cluster.Intent
	lamport   uint64

	clients      []*client
	steps        int
	routeChanges int
	lastFault    time.Time
	violations   []string
	log          []string
}

// filter drops a host's routes at a router: all, or those of one VIP.
type filter struct {
	router, origin string
	vip            netip.Prefix
}

func newWorld(t *testing.T, s setup, seed uint64) *world {
	t.Helper()
	w := &world{
		setup: s, rand: rand.New(rand.NewPCG(seed, 2)), routers: append(slices.Clone(s.sites()), wanRouter),
		cut: map[string]bool{}, filters: map[filter]bool{},
	}
	w.now = time.Unix(1_800_000_000+w.rand.Int64N(30), 0)
	w.began = w.now
	cfg, err := config.Parse("rhid.yaml", []byte(s.configuration()), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range s.nodes() {
		m, err := model.New(cfg, name, model.Extra{})
		if err != nil {
			t.Fatal(err)
		}
		w.hosts = append(w.hosts, &host{name: name, site: name[:1], model: m, failed: map[string]bool{}})
	}
	for _, service := range s.services() {
		for _, vip := range s.vips(service) {
			w.routing = append(w.routing, newRouting(w, &w.clock, service, vip, func(name string) { w.host(name).daemon.readBack() }))
		}
	}
	return w
}

// boot starts all hosts, lets the network converge, and then starts the clients.
func (w *world) boot() {
	for _, h := range w.hosts {
		w.after(w.jitter(), func() { w.start(h) })
	}
	w.advance(45 * time.Second)
	w.settle()
	w.startClients()
}

// settle runs until no route has changed for longer than any default timer, or for five minutes.
func (w *world) settle() {
	for quiet, waited := 0, 0; quiet < 45 && waited < 300; quiet, waited = quiet+1, waited+1 {
		before := w.routeChanges
		if w.advance(time.Second); w.routeChanges != before || w.holdDownRuns() {
			quiet = 0
		}
	}
}

func (w *world) holdDownRuns() bool {
	for _, h := range w.hosts {
		for _, service := range w.services() {
			if h.daemon != nil && slices.ContainsFunc(h.daemon.engine.Service(service).Plan.Candidates, returns) {
				return true
			}
		}
	}
	return false
}

func returns(c services.Candidate) bool { return c.Returns }

func (w *world) jitter() time.Duration { return time.Duration(w.rand.IntN(200)) * time.Millisecond }

func (w *world) host(name string) *host { return w.hosts[2*(name[0]-'a')+name[1]-'1'] }

func (w *world) hostAt(address netip.Addr) *host { return w.host(string(address.AsSlice()[2:])) }

func (w *world) routingOf(address netip.Addr) *routing {
	for _, r := range w.routing {
		if r.vip.Addr() == address {
			return r
		}
	}
	return nil
}

func (w *world) filtered(router, origin string, vip netip.Prefix) bool {
	return w.filters[filter{router: router, origin: origin}] || w.filters[filter{router, origin, vip}]
}

func (w *world) sessionUp(s session) bool {
	for _, end := range []string{s.from, s.to} {
		if isHost(end) {
			return w.host(end).daemon != nil && !w.host(end).sessionDown
		}
	}
	return !w.cut[s.from] && !w.cut[s.to]
}

func (w *world) routed(a, b *host) bool         { return a.site == b.site || !w.cut[a.site] && !w.cut[b.site] }
func (w *world) gossipConnects(a, b *host) bool { return !w.InBandGossip || w.routed(a, b) }

func (w *world) topologyChanged() {
	for _, r := range w.routing {
		r.refresh()
	}
	for _, h := range w.hosts {
		w.after(2*linkDelay, h.daemon.readBack)
		w.after(detectionTime+w.jitter(), h.daemon.updateMembership)
	}
}

func (d *daemon) updateMembership() {
	if !d.running() {
		return
	}
	d.view.Certainty = cluster.Settled
	for i, peer := range d.w.hosts {
		n, heard := &d.view.Nodes[i], peer.daemon != nil && d.w.gossipConnects(d.host, peer)
		switch {
		case heard && n.Liveness != cluster.Alive:
			n.Liveness, n.Since, n.Synced, n.State = cluster.Alive, d.w.now, true, peer.daemon.state
		case heard:
			n.State = peer.daemon.state
		case n.Liveness == cluster.Alive:
			n.Liveness, n.Since, n.Synced = cluster.Dead, d.w.now, false
		}
	}
	d.step()
}

func (w *world) gossip(from *daemon) {
	index := slices.Index(w.hosts, from.host)
	for _, h := range w.hosts {
		if to := h.daemon; to != nil && w.gossipConnects(from.host, h) {
			w.after(gossipDelay+w.GossipLag, func() {
				if n := &to.view.Nodes[index]; n.Liveness == cluster.Alive && n.State != from.state {
					n.State = from.state
					to.step()
				}
			})
		}
	}
}

// override sets an operator override on all nodes, or clears it.
func (w *world) override(kind, subject, arg string, set bool) {
	w.overrides = slices.DeleteFunc(slices.Clone(w.overrides), func(i cluster.Intent) bool { return i.Kind == kind && i.Subject == subject })
	if w.lamport++; set {
		w.overrides = append(w.overrides, cluster.Intent{Kind: kind, Subject: subject, Arg: arg, Clock: w.lamport})
	}
	for _, h := range w.hosts {
		w.after(w.jitter()/10, func() { h.daemon.step() })
	}
}

func (w *world) trace(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%8.3f ", w.now.Sub(w.began).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) violate(format string, args ...any) {
	w.trace("VIOLATION: "+format, args...)
	w.violations = append(w.violations, w.log[len(w.log)-1])
}

func (w *world) String() string { return fmt.Sprintf("%+v\n%s", w.setup, strings.Join(w.log, "\n")) }
