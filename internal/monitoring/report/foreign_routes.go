package report

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"rhid/announce/bgp"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/sys/prose"
)

// ForeignRoute identifies a route that originates outside the cluster.
type ForeignRoute struct {
	Prefix netip.Prefix
	Router string // neighbour address; empty for the routes of OSPF
	OwnAS  bool   // the route may come from a peer whose communities were stripped on the way
}

// ForeignRoutes holds an alarm for each foreign route that overlaps a VIP: a hijack, a separately
// configured node, or an aggregate that attracts the traffic once the VIP is withdrawn.
type ForeignRoutes map[ForeignRoute]control.Alarm

// Alarms returns the alarms, sorted by code and prefix.
func (x ForeignRoutes) Alarms() []control.Alarm {
	return slices.SortedFunc(maps.Values(x), func(a, b control.Alarm) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.What, b.What), cmp.Compare(a.Detail, b.Detail))
	})
}

// CertainStrangers describes the foreign routes to each VIP, except those that may be a peer's.
func (x ForeignRoutes) CertainStrangers() map[netip.Prefix]string {
	strangers := map[netip.Prefix]string{}
	byRouter := func(a, b ForeignRoute) int { return cmp.Compare(a.Router, b.Router) }
	for _, route := range slices.SortedFunc(maps.Keys(x), byRouter) {
		if a := x[route]; a.Code == control.AlarmStranger && !route.OwnAS {
			strangers[route.Prefix] += a.Detail
		}
	}
	return strangers
}

// hasStranger reports whether this node or a peer has the alarm vip-stranger for a VIP.
func (s *Snapshot) hasStranger(vip netip.Prefix) bool {
	for route, a := range s.Strangers {
		if route.Prefix == vip && a.Code == control.AlarmStranger && !route.OwnAS {
			return true
		}
	}
	return slices.ContainsFunc(s.PeerAlarms, func(a control.Alarm) bool { return a.Code == control.AlarmStranger && a.What == vip.String() })
}

// isDiverted reports that a stranger explains a node's lost probes, so that they are no sign of a filter or a closed port.
func (s *Snapshot) isDiverted(p *cluster.Path) bool {
	return len(p.Nodes) == 0 && !p.Unreachable && s.hasStranger(p.VIP)
}

// blameStrangers replaces the evidence for each site whose probes a stranger draws. If the stranger accepts
// connections, nothing shows whether it serves the clients.
func (s *Snapshot) blameStrangers(r *Service, paths control.Paths, evidence []control.Evidence) {
	for i := range evidence {
		e := &evidence[i]
		if !s.hasStranger(e.VIP) || e.Basis == control.BasisClients {
			continue
		}
		isReached := func(p control.Path) bool { return p.VIP == e.VIP && p.Site == e.Site && len(p.Nodes) > 0 }
		var diverted, accepts bool
		for n := range s.liveNodes {
			if probes, known := n.Service(r.Model.Name).PathTo(e.VIP); known && n.Site == e.Site && s.isDiverted(&probes) {
				diverted = true
				accepts = accepts || e.UDP || probes.Proxied || probes.Service == cluster.ServiceVerified
			}
		}
		if diverted && !slices.ContainsFunc(paths, isReached) {
			*e = control.Evidence{VIP: e.VIP, Port: e.Port, UDP: e.UDP, Site: e.Site, State: control.StateDown, Basis: control.BasisStranger}
			if accepts || e.Port == 0 {
				e.State = control.StateUnverified
			}
		}
	}
}

// foreignRouteAlarms returns the alarms for foreign routes, except for a route that path probes show to be a peer's.
func (s *Snapshot) foreignRouteAlarms() []control.Alarm {
	foreign := maps.Clone(s.Strangers)
	maps.DeleteFunc(foreign, func(route ForeignRoute, a control.Alarm) bool {
		return route.OwnAS && a.Code == control.AlarmStranger && s.leadsToPeer(route.Prefix)
	})
	return foreign.Alarms()
}

// leadsToPeer reports whether this site's path probes reach a VIP while another node announces it.
func (s *Snapshot) leadsToPeer(vip netip.Prefix) bool {
	i := slices.IndexFunc(s.Services, func(r Service) bool { return slices.Contains(r.Model.Conf.VIPs, vip) })
	if i < 0 {
		return false
	}
	path := s.reports(&s.Services[i]).PathFrom(s.Model.Self.Site, vip)
	isPeer := func(h control.Holder) bool { return h.Node != s.Model.Self.Name }
	return path.State == control.PathReached && slices.ContainsFunc(s.holders(&s.Services[i]), isPeer)
}

// LearnCommunityRouters adds the routers that send back the cluster's communities to those known.
func LearnCommunityRouters(m *model.Model, known map[string]bool, vips map[netip.Prefix][]bgp.Sighting) {
	for _, list := range vips {
		for _, st := range list {
			if st.Here && m.Ours(st.LargeCommunities) {
				known[st.Neighbour] = true
			}
		}
	}
}

// FindForeignRoutes finds the foreign routes among those received. passes holds the routers that preserve
// communities (see LearnCommunityRouters).
func FindForeignRoutes(m *model.Model, passes map[string]bool, vips, others map[netip.Prefix][]bgp.Sighting) ForeignRoutes {
	out := ForeignRoutes{}
	add := func(p netip.Prefix, st bgp.Sighting, code, format string, args ...any) {
		router := m.RouterName(st.Neighbour)
		out[ForeignRoute{p, st.Neighbour, m.OurAS(st.ASPath)}] = control.Alarm{
			Code: code, What: p.String(), Detail: "router " + router + " has " + fmt.Sprintf(format, args...),
			Router: router,
		}
	}
	for p, list := range vips {
		for _, st := range list {
			if st.Here && !m.Ours(st.LargeCommunities) && (passes[st.Neighbour] || !m.OurAS(st.ASPath)) {
				add(p, st, control.AlarmStranger,
					"this VIP %s without a community of the cluster: a hijack, or a separately configured node", describeOrigin(st))
			}
		}
	}
	for p, list := range others {
		for _, st := range list {
			inside, around := m.Overlaps(p)
			switch {
			case m.Ours(st.LargeCommunities): // the cluster's own route
			case around.IsValid():
				add(p, st, control.AlarmSplit, "%s %s, a part of the VIP %s: it draws that part's traffic from every node",
					p, describeOrigin(st), around)
			default:
				add(p, st, control.AlarmCovered, "%s %s, which contains %s: where the VIP is withdrawn, traffic follows it",
					p, describeOrigin(st), prose.List(inside, 3))
			}
		}
	}
	return out
}

func describeOrigin(st bgp.Sighting) string {
	if len(st.ASPath) == 0 {
		return "from its own AS"
	}
	return fmt.Sprintf("from AS %d (path %s)", st.ASPath[len(st.ASPath)-1], strings.Trim(fmt.Sprint(st.ASPath), "[]"))
}
