package fitness

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/services"
)

// HoldDownReason says why a hold-down starts. The zero value is the usual reason, which services.Tracker sees by itself:
// the health checks pass again, or the node has a router again.
type HoldDownReason uint8

// The reasons for StartHoldDown.
const (
	HealthImproved HoldDownReason = iota + 1
	LinkRecovered
	OverloadEnded
	SessionReturned
	DaemonPaused
	Superseded
	MissedTakeover
	AttemptEnded
	ListenerReturned
	GroupMemberRecovered
	ImpairmentEnded
	Unblocked
	CutOffEnded
	OtherProgramEnded
)

// describe returns what has happened, for the operator, and whether the same event may start a hold-down on other nodes at the same moment.
func (r HoldDownReason) describe() (event string, isShared bool) {
	switch r {
	case HealthImproved:
		return "its health has improved", false
	case LinkRecovered:
		return "a tracked link has recovered", false
	case OverloadEnded:
		return "its overload has ended", false
	case SessionReturned:
		return "its BGP session has returned", false
	case DaemonPaused:
		return "its daemon was paused", false
	case Superseded:
		return "another node has replaced it", false
	case MissedTakeover:
		return "another node took over while it was unreachable", true
	case AttemptEnded:
		return "its step-down has ended", true
	case ListenerReturned:
		return "its listener has returned", true
	case GroupMemberRecovered:
		return "a member of its group has recovered", true
	case ImpairmentEnded:
		return "it was passed over for a fault that has ended", true
	case Unblocked:
		return "its standby probes pass again", true
	case CutOffEnded:
		return "its site was cut off", true
	case OtherProgramEnded:
		return "another program has given the VIP up", true
	default:
		return "", false
	}
}

// StartHoldDown starts a hold-down, or restarts a running hold-down. The engine has no other way to do so.
//
// If other nodes start a hold-down at the same moment, each place in the takeover order adds HoldDownStagger. If all the hold-downs ended
// together, every node would announce.
func (s *Rater) StartHoldDown(why HoldDownReason) {
	start := s.view.Node.Now
	if _, isShared := why.describe(); isShared {
		place := max(0, slices.Index(s.view.Model.Conf.Order, s.view.Node.Self()))
		start = start.Add(time.Duration(place) * timing.HoldDownStagger)
	}
	s.tracker.RestartHoldDown(start)
	s.holdDownReason = why
}

// explainHoldDown adds the reason of a running hold-down to the tracker's state, and forgets the reason once no hold-down runs.
func (s *Rater) explainHoldDown(state *services.State) {
	if state.Code != services.CodeFailback {
		s.holdDownReason = 0
	}
	if event, _ := s.holdDownReason.describe(); event != "" {
		state.Brief = state.Briefly() + ", because " + event
		state.Evidence += ", because " + event
	}
}
