package daemon

import (
	"rhid/announce/kernel"
	"rhid/internal/failover"
	"rhid/internal/observe/lanwatch"
)

// configureLANWatch gives the watch the current VIPs, and returns their first signs. No election may run without them, or a node could
// take a VIP that keepalived has on another host.
func (l *loop) configureLANWatch() failover.LANObserved {
	if l.d.lan == nil {
		return nil
	}
	settings := lanwatch.Settings{VRF: l.m.VRF}
	// A host with the wrong sysctls answers for a VIP on lo, so standbys that have the VIP too would wait for each other.
	answersForLoopback := len(kernel.SysctlProblems()) > 0
	for _, s := range l.m.Services {
		if s.Binds() && (s.Conf.VIP.Bind != "always" || !answersForLoopback) {
			settings.VIPs = append(settings.VIPs, s.Conf.VIPs...)
		}
	}
	for i := range l.m.Config.Nodes {
		settings.Nodes = append(settings.Nodes, l.m.Config.Nodes[i].Address.WithZone(""))
	}
	if l.m.BGP != nil {
		for _, neighbour := range l.m.BGP.Neighbours {
			settings.Routers = append(settings.Routers, neighbour.Address.WithZone(""))
		}
	}
	l.d.lan.Configure(settings)
	return l.d.lan.Signs()
}

func (l *loop) applyLANEffects(effects *failover.Effects) {
	if effects.AskLAN != nil && l.d.lan != nil {
		l.d.lan.SetAsking(effects.AskLAN)
	}
}
