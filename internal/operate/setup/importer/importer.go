// Package importer translates the configuration files of keepalived, ExaBGP and
// anycast_healthchecker into an rhid configuration. With keepalived it also reads HAProxy's.
// It never runs a command from them.
//
// Each format parses a node's files into directives and translates those into a host.
// A directive that the translation does not mark as used is listed in the output. A difference
// that can change which node serves is a TODO, which makes the output invalid until it is deleted.
package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/operate/setup/starter"
)

// The formats that Import reads.
const (
	Keepalived = "keepalived"
	ExaBGP     = "exabgp"
	Anycast    = "anycast-healthchecker"
)

// Formats returns the formats that Import reads.
func Formats() []string { return []string{Keepalived, ExaBGP, Anycast} }

// Options supply what the source files do not contain. They take precedence over the files; a value that neither gives
// is written as TODO. There is a node for each file, in order; further nodes get the first file's services.
type Options struct {
	starter.Setup

	ConfigIDs []string // keepalived's -i of each node, if that is not its host name

	// HAProxyFiles has HAProxy's configuration for an import from keepalived: one for all nodes, or one for each file.
	HAProxyFiles []string
	// LookupEnv supplies the environment variables that HAProxy's files use and do not set. It may be nil.
	LookupEnv func(name string) (string, bool)
}

// Result is what an import produces.
type Result struct {
	Config []byte
	// WithoutTodos is Config without its list of TODOs, on which the routers' and the hosts' texts do not depend.
	WithoutTodos []byte
	// Setup is that of the options, completed with the nodes and the VIPs of the files.
	Setup *starter.Setup
	// HAProxyAdditions has the lines that HAProxy's configuration lacks.
	HAProxyAdditions []starter.File
	// Warnings say which faults rhid will not notice with this configuration, in one sentence each.
	Warnings []string
}

// Import returns the configuration for files, each of which belongs to one node.
// An error about a file's content starts with its name and line.
func Import(format string, files []string, o Options) (Result, error) {
	readers := map[string]func(*source, *host) error{Keepalived: readKeepalived, ExaBGP: readExaBGP, Anycast: readAnycast}
	read, known := readers[format]
	switch {
	case !known:
		return Result{}, fmt.Errorf("%q is not one of %s", format, strings.Join(Formats(), ", "))
	case len(files) == 0:
		return Result{}, fmt.Errorf("no %s file is given", format)
	case len(o.Nodes) > 0 && len(o.Nodes) < len(files):
		return Result{}, fmt.Errorf("there are %d files but only %d --node; give one for each file, in the same order", len(files), len(o.Nodes))
	}
	c := &cluster{
		format: format, options: o, checkNames: names{}, notifierNames: names{}, variableNames: names{},
		checkByText: map[string]string{}, variableByText: map[string]string{},
	}
	for i, file := range files {
		h := &host{source: &source{format: format, main: file}, announced: map[netip.Prefix]bool{}}
		if nodes := o.NodesAsGiven(); i < len(nodes) {
			h.name = nodes[i].Name
			h.givenAddress = nodes[i].Address
			h.uplink = o.HostInterface(nodes[i])
			h.configID, _, _ = strings.Cut(h.name, ".")
		}
		if i < len(o.ConfigIDs) {
			h.configID = o.ConfigIDs[i]
		}
		c.hosts = append(c.hosts, h)
	}
	if err := c.readProxyFiles(); err != nil {
		return Result{}, err
	}
	for _, h := range c.hosts {
		if err := cmp.Or(read(h.source, h), h.source.err, h.source.checkTranslatedText()); err != nil {
			return Result{}, err
		}
		if h.proxy != nil && h.proxy.source.err != nil {
			return Result{}, h.proxy.source.err
		}
	}
	if err := c.identifyHosts(); err != nil {
		return Result{}, err
	}
	c.findUnusedConditions()
	c.mergeServices()
	c.completeRouters()
	network, err := c.network()
	if err != nil {
		return Result{}, err
	}
	result := Result{Setup: &c.options.Setup, HAProxyAdditions: c.proxyAdditions(), Warnings: c.unnoticedFaults()}
	result.Config, result.WithoutTodos = c.write(network, &result)
	return result, nil
}

