package bgp

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
)

func TestSecondRouterOfAnASWaitsItsTurn(t *testing.T) {
	const vip = "192.0.2.1/32"
	prefix := netip.MustParsePrefix(vip)
	first := newRouter(t, "127.0.1.1", routeASN)
	second := newRouter(t, "127.0.1.2", routeASN)
	b := start(t, vip, first.neighbour(), second.neighbour())
	b.join(first)
	b.join(second)
	expect := func(text string, change func() error, earliest time.Duration) {
		t.Helper()
		began := time.Now()
		if err := change(); err != nil {
			t.Fatal(err)
		}
		for _, r := range []*router{first, second} {
			if got := r.update(); !strings.Contains(got, text) {
				t.Fatalf("router %v received %q, want %q", r.addr, got, text)
			}
		}
		if took := time.Since(began); took < earliest {
			t.Errorf("the second router received %q after %v, want at least %v", text, took, earliest)
		}
	}
	put := func(metric uint32, inTurn bool) func() error {
		route := announce.Route{Prefix: prefix, Attrs: announce.Attrs{Metric: metric}, Towards: announce.Towards{InTurn: inTurn}}
		return func() error { return b.Put(t.Context(), route) }
	}
	expect("med 100", put(100, false), 0)
	expect("med 500", put(500, true), turn)
	expect("-"+vip, func() error { return b.RemoveInTurn(t.Context(), prefix) }, turn)
}

func TestWhichRoutersWaitForATurn(t *testing.T) {
	prefix := netip.MustParsePrefix("192.0.2.1/32")
	s := &Speaker{}
	add := func(asn uint32, state adjout.Route) {
		n := newNeighbour(Neighbour{ASN: asn}, ourASN)
		n.session = &session{s: s, n: n, due: map[netip.Prefix]bool{}, kick: make(chan struct{}, 1)}
		n.adjOut.Routes[prefix] = state
		s.neighbours = append(s.neighbours, n)
	}
	expectDue := func(when string, want ...bool) {
		t.Helper()
		var got []bool
		for _, n := range s.neighbours {
			_, due := n.session.due[prefix]
			got = append(got, due)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: an UPDATE is due at %v, want %v", when, got, want)
		}
	}
	sent := adjout.Route{State: adjout.Sent}
	add(routeASN, adjout.Route{}) // It lacks the route, so it takes no turn.
	add(routeASN, sent)
	add(routeASN, sent)
	add(routeASN+1, sent)

	s.mu.Lock() // The lock keeps the timers from acting.
	defer s.mu.Unlock()
	s.queueInTurn(prefix)
	expectDue("a planned change", true, true, false, true)
	s.queueUpdate(prefix)
	expectDue("a failure after it", true, true, true, true)
}
