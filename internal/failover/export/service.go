package export

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Service is whether this node gets the routes of one service to its routers.
type Service struct {
	Summary       status.Export
	ExportedSince time.Time      // zero unless it announces, and all routes are exported
	Refusal       status.Refusal // kept through the takeover and later attempts, for the alarm
	Doubted       bool           // a router's reports suggest that it does not use a route
	Retrying      bool           // its last attempt timed out, and no router has received its routes since
	Timers        Timers

	view  *view.Service
	table *Table

	hasSessions     bool      // enough BGP sessions that carry the service are established
	anySession      bool      // or at least one
	sessionShortage string    // why not
	hadRouter       bool      // it has had sessions or an OSPF neighbour, so losing them is a flap
	updatedAt       time.Time // when the attributes of its announced routes last changed
	vanishedAt      time.Time // see hasVanished
	refused         string    // why the routers do not use its route, until the next attempt
	retryMoves      bool      // another attempt would move clients, so no timer starts one
	held            bool      // its route has the worst rank, at which no refusal shows
	network         evidence.OwnRoute
}

// NewService returns a service without sessions or routes.
func NewService(v *view.Service, table *Table) Service {
	return Service{view: v, table: table, Timers: Timers{view: v}}
}

// AttributesChanged notes that an announced route is being updated.
func (s *Service) AttributesChanged() { s.updatedAt = s.view.Node.Now }

// Update summarises the read-back status of the routes. announcing is about this node.
func (s *Service) Update(announcing bool, ownRoute func(doubted bool) evidence.OwnRoute) {
	s.Doubted = slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		return slices.ContainsFunc(s.table.vips[vip].Routes[model.ViaBGP].Places, isDoubted)
	})
	s.network = ownRoute(s.Doubted)
	for _, vip := range s.view.VIPs() {
		s.overruleDoubts(vip)
	}
	// A route stays exported while its update is read back. Otherwise two nodes that swap ranks
	// would each see the other fail, and swap for ever. Script: update-grace.
	current := s.table.summarise(s.view)
	awaitsReadBack := s.Summary.All && !current.All && current.Refused == ""
	if !awaitsReadBack || !s.hasSessions || !s.view.Within(s.updatedAt, timing.UpdateGrace) {
		s.Summary = current
	}
	s.view.TrackSince(&s.vanishedAt, announcing && s.hasVanished())
	s.view.TrackSince(&s.ExportedSince, announcing && s.Summary.All)
}

// hasVanished reports that exported routes have left every router, with no update or lost session to explain
// it. Waiting for handover_timeout would not bring them back. Script: active-speaker-hangs.
func (s *Service) hasVanished() bool {
	wasExported := !s.ExportedSince.IsZero() || !s.vanishedAt.IsZero()
	return wasExported && s.isMissing() && s.view.Now.Sub(s.updatedAt) >= s.Timers.Timeout() && s.noRouter().Code == ""
}

// Undelivered reports that no router has received the routes. A kernel route cannot tell:
// the routing daemon may only prefer another node's.
func (s *Service) Undelivered() bool { return s.isMissing() && !s.view.Via(model.ViaKernel) }

func (s *Service) isMissing() bool { return s.Summary.Places == 0 && !s.Summary.Sent && !s.Doubted }

func isDoubted(p announce.Place) bool { return p.Doubt != announce.NoDoubt }

// overruleDoubts corrects the status of a BGP route that only an inference calls pending or refused.
func (s *Service) overruleDoubts(vip netip.Prefix) {
	_, wasOverruled := s.table.overruled[vip]
	if !wasOverruled && !s.Doubted {
		return
	}
	delete(s.table.overruled, vip)
	current := s.table.vips[vip]
	route := current.Routes[model.ViaBGP]
	changed := false
	// The read-back lags behind the received routes, so it may still name a route that has just been withdrawn.
	outdated := wasOverruled && !slices.Contains(s.network.RoutedToPeer, vip)
	excused := outdated || (s.Refusal.Reason == "" && s.network.SitePreference)
	// If another router has the route, a probe may have come that way, and a refusal stands.
	probed := slices.Contains(s.network.Reached, vip) && countPlaces(route.Places).present == 0
	route.Places = slices.Clone(route.Places)
	for i := range route.Places {
		switch place := &route.Places[i]; {
		case isDoubted(*place) && probed:
			place.State = announce.Present
			place.Why = ""
			changed = true
		case place.Doubt == announce.DoubtOutranked && excused: // Script: site-preference.
			place.State = announce.Present
			place.Why = "sent; the router prefers the route of another site"
			changed = true
		}
	}
	if changed {
		if route.Settled() {
			route.Differs = time.Time{}
		}
		current.Routes = maps.Clone(current.Routes)
		current.Routes[model.ViaBGP], s.table.overruled[vip] = route, current
	}
	if changed || wasOverruled {
		s.table.report(vip, current)
	}
}

