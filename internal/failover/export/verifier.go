package export

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/config/model"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file has the state of one service's export, and the rules that derive that state from the route status which package announce reads
// back.
//
// Capability: export.

// Verifier tracks whether this node gets the routes of one service to its routers.
type Verifier struct {
	Summary       status.Export
	ExportedSince time.Time // zero unless this node announces, and all its routes are exported
	// Refusal says why the routers have not used this node's route. It is kept for the alarm, even after another node has taken over and
	// during this node's later attempts.
	Refusal  status.Refusal
	Doubted  bool // a router's reports suggest that the router does not use a route
	Retrying bool // the last attempt timed out, and no router has received the routes since
	Timers   Timers

	view  *view.Service
	table *Table

	// What has been observed, and when.
	hasSessions     bool      // enough BGP sessions that carry the service are established
	anySession      bool      // at least one BGP session is established, or none is needed
	sessionShortage string    // why there are too few sessions; empty if there are enough
	hadRouter       bool      // this node has had sessions or an OSPF neighbour, so losing them is a flap
	updatedAt       time.Time // when the attributes of the announced routes last changed
	// held is true if this node only holds its route, normally at the worst rank. Routers prefer other routes then, so this node cannot tell
	// whether they would refuse its route.
	held        bool
	retryAsked  bool // an operator has asked for another attempt since the last call of Obstacles
	wasReadBack bool // the routing daemon has shown the routes of the present announcement
	network     evidence.OwnRoute

	// What has been concluded.
	vanishedAt time.Time // since when hasVanished is true
	refused    string    // why the routers refused the last attempt; empty once the next one is due
	retryMoves bool      // another attempt would move clients, so the end of the back-off does not start one
}

// NewVerifier returns a service without sessions or routes.
func NewVerifier(v *view.Service, table *Table) Verifier {
	return Verifier{view: v, table: table, Timers: Timers{view: v}}
}

// AttributesChanged notes that an announced route is being updated.
func (s *Verifier) AttributesChanged() { s.updatedAt = s.view.Node.Now }

// Update summarises at which routers the routes are, as package announce has read back. The argument `announcing` says whether this node
// announces them. The function ownRoute returns what the path probes and the peers show about the routes.
func (s *Verifier) Update(announcing bool, ownRoute func(doubted bool) evidence.OwnRoute) {
	s.Doubted = slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		return slices.ContainsFunc(s.table.vips[vip].Routes[model.ViaBGP].Places, isDoubted)
	})
	s.network = ownRoute(s.Doubted)
	if s.view.Via(model.ViaKernel) {
		s.trackReadBack(announcing)
	}
	for _, vip := range s.view.VIPs() {
		s.correctReadBack(vip)
	}
	if current := s.table.summarise(s.view); !s.awaitsUpdate(&current) {
		s.Summary = current
	}
	s.view.TrackSince(&s.vanishedAt, announcing && s.hasVanished())
	s.view.TrackSince(&s.ExportedSince, announcing && s.Summary.All)
}

// awaitsUpdate decides whether a route still counts as exported while a change of its attributes is on its way.
//
// After a change of rank, the read-back shows the route as pending until the router has acknowledged the update. The route
// stays exported for UpdateGrace (1 s), unless it is refused or the sessions are lost. The update of a kernel route may first have to
// wait for `kernel.spacing`, so that time is added while the node has a router.
//
// Without this rule, two announcers that swap ranks would each see the other fail, and swap for ever. A node that recovers at that moment
// would also see no active peer, skip its hold-down, and take the clients back.
//
// Script: update-grace.
func (s *Verifier) awaitsUpdate(current *status.Export) bool {
	awaitsReadBack := s.Summary.All && !current.All && current.Refused == ""
	if !awaitsReadBack || !s.hasSessions {
		return false
	}
	grace := timing.UpdateGrace
	if s.view.Via(model.ViaKernel) && s.noRouter().Code == "" {
		grace += s.view.Node.Config().Kernel.Spacing
	}
	return s.view.Within(s.updatedAt, grace)
}

// hasVanished decides whether this node's exported routes have left every router without a known cause.
//
// The known causes are a lost router, and a change of attributes within the export timeout. Without either cause, the BGP speaker or the
// routing daemon has failed, and waiting would not bring the routes back. The node gives way to the next candidate after `loss_time` (2 s).
//
// Without this rule, clients would have no route for the whole `handover_timeout` (10 s).
//
// Script: active-speaker-hangs.
func (s *Verifier) hasVanished() bool {
	wasExported := !s.ExportedSince.IsZero() || !s.vanishedAt.IsZero()
	if !wasExported || !s.isMissing() {
		return false
	}
	recentlyUpdated := s.view.Now.Sub(s.updatedAt) < s.Timers.Timeout()
	return !recentlyUpdated && s.noRouter().Code == ""
}

// Undelivered reports whether no router has received the routes. It is never true for a kernel route, which may be missing only because
// the routing daemon prefers another node's route.
func (s *Verifier) Undelivered() bool { return s.isMissing() && !s.view.Via(model.ViaKernel) }

// ContinuesLSAs reports whether the service has IPv4 VIPs in OSPF, and each of their LSAs has continued from the sequence number of its
// withdrawn predecessor, so that no router rejects the LSA as old.
func (s *Verifier) ContinuesLSAs() bool {
	continued := false
	for _, vip := range s.view.VIPs() {
		for _, place := range s.table.vips[vip].Routes[model.ViaKernel].Places {
			if place.Host || !vip.Addr().Is4() {
				continue
			}
			if !place.Continued {
				return false
			}
			continued = true
		}
	}
	return continued
}

// isMissing reports whether some route is in no router, and no route is on its way to a router, or has been received but seems unused.
func (s *Verifier) isMissing() bool { return s.Summary.Places == 0 && !s.Summary.Sent && !s.Doubted }
