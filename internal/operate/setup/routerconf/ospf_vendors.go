package routerconf

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/config"
)

// This file writes the OSPF side of a hardware router: one broadcast LAN, on which the hosts run FRR or BIRD.
// The vendors' commands are in ospf_vendors_commands.go.

// vendorLAN writes the commands for a hardware router's interface towards the hosts.
type vendorLAN struct {
	*text

	ospf         *config.OSPF
	area         netip.Addr
	isNSSA       bool
	hasSecret    bool // the text includes the key
	placeholders *strings.Replacer
}

// writeVendorOSPF returns the OSPF configuration of hardware routers, once for each different link. It names no VIP, and
// does not depend on Options.Current.
func writeVendorOSPF(cfg *config.Config, o Options) (string, error) {
	t := newText(o)
	if o.Side == SideHost {
		return "", fmt.Errorf("--side host: %s does not run on a host; use --for frr or --for bird", t.system)
	}
	links := vendorLinks(cfg, o)
	if len(links) == 0 {
		return "", errors.New("no service of such a node is announced via kernel")
	}
	if o.Removals {
		t.comment("%s needs no removals for OSPF: its configuration names no node and no VIP.", t.system)
		t.comment("If you have changed the area, or removed BFD, the key or an address family, delete their commands by hand.")
		return t.String(), nil
	}
	for _, link := range links {
		t.routerInterface = cmp.Or(link.RouterInterface, defaultInterface)
		lan, err := newVendorLAN(t, &cfg.Kernel.OSPF, link)
		if err != nil {
			return "", err
		}
		if len(links) > 1 {
			t.comment("WARNING: this part is only for the routers of %s. --node NAME prints one part.", strings.Join(link.nodes, ", "))
		}
		lan.write(link.families)
	}
	return t.String(), nil
}

// vendorLink is a link as the routers see it, with the nodes that have such a link.
type vendorLink struct {
	config.OSPFLink

	nodes    []string
	families []family
}

// vendorLinks returns the different links of the nodes that the options select.
func vendorLinks(cfg *config.Config, o Options) (links []vendorLink) {
	for _, n := range cfg.Nodes {
		isSelected := (o.Node == "" || n.Name == o.Node) && o.printsLinkOf(cfg, n.Name)
		if !isSelected || len(familiesViaKernel(cfg, n.Name)) == 0 {
			continue
		}
		stated := statedLink(cfg, n.Name, o)
		i := slices.IndexFunc(links, func(l vendorLink) bool {
			return isSameAtRouters(l.OSPFLink, stated) && (l.Network == PointToPoint) == (stated.Network == PointToPoint)
		})
		if i < 0 {
			i = len(links)
			links = append(links, vendorLink{OSPFLink: stated})
		}
		links[i].nodes = append(links[i].nodes, n.Name)
		links[i].families = familiesViaKernel(cfg, links[i].nodes...)
	}
	return links
}

func (l *vendorLAN) write(families []family) {
	l.writeHeader()
	if l.ospf.BFD != nil {
		l.prepareBFD()
	}
	for _, f := range families {
		l.writeFamily(f)
	}
	l.line("%s", l.commentMark)
	l.redirects(families)
	l.howToSave()
}

// familiesViaKernel returns the address families in which some nodes announce VIPs as kernel routes. No name means any node.
func familiesViaKernel(cfg *config.Config, nodes ...string) []family {
	var vips []permit
	for i := range cfg.Services {
		s := &cfg.Services[i]
		isOnNode := len(nodes) == 0 || slices.ContainsFunc(nodes, func(node string) bool { return slices.Contains(s.Order, node) })
		if !isOnNode || !s.HasVia(config.ViaKernel) {
			continue
		}
		for _, p := range s.VIPs {
			vips = append(vips, permit{Prefix: p})
		}
	}
	return families(vips)
}

