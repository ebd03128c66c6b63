package bgp

import (
	"cmp"
	"net/netip"
	"slices"

	"rhid/announce"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// normaliseRoute returns r with its lists sorted and without duplicates, so that routes can be compared.
func normaliseRoute(r announce.Route) announce.Route {
	r.Attrs = normalise(r.Attrs)
	if len(r.Towards.Attrs) > 0 {
		own := make(map[string]announce.Attrs, len(r.Towards.Attrs))
		for place, a := range r.Towards.Attrs {
			own[place] = normalise(a)
		}
		r.Towards.Attrs = own
	}
	return r
}

func normalise(a announce.Attrs) announce.Attrs {
	a.Communities = sortedSet(a.Communities, cmp.Compare[uint32])
	a.LargeCommunities = sortedSet(a.LargeCommunities, func(a, b announce.LargeCommunity) int {
		return cmp.Or(cmp.Compare(a.Global, b.Global), cmp.Compare(a.Local1, b.Local1), cmp.Compare(a.Local2, b.Local2))
	})
	return a
}

// sortedSet returns a sorted copy without duplicates, in one allocation.
func sortedSet[T comparable](list []T, compare func(a, b T) int) []T {
	list = append([]T(nil), list...)
	slices.SortFunc(list, compare)
	return slices.Compact(list)
}

// attrsTowards returns a route's attributes for one neighbour, and whether the route is announced to that neighbour. The
// bandwidth is the same for all neighbours.
func attrsTowards(r *announce.Route, place string) (a announce.Attrs, announced bool) {
	a, own := r.Towards.Attrs[place]
	if !own {
		a = r.Attrs
	}
	a.Bandwidth = r.Attrs.Bandwidth
	return a, !slices.Contains(r.Towards.Except, place)
}

func prefixOf(p netip.Prefix) bgp.AddrPrefixInterface {
	if p.Addr().Is4() {
		return bgp.NewIPAddrPrefix(uint8(p.Bits()), p.Addr().String()) //nolint:gosec // at most 32
	}
	return bgp.NewIPv6AddrPrefix(uint8(p.Bits()), p.Addr().String()) //nolint:gosec // at most 128
}
