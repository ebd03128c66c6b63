package report

import (
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

func TestStallsRaiseOneAlarmThatEndsWithinAMinute(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	var s Snapshot
	for _, step := range []struct {
		at, stall time.Duration
		want      string
	}{
		{0, 0, ""},
		{10 * time.Second, 4 * time.Second, "the host has stalled: rhid got no CPU time for 4s"},
		{40 * time.Second, 3 * time.Second, "the host has stalled 2 times: rhid got no CPU time for up to 4s"},
		{90 * time.Second, 0, ""},
		{100 * time.Second, 2 * time.Second, "the host has stalled: rhid got no CPU time for 2s"},
	} {
		s.Now = start.Add(step.at)
		if step.stall > 0 {
			s.Stalls.Add(step.stall, s.Now)
		}
		got := ""
		for _, a := range s.stallAlarms() {
			got += a.Detail
		}
		if got != step.want {
			t.Errorf("after %v: got %q, want %q", step.at, got, step.want)
		}
	}
	if s.Stalls.Total != 3 {
		t.Errorf("%d stalls are counted, want 3", s.Stalls.Total)
	}
}

func TestStallExplainsWhatLooksLikeANetworkFault(t *testing.T) {
	s := Snapshot{Now: time.Unix(1_700_000_000, 0)}
	s.Stalls.Add(4*time.Second, s.Now)
	for name, tt := range map[string]struct {
		alarm   control.Alarm
		follows bool
	}{
		"isolation":      {control.Alarm{Code: control.AlarmIsolated, Since: s.Now}, true},
		"a lost session": {control.Alarm{Code: control.AlarmNeighbourDown, Since: s.Now}, true},
		"lost probes":    {control.Alarm{Code: control.AlarmProbesFiltered, Service: "atm", Since: s.Now}, true},
		"a step-down": {control.Alarm{
			Code: control.AlarmSteppedDown, Since: s.Now,
			AffectedNode: "a",
		}, true},
		"an older fault": {control.Alarm{Code: control.AlarmNeighbourDown, Since: s.Now.Add(-time.Minute)}, false},
		"a peer's fault": {control.Alarm{Code: control.AlarmNeighbourDown, Node: "b", Since: s.Now}, false},
		"a peer's death": {control.Alarm{
			Code: control.AlarmNodeDead, Since: s.Now,
			AffectedNode: "b",
		}, false},
		"a critical alarm": {control.Alarm{Code: control.AlarmNoHolder, Service: "atm", Since: s.Now}, false},
	} {
		alarms := append(s.stallAlarms(), tt.alarm)
		control.LinkAlarms(alarms, "a")
		if got := alarms[1].Follows == alarms[0].ID(); got != tt.follows {
			t.Errorf("%s follows the stall: %t, want %t", name, got, tt.follows)
		}
		alarms[0].Cause = alarm.Cause("")
		control.LinkAlarms(alarms, "a")
		if alarms[1].Follows != "" {
			t.Errorf("%s follows a high load", name)
		}
	}
}

func TestStallLeavesAStepDownToItsOutage(t *testing.T) {
	s := Snapshot{Now: time.Unix(1_700_000_000, 0)}
	s.Stalls.Add(4*time.Second, s.Now)
	alarms := append([]control.Alarm{
		{Code: control.AlarmClientsFailing, Service: "atm", Since: s.Now},
		{Code: control.AlarmSteppedDown, Service: "atm", Since: s.Now, AffectedNode: "a"},
	}, s.stallAlarms()...)
	control.LinkAlarms(alarms, "a")
	if alarms[1].Follows != alarms[0].ID() {
		t.Errorf("the step-down follows %q, want the outage", alarms[1].Follows)
	}
}
