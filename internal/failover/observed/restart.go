package observed

import (
	"net/netip"

	"rhid/cluster"
	"rhid/internal/observe/pathprobe"
)

// A lost probe counts as evidence only if the same probe used to be answered. A node that starts during an outage has seen no answers
// itself, so the node learns which probes used to pass from its state directory and from its peers.
//
// Capability: restart.

// restoreOpenPaths decides what a restarted node knows about the paths between the sites.
//
// The node reads from paths.json between which sites path probes have passed before. Lost probes count as evidence only on these open
// paths, because on any other path a firewall may always have dropped the probes.
//
// Without this rule, a site that restarts while it is cut off would mistake the loss for a firewall, and announce no backup route for its
// own clients.
//
// Script: restart-while-cut-off.
func (n *Network) restoreOpenPaths(stored []cluster.ProbedSites) {
	for _, sites := range stored {
		n.learnOpenPath(sites)
	}
}

// RestoreHistory decides what a node that restarts with a stored step-down knows about the step-down's VIP.
//
// Lost probes count as evidence only if they have been answered before, and a restart erases that knowledge. But the node can have stepped
// down only for probes that used to pass. So the stored step-down makes the VIP's probes count as answered before.
//
// Without this rule, restarting the last node would end the critical alarm although its clients still fail.
//
// Script: restart-keeps-outage-alarm.
func (s *Facts) RestoreHistory(vip netip.Prefix) {
	if path := s.Paths[vip]; path != nil {
		path.EverAnswered = true
		path.PassedInSite = true
	}
}

// learnPathHistory decides whether path probes that have never been answered here count as answered before.
//
// Lost probes count as evidence only if they have been answered before. A node that has had no answer yet relies on a peer in its site that
// says that probes from the site used to pass. That peer's uplink must also answer this node's probes. This rules out a new firewall
// against path probes, which would drop the probes of the uplink too.
//
// Without this rule, a standby that starts after a fault could not report the fault, and the active node would remain a black hole.
//
// Script: observer-restarts.
func (s *Facts) learnPathHistory() {
	for vip, path := range s.Paths {
		if ContainsOther(path.Nodes, s.view.Node.Self()) {
			path.PassedInSite = true
		}
		if path.PassedInSite && path.EverAnswered {
			continue
		}
		for peer := range s.view.Node.LivePeers {
			if s.view.Node.IsRemote(peer.Name) {
				continue
			}
			theirs, _ := peer.Service(s.view.Name).PathTo(vip)
			if ContainsOther(theirs.Nodes, peer.Name) {
				path.PassedInSite = true
			}
			if theirs.PassedInSite && !path.forgotten && s.net.ProbesOf(peer.Name).UplinkAnswers() {
				path.EverAnswered = true
			}
		}
	}
}

// LearnPortHistory decides whether ports that have never answered this node count as answered before.
//
// The ports count as answered if a peer with the same configuration has verified them, or says that they used to pass. A standby trusts
// only peers in its own site. An elected node, whose own service probes only come back to it, trusts peers in every site.
//
// Without this rule, a standby that starts after a port has failed could not report that port as lost.
//
// Script: observer-of-port-restarts.
func (s *Facts) LearnPortHistory(elected bool) {
	if len(s.view.Model.Conf.Ports) == 0 {
		return
	}
	for peer := range s.view.Node.LivePeers {
		samePath := elected || !s.view.Node.IsRemote(peer.Name)
		if !samePath || peer.State == nil || peer.State.Digest != s.view.Node.Model.Digest {
			continue
		}
		for _, theirs := range peer.Service(s.view.Name).Paths {
			path := s.Paths[theirs.VIP]
			if path == nil {
				continue
			}
			if theirs.Service == cluster.ServiceVerified || (theirs.PortsPassed && !path.forgotten) {
				path.KnownPorts = pathprobe.AllPorts(len(path.Ports)).Without(path.Service.Proxied)
			}
		}
	}
}
