package routerconf

import (
	"fmt"
	"slices"
)

// Huawei VRP and H3C Comware share most of their `peer` commands. Each view is left with
// quit, because a pasted # does not leave it.

func huaweiBGP(t *text, r router) {
	if r.hasBFD() {
		t.prerequisite("enable BFD, which the peer bfd commands below require", "bfd", " quit")
	}
	filters := neighbourFilters(t, r)
	for _, f := range filters {
		indexedPrefixList(t, "ip "+f.ip+"-prefix", f)
	}
	gracefulShutdownPolicy(t, "community-filter", "community-filter")
	t.line("#\nbgp %d", r.asn)
	for _, s := range r.sessions {
		peerSession(t, s, "valid-ttl-hops 1", "password cipher")
		t.line(" peer %s timer connect-retry 1", s.peer)
		huaweiBFD(t, s)
	}
	for _, s := range r.sessionsWithoutIPv4() {
		if s.router.Address.Is4() { // enabled by default, and it would be unfiltered
			t.line(" ipv4-family unicast\n  undo peer %s enable\n  quit", s.peer)
		}
	}
	for _, f := range filters {
		t.line(" %s-family unicast", f.name)
		if f.isIdle() {
			idlePeerFilters(t, f, f.ip+"-prefix "+f.list)
			continue
		}
		t.comment("  After peer ... enable, VRP 8 may ask: Continue? [Y/N]")
		t.comment("  Enter those lines one at a time, or the prompt consumes the filters that follow.")
		for _, s := range f.sessions {
			peerPolicy(t, s, f.ip+"-prefix "+f.list, fmt.Sprintf("%d idle-timeout %d", s.prefixLimit[f.name], limitRestartMinutes))
			t.line("  peer %s route-update-interval 0", s.peer)
		}
		t.compareMED(r, "  compare-different-as-med")
		t.comment("  Omit advertise-large-community if the release lacks it.")
		for _, s := range f.sessions {
			t.line("  peer %s advertise-large-community", s.peer)
		}
		t.multipath(r, len(f.sessions), "  maximum load-balancing", "  load-balancing as-path-relax")
		weightedMultipath(t, r, f)
		t.line("  quit")
	}
	t.line(" quit")
}

func huaweiBFD(t *text, s session) {
	b := s.router.BFD
	if b == nil {
		return
	}
	t.line(" peer %s bfd min-tx-interval %d min-rx-interval %[2]d detect-multiplier %d", s.peer, milliseconds(b.Interval), b.Multiplier)
	if s.isIBGP() && !s.hasMultihopBFD() { // the default is multihop, with a TTL that rhid rejects
		t.line(" peer %s bfd enable single-hop-prefer", s.peer)
	} else {
		t.line(" peer %s bfd enable", s.peer)
	}
	if s.hasMultihopBFD() {
		t.comment(" VRP sends multihop BFD with a TTL of 253: rhid's min_ttl must not exceed 253 minus the routers in between.")
	}
}

func h3cBGP(t *text, r router) {
	h3cMultihopBFDTimers(t, r)
	filters := neighbourFilters(t, r)
	for _, f := range filters {
		indexedPrefixList(t, f.ip+" prefix-list", f)
	}
	gracefulShutdownPolicy(t, "community-list", "community name")
	t.line("#\nbgp %d", r.asn)
	t.compareMED(r, " compare-different-as-med")
	for _, s := range r.sessions {
		peerSession(t, s, "ttl-security hops 1", "password simple")
		t.line(" peer %s route-update-interval 0", s.peer)
		h3cBFD(t, s)
	}
	for _, f := range filters {
		t.line(" address-family %s unicast", f.name)
		if f.isIdle() {
			idlePeerFilters(t, f, "prefix-list "+f.list)
			continue
		}
		for _, s := range f.sessions {
			peerPolicy(t, s, "prefix-list "+f.list, fmt.Sprintf("%d reconnect %d", s.prefixLimit[f.name], 60*limitRestartMinutes))
		}
		// The Comware 7 command reference has no command for large communities.
		t.comment("  Add by hand, if the release supports large communities: advertise them to these peers.")
		t.multipath(r, len(f.sessions), "  balance", "  balance as-path-relax")
		weightedMultipath(t, r, f)
		t.line("  quit")
	}
	t.line(" quit")
}

