package report

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

func TestWhenDifferentConfigurationsRaiseTheAlarm(t *testing.T) {
	const named = "as seen from a, b: differs in services"
	began := time.Unix(1e9, 0)
	for _, tt := range []struct {
		name         string
		lasted       time.Duration
		neverMatched bool
		other        control.Alarm
		want         string
	}{
		{name: "rolling reload", lasted: DriftGrace - 1},
		{name: "forgotten node", lasted: DriftGrace, want: named},
		{name: "started with different files", neverMatched: true, want: named},
		{name: "harmful reload", other: control.Alarm{Code: control.AlarmNoHolder, Since: began},
			want: named + "; this may be the cause of no-holder"},
		{name: "older alarm", other: control.Alarm{Code: control.AlarmNoStandby, Since: began.Add(-time.Minute)}},
		{name: "unrelated alarm", other: control.Alarm{Code: control.AlarmJournal, Since: began}},
		{name: "drill", other: control.Alarm{Code: control.AlarmNoStandby, Since: began, Drill: true}},
	} {
		s := &Snapshot{
			Now: began.Add(tt.lasted), DriftSince: began, Alarms: []control.Alarm{tt.other},
			Model: &model.Model{Config: new(config.Config), Self: config.Node{Name: "a"}},
			View: &cluster.View{
				Nodes:    []cluster.NodeView{{NeverMatched: tt.neverMatched}},
				Problems: []cluster.Problem{{Code: cluster.ProblemDigest, Node: "b", Evidence: "differs in services"}},
			},
		}
		got := ""
		for _, a := range s.Raised() {
			if a.Code == control.AlarmDigestDiffers {
				got = a.Detail
			}
		}
		if got != tt.want {
			t.Errorf("%s: alarm %q, want %q", tt.name, got, tt.want)
		}
		if diff := cmp.Diff([]Difference{{"b", "differs in services"}}, s.Differences()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
