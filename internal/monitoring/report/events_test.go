package report

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

func TestAlarmKeepsItsFieldsInTheJournal(t *testing.T) {
	alarms := []control.Alarm{{
		Code: control.AlarmForwarding, What: "web@a", Service: "web", Detail: "why", Drill: true,
		Cause: alarm.CauseOutputChain, AffectedNode: "b", InvolvedNodes: []string{"c"}, Router: "tor", Ports: []int{443},
	}}
	record, err := json.Marshal(AlarmChanged(alarms[0], "alarm", "begins", time.Time{}))
	if err != nil {
		t.Fatal(err)
	}
	var event control.Event
	if err := json.Unmarshal(record, &event); err != nil {
		t.Fatal(err)
	}
	control.LinkAlarms(alarms, "a")
	if diff := cmp.Diff(alarms[0], event.AsAlarm()); diff != "" {
		t.Errorf("(-raised +restored):\n%s", diff)
	}
}

func TestCausesOfTheClusterAreThoseOfTheCatalogue(t *testing.T) {
	for code, cause := range map[cluster.ProblemCode]cluster.ProblemCause{
		cluster.ProblemUDP: cluster.CauseRoundTrip, cluster.ProblemWrongCluster: cluster.CauseOtherMode,
	} {
		if row := alarm.Lookup(string(code)); row.For(alarm.Cause(cause)).English == row.English {
			t.Errorf("the row %s has no variant for %s", code, cause)
		}
	}
}
