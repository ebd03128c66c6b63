package export

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/config/model"
)

// This file corrects the status of this node's route, as package announce has read it back, with what the path probes show. A doubt is a
// sign that a router has received the route but does not use it. Doubts are inferred from the routes that the router advertises back, or
// reports by BMP.
//
// Capability: BGP hints.

func isDoubted(p announce.Place) bool { return p.Doubt != announce.NoDoubt }

// correctReadBack corrects a VIP's route status with what the path probes and the peers show. It records a change of the status while a
// correction applies, and when the correction ends.
func (s *Verifier) correctReadBack(vip netip.Prefix) {
	current := s.table.vips[vip]
	_, wasOverruled := s.table.overruled[vip]
	awaitsProbe := slices.ContainsFunc(current.Routes[model.ViaKernel].Places, s.isConfirmable)
	if !wasOverruled && !s.Doubted && !awaitsProbe {
		return
	}
	delete(s.table.overruled, vip)
	current.Routes = maps.Clone(current.Routes)
	for backend, route := range current.Routes {
		route.Places = slices.Clone(route.Places)
		var changed bool
		if backend == model.ViaKernel {
			changed = s.confirmByProbes(vip, route.Places)
		} else {
			changed = s.overruleDoubts(vip, route.Places, wasOverruled)
		}
		if !changed {
			continue
		}
		if route.Settled() {
			route.Differs = time.Time{}
		}
		current.Routes[backend] = route
		s.table.overruled[vip] = current
	}
	if _, isOverruled := s.table.overruled[vip]; isOverruled || wasOverruled {
		s.table.report(vip, current)
	}
}

// overruleDoubts decides whether a BGP route counts as exported although a router seems not to use it.
//
// Suppose that this node has sent its route to the router r1, but the read-back suggests that r1 does not use the route. The route still
// counts as exported in two cases. First, path probes arrive at this node, and no other router has the route, so the probes must have come
// through r1. Second, r1 merely prefers another site's route, and has not been found to refuse this node's route before. In the second
// case, the guarded withdrawal of the previous active node later shows whether this node's route works.
//
// Without this rule, an operator could never switch the service away from the site that the routers prefer, because the successor's route
// would look refused.
//
// Script: site-preference.
func (s *Verifier) overruleDoubts(vip netip.Prefix, places []announce.Place, wasOverruled bool) (changed bool) {
	// The route status lags behind the received routes, so it may still say that a peer's route wins although that route has just gone.
	outdated := wasOverruled && !slices.Contains(s.network.RoutedToPeer, vip)
	excused := outdated || (s.Refusal.Reason == "" && s.network.SitePreference)
	// If another router has the route, a path probe may have come through that router, and proves nothing about the router in doubt.
	probed := slices.Contains(s.network.Reached, vip) && countPlaces(places).present == 0
	for i := range places {
		switch place := &places[i]; {
		case isDoubted(*place) && probed:
			place.State = announce.Present
			place.Why = ""
			changed = true
		case place.Doubt == announce.DoubtOutranked && excused:
			place.State = announce.Present
			place.Why = "sent; the router prefers the route of another site"
			changed = true
		}
	}
	return changed
}

// confirmByProbes counts an OSPF route as exported once a path probe has arrived by it. Routers use an LSA at once, but
// may acknowledge it seconds later, and that time would otherwise be reported as an outage.
func (s *Verifier) confirmByProbes(vip netip.Prefix, places []announce.Place) (changed bool) {
	for i := range places {
		if place := &places[i]; s.isConfirmable(*place) && slices.Contains(s.network.Reached, vip) {
			if place.State == announce.Pending {
				place.Why = "path probes arrive by it, but the read-back says: " + place.Why
			} else {
				place.Why = ""
			}
			place.State = announce.Present
			changed = true
		}
	}
	return changed
}

// isConfirmable reports whether a path probe may confirm an OSPF route. That applies to an unacknowledged route, and to a route that the
// read-back, which is rhid's query of the routing daemon, has never found. That query may be broken on every node, and each node would then
// give way to the next for ever. If the query has found the routes before, rhid trusts it, because it notices their loss sooner than path
// probes do.
func (s *Verifier) isConfirmable(p announce.Place) bool {
	return p.State == announce.Sent || (p.State == announce.Pending && !p.Host && !s.wasReadBack)
}

// trackReadBack notes whether the routing daemon has shown all routes of the present announcement.
func (s *Verifier) trackReadBack(announcing bool) {
	isMissing := func(vip netip.Prefix) bool {
		count := countPlaces(s.table.vips[vip].Routes[model.ViaKernel].Places)
		return count.sent+count.present == 0
	}
	s.wasReadBack = announcing && (s.wasReadBack || !slices.ContainsFunc(s.view.VIPs(), isMissing))
}