// Obstacles is what keeps this node from exporting the routes.
type Obstacles struct {
	NoRouter  services.Reason // its Code is empty if there is one
	HadRouter bool            // a lost router is then a flap, and not a start-up
	Refused   string          // why the routers do not use its route
	Overdue   bool            // it was elected, and has not exported its route in time
}

// Obstacles updates this node's export timer, which a refusal expires early. Script: export-timeout.
func (s *Service) Obstacles(act status.Act) Obstacles {
	self := s.view.Node.Self()
	refusal := cmp.Or(s.Summary.Refused, s.network.MissedByPeer)
	if s.Doubted && !s.Summary.All && s.Timers.Overdue(&s.view.Clock, self) { // a stopping node has cut accept_timeout short
		refusal = cmp.Or(refusal, "the routers did not select its route in time")
	}
	s.held = act.Verdict == services.Hold
	exported := refusal == "" && act.Announcing() && s.Summary.All
	if exported && (s.refused == "" || s.Summary.Taken) {
		s.Timers.ownRouteExported()
	}
	s.Timers.refusedNow = act.Verdict == services.Announce && refusal != ""
	if s.Timers.refusedNow {
		s.refused = refusal
		s.Refusal.Subject = cmp.Or(s.Summary.RefusedAt, s.view.Name+"@"+self)
		s.Timers.giveUp(self)
		s.retryMoves = s.attemptMovesClients()
	}
	if s.view.Elapsed(s.vanishedAt, s.view.Node.Config().Cluster.LossTime) {
		s.Timers.giveUp(self)
	}
	overdue := s.Timers.Overdue(&s.view.Clock, self)
	s.trackRetry(act, overdue)
	s.retryMoves = s.retryMoves && (!exported || !s.Accepted())
	if s.retryMoves && s.refused != "" && s.servedByPeers() {
		overdue = true
	}
	if !overdue {
		s.refused = ""
	}
	s.hadRouter = s.hadRouter || len(s.table.daemonFaults) > 0
	return Obstacles{NoRouter: s.noRouter(), HadRouter: s.hadRouter, Refused: s.refused, Overdue: overdue}
}

// trackRetry remembers a timeout until a route is delivered. A lost session or a refusal is another fault.
// Scripts: retry-changes-no-route, kernel-retry-changes-no-route.
func (s *Service) trackRetry(act status.Act, overdue bool) {
	if act.Announcing() {
		hasRouter := (s.hasSessions || !s.view.Via(model.ViaBGP)) && s.noRouter().Code == ""
		s.Retrying = (s.Retrying || overdue) && s.isMissing() && hasRouter && s.refused == ""
	}
}

// attemptMovesClients reports that a refused attempt is not free: the routers take some of the VIPs, or
// one of several announcers makes room for it. Script: partial-refusal-not-repeated.
func (s *Service) attemptMovesClients() bool {
	taken := func(vip netip.Prefix) bool {
		places := s.table.corrected(vip).Routes[model.ViaBGP].Places
		return slices.ContainsFunc(places, func(p announce.Place) bool { return p.State == announce.Present })
	}
	return s.view.Model.Conf.AnnouncersN() > 1 || s.view.Model.Conf.Scope == "site" ||
		(s.Summary.Refused != "" && len(s.view.VIPs()) > 1 && slices.ContainsFunc(s.view.VIPs(), taken))
}

// servedByPeers reports that enough healthy peers are active, and that no node has lost the service.
func (s *Service) servedByPeers() bool {
	active := 0
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if slices.ContainsFunc(state.Paths, func(p cluster.Path) bool { return p.Unreachable }) {
			return false
		}
		if state.IsExported() && state.Fitness >= services.Trial && s.view.SameScope(peer) {
			active++
		}
	}
	return active >= max(1, s.view.Model.Conf.AnnouncersN())
}

// Retry gives a node another attempt to export at once, on an operator's request.
func (s *Service) Retry(node string) {
	s.Timers.Reset(node)
	if node == s.view.Node.Self() {
		s.Refusal.Reason = ""
		s.retryMoves = false
	}
}

