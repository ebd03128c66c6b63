package routerconf

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/owned"
)

const mainTable = 254

// host is a node whose VIPs are announced as kernel routes.
type host struct {
	options  Options
	node     string
	site     string
	address  netip.Addr
	link     link
	routerID netip.Addr
	protocol int
	table    int
	vrf      string   // empty for the default VRF
	tiers    []int    // nil without tiers
	devices  []string // the devices of IPv6 routes, one for each tier; nil without kernel.tier_devices
	families []family
	idle     []family // the families without VIPs
	services []*config.Service

	hasTakeoverTier bool // the first tier is not that of a rank
	legacyOSPF6     bool // see usesLegacyOSPF6
	// statesLink reports whether rhid's file states something about the link. Only then does the host get a filter for OSPF's routes.
	// A host that was prepared without the filter may reach its clients by the routes that the filter would drop.
	statesLink bool
}

func writeKernel(cfg *config.Config, t *text) (string, error) {
	o := &t.options
	legacyOSPF6, err := usesLegacyOSPF6(o.FRRVersion)
	if err != nil {
		return "", err
	}
	key, err := readOSPFKey(*o, &cfg.Kernel.OSPF, familiesViaKernel(cfg))
	if err != nil {
		return "", err
	}
	var hosts []host
	for i := range cfg.Nodes {
		h := newHost(cfg, &cfg.Nodes[i], *o)
		h.legacyOSPF6 = legacyOSPF6
		h.link.key = key
		if len(h.families) == 0 || !o.printsLinkOf(cfg, h.node) {
			continue
		}
		if err := checkLink(h.link.OSPFLink); err != nil {
			return "", err
		}
		hosts = append(hosts, h)
	}
	if err := selectOSPFDevice(t, hosts); err != nil {
		return "", err
	}
	links := groupByLink(hosts)
	if o.LAN.IsValid() && o.Node == "" && len(links) > 1 {
		return "", errors.New("--lan is for one link, and the nodes are on several; name a node on that link with --node")
	}
	for _, neighbours := range links {
		if err := writeLink(t, neighbours); err != nil {
			return "", err
		}
	}
	if t.Len() == 0 {
		return "", errors.New("no service of such a node is announced via kernel")
	}
	return t.String(), nil
}

// groupByLink returns the hosts that one router's text serves: those on one LAN, or else a single one.
func groupByLink(hosts []host) (groups [][]host) {
	for _, h := range hosts {
		i := slices.IndexFunc(groups, func(g []host) bool { return h.sharesLAN(g[0]) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], h)
	}
	return groups
}

// sharesLAN reports whether two hosts are in one site, and on broadcast links that are the same to the routers.
func (h host) sharesLAN(other host) bool {
	return h.site == other.site && h.link.isBroadcast() && other.link.isBroadcast() && isSameAtRouters(h.link.OSPFLink, other.link.OSPFLink)
}

// writeLink writes the texts of the hosts on one link, and then that of their routers.
func writeLink(t *text, hosts []host) error {
	o := t.options
	printed := slices.DeleteFunc(slices.Clone(hosts), func(h host) bool { return o.Node != "" && h.node != o.Node })
	if len(printed) == 0 {
		return nil
	}
	if o.Side != SideRouter {
		for _, h := range printed {
			if err := writeHost(t, h); err != nil {
				return err
			}
		}
	}
	if o.Side == SideHost {
		return nil
	}
	return writeOSPFRouter(t, hosts)
}

func writeHost(t *text, h host) error {
	if !h.routerID.IsValid() {
		return fmt.Errorf("node %s has an IPv6 address, and OSPF needs an IPv4-style ID: give the node a router_id", h.node)
	}
	write := birdKernel
	if t.options.For == FRR {
		if err := checkFRRTable(h); err != nil {
			return err
		}
		write = frrKernel
	}
	warnOfLostAdjacency(t, h, h.options.HostInterface, SideHost)
	t.testStatus()
	if !h.link.isBroadcast() && h.link.Network == "" {
		t.comment("The link is point-to-point. If other OSPF speakers share it, print both sides with --network broadcast.")
	}
	write(t, h)
	t.howToSave()
	return nil
}

