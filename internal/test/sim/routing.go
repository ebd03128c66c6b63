package sim

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
)

// Route is a path to a VIP. The zero value is no path.
type Route struct {
	Origin string // the host that announces it
	Attrs  *announce.Attrs

	via    string // the neighbour that it was learned from
	length int    // of the AS path
}

// drained reports that the route carries GRACEFUL_SHUTDOWN, the only community of a simulated route.
func (r Route) drained() bool { return len(r.Attrs.Communities) > 0 }

// link is one direction between two neighbours, each a host or a router.
type link struct{ from, to string }

// followedPath is a path, and the host that the routers' tables lead to from there.
type followedPath struct {
	path

	to *Host
}

// VIP is an address of a service, and the path-vector protocol that routes it.
type VIP struct {
	Prefix  netip.Prefix
	Service string

	w         *World
	clock     *clock                     // not the world's in a what-if copy
	offered   map[string]*announce.Attrs // by host: what its speaker was given
	announced map[string]Route           // by host: what has left its speaker
	sent      map[link]Route             // Adj-RIB-Out
	received  map[link]Route             // Adj-RIB-In
	best      map[string]Route           // by router
	nextHops  map[string][2]string       // by router and flow
	followed  []followedPath             // where nextHops lead, until they or the links change
	held      map[link]bool              // an update waits for the advertisement interval
	pending   int                        // updates that routers have yet to receive
	outranked map[*Host]time.Time        // since when its router reflects a much longer path than its own

	conf     serviceConfig
	clients  []*client
	captures []capture // for each of World.Hosts
	oracleState
}

func newVIP(w *World, c *clock, service string, prefix netip.Prefix) *VIP {
	return &VIP{
		w: w, clock: c, Service: service, Prefix: prefix, offered: map[string]*announce.Attrs{}, announced: map[string]Route{},
		sent: map[link]Route{}, received: map[link]Route{}, best: map[string]Route{}, held: map[link]bool{}, outranked: map[*Host]time.Time{},
		nextHops: map[string][2]string{},
	}
}

// Announce gives a host's speaker a route.
func (v *VIP) Announce(h *Host, attrs announce.Attrs) {
	if old := v.offered[h.Name]; h.SpeakerHangs || (old != nil && old.Equal(attrs)) {
		return
	}
	v.offered[h.Name] = &attrs
	send := func() {
		if v.offered[h.Name] == &attrs {
			_, update := v.announced[h.Name]
			v.announced[h.Name] = Route{Origin: h.Name, Attrs: &attrs, length: attrs.Prepend}
			v.routeChanged(RouteChange{h, v, &attrs, update})
		}
	}
	if v.w.Policy == RouterPair {
		v.clock.after(pairExportDelay, send)
	} else {
		send()
	}
}

// Withdraw takes a route from a host's speaker.
func (v *VIP) Withdraw(h *Host) {
	if v.Offers(h) {
		v.drop(h)
		v.routeChanged(RouteChange{Host: h, VIP: v})
	}
}

// Offers reports that a host's speaker has a route, whether or not a router takes it.
func (v *VIP) Offers(h *Host) bool { return v.offered[h.Name] != nil }

func (v *VIP) drop(h *Host) {
	delete(v.offered, h.Name)
	delete(v.announced, h.Name)
	delete(v.outranked, h)
}

func (v *VIP) routeChanged(change RouteChange) {
	v.w.routeChanges++
	v.judgeRest(change.Host)
	v.refresh()
	if v.w.OnRoute != nil {
		v.w.OnRoute(change)
	}
}

// refresh applies a change in links, filters or announcements.
func (v *VIP) refresh() {
	v.followed = v.followed[:0]
	for _, h := range v.w.Hosts {
		v.advertise(link{h.Name, h.router}, false)
	}
	for _, router := range v.w.routers {
		v.selectBest(router)
	}
	v.tablesChanged()
}

// imagined reports that this VIP is the copy on which the oracle tries other announcers.
func (v *VIP) imagined() bool { return v.clock != &v.w.clock }

func (v *VIP) tablesChanged() {
	if v.w.OnTables != nil && !v.imagined() {
		v.w.OnTables()
	}
}

func (v *VIP) selectBest(router string) {
	var best, lastEqual Route
	for _, neighbour := range v.w.neighbours[router] {
		switch candidate := v.accepted(link{neighbour, router}); {
		case candidate.Origin == "":
		case best.Origin == "" || v.compare(router, candidate, best) < 0:
			best = candidate
			lastEqual = candidate
		case v.w.ECMP && v.compare(router, candidate, best) == 0:
			lastEqual = candidate
		}
	}
	v.best[router] = best
	v.nextHops[router] = [2]string{best.via, lastEqual.via}
	v.followed = v.followed[:0]
	for _, neighbour := range v.w.neighbours[router] {
		v.advertise(link{router, neighbour}, false)
	}
}

// accepted returns the route that a router has from a neighbour after its import filter.
func (v *VIP) accepted(l link) Route {
	if route := v.received[l]; !v.w.filtered(l.to, route.Origin, v.Prefix) {
		return route
	}
	return Route{}
}

