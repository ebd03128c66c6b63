package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

func TestHeadlineNamesEveryServiceThatIsDown(t *testing.T) {
	for name, alarms := range map[string][]control.Alarm{
		"before its alarm":       nil,
		"beside a warning":       serviceAlarms(control.AlarmNoStandby, "s0"),
		"while its clients fail": serviceAlarms(control.AlarmClientsFailing, "s1"),
	} {
		v := &view{}
		v.Status.Alarms = alarms
		v.Status.Services = []control.Service{{Name: "s0", State: control.StateDegraded}, {Name: "s1", State: control.StateDown}}
		v.assessServices()
		v.groupAlarms()
		if diff := cmp.Diff([]string{"s1"}, v.Affected); diff != "" || v.Worst != alarm.Outage || v.Colour() != "red" {
			t.Errorf("%s: %v in %q (-want +got):\n%s", name, v.Worst, v.Colour(), diff)
		}
	}
}

func TestHeadlineNamesFailingClientsBeforeAMissingStandby(t *testing.T) {
	for code, want := range map[string][2]string{
		control.AlarmUnreachable:    {"Unreachable: s0", "不可达：s0"},
		control.AlarmClientsFailing: {"Clients fail: s0", "客户端连接失败：s0"},
		control.AlarmProxyFull:      {"Clients fail: s0", "客户端连接失败：s0"},
	} {
		snap := busy(t, 2)
		snap.Alarms = append(serviceAlarms(code, "s0"), serviceAlarms(control.AlarmNoStandby, "s1")...)
		v := newView(snap, "")
		wantOnPage(t, "en", v, `<body class="banner red">`, ">"+want[0]+"<")
		wantOnPage(t, "zh", v, ">"+want[1]+"<")
	}
}
