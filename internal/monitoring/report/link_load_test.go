package report

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
)

func TestAlarmForLinkThatStaysFull(t *testing.T) {
	now := time.Unix(1e9, 0)
	longAgo := now.Add(-fullLinkGrace)
	for name, tt := range map[string]struct {
		event checks.Event
		want  bool
	}{
		"it stays full":         {checks.Event{State: checks.Down, At: longAgo}, true},
		"shedding still steps":  {checks.Event{State: checks.Down, At: longAgo.Add(time.Second)}, false},
		"it is near its limit":  {checks.Event{State: checks.Up, Degraded: true, At: longAgo}, false},
		"it cannot be measured": {checks.Event{State: checks.Down, Blind: true, At: longAgo}, false},
	} {
		var s Snapshot
		s.Now = now
		s.Model = &model.Model{Links: []*model.Link{{Conf: config.Link{Name: "isp"}, Load: "load:isp"}, {Conf: config.Link{Name: "lan"}}}}
		s.Checks = map[string]Check{"load:isp": status.CheckOf(tt.event)}
		got := s.fullLinkAlarms()
		if raised := len(got) == 1 && got[0].Code == control.AlarmLinkFull && got[0].What == "isp"; raised != tt.want || len(got) > 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