func (v *VIP) compare(router string, a, b Route) int {
	w := v.w
	preference := func(r Route) int {
		local := w.Policy == Redistribution && w.isHost(r.via) // ranks count only within a site
		if local || (w.Policy == PreferSiteA && !r.drained() && w.Host(r.Origin).Site == w.sites[0]) {
			return 1
		}
		return 0
	}
	if w.Policy == Redistribution && router == wanRouter {
		return 0
	}
	if w.Policy == HostOSPF {
		return w.compareExternalRoutes(a, b)
	}
	byPreference := cmp.Compare(preference(b), preference(a))
	byMED := cmp.Compare(a.Attrs.Metric, b.Attrs.Metric)
	if w.SameAS {
		return cmp.Or(byPreference, cmp.Compare(a.Attrs.Prepend, b.Attrs.Prepend), byMED, cmp.Compare(a.length, b.length))
	}
	if !w.isHost(a.via) || !w.isHost(b.via) { // a MED does not leave the AS that received it
		byMED = cmp.Compare(a.Attrs.Rank, b.Attrs.Rank)
	}
	return cmp.Or(byPreference, cmp.Compare(a.length, b.length), byMED)
}

// compareExternalRoutes compares two OSPF routes of type 1. A router prefers a route from its own area
// at any cost, unless that area is the backbone (RFC 2328, 16.4.1).
func (w *World) compareExternalRoutes(a, b Route) int {
	const linkCost = 10
	if w.OwnAreaFirst && w.isHost(a.via) != w.isHost(b.via) {
		if w.isHost(a.via) {
			return -1
		}
		return 1
	}
	return cmp.Compare(int(a.Attrs.Metric)+linkCost*a.length, int(b.Attrs.Metric)+linkCost*b.length)
}

func (v *VIP) exported(l link) Route {
	out := v.best[l.from]
	if h := v.w.Host(l.from); h != nil && h.Exports() {
		out = v.announced[l.from]
	}
	if out.Origin == "" || !v.w.linkUp(l) || !v.passesOn(l, out) {
		return Route{}
	}
	out.via = l.from
	out.length++
	return out
}

// passesOn is the export policy.
func (v *VIP) passesOn(l link, r Route) bool {
	switch w := v.w; {
	case w.Policy == RouterPair: // even to the host that the route is from
		return w.Reflect || !w.isHost(l.to)
	case r.via == l.to:
		return false
	case w.isHost(l.to):
		return w.Policy == HostOSPF || (w.Reflect && (w.Policy != Redistribution || w.isHost(r.via)))
	default:
		return l.from != wanRouter || w.Host(r.Origin).Site != l.to // a loop
	}
}

// advertise sends an update if needed. The advertisement interval holds announcements, not withdrawals.
func (v *VIP) advertise(l link, intervalOver bool) {
	w := v.w
	update := v.exported(l)
	if update == v.sent[l] || w.holdsUpdates(l) {
		return
	}
	slow := (w.Policy == SlowWAN && l.to == wanRouter) || (w.Policy == SlowReflection && w.isHost(l.to))
	if slow && update.Origin != "" && !intervalOver {
		v.holdUpdate(l)
		return
	}
	v.sent[l] = update
	if delay := w.delay(l); delay > 0 {
		v.later(l, delay, func() {
			v.receive(l, update)
			v.tablesChanged()
			v.notifyHost(l)
		})
		return
	}
	v.receive(l, update)
	v.clock.after(0, func() { v.notifyHost(l) }) // the host may be in the call that caused this update
}

func (v *VIP) holdUpdate(l link) {
	if v.held[l] {
		return
	}
	v.held[l] = true
	phase := v.clock.Now().Add(time.Duration(l.from[0]+l.to[1]) * 7 * time.Second) // each session has its own
	v.later(l, advertisementInterval-phase.Sub(phase.Truncate(advertisementInterval)), func() {
		v.held[l] = false
		v.advertise(l, true)
	})
}

func (v *VIP) receive(l link, update Route) {
	v.received[l] = update
	if !v.w.isHost(l.to) {
		v.selectBest(l.to)
	}
}

func (v *VIP) notifyHost(l link) {
	if h := cmp.Or(v.w.Host(l.to), v.w.Host(l.from)); h != nil && !v.imagined() {
		v.w.driver.RoutesChanged(h, v)
	}
}

func (v *VIP) later(l link, d time.Duration, run func()) {
	weight := 1
	if v.w.isHost(l.to) {
		weight = 0
	}
	v.pending += weight
	v.clock.after(d, func() { v.pending -= weight; run() })
}

// forward returns the host that the routers' tables lead to from a router, or nil.
func (v *VIP) forward(router string, f flow) *Host {
	for _, h := range v.w.Hosts {
		if len(v.w.backdoors) > 0 && v.w.backdoors[filter{router: router, origin: h.Name}] && v.announced[h.Name].Origin != "" {
			return h
		}
	}
	from := path{router, f}
	for _, known := range v.followed {
		if known.path == from {
			return known.to
		}
	}
	to := v.followNextHops(router, f)
	v.followed = append(v.followed, followedPath{from, to})
	return to
}

