package daemon

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAPauseCountsAsAStall(t *testing.T) {
	for name, c := range map[string]struct {
		turn, between    time.Duration
		suspended, stall bool
	}{
		"long turn":           {turn: 3 * stallAfter},
		"suspended in a turn": {turn: stallAfter, suspended: true, stall: true},
		"pause between turns": {between: stallAfter, stall: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStallDetector()
			defer s.endTurn()
			if s.beginTurn(); c.suspended {
				s.timer.Stop() // no timer runs in a suspended process
			}
			<-time.After(c.turn)
			s.endTurn()
			<-time.After(c.between)
			if pause := s.takePause(); pause >= stallAfter != c.stall {
				t.Errorf("%s: a pause of %v, want a stall: %t", name, pause, c.stall)
			}
		})
	}
}
