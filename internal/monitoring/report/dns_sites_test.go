package report

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
)

func TestAlarmForFamilyThatCannotMove(t *testing.T) {
	up := policy.Health{State: policy.Normal}
	down := policy.Health{State: policy.Down, Reason: "web: check-down"}
	for name, tt := range map[string]struct {
		a, b, link policy.Health
		cause      string
		drill      bool
	}{
		"all is well":         {up, up, up, "", false},
		"the other site":      {up, down, up, "", false},
		"down everywhere":     {down, down, up, "", false},
		"its site has failed": {down, up, up, "web: check-down", false},
		"its site is drained": {policy.Health{State: policy.Drained, Reason: "web: drained"}, up, up, "web: drained", false},
		"its site is drilled": {policy.Health{State: policy.Down, Reason: "web: drill", OnlyDrilled: true}, up, up, "web: drill", true},
		"its link is down":    {up, up, down, "their link is down", false},
	} {
		www := policy.Name{Name: "www", Sites: map[string]policy.Health{"a": tt.a, "b": tt.b}, Answers: []policy.Answer{
			{Address: netip.MustParseAddr("192.0.2.1"), Site: "a"}, {Address: netip.MustParseAddr("192.0.2.2"), Site: "b"},
			{Address: netip.MustParseAddr("2001:db8::1"), Site: "a", Link: "v6"},
		}}
		d := DNS{Table: &policy.Table{
			Links: map[string]policy.Health{"v6": tt.link}, Zones: []policy.Zone{{Zone: "example", Names: []policy.Name{www}}},
		}}
		var want []control.Alarm
		if tt.cause != "" {
			detail := "www has AAAA answers only in a (" + tt.cause + "), and still gives them"
			want = []control.Alarm{{Code: control.AlarmDNSFamilyDown, What: "example", Detail: detail, Drill: tt.drill}}
		}
		if diff := cmp.Diff(want, d.familyAlarms()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestAlarmForOtherClientDataWaitsForRollingReload(t *testing.T) {
	now := time.Unix(1e9, 0)
	d := DNS{OtherClientData: map[string]time.Time{"forgotten": now.Add(-dnsClientsGrace), "reloading": now.Add(-time.Second)}}
	if got := d.clientDataAlarms(now); len(got) != 1 || got[0].Code != control.AlarmDNSClientsDiffer || got[0].What != "forgotten" {
		t.Errorf("alarms: %+v", got)
	}
}
