package daemons

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/test/sim"
)

// harness is a world of whole daemons around the router pair. It addresses hosts by name,
// and keeps what its further invariants need.
type harness struct {
	*sim.World

	t         *testing.T
	shape     Shape
	driver    *driver
	nodes     map[string]*node
	names     []string
	file      *file // the newest configuration
	began     time.Time
	routes    routeLog
	drills    drillLog
	lastLoss  time.Time  // when a host last died or was cut off
	overrides []override // oldest first
}

// uplink is the link that a host depends on. By default other nodes are preferred while it is down.
const uplink = "uplink"

func newHarness(t *testing.T, s Shape, seed uint64) *harness {
	w := &harness{t: t, shape: s, began: time.Now(), file: newFile(s), routes: newRouteLog()}
	opts := driverOptions{
		seed: seed, gossip: memnet.Path{Delay: s.Delay, Loss: s.Loss}, noProbes: !s.Probes,
		staticVIPs: !s.TwoDC && !s.KeepConnections, forceReload: true, unitOf: s.unitOfCheck,
	}
	world, err := sim.New(sim.Options{
		Network: sim.Network{Policy: sim.RouterPair, Reflect: !s.Blind}, Config: w.file.text(), Seed: seed, Bubble: true,
		Driver: func(world *sim.World) sim.Driver {
			w.driver = newDriver(t, world, opts)
			return w.driver
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	w.World = world
	w.nodes = w.driver.nodes
	w.SingleFaultBound = detection + settle
	w.OnRoute = w.routeChanged
	if s.Uplink == "effect: down" {
		w.SharedChecks = append(w.SharedChecks, uplink)
	}
	if s.Group == "effect: down" {
		w.SharedChecks = append(w.SharedChecks, groupCheck)
	}
	for _, h := range w.Hosts {
		w.names = append(w.names, h.Name)
		w.nodes[h.Name].file = w.file
	}
	w.Locked(w.StartClients)
	return w
}

func (s Shape) unitOfCheck(check checks.Spec) string {
	if check.Name == "link:"+uplink {
		return uplink
	}
	if vip, _, _ := strings.Cut(check.Target, ":"); s.Apart {
		return serviceOf(check.Name) + "-" + vip
	}
	return serviceOf(check.Name)
}

func (w *harness) must(err error) {
	w.t.Helper()
	w.driver.must(err)
}

// logf is Tracef for callers without the lock.
func (w *harness) logf(format string, args ...any) { w.Locked(func() { w.Tracef(format, args...) }) }

func (w *harness) hostsNamed(names []string) (hosts []*sim.Host) {
	for _, name := range names {
		hosts = append(hosts, w.Host(name))
	}
	return hosts
}

// power reports whether a host is on, and whether its daemon is being stopped.
func (w *harness) power(name string) (on, stopping bool) {
	w.Locked(func() { on, stopping = w.Host(name).On, w.Host(name).Stopping })
	return on, stopping
}

// start switches a host on, without its state directory if wiped.
func (w *harness) start(name string, wiped bool) {
	if on, _ := w.power(name); !on && wiped {
		w.must(os.RemoveAll(filepath.Join(w.driver.dir, name)))
	}
	w.Start(w.Host(name))
}

func (w *harness) kill(name string) {
	if on, _ := w.power(name); on {
		w.Locked(func() { w.lastLoss = time.Now() })
		w.Kill(w.Host(name))
	}
}

func (w *harness) stop(name string) { w.Stop(w.Host(name)) }

func (w *harness) hangSpeaker(name string, hangs bool) { w.HangSpeaker(w.Host(name), hangs) }

// failCheck makes a service or a shared check fail on some hosts, or work again.
func (w *harness) failCheck(check string, fails bool, names ...string) {
	for _, name := range names {
		w.FailCheck(w.Host(name), check, fails)
	}
}

// link changes a host's sessions with some routers.
func (w *harness) link(name string, up, refuses bool, routers ...int) {
	w.SetSessions(w.Host(name), !up, refuses, routers...)
}

// cut drops the gossip between two groups of hosts, in one direction or both, or ends that.
func (w *harness) cut(from, to []string, both, drop bool) {
	if drop {
		w.Locked(func() { w.lastLoss = time.Now() })
	}
	if w.DropGossip(w.hostsNamed(from), w.hostsNamed(to), drop); both {
		w.DropGossip(w.hostsNamed(to), w.hostsNamed(from), drop)
	}
}

// intend gives an operator's command to a node, which may refuse it.
func (w *harness) intend(name string, i control.Intent) (taken bool) {
	i.Who = "operator"
	i.Why = "simulation"
	err := w.nodes[name].daemon.Intend(w.t.Context(), i)
	if err != nil {
		w.logf("%s refuses: %v", name, err)
	}
	return err == nil
}

// reload gives a host the newest configuration.
func (w *harness) reload(name string) {
	n := w.nodes[name]
	old := n.file
	w.Locked(func() { n.file = w.file })
	if err := w.Reload(n.Host, w.file.text()); err != nil {
		w.logf("%s refuses the reload: %v", name, err)
		w.Locked(func() { n.file = old })
	}
}

// The methods below need the lock.

func (w *harness) vip(unit string) *sim.VIP { return w.VIP(vipOf(unit).Addr()) }

// ranked returns the hosts whose route the routers have, best first.
func (w *harness) ranked(unit string) (names []string) {
	for _, route := range w.vip(unit).Routes() {
		names = append(names, route.Origin)
	}
	return names
}

// announcers is ranked, sorted by name.
func (w *harness) announcers(unit string) []string {
	return slices.Sorted(slices.Values(w.ranked(unit)))
}

// able reports that a host can serve a service, export its route, and take it over.
func (w *harness) able(name, unit string) bool {
	return w.Able(w.Host(name), unit) && w.HasQuorum(w.Host(name))
}

// unpartitioned reports that all hosts that are on hear each other.
func (w *harness) unpartitioned() bool {
	on := filter(w.Hosts, func(h *sim.Host) bool { return h.On })
	return !slices.ContainsFunc(on, func(a *sim.Host) bool {
		return slices.ContainsFunc(on, func(b *sim.Host) bool { return !w.Connected(a, b) })
	})
}
