package evidence

import (
	"iter"
	"net/netip"
	"slices"

	"rhid/cluster"
)

// A report is what one node gossips about one VIP: its probe results, and its conclusions from them. This file writes this node's reports,
// and reads those of all nodes.

// reportOn returns this node's report on a VIP. It is the only place that copies this node's conclusions into the report's flags.
func (s *Analyser) reportOn(vip netip.Prefix) cluster.Path {
	verdict := s.lossVerdicts[vip]
	suspect := verdict.credible && !verdict.silentRouter

	report := s.path(vip).Report(vip)
	report.Suspect = suspect
	report.Confirmed = suspect && verdict.confirmed
	report.SoleObserver = verdict.soleObserver
	report.Unreachable = verdict.unreachable
	report.Filtered = verdict.filtered
	report.Recurs = verdict.isFrequent
	return report
}

// Published returns the reports on the VIPs that have a probe result, with the details that the peers need to interpret them. It also
// returns the peers whose route this node has not seen in their routers for accept_timeout.
func (s *Analyser) Published() (reports []cluster.Path, misses []string) {
	for _, vip := range s.view.VIPs() {
		path := s.path(vip)
		if !path.Lost && len(path.Nodes) == 0 {
			continue
		}
		report := s.reportOn(vip)
		report.Reflected = path.Lost && s.facts.IsReflected(vip)
		report.SiteReached = s.lossVerdicts[vip].credible && slices.ContainsFunc(s.view.Announcers(), s.net.HasPathTo)
		// The next two fields say which probes used to pass. They are set only while a peer in this site lacks that knowledge, so that they add
		// nothing to gossip in the steady state.
		report.PassedInSite = path.PassedInSite && s.anySitePeerReports(vip, isUncountedLoss)
		report.PortsPassed = path.KnowsAllPorts() && s.anySitePeerReports(vip, lacksPortHistory)
		report.Routers = s.routersToPing(vip)
		report.RoutedFrom = s.routedFrom(vip)
		reports = append(reports, report)
	}
	return reports, s.missedPeers()
}

// OwnPaths yields this node's reports in the order of the VIPs, without the details that [Analyser.Published] adds for the peers.
func (s *Analyser) OwnPaths(yield func(cluster.Path) bool) {
	if s.view.Remote {
		return
	}
	for _, vip := range s.view.VIPs() {
		if !yield(s.reportOn(vip)) {
			return
		}
	}
}

// NeverReached returns the VIPs whose path probes are lost, and are not known to have ever passed. Only reports read it.
func (s *Analyser) NeverReached() (vips []netip.Prefix) {
	if s.view.Remote {
		return nil
	}
	for _, vip := range s.view.VIPs() {
		if path := s.path(vip); path.Lost && !path.EverAnswered {
			vips = append(vips, vip)
		}
	}
	return vips
}

// allReports iterates over the reports of this node and of its live peers, with the name of each node.
func (s *Analyser) allReports(vip netip.Prefix) iter.Seq2[string, cluster.Path] {
	return func(yield func(string, cluster.Path) bool) {
		if !yield(s.self(), s.reportOn(vip)) {
			return
		}
		for peer := range s.view.Node.LivePeers {
			if theirs, known := s.ReportOf(peer, vip); known && !yield(peer.Name, theirs) {
				return
			}
		}
	}
}

// ReportOf returns a peer's report on a VIP, and whether there is one. A report is ignored if a route from outside the cluster explains its
// loss.
func (s *Analyser) ReportOf(peer *cluster.NodeView, vip netip.Prefix) (cluster.Path, bool) {
	report, known := peer.Service(s.view.Name).PathTo(vip)
	if s.isDivertedToo(&report) {
		return cluster.Path{}, false
	}
	return report, known
}

// anySitePeerReports reports whether the function `match` is true for the report of some live peer in this site.
func (s *Analyser) anySitePeerReports(vip netip.Prefix, match func(report cluster.Path, peer string) bool) bool {
	for peer := range s.view.Node.LivePeers {
		if s.view.Node.IsRemote(peer.Name) {
			continue
		}
		if theirs, known := s.ReportOf(peer, vip); known && match(theirs, peer.Name) {
			return true
		}
	}
	return false
}

// isLoss reports whether a node has lost probes that used to pass, whatever may explain that.
func isLoss(report cluster.Path) bool { return report.Suspect || report.Unreachable }

// mayBeDark reports whether the clients in a node's site may be failing: the node finds the VIP unreachable, or nothing has contradicted
// the node's loss yet.
func mayBeDark(report cluster.Path) bool {
	return !report.SoleObserver && (report.Unreachable || (report.Suspect && !report.Filtered))
}

func isAnswered(report cluster.Path, _ string) bool { return !report.Lost() }

// isUncountedLoss reports whether a peer's probes are lost, and the peer does not count the loss as evidence.
func isUncountedLoss(report cluster.Path, _ string) bool { return report.Lost() && !report.Suspect }

// lacksPortHistory reports whether a peer's path probes arrive at another node, and the peer has no conclusive result for that node's
// ports.
func lacksPortHistory(report cluster.Path, peer string) bool {
	judged := report.Service == cluster.ServiceVerified || report.Service == cluster.ServiceLost || report.Proxied
	return !judged && len(report.Nodes) > 0 && !slices.Contains(report.Nodes, peer)
}