// writeOSPFRouter writes the routers' side of a link. It has the address families of all hosts there.
func writeOSPFRouter(t *text, hosts []host) error {
	var names []string
	var vips []permit
	for _, h := range hosts {
		names = append(names, h.node)
		for _, f := range h.families {
			vips = append(vips, f.vips...)
		}
	}
	all := hosts[0]
	all.families = families(vips)
	t.routerInterface = all.options.RouterInterface
	warnOfLostAdjacency(t, all, t.routerInterface, SideRouter)
	t.testStatus()
	t.comment("The router (%s) on the link to %s. Merge with what is there.", t.system, strings.Join(names, ", "))
	t.comment("Other OSPF neighbours on %s need the same network type, timers and key.", t.routerInterface)
	if all.link.isBroadcast() {
		t.comment("The hosts have priority 0, so a router needs a higher one, as it has by default.")
		t.comment("Load this into each router on that LAN. Their priorities stay as they are.")
	}
	if t.options.For == BIRD {
		birdOSPFRouter(t, all)
	} else if err := frrOSPFRouter(t, all); err != nil {
		return err
	}
	t.redirects(all.families)
	t.howToSave()
	return nil
}

func newHost(cfg *config.Config, n *config.Node, o Options) host {
	cfg, n = o.asReadBy(cfg, n.Name)
	stated := statedLink(cfg, n.Name, o)
	o.HostInterface = cmp.Or(stated.Interface, defaultInterface)
	o.RouterInterface = cmp.Or(stated.RouterInterface, defaultInterface)
	o.Area = cmp.Or(stated.Area, backbone)
	h := host{options: o, node: n.Name, site: n.Site, routerID: n.RouterID, protocol: cfg.Kernel.Protocol, table: cfg.Kernel.Table}
	h.link = link{OSPF: cfg.Kernel.OSPF, network: networkType(cfg, n, stated), signsOSPF6: o.signsOSPF6()}
	h.link.OSPFLink = stated
	h.address = n.Address
	h.statesLink = cfg.OSPFLinkOf(n.Name) != config.OSPFLink{}
	h.vrf = config.VRFDevice(n.VRF, cfg.VRF)
	if cfg.Kernel.NextHop == "tier" {
		h.tiers = cfg.Kernel.Tiers
		h.devices = cfg.Kernel.TierDevices
		h.hasTakeoverTier = cfg.Kernel.TakeoverTier
	}
	var vips []permit
	for i := range cfg.Services {
		if s := &cfg.Services[i]; s.HasVia(config.ViaKernel) && slices.Contains(s.Order, n.Name) {
			h.services = append(h.services, s)
			for _, p := range s.VIPs {
				vips = addPermit(vips, p, allowed(cfg, n))
			}
		}
	}
	vips = addUnusedRanges(vips, cfg, n)
	h.families = families(vips)
	h.idle = familiesWithoutVIPs(vips)
	return h
}

func frrKernel(t *text, h host) {
	t.line("! On host %s: FRR beside rhid. It carries rhid's kernel routes into OSPF.", h.node)
	if h.statesLink { // Only the host knows its other links, so the script writes the filter. It looks for this line.
		t.comment("prepare-host.sh: filter-routes (so that OSPF's routes draw no traffic from the host's other links)")
	}
	frrAreaNotes(t, h, h.options.HostInterface, SideHost)
	for _, f := range h.families {
		if f.name == "ipv4" {
			for _, tier := range slices.Compact(slices.Clone(h.tiers)) {
				t.line("ip prefix-list RHID-TIER-%d seq 5 permit %s/32", tier, owned.TierGateway(tier))
			}
		}
	}
	frrExportFilter(t, h)
	t.line("! Nothing else leaks: a route-map ends with deny.\n!")
	source := "kernel"
	if h.table != mainTable {
		source = fmt.Sprint("table ", h.table)
		frrImportTable(t, h)
	}
	frrInterface(t, h, h.options.HostInterface, SideHost)
	for _, f := range h.families {
		instance := h.frrInstance(f, SideHost)
		t.line("%s", instance)
		frrRouterID(t, h, f)
		for _, command := range h.areaTypeCommands(t, instance) {
			t.line("%s", command)
		}
		t.line("%s", strings.Join(f.ospfTimers(), "\n"))
		if f.name == "ipv4" {
			t.comment(" The host is never a transit path (RFC 6987).")
			t.line(" max-metric router-lsa administrative")
		}
		if h.needsLegacySyntax(f) {
			frrLegacyInterfaceArea(t, h, f, h.options.HostInterface)
			t.line(" redistribute kernel route-map RHID-OSPF6\nexit")
		} else {
			t.line(" redistribute %s metric-type 1 route-map RHID-%s\nexit", source, strings.ToUpper(f.ospf))
		}
	}
}

