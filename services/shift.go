package services

import (
	"fmt"
	"slices"
	"time"
)

// AllTraffic is the share, in percent, of a node that gets every new connection.
const AllTraffic = 100

// Schedule is the goal and the pace of a traffic shift.
type Schedule struct {
	Percent int           `json:"percent"`         // of new connections, for the target
	Step    int           `json:"step,omitempty"`  // percentage points at a time; 0 is all at once
	Every   time.Duration `json:"every,omitempty"` // duration of a step
}

// Next returns the share that follows current.
func (s Schedule) Next(current int) int {
	if s.Step <= 0 {
		return s.Percent
	}
	return min(max(s.Percent, current-s.Step), current+s.Step)
}

// ShiftProgress is what the target of a shift reports. It alone times the steps, so the two shares always add
// up. A standby with failback.ramp reports its first step in advance, so that no peer sees it preempt outright.
type ShiftProgress struct {
	Clock    uint64 `json:"clock,omitempty"`    // logical time of the override; 0 for a fail-back ramp
	Percent  int    `json:"percent,omitempty"`  // the current step
	Unshared string `json:"unshared,omitempty"` // how path probes contradict that share; empty if they do not
}

// TrafficShift is a division of a service's new connections between two nodes.
type TrafficShift struct {
	From     string `json:"from,omitempty"`     // gets the remainder; empty if only the target is eligible
	To       string `json:"to"`                 // the target
	Percent  int    `json:"percent"`            // the target's share at the current step
	Goal     int    `json:"goal"`               // its share after the last step
	Ramp     bool   `json:"ramp,omitempty"`     // started by failback.ramp, not by an operator
	Paused   bool   `json:"paused,omitempty"`   // a freeze has stopped the steps
	Unshared string `json:"unshared,omitempty"` // evidence that the routers do not apply the shares

	Override Intent `json:"-"` // zero for a ramp
	Ended    string `json:"-"` // why the override no longer applies
}

// Splits reports that two nodes announce at the same rank. It is false for a nil shift.
func (t *TrafficShift) Splits() bool {
	return t != nil && t.Ended == "" && t.From != "" && t.Percent > 0 && t.Percent < AllTraffic
}

// electWithShift is electActiveNodes for a service that may have a shift or a ramp.
func (d *decider) electWithShift(s Service, o overrides, group []Candidate, served bool, out *Decision) int {
	possible := o.shift.Clock > 0 || slices.ContainsFunc(group, Candidate.offersRamp)
	if !possible || !s.Shiftable {
		return d.electActiveNodes(s, group, served)
	}
	slices.SortStableFunc(group, compareCandidates)
	shift := failbackRamp(group)
	if o.shift.Clock > 0 {
		shift = operatorShift(o, group)
	}
	out.Shift = shift
	if shift == nil || shift.Ended != "" || shift.From == "" {
		return d.electActiveNodes(s, group, served)
	}
	shift.Percent = min(max(shift.Percent, 0), AllTraffic)
	shift.Paused = o.frozen > shift.Override.Clock
	group[candidateIndex(group, shift.From)].Share = AllTraffic - shift.Percent
	target := &group[candidateIndex(group, shift.To)]
	target.Share = shift.Percent
	if shift.Splits() {
		s.Announcers = 2
		shift.Unshared = target.state.Shift.Unshared
	}
	wanted := d.electActiveNodes(s, group, served)
	for i := range group {
		if c := &group[i]; c.Share > 0 {
			c.Rank = 0
			c.Reason = c.Reason.and(fmt.Sprintf("gets %d%% of new connections", c.Share))
		}
	}
	return min(wanted, 1)
}

