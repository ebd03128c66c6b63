package export

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/config/model"
)

// This file weighs a router's doubt about this node's route against the path probes. A doubt is an inference from the
// routes that the router reflects, or reports by BMP.
//
// Capability: BGP hints.

func isDoubted(p announce.Place) bool { return p.Doubt != announce.NoDoubt }

// overruleDoubts decides whether a BGP route counts as exported although a router seems not to use it.
//
// It counts if path probes arrive by it and no other router has it. It also counts if the router only prefers another
// site's route, and no refusal is on record. The old node's guarded withdrawal then shows whether the route works.
//
// Without this rule, no switch against the routers' local preference could succeed.
//
// Script: site-preference.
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
		case place.Doubt == announce.DoubtOutranked && excused:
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
		current.Routes[model.ViaBGP] = route
		s.table.overruled[vip] = current
	}
	if changed || wasOverruled {
		s.table.report(vip, current)
	}
}