func newVendorLAN(t *text, ospf *config.OSPF, link vendorLink) (*vendorLAN, error) {
	if link.Network == PointToPoint {
		return nil, fmt.Errorf("the link is %s, but the configuration for %s is for a broadcast link; "+
			"state network: broadcast in the file, and leave --network out", link.Network, t.system)
	}
	if err := cmp.Or(checkLink(link.OSPFLink), checkJunosUnit(t.options.For, "router_interface", link.RouterInterface)); err != nil {
		return nil, err
	}
	area, err := dottedArea(cmp.Or(link.Area, backbone))
	if err != nil {
		return nil, err
	}
	secret, err := readOSPFKey(t.options, ospf, link.families)
	if err != nil {
		return nil, err
	}
	lan := &vendorLAN{text: t, ospf: ospf, area: area, isNSSA: link.IsNSSA(), hasSecret: secret != ""}
	switch {
	case !lan.hasSecret:
		secret = "the first line of " + ospf.PasswordFile + " on the host"
	case t.options.For == Junos:
		secret = `"` + secret + `"`
	}
	name := t.routerInterface
	if !lan.knowsInterface() {
		name = "INTERFACE"
	}
	conservative := ""
	if lan.needsConservativeTimer() {
		conservative = " conservative"
	}
	bfd := cmp.Or(ospf.BFD, &config.OSPFBFD{})
	// Each LAN has its own key chain, because another cluster may have another key.
	keyChain := "RHID-OSPF-" + notAlphanumeric.ReplaceAllString(name, "-")
	lan.placeholders = strings.NewReplacer(
		"IFNAME", name, "AREA", area.String(), "SECRET", secret, " CONSERVATIVE", conservative, "KEYCHAIN", keyChain,
		"HELLO", strconv.Itoa(seconds(ospf.Hello())), "DEAD", strconv.Itoa(seconds(ospf.Dead())),
		"INTERVAL", strconv.Itoa(milliseconds(bfd.Interval)), "MULTIPLIER", strconv.Itoa(bfd.Multiplier),
	)
	return lan, nil
}

// dottedArea returns an area's ID in the dotted form, which every vendor reads.
func dottedArea(area string) (netip.Addr, error) {
	id, err := config.ParseArea(area)
	if err != nil {
		return id, fmt.Errorf("--area %q %w", area, err)
	}
	return id, nil
}

// knowsInterface reports whether the operator has named the interface. No hardware router has one with the default name.
func (l *vendorLAN) knowsInterface() bool { return l.routerInterface != defaultInterface }

// needsConservativeTimer reports whether the router would silently lengthen the dead interval, as Huawei VRP does.
func (l *vendorLAN) needsConservativeTimer() bool {
	return l.options.For == Huawei && l.ospf.Dead() < huaweiShortestDead
}

func (l *vendorLAN) writeHeader() {
	l.comment("The router (%s): OSPF on the LAN with rhid's hosts. Merge this with what is there.", l.system)
	l.testStatus()
	if l.options.Side != SideRouter {
		l.comment("To print the hosts' side: rhid config router --via kernel --network broadcast --side host --for frr (or bird)")
	}
	if l.options.For == Junos {
		l.comment("Enter this in configuration mode. A delete may warn that its statement was not found, which is harmless.")
	} else {
		l.comment("The process number is your choice: replace 1 with that of the router's OSPF process. A new one needs a router ID.")
	}
	l.comment("The hosts have priority 0, so a router must be the designated router. Any priority above 0 will do.")
	l.comment("Load this into each router on that LAN. Their priorities stay as they are.")
	l.comment("The interface needs an address in each family, and the hosts' MTU. If it is in another area, remove it there first.")
	if !l.isNSSA {
		l.comment("Area %s must be a normal area. For an NSSA, state area_type: nssa in rhid's file. A stub area carries no VIPs.", l.area)
	}
	l.comment("Warning: other OSPF neighbours on this LAN lose their adjacency until they have the same timers and key.")
	if l.ospf.PasswordFile != "" {
		l.comment("If the interface has another key with ID 1, delete that first.")
	}
	if l.ospf.PasswordFile != "" && l.options.For == Huawei {
		l.comment("CloudEngine V300 takes an MD5 key only after: install feature-software WEAKEA")
	}
	if l.options.For == NXOS {
		l.comment("If the hosts are on a vPC, its domain needs peer-gateway and layer3 peer-router.")
	}
	if l.needsConservativeTimer() {
		l.comment("Without the keyword conservative, VRP waits at least %s for a silent host. Omit it if the release lacks it.",
			huaweiShortestDead)
	}
}