// operatorShift applies a Shift override to sorted candidates.
func operatorShift(o overrides, group []Candidate) *TrafficShift {
	override := o.shift
	shift := &TrafficShift{To: override.Node, Goal: override.Schedule.Percent, Override: override}
	isTarget := func(c Candidate) bool {
		return c.Node == override.Node || (override.Node == "" && c.Site == override.Site)
	}
	started := func(c Candidate) bool { return isTarget(c) && c.state.Shift.Clock == override.Clock }
	target, found := firstMatch(group, started,
		func(c Candidate) bool { return isTarget(c) && c.takesShare() && c.isActive() },
		func(c Candidate) bool { return isTarget(c) && c.takesShare() }, isTarget)
	switch {
	case !found:
		shift.Ended = "the target is not in the service's order"
	case o.pinned > override.Clock, o.siteSwitchEndsShift(group):
		shift.Ended = "a later switch replaces it"
	case !target.takesShare() && shift.Goal > 0: // a shift to 0 % must keep its target from failing back
		shift.Ended = fmt.Sprintf("%s cannot take traffic (%s): %s", target.Node, target.Reason.Code, target.Reason.Evidence)
	}
	if shift.Ended != "" {
		return shift
	}
	shift.From = shiftSource(group, isTarget)
	shift.To = target.Node
	if !target.takesShare() {
		return shift
	}
	if started(target) {
		shift.Percent = target.state.Shift.Percent
	} else {
		shift.Percent = override.Schedule.Next(target.currentShare())
	}
	return shift
}

// siteSwitchEndsShift reports a later switch away from a site in which the service is active.
func (o overrides) siteSwitchEndsShift(group []Candidate) bool {
	return slices.ContainsFunc(o.siteSwitches, func(move Intent) bool {
		return move.Clock > o.shift.Clock && slices.ContainsFunc(group, func(c Candidate) bool { return c.Site == move.From && c.isActive() })
	})
}

// shiftSource returns the node for the remaining traffic: the active one, unless another is fitter.
func shiftSource(group []Candidate, isTarget func(Candidate) bool) string {
	eligible := func(c Candidate) bool { return !isTarget(c) && c.Fitness >= Trial }
	source, _ := firstMatch(group, func(c Candidate) bool { return eligible(c) && c.isActive() && c.takesShare() }, eligible)
	return source.Node
}

// failbackRamp returns the ramp of a node that preempts a healthy active node, or nil. Failovers,
// pins, cold starts and moves of a colocated group are never gradual.
func failbackRamp(group []Candidate) *TrafficShift {
	target := group[0]
	if !target.offersRamp() || target.Fitness != Ready || !target.Alive || target.Reason.Code == CodePinned {
		return nil
	}
	source, found := firstMatch(group[1:], func(c Candidate) bool {
		healthyActive := c.isActive() && c.Alive && c.Fitness == Ready
		return healthyActive && c.Place > target.Place && !c.state.Young && !c.offSite
	})
	if !found {
		return nil
	}
	return &TrafficShift{From: source.Node, To: target.Node, Percent: target.state.Shift.Percent, Goal: AllTraffic, Ramp: true}
}

// applyShare gives the local verdict its share. Routers split evenly while one route lacks a
// weight, so a node joins only after the active one has announced its own.
func (d *decider) applyShare(out *Decision) {
	if out.Shift == nil || out.Verdict != Announce {
		return
	}
	self := out.Candidates[candidateIndex(out.Candidates, d.in.Self)]
	unweighted := func(c Candidate) bool {
		return c.Share > 0 && c.Alive && c.isActive() && c.state.Exported && c.state.Share == 0
	}
	if other, found := firstMatch(out.Candidates, unweighted); found && !self.state.Announcing {
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeHandover, Evidence: "waiting for " + other.Node + " to announce its share"}
		return
	}
	out.Share = self.Share
}

// firstMatch tries the tests in order, and returns the first candidate that passes the current one.
func firstMatch(group []Candidate, tests ...func(Candidate) bool) (Candidate, bool) {
	for _, test := range tests {
		if i := slices.IndexFunc(group, test); i >= 0 {
			return group[i], true
		}
	}
	return Candidate{}, false
}

// offersRamp reports that the node has published a step of a fail-back ramp.
func (c Candidate) offersRamp() bool { return c.state.Shift.Clock == 0 && c.state.Shift.Percent > 0 }

func (c Candidate) isActive() bool { return c.Holds && c.state.Rank == 0 }

// takesShare reports that the node is healthy. A hold-down is no obstacle: a shift is a way to test a recovered node.
func (c Candidate) takesShare() bool {
	heldDown := c.Fitness == Trial && c.state.heldDown() && !c.comesLast
	return c.Alive && (c.Fitness == Ready || heldDown)
}

func (c Candidate) currentShare() int {
	if c.isActive() && c.state.Share == 0 {
		return AllTraffic
	}
	return c.state.Share
}
