// Package routerconf generates the configuration that a router, or the routing daemon on a node, needs in order to work with rhid.
package routerconf

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/internal/config"
)

// The vendors and sides for which configuration is generated.
const (
	FRR    = "frr"
	BIRD   = "bird"
	Cisco  = "cisco"  // IOS and IOS XE
	Huawei = "huawei" // VRP
	H3C    = "h3c"    // Comware 7
	NXOS   = "nxos"   // Cisco Nexus
	EOS    = "eos"    // Arista
	Junos  = "junos"

	arista = "arista" // another name for EOS

	SideHost   = "host"
	SideRouter = "router"
	SideBoth   = "both"
)

// Vendors returns the supported vendors.
func Vendors() []string { return []string{FRR, BIRD, Cisco, Huawei, H3C, NXOS, EOS, Junos} }

// Options choose what to write.
type Options struct {
	For  string // one of Vendors; empty means FRR, or with OSPF what the file states for each side
	Via  string // config.ViaBGP or config.ViaKernel
	Side string // SideHost, SideRouter or SideBoth; BGP has no host's side
	Node string // one node; empty means all
	// Routers are names or addresses of BGP neighbours that are one router; by
	// default each name is a router.
	Routers []string

	// With OSPF, each of these replaces what the file states, unless it is empty.
	HostInterface   string // with OSPF: the host's link to the router
	RouterInterface string // the router's link to the host: for ICMP redirects, OSPF, and unnumbered and link-local BGP
	Area            string // of OSPF
	AreaType        string // of OSPF: config.AreaNormal or config.AreaNSSA
	RouterVendor    string // with OSPF and an empty For: the language of the routers' side
	Network         string // of OSPF: Broadcast or PointToPoint; see networkType for the default
	NoOSPF6Key      bool   // OSPFv3 does without the key; see CanAuthenticateOSPF6
	FRRVersion      string // with OSPF: as "7.5.1"; empty for 8.3 or later

	BIRDVersion string // with BFD: as "2.0.7"; empty for 2.0.8 or later

	// LAN is the IPv4 subnet of RouterInterface, for an FRR router that has OSPF network statements.
	LAN netip.Prefix

	// Password returns the MD5 password of a router's sessions. If it is nil, the output names the password's source instead.
	Password func(config.Router) (string, error)
	// BFDKey does the same for the BFD key, which is printed for BIRD only.
	BFDKey func(*config.BFD) (string, error)
	// OSPFPassword does the same for the key in kernel.ospf.password_file.
	OSPFPassword func() (string, error)

	// RouterWide prints settings that affect other neighbours as commands instead of comments.
	RouterWide bool
	// Prerequisites is like RouterWide, but only for the features that the other commands need.
	Prerequisites bool
	// Weighted adds weighted multipath, which traffic shifts need. A failback.ramp implies it.
	Weighted bool

	// Current is the router's running configuration, or the text that it loaded last. It may be empty.
	// If it is not, the text is for that one device.
	Current string
	// Earlier is the configuration whose text the routers have. Its names are kept, so that the two texts can be compared.
	Earlier *config.Config
	// Removals prints only the commands that delete what Current has and the configuration no longer needs.
	Removals bool

	// ReadAs reads the file with the variables of a node. Without it, one node's variables apply to the keys that all share.
	ReadAs func(node string) (*config.Config, error)
	byNode map[string]*config.Config // the results of ReadAs

	// onlyOwnRouters leaves out the links whose routers are of another vendor than For.
	onlyOwnRouters bool
}

func (o Options) withoutSecrets() Options {
	o.Password = nil
	o.BFDKey = nil
	o.OSPFPassword = nil
	return o
}

type session struct {
	node     string
	peer     string // the host as the router names it: an address, or the router's interface
	asn      uint32
	router   config.Router
	password string
	bfdKey   string
	link     string // the router's interface, for an unnumbered or link-local session

	nodeAddress netip.Addr     // of its gossip
	prefixLimit map[string]int // by family
	bmpListen   netip.AddrPort
}

type router struct {
	name     string
	host     string // the node on whose host it runs, if any
	site     string // of its first node
	asn      uint32
	sessions []session // those to print

	clusterID clusterID

	// All nodes share the router's filters, so these fields ignore Options.Node.
	allSessions []session
	vips        []permit // the filter entries for the VIPs that rhid may send it
	// twinFamilies are the address families with VIPs at a neighbour that is probably this router under another name.
	// See addTwinFamilies.
	twinFamilies []string

	multipath bool             // some service has several announcers
	weighted  bool             // it must divide traffic by link bandwidth
	stations  []netip.AddrPort // of BMP
}

// ParseVendor returns the entry of Vendors that a name stands for.
func ParseVendor(name string) (string, error) {
	vendor := strings.Replace(strings.ToLower(name), arista, EOS, 1)
	if !slices.Contains(Vendors(), vendor) {
		return "", fmt.Errorf("nothing can be written for %q; known are %s", name, strings.Join(Vendors(), ", "))
	}
	return vendor, nil
}

