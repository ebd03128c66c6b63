package bgp

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// While an UPDATE is queued for a stalled router, the route must be reported neither as gone, which would remove
// the address, nor as present, which would let the previous active node withdraw. A route refresh must not make
// the route appear lost.
func TestRouteStateAccountsForQueuedUpdates(t *testing.T) {
	p := netip.MustParsePrefix("192.0.2.10/32")
	n := newNeighbour(Neighbour{Address: netip.MustParseAddr("192.0.2.1"), IPv4: true}, ourASN)
	s := &Speaker{
		seen: newSightings([]netip.Prefix{p}), neighbours: []*neighbour{n}, news: make(chan struct{}),
		table: map[netip.Prefix]*announce.Route{},
	}
	x := &session{s: s, n: n, due: map[netip.Prefix]bool{}}
	n.session = x
	n.local = netip.MustParseAddr("192.0.2.2")
	n.sessionUp(time.Now(), codec.OpenMessage{V4: true})
	announces := func() { _ = s.Put(t.Context(), announce.Route{Prefix: p}) }
	withdraws := func() { _ = s.Remove(t.Context(), p) }
	again := func() { x.resendFamily(true) }
	var waiting []adjout.Update
	waits := func() { waiting = x.pendingUpdates() }
	writes := func() {
		for _, u := range waiting {
			s.recordWritten(x, u, 100)
		}
	}
	acks := func() { n.adjOut.Acked = x.written }
	for i, step := range []struct {
		do   []func()
		want string
	}{
		{[]func(){announces, waits, withdraws}, "leaving"},
		{[]func(){writes, waits, writes}, "unconfirmed"},
		{[]func(){announces, waits, writes}, "pending"},
		{[]func(){acks}, "present"},
		{[]func(){again, waits, writes}, "present"},
		{[]func(){withdraws, waits, announces}, "pending"},
		{[]func(){writes, waits, writes, acks}, "present"},
	} {
		for _, do := range step.do {
			do()
		}
		seen, err := s.Read(t.Context())
		if at := seen[p].Places; err != nil || len(at) != 1 || at[0].State.String() != step.want {
			t.Errorf("step %d: %v (%v), want %s", i, at, err, step.want)
		}
	}
}

// After any sequence of operations, the routers' tables converge to what Read reports.
func TestReportedStateMatchesRouters(t *testing.T) {
	routers := []*router{newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", routeASN)}
	b := start(t, "192.0.2.0/32 192.0.2.1/32 192.0.2.2/32 192.0.2.3/32 192.0.2.4/32", routers[0].neighbour(), routers[1].neighbour())
	st := b.set
	has := []map[string]string{{}, {}}
	b.join(routers[0])
	b.join(routers[1])
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		for range random.IntN(30) {
			i := random.IntN(2)
			p := st.Allowed[random.IntN(5)]
			r := routers[i]
			route := announce.Route{Prefix: p, Attrs: announce.Attrs{Metric: random.Uint32N(3)}}
			err := error(nil)
			switch random.IntN(20) {
			case 0:
				if r.cut(); random.IntN(2) == 0 {
					st.Neighbours = slices.Clone(st.Neighbours)
					st.Neighbours[i].MaxPrefixes++ // resets the session
					err = b.Configure(t.Context(), st)
				}
				r.forget()
				clear(has[i])
				b.join(r)
			case 1:
				r.send(bgp.NewBGPRouteRefreshMessage(bgp.AFI_IP, 0, bgp.SAFI_UNICAST))
			case 2:
				less := st
				less.Allowed = slices.DeleteFunc(slices.Clone(st.Allowed), func(o netip.Prefix) bool { return o == p })
				err = errors.Join(b.Configure(t.Context(), less), b.Put(t.Context(), route), b.Configure(t.Context(), st))
			case 3, 4:
				<-time.After(time.Duration(random.Int64N(int64(2 * gatherFor))))
			case 5, 6, 7, 8, 9:
				b.remove(p.String())
			case 10, 11:
				route.Towards.Except = []string{r.addr.String()}
				fallthrough
			default:
				err = b.Put(t.Context(), route)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for i, r := range routers {
			b.until(r.addr.String()+" to have what Read says", func() (bool, string) {
				said := b.reportedRoutes(r)
				r.take(has[i])
				return maps.Equal(said, has[i]), fmt.Sprintf("%v, and Read says %v", has[i], said)
			})
		}
	}
}

// reportedRoutes returns the routes that r has, or may have, according to Read.
func (b *harness) reportedRoutes(r *router) map[string]string {
	seen, _ := b.Read(b.t.Context())
	said := map[string]string{}
	for p, s := range seen {
		for _, at := range s.Places {
			if at.Name == r.addr.String() && at.State != announce.Unconfirmed && at.State != announce.Gone {
				said[p.String()] = fmt.Sprint(at.State, " med ", s.Route.Attrs.Metric)
			}
		}
	}
	return said
}

// take applies the received UPDATEs to table.
func (r *router) take(table map[string]string) {
	for len(r.in) > 0 {
		if u, ok := (<-r.in).Body.(*bgp.BGPUpdate); ok {
			for _, p := range u.WithdrawnRoutes {
				delete(table, p.String())
			}
			_, med, _ := strings.Cut(describe(u), "med ")
			for _, p := range u.NLRI {
				table[p.String()] = "present med " + med
			}
		}
	}
}
