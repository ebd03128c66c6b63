package control

import (
	"testing"
	"time"

	"rhid/checks"
)

func TestDrillVerdictIncludesDetection(t *testing.T) {
	const second = checks.Millis(time.Second)
	for _, tt := range []struct {
		detection checks.Millis
		assumed   bool
		want      string
	}{
		{4 * second, false, DrillRTOMet},
		{9 * second, false, DrillRTOMissed},
		{40 * second, true, DrillRTOUnverified},
	} {
		service := DrillService{
			Detection: new(second), Withdrawal: new(second), Takeover: new(second), Sites: []DrillSite{{Reachable: new(second)}},
			RealDetection: tt.detection, Assumed: tt.assumed,
		}
		if got := (&DrillReport{RTO: 5 * second}).ServiceVerdict(&service); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestDrillIsNotMetIfAHangGoesUnnoticed(t *testing.T) {
	const second = checks.Millis(time.Second)
	service := DrillService{Takeover: new(second), Sites: []DrillSite{{Reachable: new(second)}}, MissesHang: true}
	if got := (&DrillReport{RTO: 5 * second}).ServiceVerdict(&service); got != DrillRTOUnverified {
		t.Errorf("got %s", got)
	}
}
