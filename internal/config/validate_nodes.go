package config

import (
	"crypto/ed25519"
	"encoding/base64"
	"net/netip"
	"slices"

	"rhid/internal/config/strict"
)

func (v *validator) sites() {
	seen := map[string]strict.Path{}
	for i := range v.cfg.Sites {
		s := &v.cfg.Sites[i]
		p := strict.Path{"sites", i}
		v.name(p.With("name"), s.Name)
		v.description(p, s.Description)
		unique(v, seen, p.With("name"), s.Name, "there is a site %q already", s.Name)
		routers := placed(p.With("routers"), s.Routers)
		v.routers(routers)
		v.distinctRouters(routers)
		v.attributeTable(p.With("attributes"), s.Attributes)
		v.allowList(p.With("allow"), s.Allow)
		v.minNeighbours(p.With("min_neighbours"), s)
		v.links(p.With("links"), s.Links, map[string]strict.Path{})
	}
}

// minNeighbours refuses a number of sessions that some node of the site cannot have.
func (v *validator) minNeighbours(p strict.Path, s *Site) {
	var nodes []Node
	for _, n := range v.cfg.Nodes {
		if n.Site == s.Name {
			nodes = append(nodes, n)
		}
	}
	if !slices.ContainsFunc(nodes, func(n Node) bool { return len(n.Routers) > 0 }) {
		v.refuse(s.MinNeighbours > max(1, len(s.Routers)), p, "%d is more than the %d routers of the site", s.MinNeighbours, len(s.Routers))
		return
	}
	for _, n := range nodes {
		count := len(s.Routers) + len(n.Routers)
		v.refuse(s.MinNeighbours > max(1, count), p, "%d is more than the %d routers of node %q", s.MinNeighbours, count, n.Name)
	}
}

// sharedHostAddresses rejects a host-specific address that a site sets for all its nodes, because the
// other nodes could not connect from it. written is the document before variables are substituted.
func (v *validator) sharedHostAddresses(written *strict.Document) {
	for i := range v.cfg.Sites {
		hosts := 0
		for j := range v.cfg.Nodes {
			if v.cfg.Nodes[j].Site == v.cfg.Sites[i].Name {
				hosts++
			}
		}
		for j := range v.cfg.Sites[i].Routers {
			for _, key := range []string{"source", "next_hop", "next_hop6"} {
				p := strict.Path{"sites", i, "routers", j, key}
				if n := written.Find(p); hosts > 1 && n != nil && !strict.HasVariables(n.Text) {
					v.fail(p, "%s would be shared by all %d nodes of the site; write ${name}, with vars at each node", n.Text, hosts)
				}
			}
		}
	}
}

func (v *validator) nodes() {
	if len(v.cfg.Nodes) == 0 {
		v.fail(strict.Path{"nodes"}, "at least one node is needed")
		return
	}
	v.vrf(nil, v.cfg.VRF)
	names := map[string]strict.Path{}
	ids := map[uint32]strict.Path{}
	addrs := map[netip.Addr]strict.Path{}
	for i := range v.cfg.Nodes {
		n := &v.cfg.Nodes[i]
		p := strict.Path{"nodes", i}
		v.name(p.With("name"), n.Name)
		v.description(p, n.Description)
		unique(v, names, p.With("name"), n.Name, "there is a node %q already", n.Name)
		unique(v, ids, p.With("id"), n.ID, "%d is the id of another node", n.ID)
		if n.Address.IsValid() {
			unique(v, addrs, p.With("address"), n.Address.Unmap(), "%s is the address of another node", n.Address)
		}
		v.remoteAddress(p.With("address"), n.Address)
		if v.doc.Has(p.With("asn")) {
			v.asn(p.With("asn"), n.ASN)
		}
		key, err := base64.StdEncoding.DecodeString(n.PublicKey)
		v.refuse(n.PublicKey != "" && (err != nil || len(key) != ed25519.PublicKeySize),
			p.With("public_key"), "must be 32 bytes in base64, as rhid keys show prints them")
		v.vrf(p, n.VRF)
		v.node(p, n)
	}
	v.routerIDs()
}

func (v *validator) node(p strict.Path, n *Node) {
	if n.Site != "" {
		v.known(p.With("site"), "site", n.Site, v.siteNames)
	}
	links := map[string]strict.Path{}
	if i := slices.Index(v.siteNames, n.Site); i >= 0 {
		for j, l := range v.cfg.Sites[i].Links {
			links[l.Name] = strict.Path{"sites", i, "links", j, "name"}
		}
	}
	v.links(p.With("links"), n.Links, links)
	v.allowList(p.With("allow"), n.Allow)
	v.routers(placed(p.With("routers"), n.Routers))
	all := v.placedRouters(p, n)
	v.distinctRouters(all)
	for _, r := range all {
		v.refuse(r.Multihop != 0 && n.IBGP(r.Router),
			r.path.With("multihop"), "is for eBGP; node %q and this router are both in AS %d", n.Name, n.LocalASN(r.Router))
		v.refuse(r.Role != "" && n.IBGP(r.Router),
			r.path.With("role"), "is for eBGP; node %q and this router are both in AS %d", n.Name, n.LocalASN(r.Router))
		v.refuse(r.Address == n.Address && r.Port == v.cfg.BGP.Port, r.path.With("address"),
			"%s is node %q itself; for a routing daemon on that host, set bgp.port: -1", r.Address, n.Name)
		v.rowsSuitSession(n, r)
	}
}

// placedRouter is a router with its path in the document.
type placedRouter struct {
	*Router
	path strict.Path
}

func placed(p strict.Path, routers []Router) []placedRouter {
	out := make([]placedRouter, len(routers))
	for i := range routers {
		out[i] = placedRouter{Router: &routers[i], path: p.With(i)}
	}
	return out
}

// placedRouters returns the routers of a node's site and its own, with their paths.
func (v *validator) placedRouters(p strict.Path, n *Node) []placedRouter {
	own := placed(p.With("routers"), n.Routers)
	if i := slices.Index(v.siteNames, n.Site); i >= 0 {
		return append(placed(strict.Path{"sites", i, "routers"}, v.cfg.Sites[i].Routers), own...)
	}
	return own
}

// routerIDs requires a unique router ID for each node that speaks BGP.
func (v *validator) routerIDs() {
	seen := map[netip.Addr]string{}
	for i := range v.cfg.Nodes {
		n := &v.cfg.Nodes[i]
		p := strict.Path{"nodes", i, "router_id"}
		own := v.doc.Has(p)
		if own {
			v.routerID(p, n.RouterID)
		}
		// A router ID that comes from an invalid setting has been reported there.
		sourceFailed := v.doc.Failed(strict.Path{"bgp", "router_id"}) || v.doc.Failed(strict.Path{"nodes", i, "address"})
		if len(v.cfg.RoutersOf(n.Name)) == 0 || (!own && sourceFailed) {
			continue
		}
		other, dup := seen[n.RouterID]
		switch {
		case !n.RouterID.IsValid():
			v.fail(p, "is required: the node has BGP neighbours and its address %s is not IPv4", n.Address)
		case dup:
			v.fail(p, "%s is the router id of node %q, too", n.RouterID, other)
		default:
			seen[n.RouterID] = n.Name
		}
	}
}
