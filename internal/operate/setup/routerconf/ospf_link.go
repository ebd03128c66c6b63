package routerconf

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config"
)

// This file decides the settings on which both ends of a host's OSPF link must agree.

// The OSPF network types.
const (
	Broadcast    = config.NetworkBroadcast
	PointToPoint = config.NetworkPointToPoint
)

const (
	// longestMD5Key is the size of an OSPFv2 key (RFC 2328, appendix D.3). Routers silently cut a longer one.
	longestMD5Key = 16
	// maxLinkCost keeps transit traffic off a link (RFC 6987). OSPFv3 hosts use it instead of the daemons' stub-router
	// commands: those clear the R-bit or the V6-bit, and routers then ignore the host's external routes too.
	maxLinkCost = 65535
)

// backbone is the area of a link that states none.
const backbone = "0"

const unsignedOSPF6Note = "OSPFv3 has no key here, so the other end must have none either (--no-ospf6-key)."

// link is the OSPF link between a host and its routers.
type link struct {
	config.OSPF // Its OSPFLink has what the options and the file state about this link.

	network    string
	key        string // empty if there is none, or if the text must not show it
	signsOSPF6 bool   // OSPFv3 uses the key too
}

func (l *link) isBroadcast() bool { return l.network == Broadcast }

func (l *link) authenticates(f family) bool {
	return l.PasswordFile != "" && (f.name == "ipv4" || l.signsOSPF6)
}

// writeWithKey writes commands in which KEY stands for the key. They are comments if the text must not show it.
func (l *link) writeWithKey(t *text, commands ...string) {
	for _, command := range commands {
		if l.key == "" {
			t.comment("%s", strings.Replace(command, "KEY", "the first line of "+l.PasswordFile+" on the host", 1))
		} else {
			t.line("%s", strings.Replace(command, "KEY", l.key, 1))
		}
	}
}

// statedLink returns what the options state about a node's link, or else the file.
func statedLink(cfg *config.Config, node string, o Options) config.OSPFLink {
	cfg, _ = o.asReadBy(cfg, node)
	given := config.OSPFLink{
		Area: o.Area, AreaType: o.AreaType, Network: o.Network, Interface: o.HostInterface, RouterInterface: o.RouterInterface,
	}
	stated := cfg.OSPFLinkOf(node)
	isForOtherVendor := stated.RouterVendor != "" && stated.RouterVendor != o.For
	if isForOtherVendor && checkJunosUnit(o.For, "router_interface", stated.RouterInterface) != nil {
		stated.RouterInterface = "" // The name is right for the file's routers, so it is no error that Junos cannot use it.
	}
	return given.Or(stated)
}

// AssumedLink returns the defaults that a text for OSPF uses because neither the options nor the file state a value.
// They are written as flags.
func AssumedLink(cfg *config.Config, o Options) (flags []string) {
	for i := range cfg.Nodes {
		node := cfg.Nodes[i].Name
		if o.Via != config.ViaKernel || (o.Node != "" && o.Node != node) || len(newHost(cfg, &cfg.Nodes[i], o).families) == 0 {
			continue
		}
		stated := statedLink(cfg, node, o)
		if stated.Interface == "" && o.Side != SideRouter {
			flags = append(flags, "--interface "+defaultInterface)
		}
		if stated.RouterInterface == "" && o.Side != SideHost {
			flags = append(flags, "--router-interface "+defaultInterface)
		}
		if stated.Area == "" {
			flags = append(flags, "--area "+backbone)
		}
	}
	return distinct(flags)
}

// checkLink refuses what flags can make of a link. The file's own keys have been validated.
func checkLink(l config.OSPFLink) error {
	area, err := dottedArea(cmp.Or(l.Area, backbone))
	if err == nil && l.IsNSSA() && area.IsUnspecified() {
		return errors.New("area 0 cannot be an NSSA; give another --area, or --area-type normal")
	}
	return err
}

// isSameAtRouters reports whether two links need the same commands at their routers.
func isSameAtRouters(a, b config.OSPFLink) bool {
	return isSameArea(cmp.Or(a.Area, backbone), cmp.Or(b.Area, backbone)) && a.IsNSSA() == b.IsNSSA() && a.RouterInterface == b.RouterInterface
}

