package web

import (
	"html"
	"testing"

	"rhid/internal/api/control"
)

func TestEventsAreSentences(t *testing.T) {
	for _, tt := range []struct{ kind, subject, what, code, english, chinese string }{
		{
			"service", "counter", "withdraw", "check-down",
			"lb-1 withdrew counter: its health check failed", "lb-1 撤销了 counter：它的健康检查失败",
		},
		{"service", "atm", "withdraw", "better-node", "lb-1 leaves atm to another node", "lb-1 把 atm 留给其他节点"},
		{"service", "atm", "clients", "failing", "The clients of atm fail at lb-1", "atm 的客户端在 lb-1 失败"},
		{"check", "tcp", "down", "refused", "The health check tcp failed on lb-1", "lb-1 上的健康检查 tcp 失败：连接被拒绝"},
		{"node", "lb-2", "dead", "node-dead", "lb-1 lost contact with lb-2", "lb-1 与 lb-2 失去联系"},
		{"intent", "{node} 100%s <b>", "drain set", "", "An operator drained {node} 100%s <b>", "运维人员排空了 {node} 100%s <b>"},
		{"alarm", "atm", "begins", "newer", "Alarm for atm: newer", "atm 出现告警：newer"},
		{"newer", "atm", "happened", "", "lb-1 reports of atm: happened", "lb-1 报告 atm：happened"},
	} {
		v := newView(busy(t, 1), "")
		v.Events = []control.Event{{Node: "lb-1", Kind: tt.kind, Subject: tt.subject, What: tt.what, Code: tt.code, Detail: "page.alarms"}}
		wantOnPage(t, "en", v, "<p>"+html.EscapeString(tt.english)+" <", `translate="no">page.alarms</i>`)
		wantOnPage(t, "zh", v, "<p>"+html.EscapeString(tt.chinese)+" <", `translate="no">page.alarms</i>`)
	}
}
