package web

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

func TestChineseAlarmHasItsEvidence(t *testing.T) {
	for want, a := range map[string]control.Alarm{
		"a2：检查失败；检查 echo：连接被拒绝":        alarmOn("a2", "atm", control.AlarmCannotServe, ""),
		"a2：检查失败；b1：已排空；检查 echo：连接被拒绝": serviceAlarms(control.AlarmNoStandby, "atm")[0],
		"10.9.0.1:80：健康检查得到状态码 503":    deadServer("a2", "atm"),
		"保持时间超时": {Code: control.AlarmNeighbourDown, What: "core-a", Node: "a2", AlarmFields: control.AlarmFields{Router: "core-a"}},
		"该处没有监听；端口 443": {
			Code: control.AlarmSteppedDown, What: "atm@b2", Service: "atm",
			AlarmFields: control.AlarmFields{AffectedNode: "b2", Cause: alarm.CauseNoListener, Ports: []int{443}},
		},
	} {
		s := twoSites(t)
		takeOut(s, 1, cluster.Alive, services.Out, services.CodeCheckDown)
		takeOut(s, 2, cluster.Alive, services.Drained, services.CodeDrained)
		a.Detail = "in English"
		s.Alarms = []control.Alarm{a}
		v := newView(s, "")
		v.Reports = []host{{Node: "a2", Local: &report.Local{
			Checks:  map[string][]checks.Status{"atm": {{ID: "echo", State: checks.Down, Last: checks.Result{Cause: checks.CauseRefused}}}},
			Routers: []report.Router{{Name: "core-a", State: "active", Cause: "hold_timer_expired"}},
		}}}
		at := []control.ServerAt{{Node: "a2", State: checks.ServerDown, Why: "the health check gets the status 503"}}
		v.allServers = []control.Server{{Backend: "atm", Name: "web", Address: "10.9.0.1:80", Nodes: at}}
		v.groupAlarms()
		wantOnPage(t, "zh", v, `id="original"`, `id="alarms"`, `class="facts">`+want+"<", `class="detail" lang="en" translate="no">in English`)
	}
}

func TestChineseTooltipsAreChinese(t *testing.T) {
	vip := netip.MustParsePrefix("10.0.0.1/32")
	const blocked, drops = control.StandbyBlocked, string(cluster.StandbyDrops)
	v := viewOf(control.Service{
		Evidence: []control.Evidence{{Port: 443, State: control.StateUp, Basis: control.BasisClients, Detail: "in English"}},
		Readiness: []control.Readiness{{
			Node: "lb-3", State: blocked, Reason: drops, Detail: "in English",
			Ports: []control.PortReadiness{{VIP: vip, Port: 443, State: blocked, Reason: drops}},
		}},
	})
	failed := &v.Services[0].Cells[0]
	failed.Reason = services.CodeCheckDown
	failed.Why = "in English"
	wantOnPage(t, "en", v, `title="in English"`, `title="in English"`, `title="in English"`)
	wantOnPage(t, "zh", v, `title="它的健康检查失败；恢复条件：检查恢复正常"`, "title=\"10.0.0.1 TCP\u00a0443：它的防火墙丢弃了备节点探测\"", `is-up">`)
}

func TestFindingOfSeveralServicesHasNoAddress(t *testing.T) {
	v := &view{Known: true}
	for i, name := range []string{"atm", "pos"} {
		vip := netip.MustParsePrefix(fmt.Sprintf("10.0.0.%d/32", i+1))
		v.Status.Services = append(v.Status.Services, control.Service{
			Name: name, State: control.StateDown, Delivery: control.DeliveryFailed, Summary: "it fails on every node",
			Evidence: []control.Evidence{{VIP: vip, Port: 443, State: control.StateDown, Basis: control.BasisChecksFail}},
		})
	}
	wantOnPage(t, "zh", v, "atm, pos 中断：</b>\n    所有节点的健康检查都失败")
	v.Status.Services = v.Status.Services[:1]
	wantOnPage(t, "zh", v, "atm 中断：</b>\n    10.0.0.1 TCP\u00a0443 所有节点的健康检查都失败")
}

func TestFindingsSayWhatTheyLeaveOut(t *testing.T) {
	v := &view{Known: true}
	for i := range maxFindings + 2 {
		v.Status.Services = append(v.Status.Services, control.Service{
			State: control.StateDegraded, Delivery: control.DeliveryServed, Summary: fmt.Sprint(i), Weakness: control.WeaknessKeepsFailing,
		})
	}
	wantOnPage(t, "en", v, "Other services that are not up: 2")
	wantOnPage(t, "zh", v, "服务反复中断数秒")
}

func TestEveryReasonForADeadServerHasChineseText(t *testing.T) {
	_, code, _ := strings.Cut(readText(t, "../../../checks/haproxy/servers.go"), "func (r *statsRow) asServer")
	reasons := regexp.MustCompile(`(?m)(?:return|\.Why =) "([^"]+)"(?: \+ [^"\n]+(?:"([^"]+)")?)?$`).FindAllStringSubmatch(code, -1)
	if len(reasons) == 0 {
		t.Fatal("the health check's source has no reasons")
	}
	for _, reason := range reasons {
		english := reason[1]
		if strings.HasSuffix(english, " ") {
			english += "VALUE" + reason[2]
		}
		if got := loadCatalogue("zh").serverWhy(english); got == "" || strings.Contains(got, "VALUE") != strings.Contains(english, "VALUE") {
			t.Errorf("zh.json has %q for server-why.%s", got, english)
		}
	}
}
