package bgp

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/osrg/gobgp/v3/pkg/packet/bgp"

	"rhid/announce"
)

func TestAttributesOnTheWire(t *testing.T) {
	ext, internal := newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", ourASN)
	b := start(t, "192.0.2.10/32", ext.neighbour(), internal.neighbour())
	b.join(ext)
	b.join(internal)

	a := announce.Attrs{
		Rank: 2, Metric: 300, Prepend: 2, LocalPref: 150, Communities: []uint32{4259840001, 4294901760},
		LargeCommunities: []announce.LargeCommunity{{Global: ourASN, Local1: 7, Local2: 2}},
	}
	b.put("192.0.2.10/32", a)
	ext.wants("+192.0.2.10/32, path [65010 65010 65010], via 127.0.0.1, med 300, communities [4259840001 4294901760], large [65010:7:2]")
	internal.wants("+192.0.2.10/32, path [], via 127.0.0.1, med 300, pref 150, communities [4259840001 4294901760], large [65010:7:2]")
	b.place("192.0.2.10/32", "127.0.1.1", "present", "")
	b.place("192.0.2.10/32", "127.0.1.2", "present", "")

	// New attributes cause one UPDATE and no withdrawal, and the old attributes no longer count.
	b.put("192.0.2.10/32", announce.Attrs{Metric: 100})
	ext.wants("+192.0.2.10/32, path [65010], via 127.0.0.1, med 100")
	internal.wants("+192.0.2.10/32, path [], via 127.0.0.1, med 100, pref 100")
	b.place("192.0.2.10/32", "127.0.1.1", "present", "")

	b.remove("192.0.2.10/32")
	b.remove("192.0.2.10/32") // removing a missing route is not an error
	ext.wants("-192.0.2.10/32")
	internal.wants("-192.0.2.10/32")
}

func TestReadAndSame(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b := start(t, "192.0.2.10/32", r.neighbour())
	route := announce.Route{Prefix: netip.MustParsePrefix("192.0.2.10/32"), Service: "atm", Attrs: announce.Attrs{
		Metric: 5, Prepend: 1, LocalPref: 9, Communities: []uint32{3, 1, 3},
		LargeCommunities: []announce.LargeCommunity{{Global: 2}, {Global: 1}},
	}}
	if err := b.Put(t.Context(), route); err != nil {
		t.Fatal(err)
	}
	seen, err := b.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !b.Same(route, seen[route.Prefix]) {
		t.Errorf("what was put is not the same as %+v", seen[route.Prefix])
	}
	for name, change := range map[string]func(*announce.Attrs){
		"metric":            func(a *announce.Attrs) { a.Metric++ },
		"prepend":           func(a *announce.Attrs) { a.Prepend++ },
		"local preference":  func(a *announce.Attrs) { a.LocalPref++ },
		"origin":            func(a *announce.Attrs) { a.Origin = announce.OriginEGP },
		"bandwidth":         func(a *announce.Attrs) { a.Bandwidth = 10 },
		"communities":       func(a *announce.Attrs) { a.Communities = []uint32{1} },
		"large communities": func(a *announce.Attrs) { a.LargeCommunities = nil },
	} {
		other := route
		change(&other.Attrs)
		if b.Same(other, seen[route.Prefix]) {
			t.Errorf("another %s counts as the same", name)
		}
	}
	if b.Same(route, announce.Seen{}) {
		t.Error("a route that is not there counts as the same")
	}
	for _, bad := range []announce.Route{{}, {Prefix: route.Prefix, Attrs: announce.Attrs{Prepend: maxPrepend + 1}}} {
		if err := b.Put(t.Context(), bad); err == nil {
			t.Errorf("Put(%+v) returned no error", bad)
		}
	}
}

func TestOnlyVIPsAreExported(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32 192.0.2.11/32")
	b.put("198.51.100.1/32", announce.Attrs{})
	b.put("192.0.2.10/31", announce.Attrs{}) // a supernet of VIPs, but not a VIP
	b.place("198.51.100.1/32", "127.0.1.1", "pending", "rejected by the export filter")
	b.put("192.0.2.10/32", announce.Attrs{})
	r.wants("+192.0.2.10/32, path [65010], via 127.0.0.1, med 0")
	r.quiet()
	st := b.set
	st.Allowed = append(st.Allowed, netip.MustParsePrefix("198.51.100.1/32"))
	if err := b.Configure(t.Context(), st); err != nil { // a reload makes it a VIP
		t.Fatal(err)
	}
	b.place("198.51.100.1/32", "127.0.1.1", "present", "")
}

