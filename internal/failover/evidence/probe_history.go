package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
)

// shareProbeHistory lets a node that starts during an outage observe it. Its probes have never been
// answered, but a peer in its site knows that they used to be. Script: observer-restarts.
func (s *sources) shareProbeHistory() {
	for vip, path := range s.paths {
		path.passedInSite = path.passedInSite || containsOther(path.Nodes, s.view.Node.Self())
		if path.passedInSite && path.everAnswered {
			continue
		}
		for peer := range s.view.Node.LivePeers {
			if s.view.Node.IsRemote(peer.Name) {
				continue
			}
			theirs, _ := peer.Service(s.view.Name).PathTo(vip)
			path.passedInSite = path.passedInSite || containsOther(theirs.Nodes, peer.Name)
			// A firewall against probes may have been added since, but would also drop those of the peer's uplink.
			if theirs.PassedInSite && !path.forgotten && s.net.probes.byNode[peer.Name].uplinkAnswers() {
				path.everAnswered = true
			}
		}
	}
}

// RestoreHistory follows a restart with a stored step-down, which shows that the probes of its VIP used to pass.
// Script: restart-keeps-outage-alarm.
func (s *Service) RestoreHistory(vip netip.Prefix) {
	if path := s.paths[vip]; path != nil {
		path.everAnswered = true
		path.passedInSite = true
	}
}

func containsOther(nodes []string, sender string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool { return node != sender })
}

// hasUninformedObserver reports that a peer in this site has lost a VIP, and does not count that as evidence.
// Only then is the history published, so that it costs nothing at rest.
func (s *sources) hasUninformedObserver(vip netip.Prefix) bool {
	return s.localPeerReports(vip, func(p cluster.Path, _ string) bool { return p.Lost() && !p.Suspect })
}

// hasUninformedPorts is the same for a peer whose path probes arrive at another node, and whose service probes are not answered.
func (s *sources) hasUninformedPorts(vip netip.Prefix) bool {
	return s.localPeerReports(vip, func(p cluster.Path, peer string) bool {
		judged := p.Service == cluster.ServiceVerified || p.Service == cluster.ServiceLost || p.Proxied
		return !judged && len(p.Nodes) > 0 && !slices.Contains(p.Nodes, peer)
	})
}

func isAnswered(p cluster.Path, _ string) bool { return !p.Lost() }

func (s *sources) localPeerReports(vip netip.Prefix, match func(p cluster.Path, peer string) bool) bool {
	for peer := range s.view.Node.LivePeers {
		if s.view.Node.IsRemote(peer.Name) {
			continue
		}
		if theirs, known := peer.Service(s.view.Name).PathTo(vip); known && match(theirs, peer.Name) {
			return true
		}
	}
	return false
}

// LastSuspicion returns when this node last began to suspect a loss that a peer in its site does not see, or zero.
func (s *Service) LastSuspicion() (since time.Time) {
	for vip, path := range s.paths {
		if path.suspectSince.After(since) && s.localPeerReports(vip, isAnswered) {
			since = path.suspectSince
		}
	}
	return since
}
