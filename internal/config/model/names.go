package model

import (
	"net/netip"
	"slices"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/internal/config"
	"rhid/services"
)

// Deciding returns the election input for the named services, or for all if some is nil. It includes the
// services of other nodes.
func (m *Model) Deciding(some map[string]bool) []services.Service {
	if some == nil {
		return m.decide
	}
	out := make([]services.Service, 0, len(some))
	for name := range some {
		if i, ok := m.at[name]; ok {
			out = append(out, m.decide[i])
		}
	}
	return out
}

// Order returns the takeover order of a service or part, or nil if it is unknown.
func (m *Model) Order(service string) []string {
	if i, ok := m.at[service]; ok {
		return m.decide[i].Order
	}
	return nil
}

// Called returns the services that a name stands for: the service itself, or the parts that it was split into.
func (m *Model) Called(name string) []string {
	var out []string
	for i := range m.decide {
		if m.decide[i].Is(name) {
			out = append(out, m.decide[i].Name)
		}
	}
	return out
}

// Parts maps each service that is split into parts to their names.
func (m *Model) Parts() map[string][]string {
	var out map[string][]string
	for _, s := range m.decide {
		if s.PartOf == "" || s.PartOf == s.Name {
			continue
		}
		if out == nil {
			out = map[string][]string{}
		}
		out[s.PartOf] = append(out[s.PartOf], s.Name)
	}
	return out
}

// Reported returns the IDs of the report checks, by service, by part and by group.
func (m *Model) Reported() map[string][]string {
	fed := map[string]bool{}
	for i := range m.Specs {
		if s := &m.Specs[i]; s.Passive && s.Prober == nil {
			fed[s.ID] = true
		}
	}
	unfed := func(id string) bool { return !fed[id] }
	out := make(map[string][]string, len(m.Services))
	for _, s := range m.Services {
		ids := slices.DeleteFunc(slices.Clone(s.Members), unfed)
		out[s.Name] = ids
		if of := s.Conf.Of(); of != s.Name {
			out[of] = append(out[of], ids...)
		}
	}
	m.addGroupReports(out, unfed)
	return out
}

// RouterName returns "name (address)" for the router with an address, or only the address if it has no name.
func (m *Model) RouterName(address string) string {
	for _, r := range m.Routers {
		if r.Place == address && r.Conf.Name != address {
			return r.Conf.Name + " (" + address + ")"
		}
	}
	return address
}

// Ours reports whether a route carries the community of a node of the cluster.
func (m *Model) Ours(communities []announce.LargeCommunity) bool {
	for _, c := range communities {
		identifies := func(n config.Node) bool {
			tagged := c.Local1 == StatusNode && c.Local2 == bgp.NodeTag(n.Name)
			return c.Global == n.ASN && (tagged || c.Local1 == n.ID)
		}
		if slices.ContainsFunc(m.Config.Nodes, identifies) {
			return true
		}
	}
	return false
}

// OurAS reports whether an AS path originates in the cluster. An empty path means the local AS.
func (m *Model) OurAS(path []uint32) bool {
	if len(path) == 0 {
		return true
	}
	from := path[len(path)-1]
	return slices.ContainsFunc(m.Config.Nodes, func(n config.Node) bool {
		usesASN := func(r config.Router) bool { return n.LocalASN(&r) == from }
		routers := m.Config.RoutersOf(n.Name)
		return slices.ContainsFunc(routers, usesASN) || (len(routers) == 0 && n.ASN == from)
	})
}

// Overlaps returns the BGP VIPs within a prefix, and the VIP that contains it.
func (m *Model) Overlaps(p netip.Prefix) (inside []netip.Prefix, around netip.Prefix) {
	for _, v := range m.vips(ViaBGP) {
		switch {
		case p.Bits() < v.Bits() && p.Contains(v.Addr()):
			inside = append(inside, v)
		case v.Bits() < p.Bits() && v.Contains(p.Addr()) && !around.IsValid():
			around = v
		}
	}
	return inside, around
}

// Originator reads which node announced a route, and at which rank. The name is empty for
// a node that is not configured here, and the rank is -1 for a route that is not the cluster's.
func (m *Model) Originator(communities []announce.LargeCommunity) (node string, rank int) {
	rank = -1
	for i := range m.Config.Nodes {
		n := &m.Config.Nodes[i]
		o := bgp.OriginatorOf(communities, n.ASN)
		if o.Is(n.ID, bgp.NodeTag(n.Name)) {
			return n.Name, o.Rank
		}
		rank = max(rank, o.Rank)
	}
	return "", rank
}
