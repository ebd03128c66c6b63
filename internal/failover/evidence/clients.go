package evidence

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/timing"
)

// Lost probes alone do not prove that clients fail. This file tells package clients for which losses an announcer must examine its clients'
// traffic, and reads what the peers have found in their clients' traffic.
//
// Capability: clients.

// ForClients decides which VIPs an announcer watches its clients for.
//
// The announcer watches a VIP while any node's probes of that VIP are lost, or while the announcer's own router or gateway forwards
// nothing. The last resort also watches a VIP that no other node probes, because only the clients can then show that the VIP works again.
//
// Without this rule, a last resort that is repaired while no other node runs would stay stepped down, with a critical alarm.
//
// Script: clients-end-step-down.
func (s *Analyser) ForClients(own *Own, suspected []netip.Prefix) (in clients.Situation) {
	if !own.Act.Announcing() {
		return in
	}
	in.Announcing = true
	for _, vip := range s.view.VIPs() {
		loss, lost := s.lossOf(vip)
		if own.Handover.IsBackup() {
			// A backup route attracts the clients of every port, including the ports that worked, so all ports are watched.
			loss.Ports = nil
		}
		loss.Filter = s.lossVerdicts[vip].knownFilter
		if gateway := s.gatewayGap(vip); gateway.Lasts() && s.lanFault != "" {
			lost = true
			loss.Ports = nil
			// A known filter against probes is no explanation here, because the probes are lost only when they go through the gateway.
			loss.Filter = clients.Filter{}
			loss.Confirmed = loss.Confirmed || s.view.Elapsed(gateway.Began, s.lossTime()-timing.LossNoticed)
		}
		loss.RouteKeepsFailing = s.lossVerdicts[vip].recurs && s.path(vip).RouteLost()
		loss.FilterCameWithService = s.lossVerdicts[vip].filterIsInherited
		loss.LockedOut = s.lossVerdicts[vip].lockedOut
		untested := own.SteppedDown && s.LacksObserver(vip)
		if lost || slices.Contains(suspected, vip) || s.hasStalled(vip) || untested {
			in.Losses = append(in.Losses, loss)
		}
	}
	if len(in.Losses) == 0 {
		return in
	}
	j := judge{s, own}
	in.Suspected = suspected
	in.Settled = s.view.Elapsed(own.ExportedSince, s.settleTime())
	in.HasFailed = own.SteppedDown || s.view.Reported(s.self()).LastAttempt().Round > 0
	if !in.HasFailed {
		in.EarlierFailures, in.NewConnectionsFailed = s.earlierFailures()
	}
	in.CanBeUndone = s.anyLivePeer(func(state cluster.ServiceState) bool { return state.HandsOver })
	in.WasFiltered = s.wasFiltered()
	in.SharesFlows = j.sharesFlows() && j.drawsFlows()
	in.Standbys = s.describeStandbys()
	return in
}

// anyLivePeer reports whether the state of some live peer matches.
func (s *Analyser) anyLivePeer(match func(cluster.ServiceState) bool) bool {
	for peer := range s.view.Node.LivePeers {
		if match(peer.Service(s.view.Name)) {
			return true
		}
	}
	return false
}

// earlierFailures returns the failed ports of each peer whose attempt has failed. The result onlyNewConnections is true if at least one
// attempt has failed, and in every failed attempt only new connections failed, while established connections worked. Each of those attempts
// must also be in the first round, because by a later round even terminals that rarely send have had enough time to reconnect.
func (s *Analyser) earlierFailures() (failures []cluster.FailedPorts, onlyNewConnections bool) {
	onlyNewConnections = true
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if attempt := state.LastAttempt(); attempt.Tried && s.view.SameScope(peer) {
			failures = append(failures, state.FailedPorts)
			onlyNewConnections = onlyNewConnections && attempt.OnlyNewConnections && attempt.Round == 0
		}
	}
	return failures, onlyNewConnections && len(failures) > 0
}

// lossOf merges the losses that all nodes report as evidence at one VIP. The result lists ports only if each of those nodes has lost single
// ports. If some node has lost the whole VIP, the list is nil, which stands for all ports.
func (s *Analyser) lossOf(vip netip.Prefix) (loss clients.Loss, lost bool) {
	loss.VIP = vip
	var allPorts, hasLasted bool
	for node, report := range s.allReports(vip) {
		if !report.Suspect {
			continue
		}
		lost = true
		loss.PassedHere = loss.PassedHere || slices.Contains(s.lossVerdicts[vip].admitted, node)
		hasLasted = hasLasted || report.Confirmed || report.Unreachable
		loss.Confirmed = loss.Confirmed || hasLasted || report.Filtered
		loss.Ports = append(loss.Ports, report.LostPorts...)
		allPorts = allPorts || len(report.LostPorts) == 0
	}
	loss.IsEarly = loss.Confirmed && !hasLasted
	if !s.facts.UnheardLossSince.IsZero() {
		lost = true
		allPorts = true
		loss.Confirmed = loss.Confirmed || s.unheardLossConfirmed()
	}
	if s.backupHidesLoss(vip) {
		return clients.Loss{VIP: vip, Confirmed: true}, true
	}
	if allPorts {
		loss.Ports = nil
	}
	return loss, lost
}

// unheardLossConfirmed reports whether an unheard node's loss has lasted for loss_time, including the time that the node needed to notice
// it.
func (s *Analyser) unheardLossConfirmed() bool {
	return s.view.Elapsed(s.facts.UnheardLossSince, s.lossTime()-timing.LossNoticed)
}

// peerServesClients decides whether an announcer's served clients explain this node's lost probes.
//
// Served clients are stronger evidence than any probe, unless some announcer's clients fail. But the served clients may all be in the
// announcer's own site. So a node in another site accepts the explanation only if its path probes arrive at the announcer, or if a node in
// the announcer's site has the same loss.
//
// Without this rule, a firewall rule against service probes would move a service whose clients work.
//
// Script: clients-outrank-probes.
func (s *Analyser) peerServesClients(vip netip.Prefix) bool {
	if s.anyPeerSees(vip, cluster.ClientsFailing) {
		return false
	}
	for peer := range s.view.Node.Peers {
		if s.servesUnheard(peer) {
			return true
		}
		if !s.view.PeerState(peer.Name).Serving || s.servesAnotherScope(peer, vip) {
			continue
		}
		if !s.view.Node.IsRemote(peer.Name) || slices.Contains(s.path(vip).Nodes, peer.Name) || s.sharesLossWithSiteOf(peer, vip) {
			return true
		}
	}
	return false
}

// anyPeerSees reports whether a peer reports the given result for the clients of a VIP.
func (s *Analyser) anyPeerSees(vip netip.Prefix, verdict cluster.ClientVerdict) bool {
	return s.anyLivePeer(func(state cluster.ServiceState) bool { return countPorts(state.Clients, vip, verdict) > 0 })
}

// countPorts returns how many ports of a VIP have the given result.
func countPorts(evidence []cluster.ClientEvidence, vip netip.Prefix, verdict cluster.ClientVerdict) (count int) {
	for _, e := range evidence {
		if e.VIP == vip && e.Verdict == verdict {
			count++
		}
	}
	return count
}

// LacksObserver reports whether a failure of a VIP would go unnoticed by probes: no live peer reports a probe result for the VIP, and this
// node's own probes show no loss that counts as evidence.
func (s *Analyser) LacksObserver(vip netip.Prefix) bool {
	for peer := range s.view.Node.LivePeers {
		if _, known := s.ReportOf(peer, vip); known {
			return false
		}
	}
	return !s.lossVerdicts[vip].credible
}