// prepareBFD enables BFD on the routers that need it, and warns of timers that many routers refuse.
func (l *vendorLAN) prepareBFD() {
	const (
		leastMultiplier = 3
		mostMultiplier  = 50
		leastInterval   = 50 * time.Millisecond
	)
	if b := l.ospf.BFD; b.Multiplier < leastMultiplier || b.Multiplier > mostMultiplier || b.Interval < leastInterval {
		l.comment("Warning: many routers take only a BFD multiplier of %d to %d, and an interval of %s or more.",
			leastMultiplier, mostMultiplier, leastInterval)
		l.comment("Change kernel.ospf.bfd if this one refuses.")
	}
	if commands := vendorOSPFSyntax(l.options.For).enableBFD; commands != nil {
		l.prerequisite("enable BFD, which the commands below require", commands...)
	}
}

// writeFamily writes OSPFv2 for IPv4, or OSPFv3 for IPv6.
func (l *vendorLAN) writeFamily(f family) {
	syntax := vendorOSPFSyntax(l.options.For)
	version, commands := "OSPFv2", syntax.v2
	if f.name == "ipv6" {
		version, commands = "OSPFv3", syntax.v3
	}
	l.line("%s", l.commentMark)
	l.comment("%s, for the %s VIPs.", version, strings.Replace(f.name, "ip", "IP", 1))
	if commands.process != nil {
		l.prerequisite("start "+version+", unless the router runs it already", l.fill(commands.process)...)
	}
	if commands.throttling != nil {
		l.routerWide(fasterTimersPurpose, commands.throttling...)
	} else {
		l.comment("Optional: short SPF and LSA arrival timers. rhid has no confirmed command for them in %s.", version)
	}
	if l.isNSSA {
		l.comment("%s", existingAreaNote)
		l.writeCommands(commands.nssa, true)
	}

	onInterface := commands.link
	if l.ospf.BFD != nil {
		onInterface = slices.Concat(onInterface, commands.bfd)
	}
	hasKey := l.ospf.PasswordFile != ""
	if hasKey && f.name == "ipv6" {
		hasKey = l.options.signsOSPF6()
		if hasKey {
			l.comment("Hosts with FRR before 9.1 cannot verify this key. For those, use --no-ospf6-key on both sides.")
		} else {
			l.comment("%s", unsignedOSPF6Note)
		}
	}
	if hasKey {
		l.writeCommands(commands.keyChain, true)
		onInterface = commands.withKey(onInterface)
	}
	cannotAuthenticate := hasKey && commands.key == nil
	if cannotAuthenticate {
		l.warnOfMissingTrailer()
	}
	if !l.knowsInterface() {
		l.comment("Add by hand, or name the interface with --router-interface:")
	}
	all := slices.Concat(syntax.enterInterface, onInterface, syntax.leaveInterface, commands.activate)
	l.writeCommands(all, l.knowsInterface() && !cannotAuthenticate)
}

func (l *vendorLAN) warnOfMissingTrailer() {
	l.comment("Warning: the hosts authenticate OSPFv3 with a trailer (RFC 7166, HMAC-SHA-256, key ID 1), and rhid knows")
	l.comment("only IPsec for OSPFv3 on %s. Without the trailer there is no adjacency, and no route to an IPv6 VIP.", l.system)
	l.comment("If the release has it, add it by hand to the commands below, which are comments until then.")
	l.comment("Otherwise print both sides with --no-ospf6-key.")
}

// writeCommands writes commands, or comments if they are not ready to load. A command that lacks its key is always a comment.
func (l *vendorLAN) writeCommands(commands []string, isReady bool) {
	for _, command := range commands {
		write := l.line
		lacksKey := !l.hasSecret && strings.Contains(command, "SECRET")
		if !isReady || lacksKey {
			write = l.comment
		}
		write("%s", l.placeholders.Replace(command))
	}
}

// fill returns the commands with their placeholders replaced.
func (l *vendorLAN) fill(commands []string) []string {
	out := make([]string, len(commands))
	for i, command := range commands {
		out[i] = l.placeholders.Replace(command)
	}
	return out
}
