package routerconf

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/config"
)

// frrBGP writes the BGP configuration of an FRR router. It leaves graceful restart alone: rhid does not offer
// the capability, so its routes are never retained.
func frrBGP(t *text, r router) {
	t.line("!")
	exportMap := r.clusterID.name("VIPS")
	importMap := exportMap
	if r.host != "" {
		importMap = r.clusterID.name("LOCAL")
		frrPlaceholderRoutes(t, r)
	}
	frrFilters(t, r)
	frrBFDProfiles(t, r)
	t.line("!\nrouter bgp %d", r.asn)
	t.routerWide("optional, to keep FRR 8.4 from losing a withdrawal to a neighbour that has just come up", " coalesce-time 0")
	t.compareMED(r, " bgp always-compare-med")
	if r.multipath && r.hasSeveralPeerASes() {
		t.routerWide(multipathPurpose, " bgp bestpath as-path multipath-relax")
	}
	for _, s := range r.sessions {
		frrNeighbour(t, s)
		if r.host != "" {
			t.line(" neighbor %s passive\n neighbor %[1]s disable-connected-check", s.peer)
		}
	}
	deactivateIPv4(t, r, "ipv4 unicast", "exit-address-family")
	for _, f := range r.idleFamilies() { // IPv4 is active by default, and an earlier text may have activated IPv6
		t.line(" address-family %s unicast", f.name)
		for _, s := range f.sessions {
			t.line("  neighbor %s route-map %s in\n  neighbor %[1]s route-map %[3]s out", s.peer, importMap, exportMap)
		}
		t.line(" exit-address-family")
	}
	for _, f := range r.families() {
		t.line(" address-family %s unicast", f.name)
		weightedMultipath(t, r, f)
		for _, s := range f.sessions {
			t.line("  neighbor %s activate", s.peer)
			t.line("  neighbor %s route-map %s in", s.peer, importMap)
			t.line("  neighbor %s route-map %s out", s.peer, exportMap)
			t.line("  neighbor %s maximum-prefix %d restart %d", s.peer, s.prefixLimit[f.name], limitRestartMinutes)
			if s.isIBGP() {
				t.line("  neighbor %s route-reflector-client", s.peer)
			}
		}
		t.line(" exit-address-family")
	}
	t.line("!")
}

// frrFilters writes the prefix lists and the route-maps that match them.
func frrFilters(t *text, r router) {
	if r.hasIBGP() {
		t.comment(gracefulShutdownNote)
		t.line("bgp community-list standard RHID-GSHUT seq 5 permit 65535:0")
	}
	frrReplaceLists(t, r.families(), func(families []family) {
		frrRouteMap(t, r, families)
		if r.host != "" {
			frrLocalRouteMap(t, families)
		}
	})
	for _, f := range r.idleFamilies() {
		frrDeleteList(t, f)
	}
	t.line("!")
}

func (r *router) hasIBGP() bool {
	return slices.ContainsFunc(r.allSessions, func(s session) bool { return s.isIBGP() })
}

// frrRouteMap writes the route-map that permits the VIPs. With iBGP it also honours GRACEFUL_SHUTDOWN,
// which FRR does by itself only on eBGP sessions.
func frrRouteMap(t *text, r router, families []family) {
	const entry = "route-map %s permit %d\n match %s address prefix-list %s"
	name := r.clusterID.name("VIPS")
	for _, f := range families {
		sequence := 10
		if f.name == "ipv6" {
			sequence = 20
		}
		if r.hasIBGP() {
			t.line(entry, name, sequence-5, f.ip, f.list)
			t.line(" match community RHID-GSHUT\n set local-preference 0\nexit")
		}
		t.line(entry, name, sequence, f.ip, f.list)
		t.line("exit")
	}
}

// frrBFDProfiles writes the BFD timers as profiles, because FRR 8.4 does not save timers set directly on a neighbour.
func frrBFDProfiles(t *text, r router) {
	written := map[string]bool{}
	for _, s := range r.sessions {
		b := s.router.BFD
		if b == nil || written[frrBFDProfileName(t, b)] {
			continue
		}
		written[frrBFDProfileName(t, b)] = true
		frrBFDProfile(t, frrBFDProfileName(t, b), b.Interval, b.Multiplier)
	}
}

func frrBFDProfile(t *text, name string, interval time.Duration, multiplier int) {
	t.comment("BFD needs bfdd=yes in /etc/frr/daemons")
	t.line("bfd\n profile %s\n  detect-multiplier %d", name, multiplier)
	t.line("  transmit-interval %d\n  receive-interval %[1]d\n exit\nexit", milliseconds(interval))
}

func frrBFDProfileName(t *text, b *config.BFD) string {
	return t.clusterID.name(fmt.Sprintf("%dx%d", milliseconds(b.Interval), b.Multiplier))
}

func frrNeighbour(t *text, s session) {
	peer := s.peer
	r := s.router
	if r.Interface != "" {
		t.line(" neighbor %s interface v6only remote-as %d", peer, s.asn)
	} else {
		t.line(" neighbor %s remote-as %d", peer, s.asn)
	}
	switch {
	case s.isLinkLocal():
		t.line(" neighbor %s interface %s", peer, s.link)
	case r.Multihop > 0 || s.hasMultihopBFD():
		t.line(" neighbor %s update-source %s", peer, r.Address)
	}
	t.line(" neighbor %s description %s", peer, t.clusterID.describe(s))
	t.line(" neighbor %s timers %d %d", peer, seconds(r.Keepalive), seconds(r.Hold))
	t.line(" neighbor %s timers connect 1", peer)
	t.line(" neighbor %s advertisement-interval 0", peer)
	t.security(s, " neighbor "+peer, "ttl-security hops 1", "ebgp-multihop", "password")
	if b := r.BFD; b != nil {
		t.line(" neighbor %s bfd\n neighbor %[1]s bfd profile %s", peer, frrBFDProfileName(t, b))
		if b.Auth != "" {
			t.comment(" FRR has no BFD authentication: BFD stays down until bfd.auth is removed for this router.")
		}
	}
	if s.extended() && r.Interface == "" {
		t.line(" neighbor %s capability extended-nexthop", peer)
	}
}

// deactivateIPv4 turns IPv4 off in the sessions that do not carry it. FRR, IOS XE and EOS activate it by default,
// and it would be unfiltered.
func deactivateIPv4(t *text, r router, familyName, exit string) {
	sessions := r.sessionsWithoutIPv4()
	if len(sessions) == 0 {
		return
	}
	t.line(" address-family %s", familyName)
	for _, s := range sessions {
		t.line("  no neighbor %s activate", s.peer)
	}
	t.line(" %s", exit)
}
