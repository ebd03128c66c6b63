package bgp

import (
	"net/netip"
	"testing"

	"rhid/announce"
)

// Each neighbour gets its own complete set of attributes, and an excluded one gets nothing.
func TestPerNeighbourAttributes(t *testing.T) {
	plain := newRouter(t, "127.0.1.1", routeASN)
	other := newRouter(t, "127.0.1.2", routeASN)
	inner := newRouter(t, "127.0.1.3", ourASN)
	b := start(t, "192.0.2.10/32 2001:db8::10/128", plain.neighbour(), other.neighbour(), inner.neighbour())
	for _, r := range []*router{plain, other, inner} {
		b.join(r)
	}
	route := announce.Route{
		Prefix: netip.MustParsePrefix("192.0.2.10/32"),
		Attrs:  announce.Attrs{Metric: 100, Prepend: 1, Communities: []uint32{7}, Bandwidth: 10_000},
		Towards: announce.Towards{Attrs: map[string]announce.Attrs{
			"127.0.1.2": {Metric: 5, Prepend: 3, Communities: []uint32{65000<<16 | 9},
				LargeCommunities: []announce.LargeCommunity{{Global: 1, Local1: 2, Local2: 3}}},
			"127.0.1.3": {Metric: 6, Prepend: 2, LocalPref: 50, Origin: announce.OriginIncomplete},
		}},
	}
	put := func() {
		t.Helper()
		if err := b.Put(t.Context(), route); err != nil {
			t.Fatal(err)
		}
	}
	put()
	plain.wants("+192.0.2.10/32, path [65010 65010], via 127.0.0.1, med 100, communities [7], bandwidth 1.25e+09")
	other.wants("+192.0.2.10/32, path [65010 65010 65010 65010], via 127.0.0.1, " +
		"med 5, communities [4259840009], bandwidth 1.25e+09, large [1:2:3]")
	inner.wants("+192.0.2.10/32, origin 2, path [], via 127.0.0.1, med 6, pref 50, bandwidth 1.25e+09")
	for _, at := range []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"} {
		b.place("192.0.2.10/32", at, "present", "")
	}
	if seen, err := b.Read(t.Context()); err != nil || !b.Same(route, seen[route.Prefix]) {
		t.Errorf("what was put is not the same as %+v (%v)", seen, err)
	}

	route.Towards = announce.Towards{Except: []string{"127.0.1.2"}}
	put()
	other.wants("-192.0.2.10/32")
	other.keepalive()
	b.until("nothing left at 127.0.1.2", func() (bool, string) {
		other.keepalive()
		seen, err := b.Read(t.Context())
		return err == nil && len(seen[route.Prefix].Places) == 2, "a place"
	})
	other.quiet()

	route.Attrs.Metric = 200
	put()
	plain.wants("+192.0.2.10/32, path [65010 65010], via 127.0.0.1, med 200, communities [7], bandwidth 1.25e+09")
	route.Towards = announce.Towards{}
	put()
	other.wants("+192.0.2.10/32, path [65010 65010], via 127.0.0.1, med 200, communities [7], bandwidth 1.25e+09")
	for _, at := range []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"} {
		b.place("192.0.2.10/32", at, "present", "")
	}
	b.remove("192.0.2.10/32")
	plain.wants("-192.0.2.10/32")
}
