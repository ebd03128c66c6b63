package routerconf

import (
	"fmt"
	"strings"

	"rhid/internal/config"
)

func birdBGP(t *text, r router) {
	if r.multipath {
		t.comment("Add by hand, in the kernel protocols, to %s: merge paths on;", multipathPurpose)
	}
	t.comment(gracefulShutdownNote)
	for _, f := range r.families() {
		weightedMultipath(t, r, f)
		t.line("filter %s {", birdFilterName(r, f))
		t.line("  if net !~ [ %s ] then reject;", list(f.vips))
		t.line("  if (65535, 0) ~ bgp_community then bgp_local_pref = 0;\n  accept;\n}")
	}
	if r.hasBFD() {
		birdBFD(t, r)
	}
	names := birdProtocolNames(r.allSessions, t.current)
	for _, s := range r.sessions {
		birdSession(t, r, s, names[s.key()])
	}
	t.line("")
}

func birdFilterName(r router, f family) string {
	return fmt.Sprintf("rhid_%s_vips%s", r.clusterID, f.short)
}

func list(ps []permit) string {
	var out []string
	for _, p := range ps {
		text := p.String()
		if !p.exact() {
			text += fmt.Sprintf("{%d,%d}", p.least, p.Addr().BitLen())
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// birdTransport writes how a node on another host is reached. BIRD treats iBGP as multihop by default, and multihop BFD
// needs a source address.
func birdTransport(t *text, s session) {
	if s.isLinkLocal() {
		t.line("  interface %q;", s.link)
	}
	switch {
	case s.isIBGP() && s.isOnLink():
		t.line("  direct;")
	case s.isIBGP():
		t.line("  source address %s;", s.router.Address)
		t.comment("  BIRD needs a route to the next hop. If the node is on a shared link, add: direct;")
	case s.router.Multihop > 0:
		t.line("  source address %s;", s.router.Address)
	}
}

func birdSession(t *text, r router, s session, name string) {
	o := s.router
	t.line("protocol bgp %s { # %s", name, s.node)
	t.line("  local as %d;", r.asn)
	t.line("  neighbor %s as %d;", s.peer, s.asn)
	t.line("  description %q;", t.clusterID.describe(s))
	t.line("  hold time %d;", seconds(o.Hold))
	t.line("  keepalive time %d;", seconds(o.Keepalive))
	t.line("  connect delay time 1;\n  connect retry time 1;\n  error wait time 1, 2;")
	t.line("  graceful restart off;")
	if r.host != "" {
		birdSameHost(t, s)
	} else {
		birdTransport(t, s)
	}
	if s.isIBGP() {
		t.line("  rr client;")
	}
	if r.hasSeveralPeerASes() {
		t.line("  med metric on;")
	}
	if o.BFD != nil {
		birdSessionBFD(t, o.BFD)
	}
	switch {
	case o.TTLSecurity:
		t.line("  ttl security on;")
	case o.Multihop > 0:
		t.line("  multihop %d;", o.Multihop)
	}
	switch {
	case s.password != "":
		t.line(`  password "%s";`, s.password)
	case s.hasPassword():
		t.comment("  password: %s", s.passwordSource())
	}
	birdChannels(t, r, s)
	t.line("}")
}

func birdChannels(t *text, r router, s session) {
	for _, f := range r.carried(bothFamilies(r.vips)) {
		filter := "filter " + birdFilterName(r, f)
		if f.isIdle() {
			filter = "none"
		}
		// BIRD restarts a session that gains or loses a channel, so a channel that has lost its last VIP stays.
		isNeeded := !f.isIdle() || t.current.hasSetting(s.peer, f.name)
		if !s.carries(f.name) || !isNeeded {
			continue
		}
		options := ""
		if f.name == "ipv4" && s.extended() {
			options = " extended next hop on;"
		}
		if r.host != "" {
			options += birdSameHostChannel
		}
		t.line("  %s { import limit %d action restart; import %[3]s; export %[3]s;%[4]s };",
			f.name, s.prefixLimit[f.name], filter, options)
	}
}

func birdKernel(t *text, h host) {
	t.line("# On host %s: BIRD beside rhid. It carries rhid's kernel routes into OSPF, with", h.node)
	t.line("# the kernel metric as the cost, and writes nothing into the kernel. `preference`")
	t.line("# matters: another host's LSA of the same VIP would beat the kernel's route, and")
	t.line("# BIRD exports only the best.")
	t.line("router id %s;", h.routerID)
	t.line("protocol device { scan time 10; }")
	for _, f := range h.families {
		birdKernelImport(t, h, f)
	}
	t.line("filter rhid_to_ospf {")
	t.line("  if source = RTS_INHERIT && krt_source = %d then {", h.protocol)
	t.line("    ospf_metric1 = krt_metric; # E1: the nearest of equal hosts; ospf_metric2 is E2: only rank counts")
	t.line("    ospf_tag = 65151;\n    accept;\n  }\n  reject;\n}")
	if h.link.BFD != nil {
		t.line("%s", birdOSPFBFD(h.link.BFD, h.options.HostInterface))
	}
	birdOSPF(t, h, h.options.HostInterface, SideHost)
}

// birdKernelImport writes the protocol that learns rhid's routes. BIRD allows one kernel protocol for each of its
// tables, so a kernel table other than main gets its own BIRD table. The master table stays free for the host's protocol.
func birdKernelImport(t *text, h host, f family) {
	table := "master" + f.short
	if h.table != mainTable {
		table = "rhid_t" + f.short
		t.line("%s table %s;", f.name, table)
		t.line("protocol pipe rhid_p%s { table master%[1]s; peer table %s; import all; export none; }", f.short, table)
		t.comment("Another kernel protocol must not export these routes: export where source != RTS_INHERIT;")
	}
	t.line("protocol kernel rhid_k%s {", f.short)
	t.line("  learn;\n  scan time 1;\n  kernel table %d;", h.table)
	t.line("  %s {\n    table %s;", f.name, table)
	t.line("    import filter {")
	t.line("      if krt_source != %d then reject;", h.protocol)
	t.line("      if net !~ [ %s ] then reject;", list(f.vips))
	t.line("      preference = 200;\n      accept;\n    };\n    export none;\n  };\n}")
}

// birdOSPFProtocol returns the words that begin the family's OSPF protocol.
func (f *family) birdOSPFProtocol() string {
	if f.name == "ipv6" {
		return "protocol ospf v3 rhid_o6"
	}
	return "protocol ospf v2 rhid_o4"
}

// birdOSPF writes one side of the link.
func birdOSPF(t *text, h host, device, side string) {
	export := "none"
	if side == SideHost {
		export = "filter rhid_to_ospf"
	}
	for _, f := range h.families {
		t.line("%s {", f.birdOSPFProtocol())
		t.line("  %s { import all; export %s; };", f.name, export)
		if side == SideHost && f.name == "ipv4" {
			t.line("  stub router yes; # the host is never a transit path (RFC 6987)")
		}
		t.line("  area %s { %sinterface %q {", h.options.Area, birdAreaType(&h.link, side), device)
		birdOSPFInterface(t, &h.link, f, side)
		t.line("  }; };\n}")
	}
}

// birdAreaType returns the options of an NSSA. Without summary, a border router would tell the hosts only a default route.
func birdAreaType(l *link, side string) string {
	switch {
	case !l.IsNSSA():
		return ""
	case side == SideHost:
		return "nssa; "
	default:
		return "nssa; summary; "
	}
}

func birdOSPFInterface(t *text, l *link, f family, side string) {
	timers := fmt.Sprintf("hello %d; dead %d; retransmit 2;", seconds(l.Hello()), seconds(l.Dead()))
	switch {
	case !l.isBroadcast():
		t.line("    type ptp; %s", timers)
	case side == SideHost:
		t.line("    type broadcast; %s priority 0;", timers)
	default:
		t.line("    type broadcast; %s wait %d;", timers, seconds(l.Dead()))
	}
	if side == SideHost && f.name == "ipv6" {
		t.line("    cost %d; # never a transit path; with stub router, FRR would ignore the VIPs too", maxLinkCost)
	}
	if l.BFD != nil {
		t.line("    bfd yes;")
	}
	switch {
	case l.PasswordFile == "":
	case f.name == "ipv4":
		l.writeWithKey(t, `    authentication cryptographic; password "KEY" { id 1; algorithm keyed md5; };`)
	case l.signsOSPF6:
		t.comment("    FRR before 9.1 cannot verify this key. With such a neighbour, use --no-ospf6-key on both sides.")
		l.writeWithKey(t, `    authentication cryptographic; password "KEY" { id 1; algorithm hmac sha256; };`)
	default:
		t.comment("    %s", unsignedOSPF6Note)
	}
}

// birdOSPFBFD returns the bfd protocol, from which OSPF takes its BFD timers.
func birdOSPFBFD(b *config.OSPFBFD, device string) string {
	timers := birdBFDTimers(&config.BFD{Interval: b.Interval, Multiplier: b.Multiplier})
	return fmt.Sprintf("protocol bfd rhid_bfd { interface %q { %s }; }", device, timers)
}

// birdOSPFRouter writes the configuration of the router at the other end of the hosts' link.
func birdOSPFRouter(t *text, h host) {
	if h.link.BFD != nil {
		t.comment("BFD stays down without a bfd protocol. If the router has one, add only the interface to it.")
		t.prerequisite("run BFD on a router that has no bfd protocol", birdOSPFBFD(h.link.BFD, t.routerInterface))
	}
	t.comment("If BIRD already runs OSPF, add no second protocol, which would keep the VIPs to itself. Copy the area into the")
	t.comment("existing one, or only the interface if that area exists. Keep the interface's priority, if it has one. No earlier")
	t.comment("pattern, such as a stub \"*\", may match %s, because the first match counts.", t.routerInterface)
	birdOSPF(t, h, t.routerInterface, SideRouter)
	t.line("# tick 1, the default and the least, is how long BIRD may take to work out routes.")
}
