package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/flowloss"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// This file handles a loss of some flows while others pass, as with a bond (a link aggregation) in which one link is dead. The nodes
// measure such a loss with surveys, which are service probes from many source ports. Package flowloss locates the loss.
//
// Capability: partial loss.

// partialLossVerdict is what this node concludes from all nodes' surveys, which send service probes from many source ports.
type partialLossVerdict struct {
	isReported bool          // Some node has found lost flows, or announces with a full conntrack table.
	here       flowloss.Loss // the loss among the flows that go to this node
	hereSince  time.Time

	hasLossyLink      bool
	soleObserverSince time.Time // since when this node loses flows on a path where another node loses none
	isSoleObserver    bool      // That loss has lasted for so long that the other nodes have measured again.

	stepDownPlace flowloss.Place // where the flows were lost, if this node has stepped down for lost flows
	followedSince time.Time      // since when the same loss is seen at the announcer that has replaced this node
	hasFollowed   bool           // The loss was seen there for loss_time, so it has moved with the service.
	quietSince    time.Time      // since when no node reports a loss; set only if hasFollowed is true
	repairs       int

	requests   map[netip.Prefix]uint16 // for each VIP, the port that the prober has been asked to probe with many flows
	announcers []string                // the nodes that announced at the time of the last request
}

// judgePartialLoss concludes from all nodes' reports on all VIPs whether a share of the flows is lost, and whether this node is the cause.
func (j judge) judgePartialLoss() {
	verdict := &j.partialLoss
	verdict.isReported = j.view.LosesFlows()
	verdict.here = flowloss.Loss{}
	verdict.hasLossyLink = false
	var failsElsewhere, isSoleObserver bool
	for _, reports := range j.flowReports {
		if loss := reports.Worst(func(l flowloss.Loss) bool { return l.Node == j.self() }); loss.Place > verdict.here.Place {
			verdict.here = loss
		}
		elsewhere := reports.Worst(func(l flowloss.Loss) bool { return l.Node != j.self() })
		if elsewhere.Place == flowloss.AtServer && !j.own.Act.Announcing() {
			j.tried.Add(control.SignLostFlows, elsewhere.Node)
		}
		failsElsewhere = failsElsewhere || elsewhere.Place == flowloss.AtServer
		verdict.hasLossyLink = verdict.hasLossyLink || reports.HasLossyLink(j.self())
		isSoleObserver = isSoleObserver || reports.IsSoleObserver(j.self())
	}
	j.view.TrackSince(&verdict.soleObserverSince, isSoleObserver)
	verdict.isSoleObserver = j.view.Elapsed(verdict.soleObserverSince, timing.PartialLossLasts)
	j.view.TrackSince(&verdict.hereSince, verdict.here.Place.SinglesOutServer())
	if verdict.here.Place == flowloss.AtServer {
		j.tried.Add(control.SignLostFlows, j.self())
	}
	if verdict.isReported {
		for _, node := range j.view.Exporters() {
			if j.view.Reported(node).ConntrackFull && (node == j.self() || !j.own.Act.Announcing()) {
				j.tried.Add(control.SignConntrackFull, node)
			}
		}
	}
	j.trackFlowRepairs(failsElsewhere)
}

// flowReports yields the reports on each VIP, if some node has lost flows.
func (s *Analyser) flowReports(yield func(netip.Prefix, flowloss.Reports) bool) {
	for _, vip := range s.view.VIPs() {
		if !s.partialLoss.isReported || !yield(vip, s.view.FlowReports(vip)) {
			return
		}
	}
}

// PartialFault decides whether the active node steps down for failing a share of its clients.
//
// The nodes measure the loss with surveys, which probe many flows. The active node steps down if the surveys show that it is the cause: its
// own link loses flows, its conntrack table is full, or every node that probes it loses flows, including a site peer. tried.MayMoveFor must
// allow the move. The step-down waits until every fit node has surveyed its own link, for at most SurveyWait (2.5 s).
//
// The argument hasListeners is true if this host itself answers the SYNs. Otherwise a dead server behind DNAT may be losing the flows.
//
// Without this rule, one dead member of a bond would fail half of the clients beside a healthy standby.
//
// Scripts: half-dead-bond, half-dead-bond-at-standby-too, full-conntrack-table, partial-loss-follows-the-service.
func (s *Analyser) PartialFault(own *Own, hasListeners bool) (fault search.Fault, found bool) {
	verdict := &s.partialLoss
	place := verdict.here.Place
	if !place.SinglesOutServer() || own.ActiveSince.IsZero() {
		return fault, false
	}
	mayBeOtherRoute := s.view.HasUnheardCandidate() || s.view.Within(judge{s, own}.newestRoute(), s.settleTime())
	isUncertain := place == flowloss.AtServer && (mayBeOtherRoute || !hasListeners)
	successors := s.tried.SuccessorsOf(s.self())
	allHaveSurveyed := !slices.ContainsFunc(successors, owesSurvey)
	allHaveSurveyed = allHaveSurveyed && (place != flowloss.AtServer || slices.ContainsFunc(s.view.Reported(s.self()).Paths, isSurveyed))
	awaitsSurveys := !allHaveSurveyed && s.view.Within(verdict.hereSince, timing.SurveyWait)
	// A loss on a link is not recorded as a sign, because each node has its own link.
	signs := map[flowloss.Place]control.Sign{flowloss.Conntrack: control.SignConntrackFull, flowloss.AtServer: control.SignLostFlows}
	if isUncertain || awaitsSurveys || !s.tried.MayMoveFor(signs[place], []string{s.self()}, successors) {
		return fault, false
	}
	return search.Fault{Reason: verdict.here.String(), Arrived: place != flowloss.OnLink}, true
}