// networkType returns the stated type of a node's link, or else chooses one. Broadcast works on any Ethernet, and lets a
// second node join later.
// A node that has its subnet to itself keeps the point-to-point link of 0.6.0, so that a new text does not end its
// adjacency. A key ends the adjacency anyway, so with one the link is always broadcast.
func networkType(cfg *config.Config, n *config.Node, stated config.OSPFLink) string {
	switch {
	case stated.Network != "":
		return stated.Network
	case cfg.Kernel.OSPF.PasswordFile != "", sharesSubnet(cfg, n), stated.RouterVendor != "" && IsHardware(stated.RouterVendor):
		return Broadcast
	default:
		return PointToPoint
	}
}

// sharesSubnet reports whether another node is in the same /24 or /64. The configuration has no prefix lengths.
func sharesSubnet(cfg *config.Config, n *config.Node) bool {
	const usualLength4, usualLength6 = 24, 64
	length := usualLength4
	if n.Address.Is6() {
		length = usualLength6
	}
	subnet, err := n.Address.Prefix(length)
	isNeighbour := func(other config.Node) bool { return other.Name != n.Name && subnet.Contains(other.Address) }
	return err == nil && slices.ContainsFunc(cfg.Nodes, isNeighbour)
}

// readOSPFKey returns the key to print, or "" if there is none or the operator has not asked for it.
func readOSPFKey(o Options, ospf *config.OSPF, families []family) (string, error) {
	if ospf.PasswordFile == "" || o.OSPFPassword == nil {
		return "", nil
	}
	key, err := o.OSPFPassword()
	if err != nil {
		return "", err
	}
	if err := checkOSPFKey(o.For, key, families); err != nil {
		return "", fmt.Errorf("the OSPF key in %s %w; change it, or omit --secrets", ospf.PasswordFile, err)
	}
	return key, nil
}

// checkOSPFKey refuses a key that the two ends of a link would not use alike. The error never quotes it.
func checkOSPFKey(vendor, key string, families []family) error {
	const shortestHuaweiCiphertext = 20
	hasIPv4 := slices.ContainsFunc(families, func(f family) bool { return f.name == "ipv4" })
	looksEncrypted := (vendor == Junos && strings.HasPrefix(key, "$9$")) ||
		(vendor == Huawei && strings.HasPrefix(key, "%") && len(key) >= shortestHuaweiCiphertext)
	switch {
	case hasIPv4 && len(key) > longestMD5Key:
		return fmt.Errorf("has %d bytes, but OSPFv2 with MD5 allows at most %d", len(key), longestMD5Key)
	case looksEncrypted:
		return fmt.Errorf("begins like an encrypted key, so %s may try to decrypt it", dialects[vendor].system)
	}
	return checkSecret(vendor, key)
}

// CanAuthenticateOSPF6 reports whether a host's routing daemon and a router share an OSPFv3 authentication trailer
// (RFC 7166). FRR before 9.1 computes it wrongly, so it agrees only with itself. An unknown version counts as such.
func CanAuthenticateOSPF6(daemon, router, frrVersion string) bool {
	switch {
	case IsHardware(router) && vendorOSPFSyntax(router).v3.key == nil:
		return false
	case daemon == FRR && router == FRR:
		return !lacksOSPF6Trailer(frrVersion)
	case daemon == FRR || router == FRR:
		return frrVersion != "" && !config.IsFRRBefore(frrVersion, 9, 1)
	default:
		return true
	}
}

// signsOSPF6 reports whether the text gives OSPFv3 the key, if there is one.
func (o *Options) signsOSPF6() bool {
	return !o.NoOSPF6Key && (o.For != FRR || !lacksOSPF6Trailer(o.FRRVersion))
}

// CheckArea refuses what is not the ID of an OSPF area.
func CheckArea(area string) error {
	_, err := config.ParseArea(area)
	return err
}

// warnOfLostAdjacency begins a text with a warning if loading it over Options.Current ends the adjacency on an interface.
func warnOfLostAdjacency(t *text, h host, device, side string) {
	if t.options.Current == "" {
		return
	}
	var changes []string
	for _, f := range h.families {
		changes = slices.Concat(changes, h.link.changesFrom(t, f, device), h.areaChanges(t, f, device, side))
	}
	if changes == nil {
		return
	}
	t.comment("WARNING: loading this ends the OSPF adjacency on %s, because", device)
	t.comment("%s.", strings.Join(distinct(changes), ", and "))
	t.comment("It returns when both ends have their new configurations. Drain the nodes on this link first.")
}

