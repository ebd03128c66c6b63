package bgp

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/internal/sys/times"
)

// refusalDelay is how long a BMP withdrawal must persist to count as a rejection: the report of an earlier
// withdrawal may arrive after the route was re-announced.
const refusalDelay = 250 * time.Millisecond

// notConfirmed describes a route whose acceptance the router has not reported.
const notConfirmed = "sent, not confirmed"

func (s *Speaker) isOwn(large []announce.LargeCommunity) bool {
	if tag := OriginatorOf(large, s.asn).Tag; tag != 0 {
		return tag == s.set.NodeTag
	}
	return slices.ContainsFunc(large, func(c announce.LargeCommunity) bool { return c.Global == s.asn && c.Local1 == s.set.NodeID })
}

// sentPlace infers the state of a route that the router's TCP has acknowledged, from BMP and from
// the routes that the router advertises back. Both must agree: FRR 8.4 reports a route that
// dampening suppresses as accepted.
func (s *Speaker) sentPlace(n *neighbour, p netip.Prefix, sent adjout.Route) announce.Place {
	now := time.Now()
	advertised := s.seen.at[p][n.place]
	view := n.bmpView.Evidence(p, now)
	timedOut := now.Sub(times.Max(times.Max(sent.At, advertised.At), view.Since)) >= s.set.AcceptTimeout
	refused := func(doubt announce.Doubt, cause string) announce.Place {
		return announce.Place{Name: n.place, State: announce.Refused, Doubt: doubt, Why: cause + n.orNextHop(p)}
	}
	doubted := func(doubt announce.Doubt, meanwhile, cause string) announce.Place {
		if timedOut {
			return refused(doubt, cause)
		}
		return announce.Place{Name: n.place, State: announce.Pending, Doubt: doubt, Why: meanwhile}
	}
	rejected := !view.WithdrawnAt.Before(sent.At) && now.Sub(view.WithdrawnAt) >= refusalDelay
	switch {
	case rejected && !n.mayBeResolving(p):
		return refused(announce.DoubtMissing, refusedBy(view.Received))
	case view.Missing:
		return doubted(announce.DoubtMissing, "the router has not yet confirmed that it has the route",
			"the router reports by BMP that it does not have the route: "+likelyPolicy)
	case s.outranked(n, sent.Attrs, advertised):
		return doubted(announce.DoubtOutranked, "the router still uses the longer path of another host",
			"the router uses a longer path of another host and not this one: "+likelyCause(view.Accepted))
	case !advertised.Here && timedOut && s.echoIsMissing(n, p, sent, advertised):
		return refused(announce.DoubtMissing, "the router sends other VIPs of this host back and not this one: "+likelyCause(view.Accepted))
	case view.Unrouted && !advertised.Here:
		return doubted(announce.DoubtMissing, "the router has not yet confirmed that it uses the route",
			"no path for it is in use at the router: "+likelyCause(view.Accepted))
	}
	best := view.Selected || (advertised.Here && s.isOwn(advertised.LargeCommunities))
	place := announce.Place{Name: n.place, State: announce.Present, Best: best}
	if !place.Best && !view.Accepted {
		place.Why = notConfirmed
	}
	return place
}

const (
	likelyPolicy  = "an import filter without this VIP or host (compare it with rhid config router), or no policy at all (RFC 8212)"
	likelyDamping = "route dampening has suppressed it, or something else is preferred there"
)

func refusedBy(receivedPrePolicy bool) string {
	if receivedPrePolicy {
		return "the router has the route before its import policy and not after: " + likelyPolicy
	}
	return "the router refused the route: " + likelyPolicy
}

// orNextHop adds a possible cause if the next hop is configured: FRR reports a route with an unreachable next
// hop exactly like a filtered one.
func (n *neighbour) orNextHop(p netip.Prefix) string {
	if hop := n.nextHop(p.Addr().Is4()); hop != n.local {
		return ", or it has no route to the next hop " + hop.String()
	}
	return ""
}

// likelyCause returns the probable reason why a router does not use a route, given whether its import policy accepted the route.
func likelyCause(accepted bool) string {
	if accepted {
		return likelyDamping
	}
	return "route dampening has suppressed it, or " + likelyPolicy
}

// maxRouterASNs is the most ASNs that a router adds to a path between two nodes: its own and, with local-as,
// one each on import and export.
const maxRouterASNs = 3

// outranked reports whether the router selects another node's route although that route's AS path is certainly longer
// than this node's. Within one AS, the length proves nothing.
func (s *Speaker) outranked(n *neighbour, a announce.Attrs, advertised Sighting) bool {
	fromPeer := OriginatorOf(advertised.LargeCommunities, s.asn).ID != 0 && !s.isOwn(advertised.LargeCommunities)
	if !advertised.Here || n.ibgp || !fromPeer {
		return false
	}
	originated := 0
	for _, asn := range advertised.ASPath {
		if asn == n.conf.localASN(s.asn) {
			originated++
		}
	}
	return max(originated, len(advertised.ASPath)-maxRouterASNs) > 1+a.Prepend
}