func TestReceivedRoutesAreNotPropagated(t *testing.T) {
	from, to := newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", 65001)
	b := start(t, "192.0.2.10/32 192.0.2.11/32", from.neighbour(), to.neighbour())
	b.join(from)
	b.join(to)
	from.send(bgp.NewBGPUpdateMessage(nil, attributes("127.0.1.1", routeASN, 65099),
		[]*bgp.IPAddrPrefix{bgp.NewIPAddrPrefix(32, "192.0.2.10"), bgp.NewIPAddrPrefix(8, "10.0.0.0")}))

	b.until("the route to be seen", func() (bool, string) {
		got := b.Sightings()
		return len(got) == 1, fmt.Sprint(got)
	})
	if seen, err := b.Read(t.Context()); err != nil || len(seen) > 0 {
		t.Errorf("a received route got into the table: %v, %v", seen, err)
	}
	b.put("192.0.2.11/32", announce.Attrs{})
	to.wants("+192.0.2.11/32, path [65010], via 127.0.0.1, med 0")
	// Our own VIP, coming back from a router, changes nothing.
	b.put("192.0.2.10/32", announce.Attrs{})
	to.wants("+192.0.2.10/32, path [65010], via 127.0.0.1, med 0")
}

func TestIPv6(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	without := newRouter(t, "127.0.1.2", routeASN)
	only4 := newRouter(t, "127.0.1.3", routeASN)
	only4.caps = []bgp.ParameterCapabilityInterface{bgp.NewCapFourOctetASNumber(routeASN)} // no multiprotocol: IPv4 (RFC 4760)
	n := r.neighbour()
	n.NextHop6 = netip.MustParseAddr("2001:db8::1")
	n4 := only4.neighbour()
	n4.NextHop6 = n.NextHop6
	b := start(t, "2001:db8:ff::10/128", n, without.neighbour(), n4)
	b.join(r)
	b.join(without)
	b.join(only4)
	b.put("2001:db8:ff::10/128", announce.Attrs{Metric: 7, Prepend: 1})
	r.wants("+2001:db8:ff::10/128 via 2001:db8::1, path [65010 65010], med 7")
	b.place("2001:db8:ff::10/128", "127.0.1.1", "present", "")
	b.place("2001:db8:ff::10/128", "127.0.1.2", "pending", "no IPv6 next hop on an IPv4 session: set next_hop6")
	b.place("2001:db8:ff::10/128", "127.0.1.3", "pending", "family ipv6 not negotiated")
	if diff := cmp.Diff([]string{"ipv6"}, b.state("127.0.1.3", "established").Missing); diff != "" {
		t.Errorf("missing families (-want +got):\n%s", diff)
	}
	b.remove("2001:db8:ff::10/128")
	r.wants("-2001:db8:ff::10/128")
	b.place("2001:db8:ff::10/128", "127.0.1.1", "unconfirmed", "nothing was heard")
	b.alive(r, "2001:db8:ff::10/128", "")
	without.quiet()
}

// An IPv4 VIP is sent over an IPv6 session only if that session negotiated IPv6 next hops (RFC 8950).
func TestIPv4OverIPv6NextHop(t *testing.T) {
	r := newRouter(t, "::1", routeASN)
	plain := r.caps
	b := start(t, "192.0.2.10/32 2001:db8:ff::10/128", r.neighbour())
	b.put("192.0.2.10/32", announce.Attrs{Metric: 7})
	b.put("2001:db8:ff::10/128", announce.Attrs{Metric: 8})

	b.join(r)
	r.wants("+2001:db8:ff::10/128 via ::1, path [65010], med 8")
	b.place("192.0.2.10/32", "::1", "pending", "does not accept IPv6 next hops")
	r.quiet()

	r.caps = append(slices.Clone(plain), bgp.NewCapExtendedNexthop([]*bgp.CapExtendedNexthopTuple{
		bgp.NewCapExtendedNexthopTuple(bgp.RF_IPv4_UC, bgp.AFI_IP6)}))
	r.cut()
	b.join(r)
	for got := ""; got != "+192.0.2.10/32 via ::1, path [65010], med 7"; { // skip the UPDATEs for IPv6
		got = r.update()
	}
	b.place("192.0.2.10/32", "::1", "present", "")

	r.caps = plain
	r.cut()
	r.forget()
	b.join(r)
	b.place("192.0.2.10/32", "::1", "pending", "does not accept IPv6 next hops")
	r.wants("+2001:db8:ff::10/128 via ::1, path [65010], med 8")
	r.quiet()
}

// A router may ask for everything again (RFC 2918).
func TestRouteRefresh(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32")
	b.put("192.0.2.10/32", announce.Attrs{Metric: 3})
	first := r.update()
	r.send(bgp.NewBGPRouteRefreshMessage(bgp.AFI_IP, 0, bgp.SAFI_UNICAST))
	r.wants(first)
	b.place("192.0.2.10/32", "127.0.1.1", "present", "")
}
