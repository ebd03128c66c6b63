package routerconf

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

const (
	defaultInterface     = "eth0"
	gracefulShutdownNote = "A draining node sends GRACEFUL_SHUTDOWN (65535:0): prefer any other node."
	multipathPurpose     = "share traffic between nodes that announce at the same rank"
	fasterTimersPurpose  = "optional, to follow changes that come in quick succession without delay"
)

// dialect describes one vendor's configuration language.
type dialect struct {
	system      string
	commentMark string
	tested      bool // the tests load its text into the real software
	writeBGP    func(*text, router)
	writeBMP    func(*text, router)

	stopRedirects func(*text, []family)
	save          string // how the configuration survives a restart; one comment a line

	howToShow  string         // how to save the running configuration for --current
	bgpSection *regexp.Regexp // matches the section in which neighbours are configured

	negations  negations
	removePeer string // deletes a neighbour; the arguments are its section and its name
	leftovers  []leftover
}

const (
	noNeighbour = "%s\n no neighbor %s\nexit"
	undoPeer    = "%s\n undo peer %s\n quit"
)

const saveRunningConfig = "To save the configuration, leave configuration mode and enter: copy running-config startup-config"

const (
	showRunningConfig = "enter terminal length 0, and save the output of show running-config again"
	displayConfig     = ", and save the output of display current-configuration again"
)

var dialects = map[string]dialect{
	FRR: {
		system: "FRR", commentMark: "!", tested: true, writeBGP: frrBGP, writeBMP: frrBMP, stopRedirects: linuxRedirects,
		save:      "To save the configuration: vtysh -c 'write memory'",
		howToShow: "save it again with: vtysh -c 'show running-config' > FILE", bgpSection: iosBGPSection,
		removePeer: noNeighbour, leftovers: frrBGPLeftovers,
		negations: negations{
			bfd: " no neighbor PEER bfd", password: " no neighbor PEER password",
			ttlSecurity: " no neighbor PEER ttl-security hops 1", multihop: " no neighbor PEER ebgp-multihop",
		},
	},
	BIRD: {
		system: "BIRD", commentMark: "#", tested: true, writeBGP: birdBGP, writeBMP: describeBMP, stopRedirects: linuxRedirects,
		save:      "To save the configuration, keep it in bird.conf. To load it: birdc configure",
		howToShow: "give a copy of BIRD's own file", bgpSection: birdBGPSection,
	},
	Cisco: {
		system: "Cisco IOS XE", commentMark: "!", writeBGP: ciscoBGP, writeBMP: ciscoBMP, stopRedirects: ciscoRedirects,
		save:      saveRunningConfig,
		howToShow: showRunningConfig, bgpSection: iosBGPSection,
		removePeer: noNeighbour, leftovers: ciscoLeftovers,
		negations: negations{
			bfd: " no neighbor PEER fall-over bfd", password: " no neighbor PEER password",
			ttlSecurity: " no neighbor PEER ttl-security hops 1", multihop: " no neighbor PEER ebgp-multihop",
		},
	},
	Huawei: {
		system: "Huawei VRP", commentMark: "#", writeBGP: huaweiBGP, writeBMP: huaweiBMP, stopRedirects: huaweiRedirects,
		save: "If the prompt now begins with [* (two-stage configuration), enter: commit\n" +
			"To save the configuration, enter return, then: save",
		howToShow: "enter screen-length 0 temporary" + displayConfig, bgpSection: comwareBGPSection,
		removePeer: undoPeer, leftovers: huaweiLeftovers,
		negations: negations{
			bfd: " undo peer PEER bfd enable", password: " undo peer PEER password",
			ttlSecurity: " undo peer PEER valid-ttl-hops", multihop: " undo peer PEER ebgp-max-hop",
		},
	},
	H3C: {
		system: "H3C Comware 7", commentMark: "#", writeBGP: h3cBGP, writeBMP: describeBMP,
		stopRedirects: globalRedirects("send no ICMP redirects, which is the default", "undo FAMILY redirects enable"),
		save:          "To save the configuration, enter: save force",
		howToShow:     "enter screen-length disable" + displayConfig, bgpSection: comwareBGPSection,
		removePeer: undoPeer, leftovers: h3cLeftovers,
		negations: negations{
			bfd: " undo peer PEER bfd", password: " undo peer PEER password",
			ttlSecurity: " undo peer PEER ttl-security hops", multihop: " undo peer PEER ebgp-max-hop",
		},
	},
	NXOS: {
		system: "Cisco NX-OS", commentMark: "!", writeBGP: nxosBGP, writeBMP: describeBMP, stopRedirects: ciscoRedirects,
		save:      saveRunningConfig,
		howToShow: showRunningConfig, bgpSection: iosBGPSection,
		removePeer: noNeighbour, leftovers: ciscoLeftovers,
		negations: negations{
			bfd: "  no bfd", password: "  no password", ttlSecurity: "  no ttl-security hops 1", multihop: "  no ebgp-multihop",
		},
	},
	EOS: {
		system: "Arista EOS", commentMark: "!", writeBGP: eosBGP, writeBMP: describeBMP, save: saveRunningConfig,
		stopRedirects: globalRedirects("send no ICMP redirects on any interface", "no FAMILY icmp redirect"),
		howToShow:     showRunningConfig, bgpSection: iosBGPSection,
		removePeer: noNeighbour, leftovers: eosLeftovers,
		negations: negations{
			bfd: " no neighbor PEER bfd", password: " no neighbor PEER password",
			ttlSecurity: " no neighbor PEER ttl maximum-hops", multihop: " no neighbor PEER ebgp-multihop",
		},
	},
	Junos: {
		system: "Junos", commentMark: "#", writeBGP: junosBGP, writeBMP: describeBMP, stopRedirects: junosRedirects,
		save:      "To apply and save the configuration, enter: commit",
		howToShow: "save the output of show configuration | no-more again", bgpSection: junosBGPSection,
		removePeer: "delete %s neighbor %s",
	},
}

