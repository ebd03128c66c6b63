package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// successors returns the live peers that are elected and have exported their routes.
func (e *Engine) successors(s *service, d *services.Decision) []*cluster.NodeView {
	return slices.DeleteFunc(s.view.Announcers(), func(n *cluster.NodeView) bool { return !d.Candidate(n.Name).Chosen })
}

// verifiableVIPs returns the VIPs for which probes can show whether a handover works.
func (e *Engine) verifiableVIPs(s *service, d *services.Decision) []netip.Prefix {
	successors := e.successors(s, d)
	return slices.DeleteFunc(slices.Clone(s.Model.Conf.VIPs), func(vip netip.Prefix) bool {
		unprobed := func(n *cluster.NodeView) bool { return !e.canProbe(s, n, vip) }
		return !s.paths[vip].everAnswered || slices.ContainsFunc(successors, unprobed)
	})
}

// successorWentSilent reports that a successor has just stopped answering probes. It is more
// likely dead than behind a new firewall, so its silence must not waive the proof.
func (e *Engine) successorWentSilent(s *service, d *services.Decision) bool {
	return slices.ContainsFunc(e.successors(s, d), func(n *cluster.NodeView) bool {
		return n.State.Has(cluster.CapabilityPathProbes) && s.view.Within(e.peerProbes(n.Name).silentSince, timing.SlowestDetection)
	})
}

// missingProof says what keeps this node's route from being provably unused, or returns "".
func (e *Engine) missingProof(s *service, vips []netip.Prefix) string {
	if len(vips) == 0 {
		return "path probes give no evidence"
	}
	for _, vip := range vips {
		if slices.Contains(s.paths[vip].Nodes, e.node.Self()) {
			return "path probes of " + vip.String() + " still reach " + e.node.Self()
		}
		if !e.servedElsewhere(s, vip) {
			return "path probes of " + vip.String() + " reach no other healthy node"
		}
	}
	if dependents := e.dependents(s); len(dependents) > 0 {
		return "path probes from " + dependents[0] + " still reach " + e.node.Self()
	}
	return ""
}

// servedElsewhere reports that a VIP's traffic goes to healthy peers. An answered probe decides.
// The routers' best path counts only for a peer that no probe from here has ever reached.
func (e *Engine) servedElsewhere(s *service, vip netip.Prefix) bool {
	unfit := func(node string) bool {
		peer := s.view.PeerState(node)
		return !peer.Announcing || peer.Fitness < services.Stuck
	}
	if nodes := s.paths[vip].Nodes; len(nodes) > 0 {
		return !slices.ContainsFunc(nodes, unfit)
	}
	routes := e.routers.received[vip]
	return len(routes) > 0 && !slices.ContainsFunc(routes, func(r ReceivedRoute) bool {
		return r.Withdrawn || unfit(r.Node) || !s.candidate(r.Node).evidence.reachedAt.IsZero()
	})
}

// dependents returns the peers whose probes arrive at this node.
func (e *Engine) dependents(s *service) []string {
	var nodes []string
	for n := range e.node.LivePeers {
		if e.peerProbes(n.Name).answers && n.Says(s.name).Reaches(e.node.Self()) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// fingerprint is the evidence that a guarded withdrawal depends on. After a failure there is no
// new attempt until it improves, because each failure is a short outage.
type fingerprint struct {
	routes   string // the successors' terms, and how often the routed path to each has recovered
	accepted bool   // every successor reaches itself, so its own routers use its routes
}

func (f fingerprint) improvesOn(failed fingerprint) bool {
	return f.routes != failed.routes || f.accepted && !failed.accepted
}

func (e *Engine) fingerprint(s *service, d *services.Decision) fingerprint {
	successors := e.successors(s, d)
	f := fingerprint{accepted: len(successors) > 0}
	for _, n := range successors {
		peer := n.Says(s.name)
		f.routes += fmt.Sprintln(n.Name, peer.Term, e.peerProbes(n.Name).uplinkRecoveries)
		for _, vip := range s.Model.Conf.VIPs {
			if path, _ := peer.PathTo(vip); s.paths[vip].everAnswered && !slices.Contains(path.Nodes, n.Name) {
				f.accepted = false
			}
		}
	}
	return f
}

// convergedAt returns when the successors' routes must have spread through the whole network.
func (e *Engine) convergedAt(s *service, d *services.Decision) time.Time {
	h, conf := &s.handover, e.node.Config()
	remote := func(n *cluster.NodeView) bool { return e.node.IsRemote(n.Name) }
	redistributed := e.interSiteIGP() && slices.ContainsFunc(e.successors(s, d), remote)
	switch igp := !s.view.Via(model.ViaBGP) || redistributed; {
	case !igp || !h.evidence.accepted:
		return h.evidenceSince.Add(conf.Cluster.ConvergenceTime)
	case h.state != cluster.HandoverAwaitingProof:
		return h.evidenceSince.Add(min(timing.LSAInterval, conf.Cluster.ConvergenceTime))
	}
	at := h.evidenceSince.Add(conf.Stop.DrainTime)
	for _, successor := range e.successors(s, d) {
		for n := range e.node.Peers { // a router that has just flushed an LSA delays the next one
			flushed := s.candidate(n.Name).withdrawnAt
			if n.Site == successor.Site && !flushed.After(s.candidate(successor.Name).announcingSince) {
				at = timing.Latest(at, flushed.Add(timing.LSAInterval))
			}
		}
	}
	return at
}

// successorsUnroutable reports that the routed path to every successor is known to be down.
func (e *Engine) successorsUnroutable(s *service, d *services.Decision) bool {
	return !slices.ContainsFunc(e.successors(s, d), func(n *cluster.NodeView) bool { return !e.peerProbes(n.Name).unroutable() })
}
