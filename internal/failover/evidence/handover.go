package evidence

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// A node that is no longer elected keeps its route until nobody needs it. This file collects the proof for package
// handover. A successor is a live peer that is elected and has exported its route.
//
// Capability: handover.

// ForHandover summarises the evidence for a node that is not elected. The summary is empty for a standby that has no reason to announce a
// backup route, which is the usual case. The argument backUp is true if package search asks for a backup route.
func (s *Analyser) ForHandover(own *Own, d *services.Decision, backUp bool, exportTimeout func() time.Duration) (e handover.Evidence) {
	j := judge{s, own}
	if own.Handover == handover.Standby {
		e.Loss = j.lossToBackUp(d, backUp, exportTimeout)
		if !e.Loss.VIP.IsValid() && d.Verdict != services.Hold {
			return e
		}
	}
	successors := slices.DeleteFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool { return !d.Candidate(peer.Name).Chosen })
	e.Replacement = j.replacement(d)
	e.Hidden = s.isHiddenByUnelected(d)
	e.Successors = s.describeSuccessors(successors)
	e.Propagation = s.propagationTime()
	e.KeepsBeingCutOffSince = s.keepsBeingCutOffSince(d)
	for _, vip := range s.view.VIPs() {
		v := s.describeVIP(vip, successors)
		// A drained or stopping backup does not count as a healthy peer here. If this node withdrew its backup route in favour of that peer, this
		// node would at once have to announce again to replace the peer.
		if own.Handover.IsBackup() && mayReplace(d.Candidate(s.self())) && s.reachesLeavingBackup(d, vip) {
			v.AtHealthyPeers = false
		}
		e.VIPs = append(e.VIPs, v)
	}
	for peer := range s.view.Node.LivePeers {
		if s.net.ProbesOf(peer.Name).Answers && peer.Service(s.view.Name).Reaches(s.self()) {
			e.Dependents = append(e.Dependents, peer.Name)
		}
	}
	e.HealthyRouteSince = s.healthyRouteSince()
	return e
}

// healthyRouteSince decides when a failed node that keeps the last route has got a successor.
//
// The failed node has a successor from the time when a peer that can serve began to announce, unless the peer reports that no router has
// received its route.
//
// Without this rule, `all_down: keep` would give up the only route in the routers for one that never arrives.
//
// Script: kept-route-awaits-delivery.
func (s *Analyser) healthyRouteSince() (since time.Time) {
	for peer := range s.view.Node.LivePeers {
		if state := peer.Service(s.view.Name); MayExport(&state.State) && !state.Undelivered {
			since = times.MinNonZero(since, s.facts.Peer(peer.Name).AnnouncingSince)
		}
	}
	return since
}

// isHiddenByUnelected reports whether the probes of every VIP arrive at one node of this site that is not elected. The routers then use
// that node's route, so the probes cannot test the elected node's route.
func (s *Analyser) isHiddenByUnelected(d *services.Decision) bool {
	return s.facts.AllPaths(func(p *observed.Path) bool {
		return len(p.Nodes) == 1 && !s.view.Node.IsRemote(p.Nodes[0]) && !d.Candidate(p.Nodes[0]).Chosen
	})
}

func (s *Analyser) describeVIP(vip netip.Prefix, successors []*cluster.NodeView) handover.VIP {
	path := s.path(vip)
	anyUnprobed := slices.ContainsFunc(successors, func(peer *cluster.NodeView) bool { return !s.canProbe(peer, vip) })
	return handover.VIP{
		Prefix:         vip,
		Answered:       len(path.Nodes) > 0 || path.Responds(),
		ReachesSelf:    path.LeadsTo(s.self(), s.self()),
		Lost:           path.IsLost(),
		AtHealthyPeers: s.leadsToHealthyPeers(vip),
		Verifiable:     (path.EverAnswered && !anyUnprobed) || !path.KnownPorts.IsEmpty(),
		AwaitsClients:  len(path.Nodes) > 0 && s.view.Within(path.LostAt, timing.LossConfirm),
		LostAt:         s.peersThatLost(vip),
	}
}