// TrackRefusal keeps a refusal on record until the route is accepted, or this node is no longer elected for another reason.
func (s *Service) TrackRefusal(verdict services.Verdict) {
	if s.refused != "" {
		s.Refusal.Reason = s.refused
	} else if s.Refusal.Reason != "" && (verdict == services.Withdraw || s.Accepted()) {
		s.Refusal.Reason = ""
	}
	s.Timers.refusedBefore = s.Refusal.Reason != ""
	s.view.TrackSince(&s.Refusal.Since, s.Refusal.Reason != "")
}

// Accepted reports that the routers confirm the routes, probes arrive by them, or no peer has missed them.
func (s *Service) Accepted() bool {
	// A peer needs one accept_timeout to miss the route and another before it says so.
	unchallenged := s.view.Elapsed(s.ExportedSince, 3*s.view.Node.Config().BGP.AcceptTimeout)
	if s.held && s.retryMoves { // Script: partial-refusal-while-held.
		return s.Summary.All && (s.Summary.Taken || len(s.network.Reached) == len(s.view.VIPs()))
	}
	return s.Summary.All && (s.Summary.Taken || s.network.Reached != nil || unchallenged)
}

// CountSessions finds whether the service has min_neighbours sessions, or all that are configured for it.
// routers are this node's. It reports that it has them for the first time.
func (s *Service) CountSessions(routers []config.Router, sessions map[string]evidence.Session) (first bool) {
	s.sessionShortage = cmp.Or(sessionShortage(s.view, routers, sessions, true), sessionShortage(s.view, routers, sessions, false))
	enough := s.sessionShortage == ""
	isUp := func(r *model.Router) bool { return sessions[r.Place].Established }
	s.anySession = enough || slices.ContainsFunc(s.view.Node.Model.Routers, isUp)
	s.table.hadSession = s.table.hadSession || (enough && s.view.Via(model.ViaBGP))
	if enough != s.hasSessions {
		s.hasSessions = enough
		s.retryMoves = false
		s.Timers.Reset(s.view.Node.Self())
	}
	first = enough && !s.hadRouter
	s.hadRouter = s.hadRouter || enough
	return first
}

// sessionShortage says why a service's IPv4 or IPv6 routes have too few sessions, or returns "".
func sessionShortage(v *view.Service, routers []config.Router, sessions map[string]evidence.Session, ipv4 bool) string {
	if !slices.ContainsFunc(v.VIPs(), func(vip netip.Prefix) bool { return vip.Addr().Is4() == ipv4 }) {
		return ""
	}
	configured := 0
	established := 0
	family := ""
	for i := range routers {
		if v.Model.AnnouncesTo(&routers[i], ipv4) {
			configured++
		}
	}
	for _, r := range v.Node.Model.Routers {
		session := sessions[r.Place]
		negotiated := session.IPv6
		name := " for IPv6"
		if ipv4 {
			negotiated = session.IPv4
			name = " for IPv4"
		}
		switch {
		case !session.Established || !r.Conf.Tells(v.Model.Conf.Of()):
		case negotiated && v.Model.AnnouncesTo(&r.Conf, ipv4):
			established++
		default:
			family = name
		}
	}
	switch needed := v.Node.Model.MinNeighbours; {
	case established >= min(needed, configured):
		return ""
	case needed > 1:
		return fmt.Sprintf("BGP sessions established%s: %d, min_neighbours is %d", family, established, needed)
	default:
		return "no BGP session is established" + family
	}
}

// Disconnected reports that no route of the service can get to any router.
func (s *Service) Disconnected() bool {
	exportable := func(vip netip.Prefix) bool {
		return !slices.ContainsFunc(s.table.daemonFaults, func(fault DaemonFault) bool { return fault.affects(vip) })
	}
	overBGP, overKernel := s.view.Via(model.ViaBGP), s.view.Via(model.ViaKernel)
	connected := (overBGP && s.anySession) || (overKernel && slices.ContainsFunc(s.view.VIPs(), exportable))
	return (overBGP || overKernel) && !connected
}

func (f DaemonFault) affects(vip netip.Prefix) bool {
	return (f.IPv4 && vip.Addr().Is4()) || (f.IPv6 && vip.Addr().Is6())
}

func (s *Service) noRouter() services.Reason {
	for _, fault := range s.table.daemonFaults {
		if s.view.Via(model.ViaKernel) && slices.ContainsFunc(s.view.VIPs(), fault.affects) {
			return services.Reason{Code: services.CodeNoRouter, Evidence: fault.Reason}
		}
	}
	node := s.view.Node
	connecting := !s.table.hadSession && node.Fresh()
	needsSessions := node.Clustered() && s.view.Via(model.ViaBGP)
	if !needsSessions || s.hasSessions || connecting {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeNoRouter, Evidence: s.sessionShortage}
}