// frrInstance returns the command that begins the OSPF instance of an address family on one side of the link.
func (h host) frrInstance(f family, side string) string {
	if side == SideHost && h.vrf != "" {
		return "router " + f.ospf + " vrf " + h.vrf
	}
	return "router " + f.ospf
}

// frrExportFilter writes the lists of VIPs, and the route-maps that give their routes a cost.
func frrExportFilter(t *text, h host) {
	writeMaps := func(families []family) {
		for _, f := range families {
			if f.name == "ipv6" {
				frrCost6(t, h, f.list)
				continue
			}
			frrCost(t, h, f.list)
			if h.table != mainTable {
				t.line("route-map RHID-IMPORT permit 10\n match ip address prefix-list %s\nexit", f.list)
			}
		}
	}
	if h.options.Current == "" {
		frrExtendLists(t, h.families)
		writeMaps(h.families)
		return
	}
	frrReplaceLists(t, h.families, writeMaps)
	for _, f := range h.idle {
		frrDeleteList(t, f)
	}
}

// frrRouterID writes the router ID, unless ospf6d is known to have it already: FRR 8.4 restarts OSPFv3 at this command,
// even for the same ID.
func frrRouterID(t *text, h host, f family) {
	command := fmt.Sprintf("%s router-id %s", f.ospf, h.routerID)
	if f.name == "ipv6" && h.options.Current != "" {
		if t.current.has(command) {
			t.comment(" Already set: %s", command)
			return
		}
		t.comment(" The next line restarts OSPFv3.")
	}
	t.line(" %s", command)
}

// ospfTimers returns the commands that make FRR flood LSAs and run SPF without delay.
func (f *family) ospfTimers() []string {
	timers := []string{" timers throttle spf 0 50 1000", " timers lsa min-arrival 0"}
	if f.name == "ipv4" {
		timers = append(timers, " timers throttle lsa all 0")
	}
	return timers
}

func frrCost(t *text, h host, list string) {
	for i, tier := range slices.Compact(slices.Clone(h.tiers)) {
		t.line("route-map RHID-OSPF permit %d", 10*(i+1))
		t.line(" match ip address prefix-list %s\n match ip next-hop prefix-list RHID-TIER-%d\n set metric %[2]d\nexit", list, tier)
	}
	if h.tiers == nil {
		t.line("! From FRR 9.0 on `+1` adds to the kernel's metric. Before, all ranks would have")
		t.line("! the same cost: set kernel.next_hop to tier.")
		t.line("route-map RHID-OSPF permit 10\n match ip address prefix-list %s", list)
		t.line(" no match ip next-hop prefix-list\n set metric +1\nexit")
	}
}

// frrCost6 writes the cost of IPv6 routes. The kernel accepts no IPv6 next hop over lo, so each tier needs its own
// device; otherwise all ranks have the same cost.
func frrCost6(t *text, h host, list string) {
	for i, device := range h.devices {
		t.line("route-map RHID-OSPF6 permit %d", 10*(i+1))
		t.line(" match ipv6 address prefix-list %s\n match interface %s\n set metric %d", list, device, h.tiers[i])
		frrLegacyMetricType(t, h)
		t.line("exit")
	}
	if h.devices != nil {
		return
	}
	cost := "+1"
	if h.tiers != nil {
		cost = strconv.Itoa(h.tiers[0])
		t.line("! Before FRR 9.0 all ranks have the same cost in IPv6, unless kernel.tier_devices")
		t.line("! gives each a device. From 9.0 on, `set metric +1` adds to the kernel's metric,")
		t.line("! here and, without tiers, in IPv4.")
	}
	t.line("route-map RHID-OSPF6 permit 10\n match ipv6 address prefix-list %s\n no match interface\n set metric %s", list, cost)
	frrLegacyMetricType(t, h)
	t.line("exit")
}

// frrOSPFProfile is the BFD profile of a host's OSPF neighbours.
const frrOSPFProfile = "RHID-OSPF"

