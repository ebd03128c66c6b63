package routerconf

// Placeholder next hops that no network uses: the IPv4 dummy address (RFC 7600) and one of
// the discard prefix (RFC 6666).
const (
	placeholderHop4 = "192.0.0.8"
	placeholderHop6 = "100::8"
)

// frrSameHost amends the sessions of an FRR that runs on the node itself. FRR drops a route whose next hop is its own
// address, in 8.4 even with allow-martian-nexthop, but checks after the import policy. The weight makes it pass on the
// local route at any rank, so that the upstream routers choose.
func frrSameHost(t *text, r router) {
	t.line("! This FRR runs on %s itself, and refuses its own address as a next hop, so the VIPs", r.host)
	t.line("! get a placeholder. Its other iBGP neighbours need `next-hop-self force`.")
	for i, f := range r.families() {
		route, hop := placeholderHop4+"/32", placeholderHop4
		if f.name == "ipv6" {
			route, hop = placeholderHop6+"/128", "global "+placeholderHop6
		}
		t.line("%s route %s blackhole", f.ip, route)
		t.line("route-map RHID-LOCAL permit %d\n match %s address prefix-list %s", 10*(i+1), f.ip, f.list)
		t.line(" set %s next-hop %s\n set weight 100\nexit", f.ip, hop)
	}
	t.line("router bgp %d", r.asn)
	for _, s := range r.sessions {
		t.line(" neighbor %s passive\n neighbor %[1]s disable-connected-check", s.peer)
	}
	for _, f := range r.families() {
		t.line(" address-family %s unicast", f.name)
		for _, s := range f.sessions {
			t.line("  neighbor %s route-map RHID-LOCAL in", s.peer)
		}
		t.line(" exit-address-family")
	}
	t.line("!")
}

// birdSameHostChannel lets the local route win: BIRD treats its own address as an unreachable next hop, and would
// prefer any other host's route.
const birdSameHostChannel = " preference 200;"

// birdSameHost writes the session options of a BIRD that runs beside rhid, which is on none of its links.
func birdSameHost(t *text, s session) {
	t.line("  local %s port %d;\n  passive on;", s.router.Address, s.router.Port)
	t.line("  multihop; # on the same host: the VIPs show as unreachable, and are passed on all the same")
}
