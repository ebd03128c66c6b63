package routerconf

import (
	"net/netip"
	"slices"
)

// bmpStations returns one BMP address for each node. It skips link-local addresses, which need an interface to be usable.
func bmpStations(r router) []netip.AddrPort {
	var stations []netip.AddrPort
	var nodes []string
	for _, s := range r.sessions {
		listen := s.bmpListen
		station := listen
		if peer, err := netip.ParseAddr(s.peer); listen.Addr().IsUnspecified() && err == nil && s.link == "" {
			station = netip.AddrPortFrom(peer, listen.Port())
		}
		if !slices.Contains(nodes, s.node) && !station.Addr().IsUnspecified() {
			nodes = append(nodes, s.node)
			stations = append(stations, station)
		}
	}
	return stations
}

func frrBMP(t *text, r router) {
	t.comment("BMP tells rhid which VIPs were accepted. FRR reports the routes of all its neighbours.")
	t.comment("BMP is a module: add -M bmp to bgpd_options in /etc/frr/daemons.")
	t.line("router bgp %d", r.asn)
	beginTarget := func(name string) {
		t.line(" bmp targets %s", name)
		for _, f := range r.families() {
			t.line("  bmp monitor %s unicast post-policy", f.name)
		}
	}
	// Each station gets its own target: FRR 10.3 can skip a station's table dump once another station of the same
	// target has finished.
	for _, station := range r.stations {
		beginTarget("RHID-" + station.Addr().String())
		t.line("  bmp connect %s port %d min-retry 1000 max-retry 2000\n exit", station.Addr(), station.Port())
	}
	if len(r.stations) == 0 {
		beginTarget("RHID")
		t.comment("  Add by hand: bmp connect, with a routable address of each node. List the router in bmp.allow.")
		t.comment("  Give each node a target of its own.")
		t.line(" exit")
	}
	t.line("!")
}

// describeBMP writes comments about BMP instead of commands, because the commands vary by release, and a numbered
// server could replace an existing one.
func describeBMP(t *text, r router) {
	t.comment("Add by hand, if the release has it: post-policy or Loc-RIB BMP for each address family.")
	t.comment("Pre-policy BMP cannot show that a VIP was filtered; only rhid's path probes notice that then.")
	for _, station := range r.stations {
		t.comment("BMP station: %s port %d", station.Addr(), station.Port())
	}
}

func ciscoBMP(t *text, r router) {
	describeBMP(t, r)
	t.comment("IOS XE's bmp-activate reports pre-policy routes, so it is not configured here.")
}

func huaweiBMP(t *text, r router) {
	describeBMP(t, r)
	for _, f := range r.families() {
		t.comment("In each bmp-session, for rhid's peers: route-mode %s-family unicast adj-rib-in post-policy", f.name)
	}
}
