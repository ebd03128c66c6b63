package evidence

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// In two cases, service probes cannot show whether another node would serve a port better: one port refuses connections while another
// accepts them, or a SYN proxy answers in the server's place. The nodes then gossip which ports they have a listening socket for.
//
// Capability: listeners.

// arrivalVerdict records whether the other nodes' service probes arrive at this node while it is active.
type arrivalVerdict struct {
	missingSince time.Time // since when the service probes should arrive, and do not
	// unprobed is true if no service probe has arrived for so long that something else, such as a SYN proxy, must be answering the peers.
	unprobed bool
}

// Unprobed reports whether no service probe tests this node, although it is active.
func (s *Analyser) Unprobed() bool { return s.arrivals.unprobed }

// judgeSYNProxy decides whether the ports' answers come from a SYN proxy, and so prove nothing.
//
// An announcer is unprobed if the peers' service probes are answered, but none of them arrives at the announcer for AlarmAfter (3 s). All
// nodes then ignore the answers. With ECMP every announcer must be unprobed, since the routers may send all probes to one member.
//
// Without this rule, a SYN proxy's answers would keep a dead host from being replaced.
//
// Script: syn-proxy-with-window.
func (j judge) judgeSYNProxy() {
	j.arrivals.unprobed = j.probesStayAway()

	anyUnprobed := j.arrivals.unprobed
	anyProbed := !j.facts.ProbeArrivedAt.IsZero() && !j.arrivals.unprobed
	for peer := range j.view.Node.Peers {
		if state := peer.Service(j.view.Name); state.IsExported() && !j.verdictOn(peer.Name).silent.superseded {
			anyUnprobed = anyUnprobed || state.Unprobed
			anyProbed = anyProbed || !state.Unprobed
		}
	}
	intercepted := anyUnprobed && (!anyProbed || j.view.Model.RanksDiffer(0, 1))
	for _, path := range j.facts.Paths {
		path.DistrustPorts(intercepted)
	}
}

// probesStayAway reports whether the peers' service probes should have arrived at this active node for AlarmAfter, and have not.
func (j judge) probesStayAway() bool {
	if j.own.ActiveSince.IsZero() || len(j.view.Model.Conf.Ports) == 0 || j.facts.ProbesArrive() {
		j.arrivals.missingSince = time.Time{}
		return false
	}
	answeredInItsName := func(report cluster.Path) bool {
		return report.Service == cluster.ServiceVerified && (slices.Contains(report.Nodes, j.self()) || len(j.view.Announcers()) == 0)
	}
	expected := j.arrivals.unprobed || j.sharesFlows()
	for peer := range j.view.Node.LivePeers {
		expected = expected || slices.ContainsFunc(peer.Service(j.view.Name).Paths, answeredInItsName)
	}
	j.view.TrackSince(&j.arrivals.missingSince, expected)
	return j.view.Elapsed(j.arrivals.missingSince, timing.AlarmAfter)
}

// ListenersMatter reports whether the nodes must gossip and compare their listening sockets. There are three reasons: one port refuses the
// service probes while another accepts them, a SYN proxy answers the service probes, or a share of the flows to this node is lost.
func (s *Analyser) ListenersMatter() bool {
	return s.FailsSomeFlows() || s.anyPortReport(func(report cluster.Path) bool { return report.Closed || report.Proxied })
}

// NeedsListener reports whether a standby without a listening socket on a port would fail its clients. That is not always so, because a
// load balancer in XDP needs no socket. So there must be evidence that the service uses sockets: the active node's kernel resets the probes
// of the port, or, behind a SYN proxy, an announcer has a socket on each port.
func (s *Analyser) NeedsListener(port uint16) bool {
	closed := s.anyPortReport(func(report cluster.Path) bool { return report.Closed && slices.Contains(report.LostPorts, port) })
	listens := func(peer *cluster.NodeView) bool { return peer.Service(s.view.Name).Listens }
	return closed || (s.isBehindSYNProxy() && slices.ContainsFunc(s.view.Announcers(), listens))
}

// PredecessorListens decides whether a move behind a SYN proxy can be undone for a missing listener.
//
// The move can be undone if a node that is still handing over has a socket on each port. Behind a SYN proxy, no probe can test the
// successor's ports.
//
// Without this rule, a drain would move the clients to a node that refuses them, and no probe would notice.
//
// Script: syn-proxy-on-hosts.
func (s *Analyser) PredecessorListens() bool {
	return s.isBehindSYNProxy() && slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		state := peer.Service(s.view.Name)
		return state.Listens && state.Handover != cluster.HandoverNone
	})
}

func (s *Analyser) isBehindSYNProxy() bool {
	return s.anyPortReport(func(report cluster.Path) bool { return report.Proxied })
}

// anyPortReport reports whether the service has ports, and the function `match` is true for some node's report on some VIP.
func (s *Analyser) anyPortReport(match func(cluster.Path) bool) bool {
	if len(s.view.Model.Conf.Ports) == 0 {
		return false
	}
	for _, vip := range s.view.VIPs() {
		for _, report := range s.allReports(vip) {
			if match(report) {
				return true
			}
		}
	}
	return false
}