// RecordPartialFault notes where the flows were lost for which this node is about to step down, so that it can see their repair.
func (s *Analyser) RecordPartialFault() {
	s.partialLoss.stepDownPlace = s.partialLoss.here.Place
	s.partialLoss.hasFollowed = false
}

// owesSurvey reports whether a fit node has yet to finish its survey.
func owesSurvey(next tried.Successor) bool {
	return next.Fitness >= services.Trial && !slices.ContainsFunc(next.Paths, isSurveyed)
}

func isSurveyed(path cluster.Path) bool { return path.Survey.Port != 0 }

// FailsSomeFlows reports whether this node announces, and fails a share of its clients.
func (s *Analyser) FailsSomeFlows() bool { return s.partialLoss.here.Place.SinglesOutServer() }

// trackFlowRepairs decides when the cause of a step-down for a partial loss has ended.
//
// If this node's link lost the flows, the cause has ended when the link loses no flows any more. If its conntrack table was full, the cause
// has ended when the table has room. If only the other nodes' probes showed the loss, two things must have happened: the same loss was seen
// at another announcer for loss_time, and after that no node has reported it for PartialLossLasts (6 s).
//
// Without this rule, a repaired node would remain a last resort until an operator asked.
//
// Scripts: half-dead-bond, full-conntrack-table, partial-loss-follows-the-service.
func (j judge) trackFlowRepairs(failsElsewhere bool) {
	verdict := &j.partialLoss
	if !j.own.SteppedDown {
		verdict.stepDownPlace = flowloss.Nowhere
	}
	if verdict.stepDownPlace == flowloss.AtServer && verdict.hasLossyLink {
		// This node stepped down for a loss that only the other nodes had measured. Its own measurement has finished since then, and shows that
		// its link is the cause.
		verdict.stepDownPlace = flowloss.OnLink
	}
	isUnexplained := verdict.stepDownPlace == flowloss.AtServer
	j.view.TrackSince(&verdict.followedSince, isUnexplained && failsElsewhere)
	verdict.hasFollowed = isUnexplained && (verdict.hasFollowed || j.view.Elapsed(verdict.followedSince, j.lossTime()))
	j.view.TrackSince(&verdict.quietSince, verdict.hasFollowed && !verdict.isReported)

	isRepaired := j.view.Elapsed(verdict.quietSince, timing.PartialLossLasts)
	switch verdict.stepDownPlace { //nolint:exhaustive // No other place is in this host.
	case flowloss.OnLink:
		isRepaired = !verdict.hasLossyLink
	case flowloss.Conntrack:
		isRepaired = !j.net.Host.ConntrackFull
	}
	if isRepaired {
		verdict.repairs++
		verdict.stepDownPlace = flowloss.Nowhere
	}
}

// FlowRepairs counts how often the cause of a step-down for a partial loss has ended.
func (s *Analyser) FlowRepairs() int { return s.partialLoss.repairs }

// HostFault decides whether a standby is known to fail a share of the clients, so that it is blocked and comes last in the election.
//
// The standby is blocked if its conntrack table is full, if its own link loses flows, or if only this standby has lost flows to the active
// node for PartialLossLasts (6 s). The result is "" otherwise.
//
// Without this rule, the service could move to a node that has the same fault, and would have to move again.
//
// Scripts: half-dead-bond-at-standby, half-dead-bond-at-standby-too.
func (s *Analyser) HostFault() cluster.StandbyFinding {
	switch {
	case s.net.Host.ConntrackFull:
		return cluster.StandbyConntrackFull
	case s.partialLoss.hasLossyLink, s.partialLoss.isSoleObserver:
		return cluster.StandbyLossyLink
	default:
		return ""
	}
}

// ConntrackIsFull reports whether this host's table of tracked connections is full.
func (s *Analyser) ConntrackIsFull() bool { return s.net.Host.ConntrackFull }

// UpdateSurveys returns the requests to the prober that have changed. A request starts or stops a survey, which sends service probes from
// many source ports to measure the share of lost flows. This node surveys a VIP while another node's loss needs confirmation. When the
// announcers change, this node discards its results, so that the loss at one node does not count against the next node.
func (s *Analyser) UpdateSurveys() (changed map[netip.Prefix]pathprobe.SurveyRequest) {
	verdict := &s.partialLoss
	if !verdict.isReported && verdict.requests == nil {
		return nil
	}
	announcers := s.view.Exporters()
	hasMoved := verdict.requests != nil && !slices.Equal(announcers, verdict.announcers)
	requests := map[netip.Prefix]uint16{}
	for vip, reports := range s.flowReports {
		requests[vip] = reports.PortToSurvey(s.self(), s.view.Model.Ports())
	}
	changed = map[netip.Prefix]pathprobe.SurveyRequest{}
	for _, vip := range s.view.VIPs() {
		if hasMoved || requests[vip] != verdict.requests[vip] {
			changed[vip] = pathprobe.SurveyRequest{Port: requests[vip], Restart: hasMoved}
		}
	}
	verdict.announcers = announcers
	verdict.requests = requests
	if !verdict.isReported {
		verdict.requests = nil
	}
	return changed
}