// h3cMultihopBFDTimers writes the system view's one set of timers, taken from the first multihop session.
func h3cMultihopBFDTimers(t *text, r router) {
	if i := slices.IndexFunc(r.sessions, func(s session) bool { return s.hasMultihopBFD() }); i >= 0 {
		t.routerWide("match the multihop BFD timers to rhid's", h3cBFDTimers("bfd multi-hop", r.sessions[i])...)
	}
}

func h3cBFD(t *text, s session) {
	switch {
	case s.hasMultihopBFD():
		t.line(" peer %s bfd multi-hop", s.peer)
	case s.router.BFD != nil:
		t.line(" peer %s bfd single-hop", s.peer)
		t.comment(" Add by hand, in the interface view:")
		for _, command := range h3cBFDTimers("bfd", s) {
			t.comment(" %s", command)
		}
	}
}

func h3cBFDTimers(command string, s session) []string {
	b := s.router.BFD
	return []string{
		fmt.Sprintf("%s min-transmit-interval %d", command, milliseconds(b.Interval)),
		fmt.Sprintf("%s min-receive-interval %d", command, milliseconds(b.Interval)),
		fmt.Sprintf("%s detect-multiplier %d", command, b.Multiplier),
	}
}

func indexedPrefixList(t *text, command string, f family) {
	if f.isIdle() {
		t.line("%s %s index 10 deny %s 0 less-equal %d", command, f.list, f.all.Addr(), f.all.Addr().BitLen())
	}
	for i, vip := range f.vips {
		lengths := ""
		if !vip.exact() {
			lengths = fmt.Sprintf(" greater-equal %d less-equal %d", vip.least, vip.Addr().BitLen())
		}
		t.line("%s %s index %d permit %s %d%s", command, f.list, 10*(i+1), vip.Addr(), vip.Bits(), lengths)
	}
}

func gracefulShutdownPolicy(t *text, listKeyword, matchKeyword string) {
	t.comment(gracefulShutdownNote)
	t.line("ip %s basic RHID-GSHUT permit 65535:0", listKeyword)
	t.line("route-policy RHID-IN permit node 10\n if-match %s RHID-GSHUT\n apply local-preference 0\n quit", matchKeyword)
	t.line("route-policy RHID-IN permit node 20\n quit")
}

// peerSession writes a peer's commands of the BGP view.
func peerSession(t *text, s session, ttlCommand, passwordCommand string) {
	peer := s.peer
	r := s.router
	t.line(" peer %s as-number %d\n peer %[1]s description %[3]s", peer, s.asn, t.clusterID.describe(s))
	if s.isLinkLocal() {
		t.line(" peer %s connect-interface %s", peer, s.link)
	}
	// Both vendors demand a hold time of at least three keepalive intervals.
	t.line(" peer %s timer keepalive %d hold %d", peer, seconds(min(r.Keepalive, r.Hold/3)), seconds(r.Hold))
	t.security(s, " peer "+peer, ttlCommand, "ebgp-max-hop", passwordCommand)
	t.manualSteps(s)
}

// idlePeerFilters completes the view of a family without VIPs.
func idlePeerFilters(t *text, f family, filter string) {
	for _, s := range f.sessions {
		t.line("  peer %s %s import\n  peer %[1]s %[2]s export", s.peer, filter)
	}
	t.line("  quit")
}

// peerPolicy writes a peer's commands of an address family view, the filters first.
func peerPolicy(t *text, s session, filter, routeLimit string) {
	for _, command := range []string{
		"enable", filter + " import", filter + " export", "route-policy RHID-IN import",
		"route-limit " + routeLimit, "advertise-community",
	} {
		t.line("  peer %s %s", s.peer, command)
	}
	if s.isIBGP() {
		t.line("  peer %s reflect-client", s.peer)
	}
}
