//go:build integration

package bgp

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/test/lab"
)

// towardsRoute differs for each of routerNeighbours: the first gets it unchanged, the second not at all, and the
// third with its own attributes.
func towardsRoute(prefix string) announce.Route {
	return announce.Route{
		Prefix: netip.MustParsePrefix(prefix),
		Attrs:  announce.Attrs{Metric: 100, Communities: []uint32{65010<<16 | 7}},
		Towards: announce.Towards{
			Except: []string{"2001:db8:1::254"},
			Attrs: map[string]announce.Attrs{"10.99.0.254": {
				Metric: 5, Prepend: 3, Origin: announce.OriginIncomplete, Communities: []uint32{65010<<16 | 9},
				LargeCommunities: []announce.LargeCommunity{{Global: ourASN, Local1: 3, Local2: 1}},
			}},
		},
	}
}

// FRR receives the per-neighbour attributes, and later changes to them.
func TestFRRPerNeighbourAttributes(t *testing.T) {
	if !inside(t) {
		return
	}
	f := startFRR(t)
	b := startWith(t, routerSettings())
	established(b)
	route := towardsRoute(vip4)
	put := func() {
		t.Helper()
		if err := b.Put(t.Context(), route); err != nil {
			t.Fatal(err)
		}
	}
	put()
	f.has(b, vip4, "from 192.0.2.1 via 192.0.2.1 path [65010] med 100 communities [65010:7] large []",
		"from 10.99.0.1 via 10.99.0.1 path [65010 65010 65010 65010] med 5 communities [65010:9] large [65010:3:1]")
	b.place(vip4, "10.99.0.254", "present", "")

	route.Towards = announce.Towards{Except: []string{"192.0.2.254"}}
	put()
	f.has(b, vip4, "from 10.99.0.1 via 10.99.0.1 path [65010] med 100 communities [65010:7] large []",
		"from 2001:db8:1::1 via 2001:db8:1::1 path [65010] med 100 communities [65010:7] large []")
	b.until("the withdraw to be confirmed", func() (bool, string) {
		seen, err := b.Read(t.Context())
		if err != nil {
			return false, err.Error()
		}
		places := seen[netip.MustParsePrefix(vip4)].Places
		return len(places) == 2, fmt.Sprint(places)
	})
}

// Changing a session's password leaves the other sessions alone, and loses the route only for the reconnection.
func TestFRRNewPassword(t *testing.T) {
	if !inside(t) {
		return
	}
	f := startFRR(t)
	b := startWith(t, routerSettings())
	established(b)
	putBoth(b)
	b.place(vip4, "192.0.2.254", "present", "")
	others := []time.Time{b.state("2001:db8:1::254", stateEstablished).Since, b.state("10.99.0.254", stateEstablished).Since}
	st := routerSettings()
	lab.Measure(t, func() (misses []string) {
		st.Neighbours = slices.Clone(st.Neighbours)
		st.Neighbours[0].Password = "another-secret"
		was := b.state("192.0.2.254", stateEstablished).Since
		f.vty("configure terminal", "router bgp 65000", "neighbor 192.0.2.1 password "+st.Neighbours[0].Password)
		began := time.Now()
		if err := b.Configure(t.Context(), st); err != nil {
			t.Fatal(err)
		}
		b.until("a new session", func() (bool, string) {
			got := b.state("192.0.2.254", stateEstablished).Since
			return got.After(was), fmt.Sprint("established ", got)
		})
		b.until("the route to be back", func() (bool, string) { // FRR drops the old session's routes before it accepts a new one
			got := routesText(f.paths(vip4))
			return strings.Contains(got, "from 192.0.2.1 "), got
		})
		took := time.Since(began)
		t.Logf("new password: session back and route at FRR again %v after the change", took)
		if took > 4*time.Second {
			misses = append(misses, fmt.Sprintf("the route was back only after %v", took))
		}
		b.place(vip4, "192.0.2.254", "present", "")
		return misses
	})
	for i, name := range []string{"2001:db8:1::254", "10.99.0.254"} {
		if got := b.state(name, stateEstablished).Since; !got.Equal(others[i]) {
			t.Errorf("the session with %s was touched: established %v, before %v", name, got, others[i])
		}
	}
}
