package routerconf

import "fmt"

// ciscoMaxPaths is the largest argument of maximum-paths.
const ciscoMaxPaths = 32

func ciscoBGP(t *text, r router) {
	t.comment("For NX-OS use --for nxos. IOS XR has a different syntax too.")
	filters := neighbourFilters(t, r)
	for _, f := range filters {
		f.prefixList(t)
	}
	ciscoGracefulShutdown(t)
	t.line("!\nrouter bgp %d", r.asn)
	t.compareMED(r, " bgp always-compare-med")
	if r.multipath && r.hasSeveralPeerASes() {
		t.routerWide(multipathPurpose, " bgp bestpath as-path multipath-relax")
	}
	for _, s := range r.sessions {
		ciscoNeighbour(t, s)
	}
	deactivateIPv4(t, r, "ipv4 unicast", "exit-address-family")
	for _, f := range filters {
		if f.isIdle() {
			ciscoIdleFamily(t, f)
		} else {
			ciscoFamily(t, r, f)
		}
	}
	t.line("!")
	t.comment("To apply a changed filter to the routes of a running session, clear it with the keyword soft.")
}

func ciscoGracefulShutdown(t *text) {
	t.comment(gracefulShutdownNote)
	t.line("ip community-list standard RHID-GSHUT permit 65535:0")
	t.line("route-map RHID-IN permit 10\n match community RHID-GSHUT\n set local-preference 0\nroute-map RHID-IN permit 20")
}

func ciscoNeighbour(t *text, s session) {
	peer := s.peer
	r := s.router
	t.line(" neighbor %s remote-as %d\n neighbor %[1]s description %[3]s", peer, s.asn, t.clusterID.describe(s))
	if s.isLinkLocal() {
		t.line(" neighbor %s update-source %s", peer, s.link)
		t.comment(" If the release refuses the interface after %%, keep only the %%, as in Cisco's guide.")
		t.comment(" Add by hand: an outbound route-map with set ipv6 next-hop and a global address of the router.")
	}
	t.line(" neighbor %s timers %d %d", peer, seconds(r.Keepalive), seconds(r.Hold))
	switch b := r.BFD; {
	case s.hasMultihopBFD():
		t.line(" neighbor %s fall-over bfd multi-hop", peer)
		t.comment(" Add by hand: a bfd map to a bfd-template multi-hop with interval min-tx %d min-rx %[1]d multiplier %d",
			milliseconds(b.Interval), b.Multiplier)
	case b != nil:
		t.line(" neighbor %s fall-over bfd", peer)
		t.comment(" Add by hand, on the interface: bfd interval %d min_rx %[1]d multiplier %d", milliseconds(b.Interval), b.Multiplier)
	}
	if s.isIBGP() && r.TTLSecurity {
		t.comment(" IOS XE has ttl-security for eBGP only.")
		s.router.TTLSecurity = false
	}
	t.security(s, " neighbor "+peer, "ttl-security hops 1", "ebgp-multihop", "password")
	t.manualSteps(s)
}

func ciscoMaximumPaths(t *text, r router, f family) {
	if r.multipath && len(f.sessions) > 1 {
		command := "maximum-paths"
		if f.sessions[0].isIBGP() {
			command += " ibgp"
		}
		t.routerWide(multipathPurpose, fmt.Sprintf("  %s %d", command, min(len(f.sessions), ciscoMaxPaths)))
	}
}

func ciscoIdleFamily(t *text, f family) {
	t.line(" address-family %s", f.name)
	for _, s := range f.sessions {
		t.line("  neighbor %s prefix-list %s in\n  neighbor %[1]s prefix-list %[2]s out", s.peer, f.list)
	}
	t.line(" exit-address-family")
}

func ciscoFamily(t *text, r router, f family) {
	t.line(" address-family %s", f.name)
	weightedMultipath(t, r, f)
	ciscoMaximumPaths(t, r, f)
	for _, s := range f.sessions {
		for _, command := range []string{
			"activate", "prefix-list " + f.list + " in", "prefix-list " + f.list + " out", "route-map RHID-IN in",
			"advertisement-interval 0", "send-community both",
			fmt.Sprintf("maximum-prefix %d restart %d", s.prefixLimit[f.name], limitRestartMinutes),
		} {
			t.line("  neighbor %s %s", s.peer, command)
		}
		if s.isIBGP() {
			t.line("  neighbor %s route-reflector-client", s.peer)
		}
	}
	t.line(" exit-address-family")
}
