package routerconf

import (
	"fmt"
	"slices"
)

func eosBGP(t *text, r router) {
	t.comment(gracefulShutdownNote)
	t.line("ip community-list RHID-GSHUT permit 65535:0")
	paths := 0
	for _, f := range namedByContent(slices.Concat(r.families(), r.idleFamilies())) {
		eosPolicy(t, f)
	}
	for _, f := range r.families() {
		paths = max(paths, len(f.sessions))
	}
	t.line("!\nrouter bgp %d", r.asn)
	t.compareMED(r, " bgp always-compare-med")
	t.multipath(r, paths, " maximum-paths", " bgp bestpath as-path multipath-relax")
	weightedMultipath(t, r, family{})
	for _, s := range r.sessions {
		eosNeighbour(t, r, s)
	}
	deactivateIPv4(t, r, "ipv4", "exit")
	for _, f := range slices.Concat(r.families(), r.idleFamilies()) {
		t.line(" address-family %s", f.name)
		for _, s := range f.sessions {
			t.line("  neighbor %s route-map %s in", s.peer, t.clusterID.name("IN"+f.short))
			t.line("  neighbor %s route-map %s out", s.peer, t.clusterID.name("OUT"+f.short))
			if !f.isIdle() {
				t.line("  neighbor %s activate", s.peer)
			}
		}
		t.line(" exit")
	}
	t.line("exit")
}

// eosPolicy writes one family's prefix list and route maps.
func eosPolicy(t *text, f family) {
	if f.name == "ipv4" {
		f.prefixList(t)
	} else {
		t.line("ipv6 prefix-list %s", f.list)
		for _, entry := range f.entries() {
			t.line(" %s", entry)
		}
		t.line("exit")
	}
	match := fmt.Sprintf(" match %s address prefix-list %s", f.ip, f.list)
	in := t.clusterID.name("IN" + f.short)
	t.line("route-map %s permit 10\n%s\n match community RHID-GSHUT\n set local-preference 0\nexit", in, match)
	t.line("route-map %s permit 20\n%s\nexit", in, match)
	t.line("route-map %s permit 10\n%s\nexit", t.clusterID.name("OUT"+f.short), match)
}

func eosNeighbour(t *text, r router, s session) {
	peer := s.peer
	o := s.router
	t.line(" neighbor %s remote-as %d\n neighbor %[1]s description %[3]s", peer, s.asn, t.clusterID.describe(s))
	t.line(" neighbor %s timers %d %d", peer, seconds(o.Keepalive), seconds(o.Hold))
	// Without a keyword it sends all kinds, large communities too.
	t.line(" neighbor %s send-community", peer)

	limit := 0 // one for all families
	for _, f := range r.families() {
		limit += s.prefixLimit[f.name]
	}
	if limit > 0 { // 0 would lift the limit
		t.line(" neighbor %s maximum-routes %d\n neighbor %[1]s idle-restart-timer %[3]d", peer, limit, 60*limitRestartMinutes)
	}
	if s.isIBGP() {
		t.line(" neighbor %s route-reflector-client", peer)
	}
	if b := o.BFD; b != nil {
		t.line(" neighbor %s bfd", peer)
		t.line(" neighbor %s bfd interval %d min-rx %[2]d multiplier %d", peer, milliseconds(b.Interval), b.Multiplier)
	}
	if s.hasMultihopBFD() {
		t.comment(" Add by hand: update-source, with the interface that has %s.", o.Address)
	}
	t.security(s, " neighbor "+peer, "ttl maximum-hops 1", "ebgp-multihop", "password 0")
	t.manualSteps(s)
}
