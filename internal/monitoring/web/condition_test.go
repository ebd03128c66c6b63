package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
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

// None of these services has an alarm yet.
func TestHeadlineFollowsTheStateAndSaysWhatIsMissing(t *testing.T) {
	service := func(state control.ServiceState, delivery control.Delivery, port control.ServiceState, basis control.Basis) control.Service {
		return control.Service{
			State: state, Delivery: delivery, Summary: "the summary",
			Evidence: []control.Evidence{{Port: 443, State: port, Basis: basis, Nodes: []string{"lb-2"}}},
		}
	}
	for _, tt := range []struct {
		service                         control.Service
		class, english, chinese, reason string
	}{
		{
			service(control.StateDown, control.DeliveryFailed, control.StateDown, control.BasisChecksFail),
			"banner red total", "Total outage", "全部中断", "所有节点的健康检查都失败",
		},
		{
			service(control.StateDegraded, control.DeliveryPartial, control.StateDegraded, control.BasisClientsFail),
			"banner red", "Clients fail: atm", "客户端连接失败：atm", "客户端在 lb-2 失败",
		},
		{
			service(control.StateDegraded, control.DeliveryServed, control.StateUp, control.BasisClients),
			"banner amber", "Reduced redundancy: atm", "冗余降低：atm", "冗余不足",
		},
		{
			service(control.StateUnverified, control.DeliveryUnverified, control.StateUnverified, control.BasisProbesUnanswered),
			"alarm grey", "Unverified: atm", "未验证：atm", "服务探测无法连接",
		},
	} {
		v := viewOf(tt.service)
		wantOnPage(t, "en", v, `<body class="`+tt.class+`">`, ">"+tt.english+"<", `class="finding"`, "the summary", "</header>")
		wantOnPage(t, "zh", v, ">"+tt.chinese+"<", `class="finding"`, tt.reason, "</header>")
	}
	wantOnPage(t, "en", viewOf(control.Service{State: control.StateUp}), `<body class="alarm green">`, ">All services are up<")
}
