package routerconf

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config"
)

const mainTable = 254

// host is a node whose VIPs are announced as kernel routes.
type host struct {
	options  Options
	node     string
	routerID netip.Addr
	protocol int
	table    int
	vrf      string   // empty for the default VRF
	tiers    []int    // nil without tiers
	devices  []string // the devices of IPv6 routes, one for each tier; nil without kernel.tier_devices
	families []family
	idle     []family // the families without VIPs
	services []*config.Service

	legacyOSPF6 bool // see usesLegacyOSPF6
}

func writeKernel(cfg *config.Config, o Options) (string, error) {
	legacyOSPF6, err := usesLegacyOSPF6(o.FRRVersion)
	if err != nil {
		return "", err
	}
	t := newText(o)
	for _, n := range cfg.Nodes {
		if o.Node != "" && n.Name != o.Node {
			continue
		}
		h := newHost(cfg, &n, o)
		h.legacyOSPF6 = legacyOSPF6
		if len(h.families) == 0 {
			continue
		}
		if o.For == FRR && o.Side != SideRouter {
			if err := checkFRRTable(h); err != nil {
				return "", err
			}
		}
		writeHost := frrKernel
		writeRouter := frrOSPFRouter
		if o.For == BIRD {
			writeHost = birdKernel
			writeRouter = birdOSPFRouter
		}
		t.testStatus()
		if o.Side != SideRouter {
			writeHost(t, h)
		}
		if o.Side != SideHost {
			writeRouter(t, h)
			t.redirects(h.families)
		}
		t.howToSave()
	}
	if t.Len() == 0 {
		return "", errors.New("no service of such a node is announced via kernel")
	}
	return t.String(), nil
}

func newHost(cfg *config.Config, n *config.Node, o Options) host {
	h := host{options: o, node: n.Name, routerID: n.RouterID, protocol: cfg.Kernel.Protocol, table: cfg.Kernel.Table}
	h.vrf = config.VRFDevice(n.VRF, cfg.VRF)
	if cfg.Kernel.NextHop == "tier" {
		h.tiers = cfg.Kernel.Tiers
		h.devices = cfg.Kernel.TierDevices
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
	h.families = families(vips)
	h.idle = familiesWithoutVIPs(vips)
	return h
}

func frrKernel(t *text, h host) {
	t.line("! On host %s: FRR beside rhid. It carries rhid's kernel routes into OSPF.", h.node)
	for _, f := range h.families {
		if f.name == "ipv4" {
			for _, tier := range slices.Compact(slices.Clone(h.tiers)) {
				t.line("ip prefix-list RHID-TIER-%d seq 5 permit 169.254.100.%d/32", tier, tier)
			}
		}
	}
	frrReplaceLists(t, h.families, func(families []family) {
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
	})
	for _, f := range h.idle {
		frrDeleteList(t, f)
	}
	t.line("! Nothing else leaks: a route-map ends with deny.\n!")
	source := "kernel"
	if h.table != mainTable {
		source = fmt.Sprint("table ", h.table)
		frrImportTable(t, h)
	}
	frrInterface(t, h, h.options.HostInterface)
	for _, f := range h.families {
		instance := f.ospf
		if h.vrf != "" {
			instance += " vrf " + h.vrf
		}
		t.line("router %s", instance)
		frrRouterID(t, h, f)
		t.line("%s", strings.Join(f.ospfTimers(), "\n"))
		if h.needsLegacySyntax(f) {
			t.line(" interface %s area %s", h.options.HostInterface, h.options.Area)
			t.line(" redistribute kernel route-map RHID-OSPF6\n!")
		} else {
			t.line(" redistribute %s metric-type 1 route-map RHID-%s\n!", source, strings.ToUpper(f.ospf))
		}
	}
}

// frrRouterID writes the router ID, unless ospf6d is known to have it already: FRR 8.4 restarts OSPFv3 at this command,
// even for the same ID.
func frrRouterID(t *text, h host, f family) {
	command := fmt.Sprintf("%s router-id %s", f.ospf, h.routerID)
	if f.name == "ipv6" {
		if t.current.has(command) {
			t.comment(" Already set: %s", command)
			return
		}
		t.comment(" The next line restarts OSPFv3. If FRR has it already, leave it out, or print this text with --current FILE.")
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

func frrInterface(t *text, h host, name string) {
	t.line("interface %s", name)
	for _, f := range h.families {
		word := f.ip + " " + f.ospf
		if f.name == "ipv6" && h.options.FRRVersion == "" {
			t.line(" ! For FRR before 8.1, print this text with --frr-version.")
		}
		if !h.needsLegacySyntax(f) {
			t.line(" %s area %s", word, h.options.Area)
		}
		t.line(" %s network point-to-point", word)
		t.line(" %s hello-interval 1\n %s dead-interval 4\n %s retransmit-interval 1", word, word, word)
	}
	t.line("!")
}

func frrOSPFRouter(t *text, h host) {
	t.line("! The router (FRR) on the link to %s: OSPF with the same timers. Merge with what is there.", h.node)
	frrInterface(t, h, h.options.RouterInterface)
	for _, f := range h.families {
		t.line("router %s", f.ospf)
		t.routerWide("accept LSAs and run SPF without delay", f.ospfTimers()...)
		if h.needsLegacySyntax(f) {
			t.line(" interface %s area %s", h.options.RouterInterface, h.options.Area)
		}
		t.line("!")
	}
}
