package config

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/netip"
	"regexp"
	"strconv"

	"rhid/internal/config/strict"
)

// The values of OSPFLink.AreaType and OSPFLink.Network.
const (
	AreaNormal = "normal"
	AreaNSSA   = "nssa"

	NetworkBroadcast    = "broadcast"
	NetworkPointToPoint = "point-to-point"
)

// OSPFLink describes the link between a host and its routers. The cluster, a site and a node may each state any of it.
// An empty field is not stated, so nothing may be concluded from it.
type OSPFLink struct {
	// The link belongs to this OSPF area, which you write as `10` or `0.0.0.10`. The default is the backbone, area 0.
	Area string `yaml:"area"`

	// Write `nssa` if the area is a not-so-stubby area. Both ends must agree, or they form no adjacency. A stub area cannot carry
	// VIPs. The default is a normal area.
	AreaType string `yaml:"area_type" enum:"normal,nssa"`

	// This is the link's network type, on which both ends must agree. Use `broadcast` on a LAN that several hosts or routers share.
	// If you state nothing, [`rhid config router` chooses](../how-to/ospf.md#print-the-configuration).
	Network string `yaml:"network" enum:"broadcast,point-to-point"`

	// The host reaches its routers through this interface.
	Interface string `yaml:"interface"`

	// The routers reach the hosts through this interface.
	RouterInterface string `yaml:"router_interface"`

	// The routers run this software, so their configuration is printed in its language.
	RouterVendor string `yaml:"router_vendor" enum:"frr,bird,cisco,huawei,h3c,nxos,eos,junos"`
}

// IsNSSA reports whether the area is a not-so-stubby area (RFC 3101).
func (l OSPFLink) IsNSSA() bool { return l.AreaType == AreaNSSA }

// Or returns the link with the values of another one for what it does not state.
func (l OSPFLink) Or(other OSPFLink) OSPFLink {
	return OSPFLink{
		Area:            cmp.Or(l.Area, other.Area),
		AreaType:        cmp.Or(l.AreaType, other.AreaType),
		Network:         cmp.Or(l.Network, other.Network),
		Interface:       cmp.Or(l.Interface, other.Interface),
		RouterInterface: cmp.Or(l.RouterInterface, other.RouterInterface),
		RouterVendor:    cmp.Or(l.RouterVendor, other.RouterVendor),
	}
}

// OSPFLinkOf returns what the file states about a node's link. The node's keys come first, then its site's, then the cluster's.
func (c *Config) OSPFLinkOf(node string) OSPFLink {
	n, _ := c.Node(node)
	site, _ := c.Site(n.Site)
	return n.OSPF.Or(site.OSPF).Or(c.Kernel.OSPF.OSPFLink)
}

// ParseArea returns the ID of an OSPF area, which is written as a number or like an IPv4 address.
func ParseArea(area string) (netip.Addr, error) {
	if id, err := netip.ParseAddr(area); err == nil && id.Is4() {
		return id, nil
	}
	number, err := strconv.ParseUint(area, 10, 32)
	if err != nil {
		return netip.Addr{}, errors.New("is not an OSPF area; write it as 1 or 0.0.0.1")
	}
	var id [4]byte
	binary.BigEndian.PutUint32(id[:], uint32(number))
	return netip.AddrFrom4(id), nil
}

// printableInterface matches the names of Linux and of hardware routers, such as GigabitEthernet0/0/1.10.
// It has no character that could end a command in a router's text or in a script.
var printableInterface = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:/-]{0,62}$`)

// IsRouterInterface reports whether a name may stand for an interface in a router's configuration.
func IsRouterInterface(name string) bool { return printableInterface.MatchString(name) }

// ospfLinks validates the link at each level, and then what the levels add up to for each node.
func (v *validator) ospfLinks() {
	v.ospfLink(strict.Path{"kernel", "ospf"}, &v.cfg.Kernel.OSPF.OSPFLink)
	for i := range v.cfg.Sites {
		v.ospfLink(strict.Path{"sites", i, "ospf"}, &v.cfg.Sites[i].OSPF)
	}
	for i := range v.cfg.Nodes {
		v.ospfLink(strict.Path{"nodes", i, "ospf"}, &v.cfg.Nodes[i].OSPF)
	}
	for i := range v.cfg.Nodes {
		if v.refuseBackboneNSSA(i) {
			return // The other nodes would mostly repeat this error.
		}
	}
}

func (v *validator) ospfLink(at strict.Path, l *OSPFLink) {
	if _, err := ParseArea(l.Area); err != nil && v.doc.Has(at.With("area")) {
		v.fail(at.With("area"), "%q %v", l.Area, err)
	}
	isLinuxName := interfaceName.MatchString(l.Interface) && IsRouterInterface(l.Interface)
	v.refuse(l.Interface != "" && !isLinuxName, at.With("interface"), "%q is not the name of one interface, such as ens3", l.Interface)
	v.refuse(l.RouterInterface != "" && !IsRouterInterface(l.RouterInterface), at.With("router_interface"),
		"%q is not the name of one interface; write it without spaces, as Vlan10", l.RouterInterface)
}

// refuseBackboneNSSA refuses a node whose area is both the backbone and an NSSA, and reports that it has done so.
func (v *validator) refuseBackboneNSSA(node int) bool {
	n := &v.cfg.Nodes[node]
	link := v.cfg.OSPFLinkOf(n.Name)
	area, err := ParseArea(cmp.Or(link.Area, "0"))
	if err != nil || !link.IsNSSA() || !area.IsUnspecified() {
		return false
	}
	at := strict.Path{"kernel", "ospf"}
	for i := range v.cfg.Sites {
		if site := &v.cfg.Sites[i]; site.Name == n.Site && site.OSPF.IsNSSA() {
			at = strict.Path{"sites", i, "ospf"}
		}
	}
	if n.OSPF.IsNSSA() {
		at = strict.Path{"nodes", node, "ospf"}
	}
	v.fail(at.With("area_type"), "node %s is in area 0, which cannot be an NSSA; state its area, or write area_type: normal", n.Name)
	return true
}