func (v *VIP) followNextHops(router string, f flow) *Host {
	for range 3 {
		next := v.nextHops[router][f]
		if h := v.w.Host(next); h != nil {
			return h
		}
		if next == "" {
			return v.w.owner // by the route to its subnet
		}
		if !v.w.joined(router, next) {
			return nil
		}
		router = next
	}
	return nil
}

// deliver returns the host that a packet from a router gets to, or nil.
func (v *VIP) deliver(router string, f flow) *Host {
	if h := v.deliverOwn(router, f); h != nil && (h.router == router || !v.w.noTransit[router]) {
		return h
	}
	return nil
}

// deliverOwn returns the host that a packet gets to if the router itself sends it, or nil.
func (v *VIP) deliverOwn(router string, f flow) *Host {
	h := v.forward(router, f)
	if h == nil || !h.On || h.linkSilent() || v.w.stalled[router] || v.w.stalled[h.router] {
		return nil
	}
	return h
}

// arrival returns the host that accepts a packet from a router, or nil.
func (v *VIP) arrival(router string, f flow) *Host { return v.accepting(v.deliver(router, f)) }

// accepting returns the host if it accepts the VIP's packets, or nil.
func (v *VIP) accepting(h *Host) *Host {
	if h != nil && !h.BlackHoles.has(RouterDropsVIPs) && (h == v.w.owner || v.w.driver.HasVIP(h, v)) {
		return h
	}
	return nil
}

// Routes returns the routes that the hosts' own routers have accepted, best rank first.
func (v *VIP) Routes() []Route {
	var routes []Route
	for _, h := range v.w.Hosts {
		if route := v.accepted(link{h.Name, h.router}); route.Origin != "" {
			routes = append(routes, route)
		}
	}
	slices.SortStableFunc(routes, func(a, b Route) int { return cmp.Compare(a.Attrs.Rank, b.Attrs.Rank) })
	return routes
}

// Reflected returns the route that a host's routers advertise to it.
func (v *VIP) Reflected(h *Host) Route {
	if h.wrongSignals.has(HiddenVIPRoutes | HiddenRoutes) {
		return Route{}
	}
	return v.received[link{h.router, h.Name}]
}

// Places returns the state of a host's route at each of its routers, as its speaker reports it.
func (v *VIP) Places(h *Host) []announce.Place {
	if !v.Offers(h) {
		return v.placesOfWithdrawal(h)
	}
	arrived := v.received[link{h.Name, h.router}].Attrs
	places := make([]announce.Place, len(h.Sessions))
	for i, session := range h.Sessions {
		place := announce.Place{State: announce.Pending}
		switch {
		case session.Down:
			place.Why = "the session is down"
			delete(v.outranked, h)
		case v.w.lacksLANRoutes(h): // The host reads its route back from its own routing daemon.
			place.State = announce.Present
		case session.Refuses, arrived == nil, v.w.Policy == RouterPair && !arrived.Equal(*v.offered[h.Name]):
			place.Why = "the router does not have it"
		default:
			place = v.placeOnceSent(h)
		}
		place.Name = session.Router.String()
		places[i] = place
	}
	return places
}

// placesOfWithdrawal has the routers that have not acknowledged a withdrawal over a silent link.
func (v *VIP) placesOfWithdrawal(h *Host) (places []announce.Place) {
	if h.unplugged && v.received[link{h.Name, h.router}].Origin != "" {
		places = append(places, announce.Place{Name: h.Sessions[0].Router.String(), State: announce.Present})
	}
	return places
}

// placeOnceSent is what a host can find out about a route that its router has received.
func (v *VIP) placeOnceSent(h *Host) announce.Place {
	w := v.w
	since := v.outranked[h]
	delete(v.outranked, h)
	switch reflected := v.Reflected(h); {
	case w.Policy == HostOSPF, w.Policy == RouterPair:
	case w.BMP && w.filtered(h.router, h.Name, v.Prefix), h.wrongSignals.has(WrongRefusal):
		return announce.Place{State: announce.Refused, Doubt: announce.DoubtMissing, Why: "filtered"}
	case reflected.Origin != "" && reflected.length > v.announced[h.Name].length+2:
		timeout := h.parsed.BGP.AcceptTimeout
		if since.IsZero() {
			since = w.Now()
			w.after(timeout, func() { w.driver.RoutesChanged(h, v) })
		}
		v.outranked[h] = since
		if w.Now().Sub(since) >= timeout {
			return announce.Place{State: announce.Refused, Doubt: announce.DoubtOutranked, Why: "outranked"}
		}
		return announce.Place{State: announce.Pending, Doubt: announce.DoubtOutranked, Why: "outranked"}
	case !w.BMP:
		return announce.Place{State: announce.Present, Why: "sent, not confirmed"}
	}
	return announce.Place{State: announce.Present}
}