// text accumulates the configuration for one vendor.
type text struct {
	strings.Builder
	dialect

	options           Options
	current           current
	clusterID         clusterID // of the router that is being written
	routerInterface   string
	sessionBFDOptions bool // see hasSessionBFDOptions
}

func newText(o Options) *text {
	return &text{dialect: dialects[o.For], options: o, routerInterface: cmp.Or(o.RouterInterface, defaultInterface)}
}

func (t *text) line(format string, args ...any) {
	fmt.Fprintf(t, format+"\n", args...)
}

// comment writes one comment line at the indentation of format. Control characters
// are replaced, so that a name or a path cannot end the comment.
func (t *text) comment(format string, args ...any) {
	line := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, fmt.Sprintf(format, args...))
	body := strings.TrimLeft(line, " ")
	t.line("%s%s %s", strings.TrimSuffix(line, body), t.commentMark, body)
}

// routerWide writes commands that also affect other neighbours. They are comments unless Options.RouterWide is set.
func (t *text) routerWide(purpose string, commands ...string) {
	indent := strings.TrimSuffix(commands[0], strings.TrimLeft(commands[0], " "))
	t.comment("%sAffects all neighbours (--router-wide): %s.", indent, purpose)
	write := t.comment
	if t.options.RouterWide {
		write = t.line
	}
	for _, command := range commands {
		write("%s", command)
	}
}

// prerequisite is routerWide for a feature that the other commands need.
func (t *text) prerequisite(purpose string, commands ...string) {
	if !t.options.Prerequisites {
		t.routerWide(purpose, commands...)
		return
	}
	t.comment("Affects all neighbours: %s.", purpose)
	t.line("%s", strings.Join(commands, "\n"))
}

func (t *text) testStatus() {
	if t.tested {
		t.comment("Tested: rhid's tests load this kind of configuration into real %s.", t.system)
	} else {
		t.comment("NOT TESTED: written from documentation, never loaded on %s. Try it in a lab first.", t.system)
	}
}

