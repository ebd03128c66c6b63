package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/prose"
)

// identifyHosts gives each host its name and address, from the flags or else from the files.
func (c *cluster) identifyHosts() error {
	for i, h := range c.hosts { // in a pair, each file names the other node
		if other := c.hosts[len(c.hosts)-1-i]; len(c.hosts) == 2 && !h.address.IsValid() && len(other.peers) == 1 {
			h.address = keepalivedAddress(other.peers[0].keyword())
		}
	}
	for i, n := range c.options.NodesAsGiven() {
		owner := slices.IndexFunc(c.hosts, func(h *host) bool { return h.address == n.Address })
		if i < len(c.hosts) && owner >= 0 && c.hosts[i].address != n.Address {
			return fmt.Errorf("--node %s=%s is given for %s, but %s has that address; give the nodes in the order of the files",
				n.Name, n.Address, c.hosts[i].source.main, c.hosts[owner].source.main)
		}
	}
	for i, n := range c.options.NodesAsGiven() {
		if i == len(c.hosts) {
			c.hosts = append(c.hosts, c.hosts[0].sibling(n.Name))
		}
		c.hosts[i].address = n.Address
	}
	for i, h := range c.hosts {
		h.name = cmp.Or(h.name, todo(fmt.Sprintf("the name of node %d (--node)", i+1)))
		for _, peer := range h.peers {
			a := keepalivedAddress(peer.keyword())
			peer.use()
			if !a.IsValid() || !slices.ContainsFunc(c.hosts, func(o *host) bool { return o.address == a }) {
				peer.skip("is not the address of an imported node; give the files of all nodes")
			} else {
				peer.notes = nil
			}
		}
	}
	return nil
}

// sibling returns a node that has no file, and so shares the routers of h.
func (h *host) sibling(name string) *host {
	out := &host{name: name, asn: h.asn}
	out.configID, _, _ = strings.Cut(name, ".")
	for _, r := range h.routers {
		out.routers = append(out.routers, &router{address: r.address, asn: r.asn, localASN: r.localASN, families: r.families, extra: r.extra})
	}
	return out
}

// completeRouters applies the flags, and gives IPv6 VIPs a session that can carry them.
func (c *cluster) completeRouters() {
	hasIPv6 := slices.ContainsFunc(c.services, func(s *service) bool {
		return slices.ContainsFunc(s.vips, func(p netip.Prefix) bool { return p.Addr().Is6() })
	})
	for _, h := range c.hosts {
		if c.format == Keepalived || c.options.UsesOSPF() { // The sessions are new, if there are any.
			for _, r := range h.routers {
				r.at.skip("replaced by --ospf")
			}
			h.routers = nil
			h.asn = 0
			continue
		}
		h.applyRouterFlags(c.options.SiteOf(h.name))
		native := slices.ContainsFunc(h.routers, func(r *router) bool { return r.address.Is6() })
		for _, r := range h.routers {
			needsIPv6Session := hasIPv6 && r.address.Is4() && !r.nextHop6.IsValid()
			if !needsIPv6Session {
				continue
			}
			switch {
			case native: // another session carries the IPv6 VIPs
				r.families = []string{"ipv4"}
			default:
				r.families = nil
				r.needsNextHop6 = true
			}
		}
	}
}

func (h *host) applyRouterFlags(o starter.Site) {
	if len(o.Routers) > 0 {
		fromFile := h.routers
		h.routers = nil
		for _, r := range fromFile {
			if slices.Contains(o.Routers, r.address) {
				h.routers = append(h.routers, r)
			} else {
				r.at.skip("replaced by --router")
			}
		}
		for _, a := range o.Routers {
			if !slices.ContainsFunc(h.routers, func(r *router) bool { return r.address == a }) {
				h.routers = append(h.routers, &router{address: a})
			}
		}
	}
	if len(h.routers) == 0 {
		h.routers = []*router{{}}
	}
	for _, r := range h.routers {
		replacesRouterASN := r.asn != 0 && o.RouterASN != 0 && r.asn != o.RouterASN
		replacesLocalASN := r.localASN != 0 && o.ASN != 0 && r.localASN != o.ASN
		if replacesRouterASN || replacesLocalASN {
			r.at.notef("--asn or --router-asn replaces an AS number of this session")
		}
		r.asn = cmp.Or(o.RouterASN, r.asn)
		r.localASN = cmp.Or(o.ASN, r.localASN)
	}
	h.asn = cmp.Or(o.ASN, h.asn)
}

// network completes the setup with what the files say, and returns its part of the configuration.
func (c *cluster) network() (string, error) {
	setup := &c.options.Setup
	for _, h := range c.hosts {
		setup.Adopt(starter.Node{Name: h.name, Address: h.address}, h.adopted(setup.UsesOSPF()))
		setup.LANs = append(setup.LANs, h.lans...)
		setup.OtherHosts = append(setup.OtherHosts, h.neighbours()...)
	}
	// Without all VIPs there is no list of ranges, because it would refuse those that the operator fills in.
	if !slices.ContainsFunc(c.services, func(s *service) bool { return len(s.vips) == 0 }) {
		for _, s := range c.services {
			setup.VIPs = append(setup.VIPs, s.vips...)
		}
	}
	isVIP := func(a netip.Addr) bool { return slices.Contains(setup.VIPs, netip.PrefixFrom(a, a.BitLen())) }
	setup.OtherHosts = slices.DeleteFunc(setup.OtherHosts, isVIP)
	return setup.Network()
}

// neighbours returns the addresses of the other machines that the host's files name.
func (h *host) neighbours() (addresses []netip.Addr) {
	for _, r := range h.routers {
		addresses = append(addresses, r.address)
	}
	if h.proxy != nil {
		addresses = append(addresses, h.proxy.serverAddresses()...)
	}
	return append(addresses, h.servers...)
}

func (h *host) adopted(usesOSPF bool) starter.Adopted {
	var keys fields
	switch {
	case usesOSPF:
	case h.routerID.IsValid() && h.routerID != h.address:
		keys.set("router_id", h.routerID.String())
	case h.address.Is6():
		keys.set("router_id", todo("an IPv4 address as BGP router ID"))
	}
	out := starter.Adopted{ASN: h.asn, Keys: prose.Strings(keys)}
	if h.vars != nil {
		out.Keys = append(out.Keys, "vars: "+h.vars.String())
	}
	for _, r := range h.routers {
		out.Sessions = append(out.Sessions, h.session(r))
	}
	return out
}

func (h *host) session(r *router) starter.Session {
	var fs fields
	if r.localASN != 0 && r.localASN != h.asn {
		fs.set("local_asn", fmt.Sprint(r.localASN))
	}
	if r.source.IsValid() && r.source != h.address {
		fs.set("source", r.source.String())
	}
	if r.nextHop.IsValid() && r.nextHop != cmp.Or(r.source, h.address) {
		fs.set("next_hop", r.nextHop.String())
	}
	if r.nextHop6.IsValid() && r.nextHop6 != r.source {
		fs.set("next_hop6", r.nextHop6.String())
	}
	if len(r.families) == 1 {
		fs.setList("families", r.families...)
	}
	session := append(starter.NewSession(r.address, r.asn), prose.Strings(fs)...)
	if r.needsNextHop6 {
		session = append(session, starter.MissingNextHop6)
	}
	return append(session, prose.Strings(r.extra)...)
}