// cluster is the result for all nodes.
type cluster struct {
	format   string
	options  Options
	hosts    []*host
	proxies  []*haproxyFile // one for all hosts, or one for each
	services []*service
	checks   []*check
	notify   []*notifier

	checkNames, notifierNames, variableNames names
	checkByText, variableByText              map[string]string // the name of each check and variable in the output, by its content
}

// host is the translation of one node's files.
type host struct {
	source     *source // nil for a node that only --node names
	directives []*directive
	name       string
	address    netip.Addr
	routerID   netip.Addr
	asn        uint32
	peers      []*directive // each starts with the address of another node
	routers    []*router
	instances  []*instance
	nextHops   []nextHop             // of ExaBGP's routes
	announced  map[netip.Prefix]bool // the VIPs of its instances
	vars       fields
	uplink     string         // by --interface
	servers    []netip.Addr   // of IPVS
	lans       []netip.Prefix // the subnets of keepalived's VIPs

	proxy        *haproxyFile // nil without --haproxy-config
	givenAddress netip.Addr   // by --node

	configID   string                // what keepalived compares with @NAME
	conditions map[string]*directive // the first line with each @NAME
}

// router is a BGP neighbour of one host.
type router struct {
	at                *directive // nil for --router
	address, source   netip.Addr
	nextHop, nextHop6 netip.Addr
	asn, localASN     uint32
	families          []string
	extra             fields
	needsNextHop6     bool
}

// instance is a service as one host configures it.
type instance struct {
	at       *directive
	host     *host
	name     string
	vips     []netip.Prefix
	noVIPs   string // why the VIPs cannot be derived from the files
	priority int    // keepalived's, with all checks passing
	master   bool
	up       route
	down     *route   // while its check fails; nil if it withdraws
	checks   []*check // checks whose failure withdraws the VIPs
	weighted []*check // checks whose failure lowers the priority
	notify   []*notifier
	ports    []int
	udpPorts []int
	devices  []string // the interfaces on which keepalived has the VIPs
	failback fields
	bind     string

	// withdraws is set if the files have a check whose failure gives up the VIPs, whatever the other hosts can do.
	withdraws bool

	communities []string

	proxy    *proxyCheck // nil unless HAProxy's configuration has a backend for the VIPs
	part     int         // counts the instances into which one of keepalived is divided
	usesIPVS bool
}

// route has the attributes by which a router chooses between the nodes.
type route struct {
	localPreference int // 0 where none is sent
	prepends        int // the length of the AS path, less one
	med             int // -1 where the source has none
}

// compare sorts the preferred route first.
func (r route) compare(o route) int {
	const usual = 100
	return cmp.Or(
		cmp.Compare(cmp.Or(o.localPreference, usual), cmp.Or(r.localPreference, usual)),
		cmp.Compare(r.prepends, o.prepends), cmp.Compare(max(r.med, 0), max(o.med, 0)),
	)
}

// notifier is a script that is called as keepalived calls it.
type notifier struct {
	at            *directive
	name, service string
	command       []string
}

// addVIP adds a VIP unless rhid cannot announce it.
func (in *instance) addVIP(d *directive, vip netip.Prefix) {
	d.use()
	if a := vip.Addr(); vip.Bits() == 0 || !a.IsGlobalUnicast() || a.Is4In6() {
		d.notef("%s cannot be a routed VIP", vip)
	} else if !slices.Contains(in.vips, vip) {
		in.vips = append(in.vips, vip)
	}
}

func (in *instance) hasVIP(a netip.Addr) bool {
	return slices.ContainsFunc(in.vips, func(p netip.Prefix) bool { return p.Contains(a) })
}

func (in *instance) addPort(port int) {
	if !slices.Contains(in.ports, port) {
		in.ports = append(in.ports, port)
	}
}

// addVirtualServer adds the port of a virtual server of IPVS. Port 0 stands for all ports.
func (in *instance) addVirtualServer(at *directive, protocol string, port int) {
	switch protocol = strings.ToUpper(cmp.Or(protocol, "TCP")); {
	case port == 0 || !isOneOf(protocol, "TCP UDP"):
		at.actionf("add its clients' TCP and UDP ports to the service, because this line names none")
	case protocol == "TCP":
		in.addPort(port)
	case !slices.Contains(in.udpPorts, port):
		in.udpPorts = append(in.udpPorts, port)
	}
}
