package routerconf

import "slices"

// nxosBGP writes the BGP configuration of an NX-OS router. NX-OS configures each neighbour in a mode of its own,
// and activates no family by default.

func nxosBGP(t *text, r router) {
	features := []string{"feature bgp"}
	if r.hasBFD() {
		features = append(features, "feature bfd")
	}
	t.prerequisite("enable what the commands below require", features...)
	filters := neighbourFilters(t, r)
	for _, f := range filters {
		f.prefixList(t)
	}
	ciscoGracefulShutdown(t)
	t.line("!\nrouter bgp %d", r.asn)
	t.compareMED(r, " bestpath always-compare-med")
	if r.multipath && r.hasSeveralPeerASes() {
		t.routerWide(multipathPurpose, " bestpath as-path multipath-relax")
	}
	for _, f := range r.families() {
		t.line(" address-family %s unicast", f.name)
		ciscoMaximumPaths(t, r, f)
		weightedMultipath(t, r, f)
		t.line("  exit")
	}
	t.comment(" Check that the release passes large communities on: they identify the announcing node.")
	for _, s := range r.sessions {
		nxosNeighbour(t, s)
		for _, f := range filters {
			if slices.ContainsFunc(f.sessions, func(other session) bool { return other.key() == s.key() }) {
				nxosNeighbourFamily(t, s, f)
			}
		}
		t.line("  exit")
	}
	t.line(" exit")
}

func nxosNeighbour(t *text, s session) {
	r := s.router
	t.line(" neighbor %s\n  remote-as %d\n  description %s", s.peer, s.asn, t.clusterID.describe(s))
	if s.isLinkLocal() {
		t.line("  update-source %s", s.link)
	}
	t.line("  timers %d %d", seconds(r.Keepalive), seconds(r.Hold))
	switch b := r.BFD; {
	case s.hasMultihopBFD():
		t.line("  bfd multihop\n  bfd multihop interval %d min_rx %[1]d multiplier %d", milliseconds(b.Interval), b.Multiplier)
		t.comment("  Add by hand: update-source, with the interface that has %s.", r.Address)
	case b != nil:
		t.line("  bfd")
		t.comment("  Add by hand, on the interface: bfd interval %d min_rx %[1]d multiplier %d", milliseconds(b.Interval), b.Multiplier)
		t.comment("  Add by hand, on the interface: no bfd echo")
	}
	if s.isIBGP() && r.TTLSecurity {
		t.comment("  Add by hand, if the release has it for iBGP: ttl-security hops 1")
		s.router.TTLSecurity = false
	}
	t.security(s, " ", "ttl-security hops 1", "ebgp-multihop", "password 0")
	t.manualSteps(s)
}

func nxosNeighbourFamily(t *text, s session, f family) {
	t.line("  address-family %s unicast", f.name)
	t.line("   prefix-list %s in\n   prefix-list %[1]s out\n   route-map RHID-IN in", f.list)
	t.line("   send-community\n   send-community extended")
	t.line("   maximum-prefix %d restart %d", s.prefixLimit[f.name], limitRestartMinutes)
	if s.isIBGP() {
		t.line("   route-reflector-client")
	} else { // by default, no route is advertised into the AS that it came from, so nodes would not see each other's
		t.line("   disable-peer-as-check")
	}
	t.line("   exit")
}
