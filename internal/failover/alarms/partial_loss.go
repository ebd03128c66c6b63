package alarms

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/flowloss"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file measures the duration of a partial loss, in which some of the new connections to a VIP fail while others succeed.
//
// Capability: reporting.

// partialLoss records when some, but not all, of the new connections to a service have failed.
type partialLoss struct {
	gaps     timing.Gaps
	pausedAt time.Time // when a loss that had already raised the alarm was last seen
}

// TrackPartialLoss decides when a loss of some flows raises an alarm that pages the operator.
//
// The alarm is raised when the periods of loss have added up to PartialLossLasts (6 s), which leaves time for a move to repair the fault.
// The alarm ends only when no loss has been seen for Rejoin (3 s). After a move the nodes begin their surveys again, so for a moment they
// see no loss even if the fault remains. A loss that all nodes of a site have shared goes on while the last of them still has it.
//
// Without this rule, a fault that no move repairs would fail a share of the clients until a customer called.
//
// Scripts: partial-loss-at-router, partial-loss-follows-the-service.
func (s *Recorder) TrackPartialLoss(v *view.Service) {
	loss := worstPartialLoss(v)
	history := &s.partialLoss
	current := &s.PartialLoss
	if loss.Place == flowloss.Nowhere && current.Lasts && remainsAtSite(v, current.Loss) {
		loss = current.Loss
	}
	goesOn := loss.Place != flowloss.Nowhere
	history.gaps.Track(&v.Clock, goesOn, timing.GapScale{Longest: timing.PartialLossLasts})
	v.TrackSince(&history.pausedAt, !goesOn && current.Lasts)
	switch {
	case goesOn:
		current.Loss = loss
		current.Since = cmp.Or(current.Since, v.Now)
		current.Lasts = current.Lasts || history.gaps.Reach(&v.Clock, timing.PartialLossLasts)
	case !v.Within(history.pausedAt, timing.Rejoin):
		*current = status.PartialLoss{}
	}
}

// remainsAtSite reports whether a loss was at a whole site, and the nodes that are left there still have it.
func remainsAtSite(v *view.Service, earlier flowloss.Loss) bool {
	return earlier.Place == flowloss.AtSite && slices.ContainsFunc(v.VIPs(), func(vip netip.Prefix) bool {
		return v.FlowReports(vip).LossyLinksOfWholeSite(earlier.Site) > 0
	})
}

func worstPartialLoss(v *view.Service) (worst flowloss.Loss) {
	if !v.LosesFlows() {
		return worst
	}
	for _, vip := range v.VIPs() {
		if loss := v.FlowReports(vip).Worst(func(flowloss.Loss) bool { return true }); loss.Place > worst.Place {
			worst = loss
		}
	}
	return worst
}
