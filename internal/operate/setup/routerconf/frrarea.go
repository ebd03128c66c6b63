package routerconf

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/config"
)

// This file puts a link into its OSPF area on FRR. No one text suits every state of FRR, so the commands depend on
// Options.Current, and without it comments say what else may be needed:
//
//   - ospfd takes areas either from the interfaces or from network statements, and refuses the other form.
//   - It refuses a second area for an interface, and also the removal of an area that the interface lacks.
//   - `no area ID nssa` for a normal area makes FRR 10 ignore a later `area ID nssa`, until ospfd restarts.
//   - `area ID nssa` for an existing NSSA drops its options, such as no-summary, and flushes the device's external LSAs.

// networkStatement puts the interfaces whose address is in a prefix into an area. The longest prefix wins.
type networkStatement struct {
	prefix netip.Prefix
	area   string
}

func (s networkStatement) String() string { return fmt.Sprintf("network %s area %s", s.prefix, s.area) }

// isSameArea reports whether two spellings, such as 10 and 0.0.0.10, name one area.
func isSameArea(a, b string) bool {
	first, firstErr := config.ParseArea(a)
	second, secondErr := config.ParseArea(b)
	return firstErr == nil && secondErr == nil && first == second
}

// networkStatements returns those of OSPFv2 in the default VRF.
func (c *current) networkStatements() (all []networkStatement) {
	for _, s := range c.statements {
		words := s.words
		isRemoval := len(words) > 0 && words[0] == "no"
		if isRemoval {
			words = words[1:]
		}
		if s.section != "router ospf" || len(words) != 4 || words[0] != "network" {
			continue
		}
		prefix, err := netip.ParsePrefix(words[1])
		if err != nil {
			continue
		}
		all = slices.DeleteFunc(all, func(earlier networkStatement) bool { return earlier.prefix == prefix })
		if !isRemoval {
			all = append(all, networkStatement{prefix, words[3]})
		}
	}
	return all
}

// interfaceAreas returns the area of each interface that names its own, in one address family.
func (c *current) interfaceAreas(f family) map[string]string {
	areas := map[string]string{}
	for _, s := range c.statements {
		command := strings.Join(s.words, " ")
		area, isOfInterface := strings.CutPrefix(command, f.ip+" "+f.ospf+" area ")
		isLegacy := f.name == "ipv6" && len(s.words) == 4 && s.words[0] == "interface" && s.words[2] == "area"
		switch {
		case isOfInterface && s.isOfInterface():
			areas[strings.Fields(s.section)[1]] = strings.Fields(area)[0]
		case isLegacy:
			areas[s.words[1]] = s.words[3]
		}
	}
	return areas
}

// areaType returns config.AreaNormal, config.AreaNSSA or "stub" for an area of an OSPF instance, such as "router ospf6".
func (c *current) areaType(instance, area string) string {
	for _, s := range c.statements {
		isOfArea := s.section == instance && len(s.words) > 2 && s.words[0] == "area" && isSameArea(s.words[1], area)
		if isOfArea && (s.words[2] == config.AreaNSSA || s.words[2] == "stub") {
			return s.words[2]
		}
	}
	return config.AreaNormal
}

// ipv4Subnet returns the subnet of an interface, if FRR has configured its address.
func (c *current) ipv4Subnet(device string) netip.Prefix {
	for _, s := range c.statements {
		if s.section == "interface "+device && len(s.words) > 2 && s.words[0] == "ip" && s.words[1] == "address" {
			if address, err := netip.ParsePrefix(s.words[2]); err == nil {
				return address.Masked()
			}
		}
	}
	return netip.Prefix{}
}

// usesNetworkStatements reports whether a router takes the areas of OSPFv2 from network statements.
func (t *text) usesNetworkStatements() bool {
	if t.options.Current == "" {
		return t.options.LAN.IsValid()
	}
	return len(t.current.networkStatements()) > 0
}

// lanPrefix returns the IPv4 subnet of the routers' interface, if it is known.
func (t *text) lanPrefix() netip.Prefix {
	if t.options.LAN.IsValid() {
		return t.options.LAN.Masked()
	}
	return t.current.ipv4Subnet(t.routerInterface)
}

// frrAreaNotes says what to do on a device that is not as a text without Options.Current assumes.
func frrAreaNotes(t *text, h host, device, side string) {
	if t.options.Current != "" {
		return
	}
	hasIPv4 := slices.ContainsFunc(h.families, func(f family) bool { return f.name == "ipv4" })
	if side == SideRouter && hasIPv4 && !t.usesNetworkStatements() {
		t.comment("If the router has network statements under `router ospf`, keep them. FRR then refuses `ip ospf area` below,")
		t.comment("so delete that line, and add this under `router ospf`, with the subnet of %s: network SUBNET area %s", device, h.options.Area)
		t.comment("rhid config router does both for you with --lan SUBNET.")
	}
	if h.link.Area == "" {
		return
	}
	t.comment("To change a link that already runs OSPF, print this with --current FILE, which adds the removals.")
	t.comment("By hand, a wrong area goes with `no ip ospf area` and `no ipv6 ospf6 area` under `interface %s`,", device)
	t.comment("and a wrong NSSA with `no area ID nssa` under `router ospf` and `router ospf6`.")
}

