package pathprobe

import (
	"math/rand/v2"
	"net/netip"
	"slices"
)

// This file measures which share of the flows to one address are lost every time, through one router.
//
// It sends a SYN on each of surveySize flows. It then repeats the unanswered flows, each together with an answered flow as a control.
// Random loss and a rate limit strike both alike, so every flow is answered in the end. A broken member of a bond only strikes the former.

const (
	surveySize   = 24
	drawsPerTick = 8
	pairsPerTick = 3

	// leastDeadFlows is how many flows must be lost for a result. One source port may be filtered for its own sake.
	leastDeadFlows = 2

	// A survey has no result if nothing is answered for silentTicks after the last draw, or after maxSurveyTicks.
	silentTicks    = 8
	maxSurveyTicks = 60
)

// flowSurvey is one such measurement.
type flowSurvey struct {
	gateway Gateway
	server  netip.Addr
	port    uint16

	undrawn, unanswered, controls []*surveyFlow // The last two rotate.

	ticks                          int
	controlsSent, controlsAnswered int
	run                            int // answers to controls since another flow was first answered
}

// surveyFlow is one source port of a survey.
type surveyFlow struct {
	survey   *flowSurvey
	port     uint16
	sequence uint32
	pending  bool // the latest SYN has no reply
	answered bool
}

func newFlowSurvey(gateway Gateway, server netip.Addr, port uint16, pool *portPool) *flowSurvey {
	s := &flowSurvey{gateway: gateway, server: server, port: port}
	for range surveySize {
		f := &surveyFlow{survey: s}
		f.port, f.sequence = pool.take()
		s.undrawn = append(s.undrawn, f)
	}
	return s
}

// next returns the flows to probe in this tick, in random order.
func (s *flowSurvey) next(coin *rand.Rand) (due []*surveyFlow) {
	s.ticks++
	if len(s.undrawn) > 0 {
		due = s.undrawn[:drawsPerTick]
		s.undrawn = s.undrawn[drawsPerTick:]
		s.unanswered = append(s.unanswered, due...)
		return due
	}
	pairs := min(pairsPerTick, len(s.unanswered), len(s.controls))
	due = slices.Concat(s.unanswered[:pairs], s.controls[:pairs])
	s.unanswered = slices.Concat(s.unanswered[pairs:], s.unanswered[:pairs])
	s.controls = slices.Concat(s.controls[pairs:], s.controls[:pairs])
	s.controlsSent += pairs
	coin.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	return due
}

// recordReply takes any reply to a SYN. A refusal has got through as well.
func (f *surveyFlow) recordReply(sequence uint32) {
	if !f.pending || sequence != f.sequence {
		return
	}
	s := f.survey
	f.pending = false
	f.sequence += sequenceStep
	if f.answered {
		s.controlsAnswered++
		s.run++
		return
	}
	f.answered = true
	s.run = 0
	s.unanswered = slices.DeleteFunc(s.unanswered, func(other *surveyFlow) bool { return other == f })
	s.controls = append(s.controls, f)
}

// result returns how many flows are lost every time, and whether that is known.
func (s *flowSurvey) result() (dead int, known bool) {
	switch {
	case len(s.undrawn) > 0:
		return 0, false
	case len(s.unanswered) < leastDeadFlows:
		return 0, true
	default:
		return len(s.unanswered), s.run >= conclusiveRun
	}
}

// hasEnded reports whether the survey has a result, or has given up. It gives up early if few controls
// are answered, because it would use up a rate limit that the other probes need.
func (s *flowSurvey) hasEnded() bool {
	_, known := s.result()
	isSilent := len(s.controls) == 0 && s.ticks >= surveySize/drawsPerTick+silentTicks
	isLimited := s.controlsSent >= surveySize && 4*s.controlsAnswered < s.controlsSent
	return known || isSilent || isLimited || s.ticks >= maxSurveyTicks
}
