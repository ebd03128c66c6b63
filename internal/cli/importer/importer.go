// Package importer translates the configuration files of keepalived, ExaBGP and
// anycast_healthchecker into an rhid configuration. It never runs a command from them.
//
// Each format parses a node's files into directives and translates those into a host.
// A directive that the translation does not mark as used is listed in the output.
package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// The formats that Import reads.
const (
	Keepalived = "keepalived"
	ExaBGP     = "exabgp"
	Anycast    = "anycast-healthchecker"
)

// Formats returns the formats that Import reads.
func Formats() []string { return []string{Keepalived, ExaBGP, Anycast} }

// Node is a cluster member as the operator names it.
type Node struct {
	Name    string
	Address netip.Addr
}

// Options supply what the source files do not contain. They take precedence over the files; a value that neither gives
// is written as TODO.
type Options struct {
	Nodes     []Node // one for each file, in order; further nodes get the first file's services
	Routers   []netip.Addr
	RouterASN uint32
	ASN       uint32
	Ports     []int // of services for which the files name none
}

// Import returns the configuration for files, each of which belongs to one node.
// An error about a file's content starts with its name and line.
func Import(format string, files []string, o Options) ([]byte, error) {
	read, known := map[string]func(*source, *host) error{Keepalived: readKeepalived, ExaBGP: readExaBGP, Anycast: readAnycast}[format]
	switch {
	case !known:
		return nil, fmt.Errorf("%q is not one of %s", format, strings.Join(Formats(), ", "))
	case len(files) == 0:
		return nil, fmt.Errorf("no %s file is given", format)
	case len(o.Nodes) > 0 && len(o.Nodes) < len(files):
		return nil, fmt.Errorf("there are %d files but only %d --node; give one for each file, in the same order", len(files), len(o.Nodes))
	}
	c := &cluster{format: format, options: o}
	for i, file := range files {
		h := &host{file: file}
		if i < len(o.Nodes) {
			h.name = o.Nodes[i].Name
		}
		s := &source{format: format, main: file}
		if err := cmp.Or(read(s, h), s.err); err != nil {
			return nil, err
		}
		h.files = s.files
		c.hosts = append(c.hosts, h)
	}
	if err := c.identifyHosts(); err != nil {
		return nil, err
	}
	c.mergeServices()
	c.completeRouters()
	return c.write(), nil
}

// cluster is the result for all nodes.
type cluster struct {
	format   string
	options  Options
	hosts    []*host
	services []*service
	checks   []*check
	notify   []*notifier
}

// host is the translation of one node's files.
type host struct {
	file       string // empty for a node that only --node names
	files      []string
	directives []*directive
	name       string
	address    netip.Addr
	routerID   netip.Addr
	asn        uint32
	peers      []*directive // each starts with the address of another node
	routers    []*router
	instances  []*instance
	vars       fields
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
	med      int // -1 where the source has none
	checks   []*check
	notify   []*notifier
	ports    []int
	servers  []string
	failback fields
	bind     string
	keep     bool   // the VIP stays when the checks fail on every node
	extra    fields // route attributes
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

// parsePrefix reads a network, or an address as a host route.
func parsePrefix(text string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	return p, err == nil
}