// frrInterfaceArea writes the area under an interface, after the removal of another one.
func frrInterfaceArea(t *text, h host, f family, device string) {
	word := f.ip + " " + f.ospf
	if _, leaves := h.leavesArea(t, f, device); leaves {
		t.line(" no %s area", word)
	}
	t.line(" %s area %s", word, h.options.Area)
}

// frrLegacyInterfaceArea is frrInterfaceArea for an FRR that has the command under `router ospf6`.
func frrLegacyInterfaceArea(t *text, h host, f family, device string) {
	if old, leaves := h.leavesArea(t, f, device); leaves {
		t.line(" no interface %s area %s", device, old)
	}
	t.line(" interface %s area %s", device, h.options.Area)
}

// leavesArea reports that an interface is now in another area than the stated one, and returns that. The default of
// area 0 removes nothing, because the operator may only have forgotten --area.
func (h host) leavesArea(t *text, f family, device string) (string, bool) {
	old, isSet := t.current.interfaceAreas(f)[device]
	return old, isSet && h.link.Area != "" && !isSameArea(old, h.link.Area)
}

// frrNetworkStatement puts a router's LAN into the area. A wider statement stays, because other links depend on it.
func frrNetworkStatement(t *text, h host) error {
	lan := t.lanPrefix()
	statements := t.current.networkStatements()
	if !lan.IsValid() {
		statement, found := statementOfLAN(t, h)
		if !found || !isSameArea(statement.area, h.options.Area) {
			return fmt.Errorf("--current: the router has network statements, and none puts %s into area %s; "+
				"give the IPv4 subnet of its interface %s with --lan, as in --lan 10.1.0.0/24", h.node, h.options.Area, t.routerInterface)
		}
		t.comment(" Already set: %s. If %s is not in that range, give its subnet with --lan.", statement, t.routerInterface)
		return nil
	}
	for _, s := range statements {
		isWithinLAN := s.prefix.Bits() >= lan.Bits() && lan.Contains(s.prefix.Addr())
		if isWithinLAN && h.link.Area != "" && !isSameArea(s.area, h.link.Area) {
			t.line(" no %s", s)
		}
	}
	t.line(" %s", networkStatement{lan, h.options.Area})
	return nil
}

// statementOfLAN finds the network statement that applies to a host's LAN, if the LAN's subnet is unknown. That is the
// longest one with the node's address. A node may gossip on a management network, though. So if the router's interface has
// rhid's settings already, the only statement of the area counts too, unless that area is the backbone, which has the WAN.
func statementOfLAN(t *text, h host) (networkStatement, bool) {
	statements := t.current.networkStatements()
	covering := where(statements, func(s networkStatement) bool { return s.prefix.Contains(h.address) })
	if len(covering) > 0 {
		return slices.MaxFunc(covering, func(a, b networkStatement) int { return a.prefix.Bits() - b.prefix.Bits() }), true
	}
	hasSettings := slices.ContainsFunc(t.current.statements, func(s statement) bool {
		return s.section == "interface "+t.routerInterface && strings.Join(s.words, " ") == frrRetransmitCommand
	})
	ofArea := where(statements, func(s networkStatement) bool { return isSameArea(s.area, h.options.Area) })
	if hasSettings && len(ofArea) == 1 && !isSameArea(h.options.Area, backbone) {
		return ofArea[0], true
	}
	return networkStatement{}, false
}

// frrRetransmitCommand is in the text of every release, and is no default, so a running configuration shows it.
const frrRetransmitCommand = "ip ospf retransmit-interval 1"

// areaTypeCommands returns the commands that give the area its stated type in an OSPF instance.
func (h host) areaTypeCommands(t *text, instance string) (commands []string) {
	old := t.current.areaType(instance, h.options.Area)
	if h.link.AreaType == "" || h.link.AreaType == old {
		return nil
	}
	if old != config.AreaNormal {
		commands = append(commands, fmt.Sprintf(" no area %s %s", h.options.Area, old))
	}
	if h.link.IsNSSA() {
		commands = append(commands, fmt.Sprintf(" area %s nssa", h.options.Area))
	}
	return commands
}

// frrRouterAreaType writes the type of the area on a router. It leaves an area with other links to Options.RouterWide.
func frrRouterAreaType(t *text, h host, f family) {
	commands := h.areaTypeCommands(t, "router "+f.ospf)
	switch {
	case commands == nil:
	case t.hasOtherLinks(f, h.options.Area):
		t.routerWide("change the area's type, which ends its other adjacencies until those neighbours follow", commands...)
	default:
		if t.options.Current == "" {
			t.comment(" %s", existingAreaNote)
		}
		t.line("%s", strings.Join(commands, "\n"))
	}
}

const existingAreaNote = "If the router already has this area, leave the NSSA command out: it would replace the area's type and options."

// hasOtherLinks reports whether the router may have more than the hosts' LAN in an area.
func (t *text) hasOtherLinks(f family, area string) bool {
	for device, other := range t.current.interfaceAreas(f) {
		if device != t.routerInterface && isSameArea(other, area) {
			return true
		}
	}
	return f.name == "ipv4" && slices.ContainsFunc(t.current.networkStatements(), func(s networkStatement) bool {
		return s.prefix != t.lanPrefix() && isSameArea(s.area, area)
	})
}
