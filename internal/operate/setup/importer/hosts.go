package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// identifyHosts gives each host its name and address, from the flags or else from the files.
func (c *cluster) identifyHosts() error {
	for i, h := range c.hosts { // in a pair, each file names the other node
		if other := c.hosts[len(c.hosts)-1-i]; len(c.hosts) == 2 && !h.address.IsValid() && len(other.peers) == 1 {
			h.address = keepalivedAddress(other.peers[0].keyword())
		}
	}
	for i, n := range c.options.Nodes {
		owner := slices.IndexFunc(c.hosts, func(h *host) bool { return h.address == n.Address })
		if i < len(c.hosts) && owner >= 0 && c.hosts[i].address != n.Address {
			return fmt.Errorf("--node %s=%s is given for %s, but %s has that address; give the nodes in the order of the files",
				n.Name, n.Address, c.hosts[i].source.main, c.hosts[owner].source.main)
		}
	}
	for i, n := range c.options.Nodes {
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
		h.applyRouterFlags(c.options)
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

func (h *host) applyRouterFlags(o Options) {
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
