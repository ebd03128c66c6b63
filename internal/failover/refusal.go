package failover

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/services"
)

// overruleDoubts corrects the status of the BGP routes that only an inference calls pending or refused.
func (e *Engine) overruleDoubts(s *service) {
	wasDoubted := s.export.doubted
	s.export.doubted = false
	for _, vip := range s.Model.Conf.VIPs {
		_, wasOverruled := e.overruled[vip]
		delete(e.overruled, vip)
		readBack := e.vips[vip]
		route := readBack.Routes[model.ViaBGP]
		if slices.ContainsFunc(route.Places, func(p announce.Place) bool { return p.Doubt != announce.NoDoubt }) {
			s.export.doubted = true
			if corrected, changed := e.overruleRoute(s, vip, wasOverruled); changed {
				readBack.Routes = maps.Clone(readBack.Routes)
				readBack.Routes[model.ViaBGP], e.overruled[vip] = corrected, readBack
			}
		}
		if _, is := e.overruled[vip]; is || wasOverruled {
			e.reportExport(vip, readBack)
		}
	}
	if s.export.doubted && !wasDoubted {
		s.probing.changedAt = e.node.Now
	}
}

func (e *Engine) overruleRoute(s *service, vip netip.Prefix, wasOverruled bool) (route announce.RouteStatus, changed bool) {
	route = e.vips[vip].Routes[model.ViaBGP]
	// The read-back lags behind the received routes, so it may still name a route that has just been withdrawn.
	outdated := wasOverruled && !slices.ContainsFunc(e.routers.received[vip], e.fromPeer)
	excused := outdated || s.Refusal.Reason == "" && e.mayBeSitePreference(s, e.node.Self())
	// If another router has the route, a probe may have come that way, and a refusal stands.
	probed := slices.Contains(s.paths[vip].Nodes, e.node.Self()) && countPlaces(route.Places).present == 0
	route.Places = slices.Clone(route.Places)
	for i := range route.Places {
		switch place := &route.Places[i]; {
		case place.Doubt != announce.NoDoubt && probed:
			place.State, place.Why, changed = announce.Present, "", true
		case place.Doubt == announce.DoubtOutranked && excused:
			place.State, place.Why, changed = announce.Present, "sent; the router prefers the route of another site", true
		}
	}
	if route.Settled() {
		route.Differs = time.Time{}
	}
	return route, changed
}

// mayBeSitePreference reports that the routers select another site's route over that of node. A local
// preference looks like a filter from here. The other node's guarded withdrawal tells them apart: if it fails, it is a filter.
func (e *Engine) mayBeSitePreference(s *service, node string) bool {
	for n := range e.node.LivePeers {
		disproved := n.Says(s.name).Handover == cluster.HandoverBlocked && !e.holdsUnverified()
		if disproved || n.Site == e.node.SiteOf(node) {
			continue
		}
		selected := func(r ReceivedRoute) bool { return r.Node == n.Name }
		if e.anyReceived(s, selected) && e.canProbe(s, n, s.Model.Conf.VIPs[0]) {
			return true
		}
	}
	return false
}

// exportStatus returns the read-back status of a VIP as the probes correct it.
func (e *Engine) exportStatus(vip netip.Prefix) announce.VIPStatus {
	if readBack, ok := e.overruled[vip]; ok {
		return readBack
	}
	return e.vips[vip]
}

func (e *Engine) reportExport(vip netip.Prefix, readBack announce.VIPStatus) {
	if e.effects.Exports == nil {
		e.effects.Exports = map[netip.Prefix]announce.VIPStatus{}
	}
	e.effects.Exports[vip] = readBack
}

// trackRefusal keeps a refusal on record through the takeover and the later attempts, until the
// route is accepted or this node is no longer elected for another reason.
func (e *Engine) trackRefusal(s *service) {
	if s.export.refusal != "" {
		s.Refusal.Reason = s.export.refusal
	} else if s.Refusal.Reason != "" && (s.Plan.Verdict == services.Withdraw || e.routeAccepted(s)) {
		s.Refusal.Reason = ""
	}
	e.node.TrackSince(&s.Refusal.Since, s.Refusal.Reason != "")
}

func (e *Engine) routeAccepted(s *service) bool {
	// A peer needs one accept_timeout to miss the route and another before it says so.
	unchallenged := s.view.Elapsed(s.candidate(e.node.Self()).exportedSince, 3*e.node.Config().BGP.AcceptTimeout)
	return s.Exported.All && (s.Exported.Taken || s.reaches(e.node.Self()) || unchallenged)
}