// Write returns the text, one section for each side and each router.
func Write(cfg *config.Config, o Options) (_ string, err error) {
	if err := o.checkChoices(); err != nil {
		return "", err
	}
	if err := o.readAsEachNode(cfg); err != nil {
		return "", err
	}
	if o.Via == config.ViaKernel {
		if o.For == "" {
			return writeForStatedSoftware(cfg, o)
		}
		o.FRRVersion = cmp.Or(o.FRRVersion, cfg.Kernel.OSPF.FRRVersion)
		o.NoOSPF6Key = o.NoOSPF6Key || !cfg.Kernel.OSPF.OSPF6Key
	}
	if o.For, err = ParseVendor(cmp.Or(o.For, FRR)); err != nil {
		return "", err
	}
	if err := checkJunosUnit(o.For, "--router-interface", o.RouterInterface); err != nil {
		return "", err
	}
	t := newText(o)
	if t.current, err = readCurrent(o.For, o.Current); err != nil {
		return "", fmt.Errorf("--current: %w", err)
	}
	return write(cfg, t)
}

// checkChoices refuses the values that an option cannot have.
func (o Options) checkChoices() error {
	switch {
	case !slices.Contains([]string{"", SideHost, SideRouter, SideBoth}, o.Side):
		return fmt.Errorf("--side %s: must be host, router or both", o.Side)
	case !slices.Contains([]string{"", Broadcast, PointToPoint}, o.Network):
		return fmt.Errorf("--network %s: must be %s or %s", o.Network, Broadcast, PointToPoint)
	case !slices.Contains([]string{"", config.AreaNormal, config.AreaNSSA}, o.AreaType):
		return fmt.Errorf("--area-type %s: must be %s or %s", o.AreaType, config.AreaNormal, config.AreaNSSA)
	}
	return nil
}

// checkJunosUnit refuses an interface that Junos cannot use. The source is the flag or key that names it.
func checkJunosUnit(vendor, source, device string) error {
	if vendor == Junos && cmp.Or(device, defaultInterface) != defaultInterface && !junosUnit.MatchString(device) {
		return fmt.Errorf("%s %q has no unit, which Junos needs; write it as irb.10 or xe-0/0/1.0", source, device)
	}
	return nil
}

func write(cfg *config.Config, t *text) (string, error) {
	switch o := t.options; {
	case o.Via != config.ViaBGP && o.Via != config.ViaKernel:
		return "", fmt.Errorf("%q is neither bgp nor kernel", o.Via)
	case o.Via == config.ViaBGP && o.Side == SideHost:
		return "", errors.New("over BGP rhid speaks itself: there is no host's side")
	case o.Via == config.ViaKernel && IsHardware(o.For):
		return writeVendorOSPF(cfg, o)
	case o.Removals && o.Current == "":
		return "", errors.New("--removals needs --current FILE, with the router's running configuration or the one that it loaded last")
	case o.Removals && o.Via == config.ViaKernel && o.Node == "" && len(cfg.Nodes) > 1:
		return "", errors.New("--removals with --via kernel is for one host: name it with --node")
	case o.Removals:
		return writeRemovals(cfg, t)
	case o.Via == config.ViaKernel:
		return writeKernel(cfg, t)
	}
	return writeBGP(cfg, t)
}

func writeBGP(cfg *config.Config, t *text) (string, error) {
	routers, err := routersToPrint(cfg, t)
	if err != nil {
		return "", err
	}
	if t.options.Earlier != nil {
		keepEarlierClusterIDs(routers, t.options)
	}
	if t.sessionBFDOptions, err = hasSessionBFDOptions(t.options.BIRDVersion); err != nil {
		return "", err
	}
	if len(routers) > 1 {
		t.comment("WARNING: these are the configurations of several routers. Load only its own into each: --router NAME prints one.")
	}
	for _, r := range routers {
		t.writeRouter(cfg, r)
	}
	return t.String(), nil
}

func (t *text) writeRouter(cfg *config.Config, r router) {
	r.weighted = r.weighted || t.options.Weighted
	r.multipath = r.multipath || r.weighted
	t.clusterID = r.clusterID
	t.bgpHeader(r)
	if t.options.Current != "" && t.options.Routers == nil {
		t.comment("rhid chose this router by --current. If the device is other routers of rhid's file too, name them all with --router.")
	}
	if cfg.MayNeedBFDBetweenSites() {
		t.adviseBFDBetweenSites()
	}
	warnOfTimers(t, r)
	t.writeBGP(t, r)
	if cfg.BMP != nil {
		r.stations = bmpStations(r)
		t.writeBMP(t, r)
	}
	t.bgpFooter(r)
}

