package sim

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	wanRouter             = "wan"
	linkDelay             = 10 * time.Millisecond
	spfDelay              = 200 * time.Millisecond
	advertisementInterval = 30 * time.Second
)

// route is a path to a VIP. The zero value is no path.
type route struct {
	origin, via  string // the host that announces it, and the neighbour that it was learned from
	rank, length int
	drained      bool // it carries GRACEFUL_SHUTDOWN
}

type session struct{ from, to string }

// routing is a path-vector protocol for one VIP, in a star of site routers around the WAN router.
type routing struct {
	w         *world
	clock     *clock
	vip       netip.Prefix
	service   string
	announced map[string]route  // by host
	sent      map[session]route // Adj-RIB-Out
	received  map[session]route // Adj-RIB-In
	best      map[string]route  // by router
	held      map[session]bool  // an update waits for the advertisement interval
	pending   int               // updates that routers have yet to receive
	changed   func(host string)
}

func newRouting(w *world, c *clock, service string, vip netip.Prefix, changed func(string)) *routing {
	return &routing{
		w: w, clock: c, service: service, vip: vip, changed: changed, announced: map[string]route{},
		sent: map[session]route{}, received: map[session]route{}, best: map[string]route{}, held: map[session]bool{},
	}
}

func isHost(name string) bool { return len(name) == 2 }

func (r *routing) neighbours(router string) []string {
	if router == wanRouter {
		return r.w.sites()
	}
	return []string{router + "1", router + "2", wanRouter}
}

// refresh applies a change in links, filters or announcements.
func (r *routing) refresh() {
	for _, h := range r.w.hosts {
		r.advertise(session{h.name, h.site}, false)
	}
	for _, router := range r.w.routers {
		r.selectBest(router)
	}
}

func (r *routing) selectBest(router string) {
	var best route
	for _, neighbour := range r.neighbours(router) {
		candidate := r.received[session{neighbour, router}]
		usable := candidate.origin != "" && !r.w.filtered(router, candidate.origin, r.vip)
		if usable && (best.origin == "" || r.compare(router, candidate, best) < 0) {
			best = candidate
		}
	}
	r.best[router] = best
	for _, neighbour := range r.neighbours(router) {
		r.advertise(session{router, neighbour}, false)
	}
}

func (r *routing) compare(router string, a, b route) int {
	preference := func(x route) int {
		switch {
		case r.w.Policy == redistribution: // ranks count only within a site
			return count(isHost(x.via))
		case r.w.Policy == preferSiteA && !x.drained:
			return count(x.origin[0] == 'a')
		default:
			return 0
		}
	}
	if r.w.Policy == redistribution && router == wanRouter {
		return 0
	}
	return cmp.Or(cmp.Compare(preference(b), preference(a)), cmp.Compare(a.length, b.length), cmp.Compare(a.rank, b.rank))
}

func (r *routing) exported(s session) route {
	out := r.best[s.from]
	if isHost(s.from) {
		out = r.announced[s.from]
	}
	reflected := r.w.Policy == hostOSPF || r.w.Reflect && (r.w.Policy != redistribution || isHost(out.via))
	if out.origin == "" || out.via == s.to || !r.w.sessionUp(s) || isHost(s.to) && !reflected {
		return route{}
	}
	if s.from == wanRouter && out.origin[:1] == s.to { // a loop
		return route{}
	}
	out.via = s.from
	out.length++
	return out
}

// advertise sends an update if needed. The advertisement interval holds announcements, not withdrawals.
func (r *routing) advertise(s session, intervalOver bool) {
	update := r.exported(s)
	if update == r.sent[s] {
		return
	}
	slow := r.w.Policy == slowWAN && s.to == wanRouter || r.w.Policy == slowReflection && isHost(s.to)
	if slow && update.origin != "" && !intervalOver {
		if !r.held[s] {
			r.held[s] = true
			phase := r.clock.now.Add(time.Duration(s.from[0]+s.to[1]) * 7 * time.Second)
			r.later(s, advertisementInterval-phase.Sub(phase.Truncate(advertisementInterval)), func() {
				r.held[s] = false
				r.advertise(s, true)
			})
		}
		return
	}
	delay := linkDelay
	if r.w.Policy == hostOSPF || r.w.Policy == redistribution && !isHost(s.from) && !isHost(s.to) {
		delay = spfDelay
	}
	r.sent[s] = update
	r.later(s, delay, func() {
		if r.received[s] = update; isHost(s.to) {
			r.changed(s.to)
			return
		}
		if r.selectBest(s.to); isHost(s.from) {
			r.changed(s.from)
		}
	})
}

func (r *routing) later(s session, d time.Duration, run func()) {
	weight := count(!isHost(s.to)) - 1
	r.pending += weight
	r.clock.after(d, func() { r.pending -= weight; run() })
}

// forward returns the host that a packet from a router arrives at, or nil.
func (r *routing) forward(router string) *host {
	for range 3 {
		next := r.best[router].via
		switch {
		case next == "":
			return nil
		case isHost(next):
			return r.w.host(next)
		case !r.w.sessionUp(session{router, next}):
			return nil
		}
		router = next
	}
	return nil
}

// withBackup returns the converged network if failed hosts withdrew and h announced at the worst rank.
func (r *routing) withBackup(h *host) *routing {
	imagined := newRouting(r.w, &clock{now: r.clock.now}, r.service, r.vip, func(string) {})
	maps.Copy(imagined.announced, r.announced)
	maps.DeleteFunc(imagined.announced, func(name string, _ route) bool { return r.w.host(name).failed[r.service] })
	if imagined.announced[h.name].origin == "" {
		imagined.announced[h.name] = route{origin: h.name, rank: len(r.w.hosts), length: 100, drained: true}
	}
	imagined.refresh()
	imagined.clock.advance(time.Hour)
	return imagined
}

func (r *routing) announcers() []string { return slices.Sorted(maps.Keys(r.announced)) }