// frrOSPFProfileOf returns the BFD profile of one side. A router's is named after its timers, so that the text of one
// cluster cannot change the timers of another.
func frrOSPFProfileOf(b *config.OSPFBFD, side string) string {
	if side == SideHost {
		return frrOSPFProfile
	}
	return fmt.Sprintf("%s-%dx%d", frrOSPFProfile, milliseconds(b.Interval), b.Multiplier)
}

// frrInterface writes one side of the link. The area comes last, because it starts OSPF on the interface.
func frrInterface(t *text, h host, name, side string) {
	if h.link.BFD != nil && !h.legacyOSPF6 {
		frrBFDProfile(t, frrOSPFProfileOf(h.link.BFD, side), h.link.BFD.Interval, h.link.BFD.Multiplier)
	}
	t.line("interface %s", name)
	for _, f := range h.families {
		word := f.ip + " " + f.ospf
		if f.name == "ipv6" && h.options.FRRVersion == "" {
			t.comment(" For FRR before 8.3, print this configuration with --frr-version.")
		}
		t.line(" %s network %s", word, h.link.network)
		t.line(" %s hello-interval %d\n %[1]s dead-interval %[3]d", word, seconds(h.link.Hello()), seconds(h.link.Dead()))
		t.line(" %s retransmit-interval 1", word)
		if side == SideHost && h.link.isBroadcast() {
			t.line(" %s priority 0", word)
		}
		if side == SideHost && f.name == "ipv6" {
			t.comment(" The host is never a transit path. With stub-router, routers would ignore its VIPs too.")
			t.line(" %s cost %d", word, maxLinkCost)
		}
		frrOSPFKey(t, &h.link, f, name)
		frrOSPFBFD(t, h, word, side)
		if side == SideRouter && !h.needsLegacyPassive(f) {
			t.line(" no %s passive", word)
		}
		hasNetworkStatement := side == SideRouter && f.name == "ipv4" && t.usesNetworkStatements()
		if !h.needsLegacySyntax(f) && !hasNetworkStatement {
			frrInterfaceArea(t, h, f, name)
		}
	}
	t.line("!")
}

// frrOSPFKey writes the key of an interface. A new OSPFv3 key replaces the old one, but ospfd keeps its key until that is
// deleted, and refuses to delete a key that it lacks.
func frrOSPFKey(t *text, l *link, f family, device string) {
	switch {
	case l.PasswordFile == "":
	case f.name == "ipv4":
		if old, _ := t.current.ospfSettings(f, device); old.key != "" && l.key != "" && old.key != l.key {
			t.line(" no ip ospf message-digest-key 1")
		}
		l.writeWithKey(t, " ip ospf message-digest-key 1 md5 KEY", " ip ospf authentication message-digest")
	case l.signsOSPF6:
		t.comment(" FRR before 9.1 agrees on this key only with another such FRR. For other neighbours, use --no-ospf6-key.")
		l.writeWithKey(t, " ipv6 ospf6 authentication key-id 1 hash-algo hmac-sha-256 key KEY")
	default:
		t.comment(" %s", unsignedOSPF6Note)
	}
}

func frrOSPFBFD(t *text, h host, word, side string) {
	if h.link.BFD == nil {
		return
	}
	t.line(" %s bfd", word)
	if h.legacyOSPF6 {
		t.comment(" BFD needs bfdd=yes in /etc/frr/daemons. This FRR uses 300ms x 3, so state that in kernel.ospf.bfd.")
	} else {
		t.line(" %s bfd profile %s", word, frrOSPFProfileOf(h.link.BFD, side))
	}
}

func frrOSPFRouter(t *text, h host) error {
	frrAreaNotes(t, h, t.routerInterface, SideRouter)
	frrInterface(t, h, t.routerInterface, SideRouter)
	for _, f := range h.families {
		t.line("router %s", f.ospf)
		frrRouterAreaType(t, h, f)
		if h.needsLegacyPassive(f) {
			t.line(" no passive-interface %s", t.routerInterface)
		}
		if f.name == "ipv4" && t.usesNetworkStatements() {
			if err := frrNetworkStatement(t, h); err != nil {
				return err
			}
		}
		t.routerWide(fasterTimersPurpose, f.ospfTimers()...)
		if h.needsLegacySyntax(f) {
			frrLegacyInterfaceArea(t, h, f, t.routerInterface)
		}
		t.line("exit") // under router ospf6, FRR would take a following interface for a command of its own
	}
	return nil
}
