package evidence

import (
	"slices"

	"rhid/cluster"
	"rhid/services"
)

// With several announcers, the routers send a site's probes to that site's own announcer. If that announcer is the last running node of its
// site, no other node's probes test it. This file tells such a node whether a port that fails there works at another announcer.
//
// Capability: several announcers.

// WorksAtAnotherAnnouncer decides whether a port that fails here is known to work at another node that announces.
//
// An announcer that no other node probes steps down for a failing port only if the port works elsewhere. The port works at another
// announcer if that announcer's clients are served, a service probe connects to it, or its standby probe passes. The port also counts as
// working at an announcer that is still handing over, because that announcer has just served. An announcer does not count if it has stepped
// down, or reports failing clients or a missing listener at the port. An unheard candidate counts if it reports in its routed answers that
// it can serve.
//
// Without this rule, the last node of a site would keep its route while it fails its clients, although another site could serve them.
//
// Scripts: last-node-of-site-fails, move-to-unprobed-node-is-undone, port-fails-at-both-last-nodes.
func (s *Analyser) WorksAtAnotherAnnouncer(port cluster.ServicePort) bool {
	for peer := range s.view.Node.Peers {
		if peer.Liveness != cluster.Alive {
			if slices.Contains(s.view.Model.Conf.Order, peer.Name) && s.SaysAble(peer.Name) {
				return true
			}
			continue
		}
		state := peer.Service(s.view.Name)
		verdict := spotCheckOf(&state, port)
		failsToo := verdict.IsFailure() || slices.Contains(state.NoListener, port.Port)
		if !state.IsExported() || state.Code == services.CodeSteppedDown || failsToo {
			continue
		}
		accepts := state.Readiness.Of(port).Finding == cluster.StandbyAccepts || s.isProbedAt(peer.Name, port)
		if verdict.Verdict == cluster.ClientsServed || accepts || state.HandsOver {
			return true
		}
	}
	return false
}

func spotCheckOf(state *cluster.ServiceState, port cluster.ServicePort) cluster.SpotCheck {
	for _, check := range state.SpotChecks {
		if port == (cluster.ServicePort{VIP: check.VIP, Port: check.Port, UDP: check.UDP}) {
			return check
		}
	}
	return cluster.SpotCheck{}
}

// isProbedAt reports whether another node's service probes connect to a port of an announcer.
func (s *Analyser) isProbedAt(announcer string, port cluster.ServicePort) bool {
	for node, report := range s.allReports(port.VIP) {
		if node != announcer && slices.Equal(report.Nodes, []string{announcer}) && report.Accepts(port.Port) {
			return true
		}
	}
	return false
}
