package web

import (
	"fmt"
	"html"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

func faultTime() time.Time { return time.Unix(1e9, 0) }

// alarmOn returns an alarm about a node, or about its part in a service.
func alarmOn(node, service, code string, cause alarm.Cause) control.Alarm {
	a := control.Alarm{Code: code, What: node, Service: service, Since: faultTime(),
		Cause:        cause,
		AffectedNode: node}
	if service != "" {
		a.What = service + "@" + node
	}
	return a
}

func deadServer(node, service string) control.Alarm {
	return control.Alarm{Code: control.AlarmServerDown, What: service + "/web", Service: service, Node: node, Since: faultTime()}
}

// addMoved adds a service that is up, and has moved between two nodes at some time after the fault.
func (v *view) addMoved(name, from, to string, after time.Duration) {
	roles := map[string]control.Role{from: control.RoleFailed, to: control.RoleActive}
	v.Status.Services = append(v.Status.Services, control.Service{
		Name: name, State: control.StateUp, Roles: roles, Holders: []control.Holder{{Node: to}},
	})
	at := faultTime().Add(after)
	v.held = append(v.held, control.Held{Service: name, Node: from, To: at}, control.Held{Service: name, Node: to, From: at})
}

func wantHeadline(t *testing.T, v *view, english, chinese string) {
	t.Helper()
	v.Known = true
	v.Node = "lb-2"
	v.assessServices()
	v.groupAlarms()
	wantOnPage(t, "en", v, `role="status">`+html.EscapeString(english)+"<")
	wantOnPage(t, "zh", v, `role="status">`+html.EscapeString(chinese)+"<")
}

func TestHeadlineBeginsWithTheCause(t *testing.T) {
	dead := alarmOn("lb-1", "", control.AlarmNodeDead, "")
	drill := alarmOn("lb-1", "atm", control.AlarmCannotServe, "")
	drill.Drill = true
	certificate := control.Alarm{Code: "certificate-expiring", What: "tls"}
	for name, tt := range map[string]struct {
		alarms           []control.Alarm
		english, chinese string
	}{
		"a lost host, beside a lesser fault": {
			[]control.Alarm{certificate, dead}, "lb-1 is down; atm has moved to lb-2", "lb-1 已失联；atm 已切换到 lb-2",
		},
		"a lost standby": {[]control.Alarm{alarmOn("lb-3", "", control.AlarmNodeDead, "")}, "lb-3 is down", "lb-3 已失联"},
		"a silent node that still serves": {
			[]control.Alarm{alarmOn("lb-2", "", control.AlarmNodeDead, "")}, "A node does not respond: lb-2", "节点失联：lb-2",
		},
		"a black hole": {
			[]control.Alarm{alarmOn("lb-1", "atm", control.AlarmSteppedDown, alarm.CauseHostFirewall)},
			"The firewall of lb-1 seems to drop the clients of atm; atm has moved to lb-2", "lb-1 的防火墙似乎丢弃了 atm 的客户端；atm 已切换到 lb-2",
		},
		"a drill": {
			[]control.Alarm{drill}, "Drill: lb-1 cannot serve atm; atm has moved to lb-2", "演练：lb-1 无法提供 atm；atm 已切换到 lb-2",
		},
		"a server whose loss moves nothing": {
			[]control.Alarm{deadServer("lb-1", "atm")}, "The server atm/web is down", "后端服务器 atm/web 故障",
		},
		"a fault without a sentence": {
			[]control.Alarm{certificate}, "A certificate expires soon: tls on lb-2", "证书即将过期：tls（lb-2）",
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := &view{}
			v.addMoved("atm", "lb-1", "lb-2", time.Second)
			v.addMoved("moved-before", "lb-1", "lb-2", -time.Hour)
			v.Status.Services = append(v.Status.Services, control.Service{Name: "esign", State: control.StateUnverified})
			v.Status.Alarms = tt.alarms
			wantHeadline(t, v, tt.english, tt.chinese)
		})
	}
}

func TestFaultOfManyServicesIsOneEntry(t *testing.T) {
	v := &view{}
	for i := range 40 {
		name := fmt.Sprintf("s%02d", i)
		v.addMoved(name, "lb-1", fmt.Sprint("lb-", 2+i%3), time.Second)
		onBackups := control.Alarm{Code: control.AlarmDegraded, What: name, Service: name, Node: "lb-1", Since: faultTime(),
			Cause: alarm.CauseOnBackups}
		v.Status.Alarms = append(v.Status.Alarms, onBackups, deadServer("lb-1", name))
	}
	wantHeadline(t, v, "40 servers are down; 40 services have moved to lb-2, lb-3, lb-4", "40 台后端服务器故障；40 个服务 已切换到 lb-2, lb-3, lb-4")
	wantOnPage(t, "en", v, ">1 alarm<", ">server-down<", "Likewise: s01/web, s02/web, s03/web, s04/web, 35 more",
		`class="follower"`, "Likewise: s01, s02, s03, s04, 35 more")
}

func TestHeadlineBlamesAnOutageOnlyOnItsCause(t *testing.T) {
	outage := serviceAlarms(control.AlarmAllDown, "atm")[0]
	for name, tt := range map[string]struct {
		alarms           []control.Alarm
		english, chinese string
	}{
		"its server is down": {
			[]control.Alarm{outage, deadServer("lb-1", "atm")}, "The server atm/web is down; atm is down", "后端服务器 atm/web 故障；atm 中断",
		},
		"another service's server is down": {[]control.Alarm{outage, deadServer("lb-1", "pos")}, "Outage: atm", "中断：atm"},
		"it has no alarm yet":              {[]control.Alarm{deadServer("lb-1", "pos")}, "Outage: atm", "中断：atm"},
	} {
		t.Run(name, func(t *testing.T) {
			v := &view{}
			v.Status.Services = []control.Service{{Name: "atm", State: control.StateDown}, {Name: "pos", State: control.StateUp}}
			v.Status.Alarms = tt.alarms
			wantHeadline(t, v, tt.english, tt.chinese)
			wantOnPage(t, "en", v, `<body class="banner red">`)
		})
	}
}
