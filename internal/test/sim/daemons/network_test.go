package daemons

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/announce/bgp"
)

// network is the routers of a world: which hosts have a session with which, and
// what each has in its table. Routers tell each other at once, so a VIP that one
// has a path for is reachable.
type network struct {
	mu      sync.Mutex
	routers []string // addresses
	hosts   map[string]*speaker
	links   map[link]*session
	mute    map[string]bool                   // hosts whose speaker gets nothing out
	gone    func(node string, p netip.Prefix) // a host withdrew its path itself
	came    func(node string, p netip.Prefix, again bool)
	reflect bool   // routers send their best path back
	watch   func() // if set, called under the lock after each change
}

// link names the session of a host with a router.
type link struct{ node, router string }

// session is one BGP session.
type session struct {
	up      bool
	since   time.Time
	refuses bool // the router takes nothing from the host
	table   map[netip.Prefix]announce.Attrs
	told    map[netip.Prefix]bool // it has sent a path for it once
}

func newNetwork(routers ...string) *network {
	return &network{routers: routers, hosts: map[string]*speaker{}, links: map[link]*session{}, mute: map[string]bool{}, reflect: true}
}

// of is the session of a host with a router. The caller holds the lock.
func (n *network) of(node, router string) *session {
	l := link{node, router}
	if n.links[l] == nil {
		n.links[l] = &session{up: true, table: map[netip.Prefix]announce.Attrs{}, told: map[netip.Prefix]bool{}}
	}
	return n.links[l]
}

// join makes the sessions of a host that starts, in place of those of an
// earlier life.
func (n *network) join(s *speaker) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[s.node] = s
	for _, r := range n.routers {
		o := n.of(s.node, r)
		n.links[link{s.node, r}] = &session{up: o.up, since: time.Now(), refuses: o.refuses,
			table: map[netip.Prefix]announce.Attrs{}, told: map[netip.Prefix]bool{}}
	}
	n.tell()
}

// lose ends what the routers have of a host that is no longer there.
func (n *network) lose(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.hosts, node)
	for _, r := range n.routers {
		clear(n.of(node, r).table)
	}
	n.tell()
}

// set changes a session: whether it is up, and whether the router refuses what
// the host sends.
func (n *network) set(node, router string, up, refuses bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	o := n.of(node, router)
	if o.up != up {
		o.up, o.since = up, time.Now()
	}
	o.refuses = refuses
	if !up {
		clear(o.table)
		clear(o.told)
	}
	if s := n.hosts[node]; s != nil {
		n.fill(s)
	}
	n.tell()
}

// silence makes the speaker of a host lose its routes and take no new one, or work
// again.
func (n *network) silence(node string, is bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mute[node] = is
	if s := n.hosts[node]; s != nil && is {
		clear(s.routes)
		clear(s.sent)
		n.fill(s)
	}
	n.tell()
}

// fill puts a host's paths into the tables that take them.
func (n *network) fill(s *speaker) {
	for _, r := range n.routers {
		o := n.of(s.node, r)
		clear(o.table)
		if !o.up || o.refuses {
			continue
		}
		for p, route := range s.sent {
			o.table[p] = route.Attrs
		}
	}
}

// tell wakes all hosts: what the routers have has changed.
func (n *network) tell() {
	if n.watch != nil {
		n.watch()
	}
	for _, s := range n.hosts {
		signal(s.changes)
		signal(s.sighted)
	}
}

// holders says which hosts' paths for a prefix are in a router's table. The
// caller holds the lock.
func (n *network) holders(p netip.Prefix) []string {
	var out []string
	for l, o := range n.links {
		if _, ok := o.table[p]; ok && !slices.Contains(out, l.node) {
			out = append(out, l.node)
		}
	}
	slices.Sort(out)
	return out
}

// ranked is holders in the order in which routers prefer them.
func (n *network) ranked(p netip.Prefix) []string {
	metric := map[string]uint32{}
	for l, o := range n.links {
		if a, ok := o.table[p]; ok {
			metric[l.node] = a.Metric
		}
	}
	out := slices.Sorted(maps.Keys(metric))
	slices.SortStableFunc(out, func(a, b string) int { return cmp.Compare(metric[a], metric[b]) })
	return out
}

// exports says whether a router takes what a host sends. The caller holds the
// lock.
func (n *network) exports(node string) bool {
	return !n.mute[node] && slices.ContainsFunc(n.routers, func(r string) bool { return n.of(node, r).up && !n.of(node, r).refuses })
}

// best is the path that the routers use for a prefix: the lowest metric, then
// the first name.
func (n *network) best(p netip.Prefix) (attrs announce.Attrs, found bool) {
	from := ""
	for l, o := range n.links {
		a, ok := o.table[p]
		if ok && (!found || a.Metric < attrs.Metric || a.Metric == attrs.Metric && l.node < from) {
			attrs, found, from = a, true, l.node
		}
	}
	return attrs, found
}

// sightings is what the routers send to a host.
func (n *network) sightings(node string, prefixes []netip.Prefix) map[netip.Prefix][]bgp.Sighting {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := map[netip.Prefix][]bgp.Sighting{}
	for _, p := range prefixes {
		attrs, here := n.best(p)
		for _, r := range n.routers {
			o := n.of(node, r)
			if !o.up || !n.reflect || !here && !o.told[p] {
				continue
			}
			o.told[p] = true
			out[p] = append(out[p], bgp.Sighting{Neighbour: r, Here: here, LargeCommunities: attrs.LargeCommunities})
		}
	}
	return out
}

// places says how far a route of a host has come.
func (n *network) places(node string, route announce.Route) []announce.Place {
	var out []announce.Place
	for _, r := range n.routers {
		o := n.of(node, r)
		place := announce.Place{Name: r, State: announce.Pending, Why: "the session is down"}
		switch a, there := o.table[route.Prefix]; {
		case there && a.Equal(route.Attrs):
			place.State, place.Why = announce.Present, ""
		case o.up:
			place.Why = "the router does not take it"
		}
		out = append(out, place)
	}
	return out
}

// neighbours is the sessions of a host.
func (n *network) neighbours(node string) []bgp.NeighbourStatus {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := make([]bgp.NeighbourStatus, len(n.routers))
	for i, r := range n.routers {
		out[i] = bgp.NeighbourStatus{Name: fmt.Sprintf("r%d", i), Address: r, ASN: 65000, State: "active", Since: n.of(node, r).since}
		if n.of(node, r).up {
			out[i].State, out[i].Families = "established", []string{"ipv4"}
		}
	}
	return out
}

// signal puts a value into a channel that is told that something changed.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
