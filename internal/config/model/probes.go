package model

import (
	"net/netip"
	"slices"

	"rhid/internal/config"
	"rhid/internal/pathprobe"
)

// ProbeSettings returns the targets of path probes. A VIP is probed through the routers that it is announced to.
func (m *Model) ProbeSettings() pathprobe.Settings {
	settings := pathprobe.Settings{Nodes: map[string]netip.Addr{}, VIPs: map[netip.Prefix]pathprobe.Egress{}}
	for i := range m.Config.Nodes {
		settings.Nodes[m.Config.Nodes[i].Name] = m.Config.Nodes[i].Address.Unmap()
	}
	for _, s := range m.Services {
		for _, vip := range s.Conf.VIPs {
			egress := pathprobe.Egress{IGP: slices.Contains(s.Conf.Via, ViaKernel)}
			for _, r := range m.Routers {
				switch {
				case !slices.Contains(s.Conf.Via, ViaBGP) || !s.AnnouncesTo(&r.Conf, vip.Addr().Is4()):
				case m.Self.SharesHost(&r.Conf):
					egress.IGP = true // the daemon's upstream routers are known only from the routing table
				default:
					egress.Routers = append(egress.Routers, r.Conf.Address.Unmap())
				}
			}
			settings.VIPs[vip] = egress
		}
	}
	return settings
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
