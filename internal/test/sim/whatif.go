package sim

import (
	"math"
	"slices"
	"time"

	"rhid/announce"
)

// clientSet has a bit for each client of a VIP.
type clientSet uint64

const maxClients = 64

func (s clientSet) has(index int) bool { return s&(1<<index) != 0 }

// routing has, for each of World.paths, the host that the routers deliver to.
type routing []*Host

// announcers is a choice of announcing hosts: one with the best attributes, and others at the worst rank.
type announcers struct {
	first   *Host
	backups uint64 // a bit for each of World.Hosts
}

// whatIfCache holds converged routings until the topology changes.
type whatIfCache struct {
	topology int
	routings map[announcers]routing
}

func (v *VIP) allClients() clientSet { return 1<<len(v.clients) - 1 }

func (v *VIP) served() (served clientSet) {
	for i, c := range v.clients {
		if c.server != nil {
			served |= 1 << i
		}
	}
	return served
}

// bestServed returns the clients that some choice of admitted hosts would serve without losing any of kept.
func (v *VIP) bestServed(kept clientSet, admit func(*Host) bool) (best clientSet) {
	able := slices.DeleteFunc(slices.Clone(v.w.Hosts), func(h *Host) bool { return !v.mayAnnounce(h) || !admit(h) })
	for _, first := range able {
		for _, backups := range backupChoices(first, able) {
			if served := v.servedUnder(announcers{first, backups}); served&kept == kept {
				best |= served
			}
			if best == v.allClients() {
				return best
			}
		}
	}
	return best
}

// backupChoices returns the sets of hosts that could announce backup routes beside the first announcer.
// A set has at most one host for each other router, because a router uses only one of its hosts' routes.
func backupChoices(first *Host, able []*Host) []uint64 {
	choices := []uint64{0}
	base := 1
	router := ""
	for _, h := range able {
		if h.router == first.router {
			continue
		}
		if h.router != router {
			base = len(choices)
			router = h.router
		}
		for _, others := range choices[:base] {
			choices = append(choices, others|1<<h.index)
		}
	}
	return choices
}

// mayAnnounce reports that a host is able and obliged to serve. A host that a reload took out
// of the takeover order stays obliged until its clients reach another host.
func (v *VIP) mayAnnounce(h *Host) bool {
	inOrder, configured := h.inOrder[v.Service]
	obliged := inOrder || (configured && slices.ContainsFunc(v.clients, func(c *client) bool { return c.availability.lastServer == h }))
	return obliged && v.w.canServe(h, v.Service) && v.w.HasQuorum(h)
}

func (v *VIP) servedUnder(choice announcers) (served clientSet) {
	routing := v.routingUnder(choice)
	for i, c := range v.clients {
		if c.servedBy(routing[c.path]) {
			served |= 1 << i
		}
	}
	return served
}

func (v *VIP) routingUnder(choice announcers) routing {
	cache := &v.whatIf
	if cache.routings == nil || cache.topology != v.w.topology {
		*cache = whatIfCache{v.w.topology, map[announcers]routing{}}
	}
	if cache.routings[choice] == nil {
		cache.routings[choice] = v.converge(choice)
	}
	return cache.routings[choice]
}

// converge runs the routing protocol on a copy of the network, in which only the routes that nobody can withdraw remain.
func (v *VIP) converge(choice announcers) routing {
	w := v.w
	whatIf := newVIP(w, &clock{now: v.clock.Now()}, v.Service, v.Prefix)
	best := new(announce.Attrs) // the takeover attributes
	worst := &announce.Attrs{Rank: len(w.Hosts), Metric: math.MaxUint16, Prepend: 100, Communities: make(announce.Communities, 1)}
	for l, route := range v.received {
		if route.Origin == "" || !w.holdsUpdates(l) || w.isHost(l.to) {
			continue
		}
		whatIf.received[l] = route
		if w.Policy == HostOSPF { // nothing displaces a stale route there
			best.Metric = worst.Metric / 2
		}
	}
	for _, h := range w.Hosts {
		switch {
		case h.paused:
			whatIf.announced[h.Name] = v.announced[h.Name]
		case h == choice.first:
			whatIf.announced[h.Name] = Route{Origin: h.Name, Attrs: best}
		case choice.backups&(1<<h.index) != 0:
			whatIf.announced[h.Name] = Route{Origin: h.Name, Attrs: worst, length: worst.Prepend}
		}
	}
	whatIf.refresh()
	whatIf.clock.Advance(time.Hour)
	result := make(routing, len(w.paths))
	for i, p := range w.paths {
		result[i] = whatIf.deliver(p.branch, p.flow)
	}
	return result
}
