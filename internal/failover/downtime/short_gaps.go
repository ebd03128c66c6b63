package downtime

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file asks for faster probes while a service has gaps that the steady rate cannot measure.
//
// Capability: reporting.

// trackShortGaps notes the end of an outage of about a second that follows another, whichever nodes have seen them. One that a new route
// has ended is a failover.
func (s *Accountant) trackShortGaps(v *view.Service, in *Facts) {
	outages := s.account.certain
	if len(outages) < 2 || !s.failingSince.IsZero() {
		return
	}
	last := outages[len(outages)-1]
	previous := outages[len(outages)-2]
	isShort := func(p period) bool { return p.length() >= timing.LossNoticed && p.length() < bridgedGap }
	if !last.to.After(s.lastGapEnded) || !isShort(last) || !isShort(previous) || last.from.Sub(previous.to) >= timing.GapMemory {
		return
	}
	isNew := func(peer *cluster.NodeView) bool { return in.Observed.Peer(peer.Name).ExportedSince.After(last.from) }
	if in.Observed.AnnouncingSince.Before(last.from) && !slices.ContainsFunc(v.Announcers(), isNew) {
		s.lastGapEnded = last.to
		v.Recheck()
	}
}

// NeedsFastProbes decides whether this node probes at the fast rate, for the sake of the account.
//
// All nodes do so for GapMemory (30 s) after the second outage of about a second that no move has ended. At the steady rate, a
// node needs up to 0.95 s to notice a loss.
//
// Without this rule, the nodes would miss many of the following gaps. A node that had not noticed one would also seem to reach the VIP,
// and so would contradict those that had.
func (s *Accountant) NeedsFastProbes(v *view.Service) bool {
	return v.Within(s.lastGapEnded, timing.GapMemory)
}
