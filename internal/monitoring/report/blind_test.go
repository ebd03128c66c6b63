package report

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/failover/status"
)

// Checks that the host cannot run raise one alarm, until they can run again.
func TestAlarmOfHostThatCannotProbe(t *testing.T) {
	at := time.Now()
	all := map[string]Check{}
	note := func(id string, blind bool, at time.Time) {
		all[id] = status.CheckOf(checks.Event{State: checks.Up, Blind: blind, At: at, Why: "no file descriptor left"})
	}
	note("a", false, at)
	if got := blindAlarm(all); got != nil {
		t.Errorf("without reason: %+v", got)
	}
	note("b", true, at.Add(time.Second))
	note("c", true, at)
	got := blindAlarm(all)
	if len(got) != 1 || got[0].Code != "blind" || got[0].What != "c" || !got[0].Since.Equal(at) ||
		!strings.HasSuffix(got[0].Detail, "left; and 1 more") {
		t.Errorf("%+v", got)
	}
	note("b", false, at)
	note("c", false, at)
	if got := blindAlarm(all); got != nil {
		t.Errorf("after its end: %+v", got)
	}
}
