//go:build integration

package bgp

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/codec"
)

const farASN = 64999

// Malformed transitive attributes from a third AS, relayed by BIRD, end neither the process nor the session.
func TestMalformedTransitiveAttributesKeepSession(t *testing.T) {
	if !inside(t) {
		return
	}
	h := newHost(t)
	run(t, "ip", "addr", "add", "192.0.2.2/24", "dev", "lb0")
	conf := h.file("bird.conf", fmt.Sprintf(`router id 192.0.2.254; protocol device { }
template bgp any { local as 65000; hold time 60; connect delay time 1; error wait time 1, 1; ipv4 { import all; export all; }; }
protocol bgp far from any { neighbor 192.0.2.2 as %d; passive; }
protocol bgp near from any { neighbor 192.0.2.1 as 65010; }
`, farASN))
	h.daemon("bird", "-f", "-c", conf, "-s", filepath.Join(h.dir, "bird.ctl"), "-P", filepath.Join(h.dir, "bird.pid"))

	st := routerSettings()
	st.Allowed = append(st.Allowed, netip.MustParsePrefix("192.0.2.10/32"))
	st.Neighbours = []Neighbour{{Address: netip.MustParseAddr("192.0.2.254"), ASN: routeASN, IPv4: true}}
	b := startWith(t, st)
	since := b.state("192.0.2.254", stateEstablished).Since
	far := newRouter(t, "192.0.2.2", farASN)
	far.in = nil
	bird := netip.MustParseAddrPort("192.0.2.254:179")
	far.connect(bird)

	random := rand.New(rand.NewPCG(1, 1))
	var bodies [][]byte
	for _, a := range malformed(random) { // sent as optional transitive, so that BIRD relays them
		if a[1] != codec.AttrMPReach && a[1] != codec.AttrMPUnreach { // these are never relayed
			bodies = append(bodies, slices.Concat([]byte{codec.FlagOptional | codec.FlagTransitive | codec.FlagExtLength}, a[1:]))
		}
	}
	bodies = append(bodies, attribute(0xc0, 23, 0, 15, 0, 9, 128, 0, 6, 0, 1, 0, 0, 0, 0),
		attribute(0xc0, 40, 5, 0, 8, 0, 1, 0, 4, 0, 0, 0, 0))
	before := b.Neighbours()[0].MessagesIn
	heap := inUse()
	sessions := 1
	send := func(a []byte) {
		if far.over() {
			far.connect(bird)
			sessions++
		}
		far.writeRaw(updateFrom(farASN, 192, a))
	}
	for _, a := range bodies {
		send(a)
		<-time.After(2 * time.Millisecond) // messages after an error are lost
	}
	b.until("the last route from afar", func() (bool, string) {
		send(attribute(0xc0, codec.AttrLarge, 0, 0, 0, 7, 0, 0, 0, 8, 0, 0, 0, 9))
		st := b.Sightings()[netip.MustParsePrefix("192.0.2.10/32")]
		return len(st) == 1 && slices.Contains(st[0].LargeCommunities, announce.LargeCommunity{Global: 7, Local1: 8, Local2: 9}), fmt.Sprint(st)
	})
	got := b.state("192.0.2.254", stateEstablished)
	t.Logf("%d attributes in %d sessions with BIRD, %d messages from it, %.1f MB more", len(bodies), sessions, got.MessagesIn-before,
		(inUse()-heap)/1e6)
	if !got.Since.Equal(since) || got.Flaps != 0 {
		t.Errorf("the session with BIRD ended: %+v", got)
	}
	if got.MessagesIn-before < 256 {
		t.Errorf("BIRD passed on %d messages only", got.MessagesIn-before)
	}
}

// inUse returns the size of the live heap.
func inUse() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
