package bgp

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/announce"

	"github.com/google/go-cmp/cmp"
	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// VIPs that change together are batched into few UPDATEs per family, in any order of Put. A single change is sent without delay.
func TestSimultaneousChangesAreBatched(t *testing.T) {
	const each = 60
	var vips []string
	for i := range each {
		vips = append(vips, fmt.Sprintf("192.0.2.%d/32", i+1), fmt.Sprintf("2001:db8::%d/128", i+1))
	}
	r := newRouter(t, "127.0.1.1", routeASN)
	n := r.neighbour()
	n.NextHop6 = netip.MustParseAddr("2001:db8:1::1")
	b := start(t, strings.Join(vips, " "), n)
	b.join(r)
	for _, what := range []string{"announce", "change", "withdraw"} {
		began := time.Now()
		for _, v := range vips {
			if what == "withdraw" {
				b.remove(v)
			} else {
				b.put(v, announce.Attrs{Metric: uint32(len(what))})
			}
		}
		updates := 0
		have := map[string]bool{}
		for len(have) < len(vips) {
			m := r.next()
			u, ok := m.Body.(*bgp.BGPUpdate)
			if !ok {
				continue
			}
			updates++
			for _, p := range prefixesOf(u) {
				have[p] = true
			}
		}
		took := time.Since(began)
		t.Logf("%s of %d VIPs: %d UPDATEs in %v", what, len(vips), updates, took)
		if most := 2 * (int(took/gatherFor) + 2); updates > most { // one per family and batch
			t.Errorf("%s of %d VIPs took %d UPDATEs in %v, want %d at most", what, len(vips), updates, took, most)
		}
	}
	b.place(vips[0], "127.0.1.1", "unconfirmed", "")

	var worst time.Duration
	for i := range 20 {
		<-time.After(2 * gatherFor)
		began := time.Now()
		b.put(vips[0], announce.Attrs{Metric: uint32(i)})
		r.next()
		worst = max(worst, time.Since(began))
	}
	t.Logf("a change alone: at the router after %v at the latest", worst)
}

// Routes with equal attributes share one UPDATE regardless of timing, or two if one would be too long.
func TestEqualAttributesShareOneUpdate(t *testing.T) {
	const each = 1000
	var vips []string
	for i := range 2 * each {
		vips = append(vips, fmt.Sprintf("192.0.%d.%d/32", i/250, i%250))
	}
	b, r := joined(t, strings.Join(vips, " "))
	b.mu.Lock()
	var all []netip.Prefix
	for i, v := range vips {
		p := netip.MustParsePrefix(v)
		all = append(all, p)
		b.table[p] = &announce.Route{Prefix: p, Attrs: announce.Attrs{Metric: uint32(i % 2)}}
	}
	queueAll := func() { // queue all under one lock
		for _, p := range all {
			b.queueUpdate(p)
		}
		b.mu.Unlock()
	}
	queueAll()
	b.place(vips[0], r.addr.String(), "present", "")
	b.mu.Lock()
	clear(b.table)
	queueAll()
	var got []int
	for range 4 {
		u, _ := r.next().Body.(*bgp.BGPUpdate)
		got = append(got, len(prefixesOf(u)))
	}
	if diff := cmp.Diff([]int{each / 2, each / 2, each / 2, each / 2}, got); diff != "" {
		t.Errorf("prefixes of each UPDATE (-want +got):\n%s", diff)
	}
}

// prefixesOf returns the prefixes that an UPDATE announces or withdraws.
func prefixesOf(u *bgp.BGPUpdate) []string {
	var out []string
	for _, p := range append(u.NLRI, u.WithdrawnRoutes...) {
		out = append(out, p.String())
	}
	for _, a := range u.PathAttributes {
		switch a := a.(type) {
		case *bgp.PathAttributeMpReachNLRI:
			for _, p := range a.Value {
				out = append(out, p.String())
			}
		case *bgp.PathAttributeMpUnreachNLRI:
			for _, p := range a.Value {
				out = append(out, p.String())
			}
		}
	}
	return out
}
