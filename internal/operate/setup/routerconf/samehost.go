package routerconf

// Placeholder next hops that no network uses: the IPv4 dummy address (RFC 7600) and one of
// the discard prefix (RFC 6666).
const (
	placeholderHop4 = "192.0.0.8"
	placeholderHop6 = "100::8"
)

// frrPlaceholderRoutes makes the placeholders reachable for an FRR that runs on the node itself.
func frrPlaceholderRoutes(t *text, r router) {
	t.line("! This FRR runs on %s itself, and refuses its own address as a next hop, so the VIPs", r.host)
	t.line("! get a placeholder. Its other iBGP neighbours need `next-hop-self force`.")
	for _, f := range r.families() {
		route := placeholderHop4 + "/32"
		if f.name == "ipv6" {
			route = placeholderHop6 + "/128"
		}
		t.line("%s route %s blackhole", f.ip, route)
	}
}

// frrLocalRouteMap writes the import policy of an FRR that runs on the node itself. The policy replaces the next hop with
// a placeholder: FRR drops a route whose next hop is its own address, in 8.4 even with allow-martian-nexthop, but
// checks that only after the import policy. The weight makes FRR pass on the local route at any rank, so that the
// upstream routers choose.
func frrLocalRouteMap(t *text, families []family) {
	name := t.clusterID.name("LOCAL")
	for _, f := range families {
		if f.name == "ipv6" {
			t.line("route-map %s permit 20\n match ipv6 address prefix-list %s", name, f.list)
			t.line(" set ipv6 next-hop global %s", placeholderHop6)
		} else {
			t.line("route-map %s permit 10\n match ip address prefix-list %s", name, f.list)
			t.line(" set ip next-hop %s", placeholderHop4)
		}
		t.line(" set weight 100\nexit")
	}
}

// birdSameHostChannel lets the local route win: BIRD treats its own address as an unreachable next hop, and would
// prefer any other host's route.
const birdSameHostChannel = " preference 200;"

// birdSameHost writes the session options of a BIRD that runs beside rhid, which is on none of its links.
func birdSameHost(t *text, s session) {
	t.line("  local %s port %d;\n  passive on;", s.router.Address, s.router.Port)
	t.line("  multihop; # on the same host: the VIPs show as unreachable, and are passed on all the same")
}
