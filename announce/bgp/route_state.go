package bgp

import (
	"cmp"
	"fmt"
	"net/netip"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
)

// wantedPlace returns the state at n of a route that should be announced with attributes a.
func (s *Speaker) wantedPlace(n *neighbour, p netip.Prefix, a announce.Attrs) announce.Place {
	why := s.exportFilter(n, p)
	t := n.adjOut.Routes[p]
	switch {
	case why != "":
	case t.State != adjout.Sent || t.End == adjout.Unwritten:
		why = "the UPDATE is not written yet"
	case !adjout.SameAttrs(t.Attrs, a):
		why = "the UPDATE with the present attributes is not written yet"
	case t.End > n.adjOut.Acked:
		why = "the router's TCP has not acknowledged the UPDATE"
	default:
		return s.sentPlace(n, p, t)
	}
	return announce.Place{Name: n.place, State: announce.Pending, Why: why}
}

// exportFilter returns why p cannot be announced to n now, or "" if it can. It ensures that only VIPs are exported.
func (s *Speaker) exportFilter(n *neighbour, p netip.Prefix) string {
	v4 := p.Addr().Is4()
	switch {
	case !s.seen.watched.allowed[p]:
		return "rejected by the export filter: not a configured VIP"
	case !n.conf.hasFamily(v4):
		return "family " + familyName(v4) + " not configured"
	case !v4 && n.conf.Address.Is4() && !n.conf.NextHop6.IsValid():
		return "no IPv6 next hop on an IPv4 session: set next_hop6"
	case !n.established() && n.down == nil:
		return "session not established: " + n.state()
	case !n.established():
		return "session not established: " + n.down.Text
	case !n.negotiated(v4):
		return "family " + familyName(v4) + " not negotiated"
	case n.lacksExtended(v4):
		return "the neighbour does not accept IPv6 next hops for IPv4 routes (RFC 8950)"
	}
	return ""
}

// nextHop returns a family's next hop towards n: the configured one, or else the session's local address.
func (n *neighbour) nextHop(v4 bool) netip.Addr {
	if v4 {
		return cmp.Or(n.conf.NextHop, n.local)
	}
	return cmp.Or(n.conf.NextHop6, n.local)
}

// lacksExtended reports whether IPv4 routes have an IPv6 next hop without RFC 8950, which the router may treat as malformed.
func (n *neighbour) lacksExtended(v4 bool) bool {
	return v4 && n.nextHop(true).Is6() && !n.open.Extended
}

// unwantedPlace returns the state at n of a route that should be withdrawn.
func (n *neighbour) unwantedPlace(p netip.Prefix) announce.Place {
	state := announce.Unconfirmed
	why := ""
	switch n.adjOut.Routes[p].State {
	case adjout.None:
		state = announce.Gone
	case adjout.Sent:
		state = announce.Leaving
		why = "the withdraw is not written yet"
	case adjout.Withdrawn:
		why = "withdraw sent, and nothing was heard from the neighbour since"
	case adjout.Stale:
		why = fmt.Sprintf("session lost (%s) before the withdraw was confirmed; the router keeps the route until it notices", n.ended.Text)
	}
	return announce.Place{Name: n.place, State: state, Why: why}
}

// hasFamily reports whether the family is configured for n.
func (n Neighbour) hasFamily(v4 bool) bool { return (v4 && n.IPv4) || (!v4 && n.IPv6) }

func (n *neighbour) negotiated(v4 bool) bool {
	return n.conf.hasFamily(v4) && ((v4 && n.open.V4) || (!v4 && n.open.V6))
}

func familyName(v4 bool) string {
	if v4 {
		return "ipv4"
	}
	return "ipv6"
}
