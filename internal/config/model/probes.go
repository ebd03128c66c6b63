package model

import (
	"cmp"
	"net/netip"
	"slices"

	"rhid/internal/config"
	"rhid/internal/observe/pathprobe"
)

// ProbeSettings returns the targets of path probes. A VIP is probed through the routers that it is announced to.
func (m *Model) ProbeSettings() pathprobe.Settings {
	settings := pathprobe.Settings{
		Nodes: map[string]netip.Addr{}, Routers: map[string]netip.Addr{}, VIPs: map[netip.Prefix]pathprobe.Egress{},
		LossTime: m.Config.Cluster.LossTime,
	}
	for i := range m.Config.Nodes {
		node := &m.Config.Nodes[i]
		settings.Nodes[node.Name] = node.Address.Unmap()
		routers := m.Config.RoutersOf(node.Name)
		routable := slices.IndexFunc(routers, func(r config.Router) bool { return r.Address.IsGlobalUnicast() && !node.SharesHost(&r) })
		// The other nodes of this site need no router here, because this node itself shows that the site is alive.
		if routable >= 0 && (node.Name == m.Self.Name || node.Site != m.Self.Site) {
			settings.Routers[node.Name] = routers[routable].Address.Unmap()
		}
	}
	for _, s := range m.Services {
		for _, vip := range s.Conf.VIPs {
			settings.VIPs[vip] = m.egressOf(s, vip)
		}
	}
	return settings
}

// egressOf returns the routers through which a VIP of the service is probed.
func (m *Model) egressOf(s *Service, vip netip.Prefix) pathprobe.Egress {
	egress := pathprobe.Egress{IGP: slices.Contains(s.Conf.Via, ViaKernel), Ports: s.Ports(), Shared: s.IsShared()}
	egress.SpreadsFlows = s.SpreadsFlows()
	for _, r := range m.Routers {
		if !slices.Contains(s.Conf.Via, ViaBGP) || !s.AnnouncesTo(&r.Conf, vip.Addr().Is4()) {
			continue
		}
		if m.Self.SharesHost(&r.Conf) {
			egress.IGP = true // the routing daemon's upstream routers are known only from the routing table
			continue
		}
		egress.Routers = append(egress.Routers, r.Conf.Address.Unmap())
		if nextHop := configuredNextHop(&r.Conf, vip); nextHop.IsValid() {
			egress.NextHops = append(egress.NextHops, nextHop)
		}
	}
	return egress
}

// configuredNextHop returns the next hop that a router gets for a VIP. It returns the zero address if none is
// configured; the next hop is then the session's source address, which the kernel chooses.
func configuredNextHop(r *config.Router, vip netip.Prefix) netip.Addr {
	nextHop := r.NextHop6
	if vip.Addr().Is4() {
		nextHop = r.NextHop
	}
	return cmp.Or(nextHop, r.Source).Unmap().WithZone("")
}

// AnnouncesTo reports whether a router is configured to receive the service's IPv4 or IPv6 routes.
func (s *Service) AnnouncesTo(r *config.Router, ipv4 bool) bool {
	if !r.Tells(s.Conf.Of()) {
		return false
	}
	if ipv4 {
		return slices.Contains(r.Families, "ipv4")
	}
	hasNextHop := !r.Address.Is4() || r.NextHop6.IsValid()
	return slices.Contains(r.Families, "ipv6") && hasNextHop
}

// IsShared reports that several nodes may be active at once.
func (s *Service) IsShared() bool { return s.Conf.AnnouncersN() != 1 || s.Conf.Scope == "site" }

// SpreadsFlows reports that the routers may divide the traffic between several active nodes.
func (s *Service) SpreadsFlows() bool { return s.IsShared() && !s.RanksDiffer(0, 1) }

// RanksDiffer reports that the routers prefer one of two ranks; see config.Kernel.RanksDiffer.
func (s *Service) RanksDiffer(rank, other int) bool { return s.kernel.RanksDiffer(s.Conf, rank, other) }

// WorstRankLoses reports that the routers prefer rank 0 to the worst rank, so that a route can stay without drawing clients.
func (s *Service) WorstRankLoses() bool { return s.RanksDiffer(0, s.Conf.WorstRank()) }

// Ports returns the TCP ports of the service probes.
func (s *Service) Ports() (ports []uint16) {
	for _, port := range s.Conf.Ports {
		ports = append(ports, uint16(port))
	}
	return ports
}