// peersThatLost decides which peers' lost probes can cancel a guarded withdrawal.
//
// Any live peer's loss can cancel the withdrawal, with three exceptions. The loss does not count if a filter drops only that peer's probes.
// It does not count if the peer's path probes arrive at a node whose clients are served. And it does not count if the peer's router still
// advertises a route to the VIP, and the peer reports no lost port.
//
// Without this rule, a filter against probes would undo every withdrawal, and block the drain.
//
// Script: guard-beside-filter.
func (s *Analyser) peersThatLost(vip netip.Prefix) (peers []string) {
	serves := func(node string) bool { return s.view.PeerState(node).Serving }
	for peer := range s.view.Node.LivePeers {
		theirs, known := s.ReportOf(peer, vip)
		onlyFiltered := theirs.SoleObserver || slices.ContainsFunc(theirs.Nodes, serves)
		stillRouted := theirs.Reflected && theirs.Port == 0
		if known && theirs.Lost() && !onlyFiltered && !stillRouted {
			peers = append(peers, peer.Name)
		}
	}
	return peers
}

func (s *Analyser) describeSuccessors(successors []*cluster.NodeView) handover.Successors {
	// The fields Accepted and Unroutable are true only if they are true for every successor. The other flags are true if they are true for any
	// successor.
	out := handover.Successors{Unroutable: true, OverIGP: !s.usesBGP()}
	out.Accepted = len(successors) > 0
	for _, peer := range successors {
		state := peer.Service(s.view.Name)
		probes := s.net.ProbesOf(peer.Name)
		hidden := s.isHiddenSuccessor(peer, successors)
		wentSilent := s.justWentSilent(peer)
		returnedAt := times.Max(probes.UplinkRecoveredAt, s.facts.Peer(peer.Name).HeardAgainAt)

		out.Routes += fmt.Sprintln(peer.Name, state.Term, probes.UplinkRecoveredAt.UnixMilli())
		out.Accepted = out.Accepted && (hidden || s.probesArrive(peer, peer))
		out.Unroutable = out.Unroutable && probes.Unroutable()
		out.WentSilent = out.WentSilent || wentSilent
		out.Refused = out.Refused || state.Refused || s.isPassedOver(peer, &state)
		out.HintExpired = out.HintExpired || s.verdictOn(peer.Name).hint.expired
		out.MayBeLate = out.MayBeLate || (!hidden && s.routeMayBeLate(peer.Name))
		out.OverIGP = out.OverIGP || (s.view.Node.IsRemote(peer.Name) && s.net.InterSiteIGP())
		out.SameAS = out.SameAS || (s.usesBGP() && s.view.Node.Config().RoutersShareAS(s.self(), peer.Name))
		out.InOtherArea = out.InOtherArea || s.isInOtherArea(peer.Name)
		out.LSADueAt = times.Max(out.LSADueAt, s.lsaDueAt(peer))
		out.ReturnedAt = times.Max(out.ReturnedAt, returnedAt)
		if line := s.net.Lines[peer.Site]; peer.Started.After(line.FirstAt) {
			out.SiteStartedAt = times.Max(out.SiteStartedAt, line.ReturnedAt)
		}
		out.MayBeRejected = out.MayBeRejected || s.mayBeRejected(peer)
		out.NeedFillIn = out.NeedFillIn || s.MayFillInFor(peer)
	}
	return out
}

// justWentSilent decides whether a successor that answers no probes may be dead.
//
// For SlowestDetection (15 s) after its last answer, the successor is more likely dead than behind a new firewall. During that time, a
// handover still needs proof that the successor's route works.
//
// Without this rule, the drained node would withdraw the last route while gossip still reports the dead successor as active.
//
// Script: successor-goes-silent.
func (s *Analyser) justWentSilent(peer *cluster.NodeView) bool {
	return peer.State.Has(cluster.CapabilityPathProbes) && s.view.Within(s.net.ProbesOf(peer.Name).SilentSince, timing.SlowestDetection)
}

// probesArrive reports whether one node's path probes arrive at another, for every VIP that is known to answer them.
func (s *Analyser) probesArrive(from, at *cluster.NodeView) bool {
	for _, vip := range s.view.VIPs() {
		theirs, _ := s.ReportOf(from, vip)
		if s.path(vip).EverAnswered && !slices.Contains(theirs.Nodes, at.Name) {
			return false
		}
	}
	return true
}

// isPassedOver decides whether the routers have refused a successor's route.
//
// The routers have refused the route if the successor shares them with this node, and the successor's probes still arrive here although
// this node's route has the worst rank.
//
// Without this rule, this node would try a guarded withdrawal, which would certainly cause an outage.
//
// Script: no-guard-for-refused-route.
func (s *Analyser) isPassedOver(peer *cluster.NodeView, state *cluster.ServiceState) bool {
	return s.sharesRouters(peer.Name) && s.view.Model.WorstRankLoses() && state.Reaches(s.self()) && !state.Reaches(peer.Name)
}