func routersOf(cfg *config.Config, o Options) ([]router, error) {
	var out []router
	for _, name := range cfg.NodeNames() {
		cfg, node := o.asReadBy(cfg, name)
		n := *node
		isPrinted := o.Node == "" || n.Name == o.Node
		for _, r := range cfg.RoutersOf(n.Name) {
			if o.Routers != nil && !slices.Contains(o.Routers, r.Name) && !slices.Contains(o.Routers, r.Address.String()) {
				continue
			}
			if r.Interface != "" && o.For != FRR {
				continue // unnumbered sessions are generated only for FRR
			}
			host := ""
			if n.SharesHost(&r) {
				host = n.Name
			}
			i := slices.IndexFunc(out, func(have router) bool {
				return have.asn == r.ASN && have.host == host && (have.name == r.Name || o.Routers != nil)
			})
			if i < 0 {
				out = append(out, router{name: r.Name, host: host, site: n.Site, asn: r.ASN})
				i = len(out) - 1
			}
			s := newSession(cfg, n, r, o)
			out[i].allSessions = append(out[i].allSessions, s)
			out[i].addVIPs(cfg, n, r)
			out[i].addTwinFamilies(cfg, n, r)
			if !isPrinted {
				continue
			}
			if err := s.readSecrets(o); err != nil {
				return nil, fmt.Errorf("router %s: %w", r.Name, err)
			}
			out[i].sessions = append(out[i].sessions, s)
		}
	}
	out = slices.DeleteFunc(out, func(r router) bool { return r.sessions == nil })
	if len(out) == 0 {
		return nil, errors.New("the configuration has no such BGP router (one without an address is written for frr only)")
	}
	for i := range out {
		out[i].clusterID = defaultClusterID(cfg, &out[i])
	}
	return out, nil
}

func newSession(cfg *config.Config, n config.Node, r config.Router, o Options) session {
	s := session{node: n.Name, peer: peerOf(n, r, o), asn: n.LocalASN(&r), router: r, nodeAddress: n.Address, prefixLimit: map[string]int{}}
	for _, family := range r.Families {
		s.prefixLimit[family] = cfg.PrefixLimit(n.Name, &r, family)
	}
	if cfg.BMP != nil {
		s.bmpListen = cfg.BMP.Listen
	}
	if r.Interface != "" || s.isLinkLocal() {
		s.link = cmp.Or(o.RouterInterface, defaultInterface)
	}
	if s.isLinkLocal() && (o.For == Cisco || o.For == EOS) {
		s.peer += "%" + s.link
	}
	return s
}

// isFilledIn reports whether the router may know the node by another address or interface than the text has.
func (s *session) isFilledIn() bool {
	return s.router.Interface != "" || strings.Contains(s.peer, placeholderMark)
}

func (s *session) isIBGP() bool { return s.asn == s.router.ASN }

func (s *session) isLinkLocal() bool {
	return s.router.Address.Is6() && s.router.Address.IsLinkLocalUnicast()
}

func (s *session) hasMultihopBFD() bool {
	b := s.router.BFD
	return b != nil && (s.router.Multihop > 0 || b.Multihop == config.BFDMultihopAlways)
}

// isOnLink reports whether the settings imply a shared link. iBGP has no multihop key to indicate that.
func (s *session) isOnLink() bool {
	hasSingleHopBFD := s.router.BFD != nil && !s.hasMultihopBFD()
	return s.link != "" || s.router.TTLSecurity || hasSingleHopBFD
}

func (s *session) carries(family string) bool { return slices.Contains(s.router.Families, family) }

// extended reports whether IPv4 VIPs have an IPv6 next hop (RFC 8950).
func (s *session) extended() bool {
	return s.carries("ipv4") && ((!s.router.Address.Is4() && !s.router.NextHop.Is4()) || s.router.NextHop.Is6())
}

// families returns the address families that have VIPs, and that some session of the router carries.
func (r *router) families() []family { return r.carried(families(r.vips)) }

// idleFamilies returns the address families that a session carries, but that have no VIP. They are neither activated
// nor deactivated, because both reset the session. An earlier text may have permitted VIPs in them.
func (r *router) idleFamilies() []family {
	return slices.DeleteFunc(r.carried(familiesWithoutVIPs(r.vips)), func(f family) bool { return slices.Contains(r.twinFamilies, f.name) })
}

// carried gives each family its sessions and the name of the cluster's list, and drops those that have no session.
func (r *router) carried(out []family) []family {
	for i := range out {
		out[i].list = r.clusterID.name(strings.TrimPrefix(out[i].list, "RHID-"))
		for _, s := range r.sessions {
			if s.carries(out[i].name) {
				out[i].sessions = append(out[i].sessions, s)
			}
		}
	}
	return slices.DeleteFunc(out, func(f family) bool { return f.sessions == nil })
}

func seconds(d time.Duration) int { return int(d / time.Second) }

func milliseconds(d time.Duration) int { return int(d / time.Millisecond) }

func (r *router) hasBFD() bool {
	return slices.ContainsFunc(r.sessions, func(s session) bool { return s.router.BFD != nil })
}

func (r *router) hasSeveralPeerASes() bool {
	return slices.ContainsFunc(r.sessions, func(s session) bool { return s.asn != r.sessions[0].asn })
}

// sessionsWithoutIPv4 returns the sessions in which IPv4 must be deactivated, because it would have no filter.
func (r *router) sessionsWithoutIPv4() []session {
	isFiltered := slices.ContainsFunc(slices.Concat(r.families(), r.idleFamilies()), func(f family) bool { return f.name == "ipv4" })
	return slices.DeleteFunc(slices.Clone(r.sessions), func(s session) bool { return isFiltered && s.carries("ipv4") })
}
