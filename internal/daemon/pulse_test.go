package daemon

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPulse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := false
		p := &pulse{progressed: func() bool { was := moved; moved = false; return was }}
		want := func(alive bool, when string) {
			t.Helper()
			if p.alive() != alive {
				t.Errorf("alive %v %s", !alive, when)
			}
		}
		want(false, "before the first turn")
		moved = true
		want(true, "in the first turn")
		<-time.After(stallAfter - time.Millisecond)
		want(true, "a moment after it turned")
		<-time.After(2 * time.Millisecond)
		want(false, "while it hangs")
		moved = true
		want(true, "when it turns again")
		p.end()
		<-time.After(time.Hour)
		want(true, "after an end in order")
	})
}
