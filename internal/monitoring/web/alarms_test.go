package web

import (
	"fmt"
	"html"
	"testing"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

func TestEachAlarmComesWithTheAdviceForItsCause(t *testing.T) {
	for _, services := range [][]string{{"s0"}, {"s0", "s1", "s2", "s3"}} { // the longer list is folded
		v := viewOf(control.Service{State: control.StateUp})
		var english, chinese []string
		for _, cause := range []alarm.Cause{alarm.CauseOutputChain, alarm.CauseTunnelSilent} {
			for _, name := range services {
				v.Status.Alarms = append(v.Status.Alarms, control.Alarm{
					Code: control.AlarmForwarding, What: name + string(cause),
					Cause: cause,
				})
			}
			row := alarm.Lookup(control.AlarmForwarding).For(cause)
			english = append(english, "What to do:</b> "+html.EscapeString(alarm.Plain(row.English.Advice)))
			chinese = append(chinese, "处理办法：</b> "+html.EscapeString(alarm.Plain(row.Chinese.Advice)))
		}
		v.groupAlarms()
		wantOnPage(t, "en", v, english...)
		wantOnPage(t, "zh", v, chinese...)
	}
}

func TestSameAlarmOnSeveralNodesIsOneLine(t *testing.T) {
	v := viewOf(control.Service{State: control.StateUp})
	loss := func(node, detail string) control.Alarm {
		return control.Alarm{Code: control.AlarmLinkDown, What: "wan", Node: node, Detail: detail}
	}
	v.Status.Alarms = []control.Alarm{loss("", "40% loss"), loss("lb-2", "45% loss")}
	v.Reports = []host{
		{Node: "lb-2", Local: &report.Local{Alarms: []control.Alarm{loss("", "50% loss")}}},
		{Node: "lb-3", Local: &report.Local{Alarms: []control.Alarm{loss("", "55% loss")}}},
	}
	v.groupAlarms()
	wantOnPage(t, "en", v, ">1 alarm<", ">wan on lb-1, lb-2, lb-3<")
	wantOnPage(t, "zh", v, ">1 条告警<", ">wan（lb-1, lb-2, lb-3）<")
}

// Outages without a known cause may have different ones, so they are not joined.
func TestLongListOfFaultsIsCut(t *testing.T) {
	v := viewOf(control.Service{State: control.StateUp})
	for i := range 100 {
		v.Status.Alarms = append(v.Status.Alarms, serviceAlarms(control.AlarmNoHolder, fmt.Sprint("s", i))...)
	}
	v.groupAlarms()
	wantOnPage(t, "en", v, `id="alarms"`, ">100 alarms<", ">70 more<")
}

func TestDeadApplicationDoesNotReadAsARoutingFault(t *testing.T) {
	v := viewOf(control.Service{State: control.StateDown})
	v.Status.Alarms = []control.Alarm{{
		Code: control.AlarmNoHolder, What: "atm", Service: "atm",
		Cause: alarm.CauseChecksFail,
	}}
	v.groupAlarms()
	wantOnPage(t, "en", v, `<b class="badge">The service fails on every node</b>`)
	wantOnPage(t, "zh", v, `<b class="badge">`+v.Status.Alarms[0].Row().Chinese.Title+"</b>")
}