// linkSettings are the settings that an interface has now.
type linkSettings struct {
	network, dead, key string
}

// changesFrom describes how the link differs from Options.Current.
func (l *link) changesFrom(t *text, f family, device string) (changes []string) {
	old, runs := t.current.ospfSettings(f, device)
	if !runs {
		return nil
	}
	if old.network != l.network {
		changes = append(changes, fmt.Sprintf("the link becomes %s (--network %s keeps it)", l.network, old.network))
	}
	if dead := fmt.Sprint(seconds(l.Dead())); old.dead != dead {
		changes = append(changes, "the dead interval becomes "+dead+" s")
	}
	printsKey := l.authenticates(f) && l.key != ""
	switch {
	case l.authenticates(f) && old.key == "":
		changes = append(changes, "it gets a key")
	case printsKey && old.key != l.key:
		changes = append(changes, "the key changes")
	case !printsKey && old.key != "" && t.options.For == BIRD: // FRR keeps what a text does not mention
		changes = append(changes, "it loses its key (--secrets prints the one in kernel.ospf)")
	}
	return changes
}

// areaChanges describes how the link's area differs from that of Options.Current.
func (h host) areaChanges(t *text, f family, device, side string) []string {
	area, areaType := t.current.areaOf(f, device, h.frrInstance(f, side))
	isReplaced := t.options.For == BIRD // FRR keeps what is not stated
	switch {
	case area == "":
		return nil
	case !isSameArea(area, h.options.Area) && (isReplaced || h.link.Area != ""):
		return []string{fmt.Sprintf("the area changes from %s to %s", area, h.options.Area)}
	case areaType != cmp.Or(h.link.AreaType, config.AreaNormal) && (isReplaced || h.link.AreaType != ""):
		return []string{"the area's type becomes " + cmp.Or(h.link.AreaType, config.AreaNormal)}
	}
	return nil
}

// areaOf returns the area of an interface of FRR, or of rhid's protocol of BIRD, and its type. The area is empty if it is unknown.
func (c *current) areaOf(f family, device, frrInstance string) (area, areaType string) {
	for _, s := range c.statements {
		if strings.HasPrefix(s.section, f.birdOSPFProtocol()) && len(s.words) > 1 && s.words[0] == "area" {
			if slices.Contains(s.words, "nssa;") {
				return s.words[1], config.AreaNSSA
			}
			return s.words[1], config.AreaNormal
		}
	}
	area = c.interfaceAreas(f)[device]
	return area, c.areaType(frrInstance, area)
}

// These patterns find a setting in the commands of FRR or BIRD.
var (
	pointToPointSetting = regexp.MustCompile(`network point-to-point|type (ptp|pointopoint)`)
	deadSetting         = regexp.MustCompile(`\bdead(?:-interval)? (\d+)`)
	keySetting          = regexp.MustCompile(`(?:-key 1 md5|hash-algo \S+ key) (\S+)|password "([^"]*)"`)
)

// ospfSettings returns the settings of one address family on an interface of FRR, or in rhid's protocol of BIRD.
// It reports false if there are none.
func (c *current) ospfSettings(f family, device string) (linkSettings, bool) {
	var commands string
	for _, s := range c.statements {
		command := strings.Join(s.words, " ")
		isOnInterface := strings.HasPrefix(s.section+" ", "interface "+device+" ") && strings.HasPrefix(command, f.ip+" "+f.ospf+" ")
		if isOnInterface || strings.HasPrefix(s.section, f.birdOSPFProtocol()) {
			commands += command + "\n"
		}
	}
	settings := linkSettings{network: Broadcast, dead: "40"} // the defaults, which a running configuration omits
	if pointToPointSetting.MatchString(commands) {
		settings.network = PointToPoint
	}
	if match := deadSetting.FindStringSubmatch(commands); match != nil {
		settings.dead = match[1]
	}
	if match := keySetting.FindStringSubmatch(commands); match != nil {
		settings.key = match[1] + match[2]
	}
	return settings, commands != ""
}
