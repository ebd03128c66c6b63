package sim

import (
	"errors"
	"strings"
	"time"
)

// flappingBound is how long the gaps of a flapping fault may add up before the service has moved, or an alarm is raised.
const flappingBound = 20 * time.Second

// patience returns a bound, or flappingBound if that applies and is longer. The nodes' limits are multiples of loss_time.
func (w *World) patience(bound time.Duration) time.Duration {
	if !w.hasFlapped {
		return bound
	}
	return max(bound, flappingBound+flappingBound/defaultLossTime*w.extraLossTime())
}

// flap is a fault that comes and goes.
type flap struct {
	begin, end    string // actions
	length, pause time.Duration
	isStopped     bool
}

// actOnFlap runs "flap LENGTH PAUSE ACTION", which repeats a fault until the same line follows "undo".
func (s *Script) actOnFlap(a *action) {
	f := &flap{length: a.duration(), pause: a.duration()}
	f.begin = strings.Join(a.args, " ")
	f.end = "undo " + f.begin
	a.args = nil
	running := s.flaps[f.begin]
	switch {
	case s.World.bubble != nil:
		a.check(errors.New("needs bare engines"))
	case f.length <= 0 || f.pause <= 0:
		a.check(errors.New("the length and the pause must be longer than 0s"))
	case a.on && running != nil:
		a.check(errors.New("the fault is flapping already"))
	case a.on:
		if s.flaps == nil {
			s.flaps = map[string]*flap{}
		}
		s.flaps[f.begin] = f
		s.World.hasFlapped = true
		a.check(s.runActions(f.begin))
		s.scheduleFlap(f, false)
	case running == nil:
		a.check(errors.New("the fault is not flapping"))
	default:
		running.isStopped = true
		delete(s.flaps, f.begin)
		a.check(s.runActions(f.end))
	}
}

// scheduleFlap has the fault return after its pause, or end after its length. For the oracle, neither is a new event.
func (s *Script) scheduleFlap(f *flap, returns bool) {
	w := s.World
	delay, actions := f.length, f.end
	if returns {
		delay, actions = f.pause, f.begin
	}
	w.after(delay, func() {
		if f.isStopped {
			return
		}
		lastEvent := w.lastEvent
		if err := s.runActions(actions); err != nil {
			w.Violatef("%v", err)
		}
		w.lastEvent = lastEvent
		s.scheduleFlap(f, !returns)
	})
}