func (t *text) bgpHeader(r router) {
	t.comment("Router %s (%s): BGP sessions with rhid. Only VIPs pass, in both directions.", r.name, t.system)
	t.testStatus()
	t.comment("%s in names and descriptions marks what belongs to this cluster. Do not change it.", r.clusterID)
	t.comment("On every other BGP session between the nodes and the clients, set the advertisement")
	t.comment("interval to 0: at 30 s, a common default, a VIP can be unreachable that long after a")
	t.comment("failover. Keep route dampening and graceful restart away from the VIPs there too.")
	for _, s := range r.sessions {
		if s.link != "" {
			t.comment("%s is assumed to be on %s. Otherwise use --node %[1]s --router-interface NAME.", s.node, s.link)
		}
	}
}

// adviseBFDBetweenSites is a comment, because rhid's file does not have the sessions between the routers.
func (t *text) adviseBFDBetweenSites() {
	t.comment("Add by hand: BFD on each BGP session with another site's router. If such a link goes")
	t.comment("silent, the router otherwise prefers the dead route to that of its own site's standby,")
	t.comment("and this site's clients wait until the hold time of that session ends.")
	t.comment("Make that BFD slower than the carrier's gaps, such as 300 ms x 6 for gaps of a second.")
	t.comment("Otherwise each gap ends the session, which can move services and reset their connections.")
}

func (t *text) bgpFooter(r router) {
	if r.host == "" {
		t.redirects(r.families())
	} else {
		t.comment("Turn ICMP redirects off on the upstream routers, on their interface towards %s.", r.host)
	}
	t.howToRemove()
	t.howToSave()
}

func (t *text) howToSave() {
	for line := range strings.SplitSeq(t.save, "\n") {
		t.comment("%s", line)
	}
}

// compareMED writes the command that compares MEDs across ASes, if the nodes are in several. A router does not do
// that by default.
func (t *text) compareMED(r router, command string) {
	if r.hasSeveralPeerASes() {
		t.routerWide("compare the MED of nodes in different ASes", command)
	}
}

// passwordLine completes command with the session's password, or writes a comment that names its source.
func (t *text) passwordLine(s session, command string) {
	switch {
	case s.password != "":
		t.line("%s %s", command, s.password)
	case s.hasPassword():
		t.comment("%s %s", command, s.passwordSource())
	}
}

// security writes a session's TTL and password settings; each line is prefix followed by the vendor's command.
// It first removes the settings that the session no longer has.
func (t *text) security(s session, prefix, ttlSecurity, multihop, password string) {
	t.dropSettings(s)
	switch {
	case s.router.TTLSecurity:
		t.line("%s %s", prefix, ttlSecurity)
	case s.router.Multihop > 0:
		t.line("%s %s %d", prefix, multihop, s.router.Multihop)
	}
	t.passwordLine(s, prefix+" "+password)
}

// multipath writes the command that allows a number of equal paths. It adds the command relax if the nodes' AS paths differ.
func (t *text) multipath(r router, paths int, command, relax string) {
	if r.multipath && paths > 1 {
		commands := []string{fmt.Sprintf("%s %d", command, paths)}
		if r.hasSeveralPeerASes() { // by default, multipath needs identical AS paths
			commands = append(commands, relax)
		}
		t.routerWide(multipathPurpose, commands...)
	}
}

// manualSteps lists what a session needs beyond the commands printed for a hardware router.
func (t *text) manualSteps(s session) {
	if b := s.router.BFD; b != nil && b.Auth != "" {
		t.comment(" Add by hand: BFD authentication %s, key ID %d, with the key in %s on the host.", b.Auth, b.KeyID, b.KeyFile)
	}
	if s.extended() {
		t.comment(" Add by hand: IPv6 next hops for IPv4 routes (RFC 8950). If the router lacks them, use one session per family.")
	}
}
