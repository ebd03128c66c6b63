package routerconf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The Junos text is a list of set and delete commands, which take effect together at the commit.
// Junos sends all kinds of communities, and delays no UPDATE, by default.

var junosUnit = regexp.MustCompile(`\.\d+$`)

func junosBGP(t *text, r router) {
	t.comment("Enter this in configuration mode, or with: load set terminal")
	t.comment("Commit once, at the end. A delete may warn that its statement was not found, which is harmless.")
	t.routerWide("set the router's AS number", fmt.Sprint("set routing-options autonomous-system ", r.asn))
	if r.hasShortHoldTime() {
		t.routerWide("send keepalives even while the routing process is busy; not on Junos OS Evolved", "set protocols bgp precision-timers")
	}
	junosPolicies(t, r)
	t.compareMED(r, "set protocols bgp path-selection always-compare-med")
	for _, internal := range []bool{false, true} {
		if i := slices.IndexFunc(r.sessions, func(s session) bool { return s.isIBGP() == internal }); i >= 0 {
			junosGroup(t, r, r.sessions[i])
		}
	}
	for _, s := range r.sessions {
		junosNeighbour(t, r, s)
	}
	if r.multipath {
		t.routerWide(multipathPurpose, "set policy-options policy-statement RHID-ECMP then load-balance per-packet",
			"set routing-options forwarding-table export RHID-ECMP")
		t.comment("Despite its name, per-packet keeps each flow on one path.")
	}
	weightedMultipath(t, r, family{})
}

// junosPolicies writes the import and export policies. Each ends with an unnamed term, which stays last when
// a later text adds a family.
func junosPolicies(t *text, r router) {
	in := "set policy-options policy-statement " + t.clusterID.name("IN")
	out := "set policy-options policy-statement " + t.clusterID.name("OUT")
	t.comment(gracefulShutdownNote)
	t.line("set policy-options community RHID-GSHUT members 65535:0")
	t.line("%s term gshut from community RHID-GSHUT\n%[1]s term gshut then local-preference 0", in)
	for _, policy := range []string{in, out} {
		for _, f := range r.idleFamilies() {
			junosDelete(t, policy, "term "+f.name)
		}
		for _, f := range r.families() {
			junosDelete(t, policy, "term "+f.name+" from")
			t.line("%s term %s from protocol bgp", policy, f.name)
			for _, p := range f.vips {
				lengths := "exact"
				if !p.exact() {
					lengths = fmt.Sprintf("prefix-length-range /%d-/%d", p.least, p.Addr().BitLen())
				}
				t.line("%s term %s from route-filter %s %s", policy, f.name, p.Prefix, lengths)
			}
			t.line("%s term %s then accept", policy, f.name)
		}
		t.line("%s then reject", policy)
	}
}

// junosDelete deletes a statement below the one that a set command names.
func junosDelete(t *text, parent, statement string) {
	t.line("delete %s %s", strings.TrimPrefix(parent, "set "), statement)
}

// junosDropSettings deletes what an earlier text may have set for a session. The commit acts on the difference alone,
// so a setting that is then set again disturbs nothing. A password is set again only with --secrets.
func junosDropSettings(t *text, s session, peer string) {
	otherGroup := junosInternalGroup
	if s.isIBGP() {
		otherGroup = junosExternalGroup
	}
	junosDelete(t, otherGroup, "neighbor "+s.peer)
	junosDelete(t, peer, "import")
	junosDelete(t, peer, "export")
	junosDelete(t, peer, "ttl")
	junosDelete(t, peer, "multihop")
	if s.router.BFD == nil {
		junosDelete(t, peer, "bfd-liveness-detection")
	}
	if !s.hasPassword() {
		junosDelete(t, peer, "authentication-key")
	}
	for _, f := range bothFamilies(nil) {
		if !s.carries(f.name) {
			junosDelete(t, peer, "family "+f.inet)
		}
	}
}

const (
	junosExternalGroup = "set protocols bgp group RHID"
	junosInternalGroup = "set protocols bgp group RHID-IBGP"
)

func junosGroupOf(s session) string {
	if s.isIBGP() {
		return junosInternalGroup
	}
	return junosExternalGroup
}

// junosGroup writes the group of the sessions that are of the same type as s.
func junosGroup(t *text, r router, s session) {
	group := junosGroupOf(s)
	if s.isIBGP() {
		clusterID := "ROUTER-ID"
		if s.router.Address.Is4() {
			clusterID = s.router.Address.String()
		}
		t.line("%s type internal\n%[1]s cluster %s", group, clusterID)
	} else { // by default, no route is advertised into the AS that it came from, so nodes would not see each other's
		t.line("%s type external\n%[1]s advertise-peer-as", group)
	}
	switch {
	case r.multipath && r.hasSeveralPeerASes() && !s.isIBGP():
		t.line("%s multipath multiple-as", group)
	case r.multipath:
		t.line("%s multipath", group)
	}
}

func junosNeighbour(t *text, r router, s session) {
	peer := junosGroupOf(s) + " neighbor " + s.peer
	o := s.router
	junosDropSettings(t, s, peer)
	t.line("%s peer-as %d\n%[1]s description %[3]q", peer, s.asn, t.clusterID.describe(s))
	// Clusters share the group, so each neighbour names its policies.
	t.line("%s import %s\n%[1]s export %[3]s", peer, t.clusterID.name("IN"), t.clusterID.name("OUT"))
	t.line("%s hold-time %d", peer, seconds(o.Hold)) // the keepalive interval is a third of it
	if s.isLinkLocal() {
		t.line("%s local-interface %s", peer, s.link)
	} else {
		t.line("%s local-address %s", peer, o.Address)
	}
	switch {
	case o.TTLSecurity:
		t.line("%s ttl 255", peer)
		t.comment("Add by hand: a firewall filter on lo0 that discards BGP packets from %s with a TTL other than 255.", s.peer)
	case o.Multihop > 0:
		t.line("%s multihop ttl %d", peer, o.Multihop)
	}
	if s.password != "" {
		s.password = `"` + s.password + `"`
	}
	t.passwordLine(s, peer+" authentication-key")
	if b := o.BFD; b != nil {
		mode := "single-hop"
		if s.hasMultihopBFD() {
			mode = "multihop"
		}
		t.line("%s bfd-liveness-detection minimum-interval %d", peer, milliseconds(b.Interval))
		t.line("%s bfd-liveness-detection multiplier %d\n%[1]s bfd-liveness-detection session-mode %[3]s", peer, b.Multiplier, mode)
	}
	for _, f := range r.families() {
		if s.carries(f.name) {
			limit := peer + " family " + f.inet + " unicast prefix-limit"
			t.line("%s maximum %d\n%[1]s teardown idle-timeout %[3]d", limit, s.prefixLimit[f.name], limitRestartMinutes)
		}
	}
	t.manualSteps(s)
}
