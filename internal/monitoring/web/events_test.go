package web

import (
	"html"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// parseEvents reads one event from each line: time|node|kind|subject|what|code|detail|brief. A failover is from the node a.
func parseEvents(t *testing.T, lines string) (events []control.Event) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		field := strings.Split(strings.TrimSpace(line)+"|||", "|")
		after, err := time.ParseDuration(field[0])
		if err != nil {
			t.Fatal(err)
		}
		events = append(events, control.Event{
			Time: time.Unix(0, 0).Add(after), Node: field[1], Kind: field[2], Subject: field[3], What: field[4], Code: field[5],
			Detail: field[6], Brief: field[7], Who: "li", Alarm: &control.AlarmFields{AffectedNode: "a"},
		})
	}
	return events
}

func wantEventLines(t *testing.T, events string, newestFirst ...string) {
	t.Helper()
	v := &view{}
	v.Node = "b"
	v.events(parseEvents(t, events))
	var got []string
	for _, line := range v.Events {
		got = append(got, strings.TrimSpace(loadCatalogue("en").describeEvent(line)+" "+line.Detail))
	}
	if diff := cmp.Diff(newestFirst, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFailoverIsOneEventLine(t *testing.T) {
	wantEventLines(t, `
		0s|a|check|tcp|down|refused
		0s|a|service|atm|withdraw|check-down
		1s|b|service|atm|announce|chosen
		1s|b|route|10.255.0.10/32|announced
		1s|c|service|atm|announce|backup
		2s|b|failover|atm|taken over|check-down|from a to b: refused`,
		"atm failed over to b from a: its health check failed")
}

func TestDrainIsACommandAndAMove(t *testing.T) {
	wantEventLines(t, `
		1.01s|a|intent|node:a|drain set||by li: CHG1
		1s|a|service|atm|hold|handover
		1s|b|service|atm|announce|chosen
		1s|b|service|pos|announce|chosen
		5s|b|service|atm|announce|pinned`,
		"b now announces atm, pos", "An operator drained node:a by li: CHG1")
}

func TestAlarmOfSeveralNodesIsOneEventLine(t *testing.T) {
	wantEventLines(t, `
		0s|b|alarm|a|begins|node-dead
		0s|c|alarm|a|begins|node-dead
		1s|b|alarm|tor|begins|bfd-down
		2s|c|alarm|tor|begins|bfd-down
		3s|c|alarm|tor|ends|bfd-down
		5s|c|alarm|tor|begins|bfd-down`,
		"Alarm for tor on c: A BFD session is down", "The alarm for tor on c ended: A BFD session is down",
		"Alarm for tor on b, c: A BFD session is down", "Alarm for a: A node does not respond")
}

func TestRolloutIsOneEventLineWithoutHashOrDiff(t *testing.T) {
	wantEventLines(t, `
		0s|a|daemon|a|reloaded||0a1b2c: fall 3 to 4
		20s|b|daemon|b|reloaded||0a1b2c: fall 3 to 4
		30s|a|daemon|a|rolled-out||0a1b2c, revision 2, by li: CHG2|by li: CHG2
		31s|b|daemon|b|rolled-out||0a1b2c, revision 2, by li: CHG2|by li: CHG2
		50s|b|daemon|b|reloaded||3d4e5f: fall 4 to 5`,
		"The configuration was reloaded on b", "A rollout changed the configuration of a, b by li: CHG2")
}

func TestEventsAreSentences(t *testing.T) {
	for _, tt := range []struct{ event, english, chinese string }{
		{"intent|{node} 100%s <b>|drain set", "An operator drained {node} 100%s <b>", "运维人员排空了 {node} 100%s <b>"},
		{"alarm|atm|begins|newer", "Alarm for atm on lb-1: newer", "atm（lb-1） 出现告警：newer"},
		{"intent|atm|newer set", "lb-1 reports of atm: newer set", "lb-1 报告 atm：newer set"},
	} {
		v := newView(busy(t, 1), "")
		v.events(parseEvents(t, "0s|lb-1|"+tt.event))
		wantOnPage(t, "en", v, "<p>"+html.EscapeString(tt.english)+" <")
		wantOnPage(t, "zh", v, "<p>"+html.EscapeString(tt.chinese)+" <")
	}
}

func TestRewordingKeepsTheFactsOfAnEventLine(t *testing.T) {
	wantEventLines(t, `
		0s|a|daemon|a|rolled-out||by li, who has installed 0a1b2c for CHG2|li's change CHG2
		1s|b|daemon|b|rolled-out||3d4e5f is here; it was installed by li|li's change CHG2
		9s|b|failover|atm|taken over|check-down|b has it now; from c to d`,
		"atm failed over to b from a: its health check failed", "A rollout changed the configuration of a, b li's change CHG2")
}

func TestRolloutOfAnOlderReleaseIsShownWhole(t *testing.T) {
	wantEventLines(t, "0s|a|daemon|a|rolled-out||0a1b2c by li: CHG2", "A rollout changed the configuration of a 0a1b2c by li: CHG2")
}

func TestWithdrawalEndsAListedAnnouncement(t *testing.T) {
	wantEventLines(t, `
		0s|a|service|pos|withdraw|not-checked
		1s|b|service|atm|announce|chosen
		3s|a|service|atm|announce|chosen
		3s|b|service|atm|hold|handover
		5s|b|service|atm|withdraw|better-node
		6s|b|service|atm|withdraw|drained
		7s|c|service|atm|announce|backup
		8s|c|service|atm|withdraw|better-node`,
		"b has withdrawn atm: another node ranks higher", "a now announces atm", "b now announces atm")
}

func TestFailoverIncludesItsWithdrawal(t *testing.T) {
	for _, withdrawal := range []string{"60s", "63s"} {
		wantEventLines(t, `
			0s|a|service|atm|announce|chosen
			`+withdrawal+`|a|service|atm|withdraw|check-down
			61s|b|service|atm|announce|chosen
			62s|b|failover|atm|taken over|check-down`,
			"atm failed over to b from a: its health check failed", "a now announces atm")
	}
}

func TestAlarmsOfOtherNodesAreListed(t *testing.T) {
	wantEventLines(t, `
		0s|a|alarm|atm@a|begins|cannot-serve
		60s|b|alarm|a|begins|node-dead
		61s|c|alarm|a|begins|node-dead
		61s|a|alarm|b|begins|node-dead
		61s|a|alarm|c|begins|node-dead`,
		"Alarm for b, c (seen from a): A node does not respond", "Alarm for a: A node does not respond", "Alarm for atm@a: A node cannot serve")
}

func TestStopIsListedWithItsReason(t *testing.T) {
	wantEventLines(t, `
		1s|a|daemon|a|draining
		1s|a|service|atm|hold|handover
		1s|b|service|atm|announce|chosen
		3s|a|service|atm|withdraw|stopping
		4s|a|daemon|a|stopping
		60s|a|daemon|a|started||version 1
		61s|a|service|atm|withdraw|not-checked`,
		"rhid started on a", "a has withdrawn atm: rhid is stopping there", "b now announces atm", "rhid was told to stop on a")
}

func TestFailBackIsListedWithItsReason(t *testing.T) {
	events := parseEvents(t, `
		0s|b|service|atm|announce|chosen
		9s|b|service|atm|withdraw|better-node`)
	v := newView(busy(t, 1), "")
	v.summary.Handovers = []journal.Handover{{Service: "atm", Node: "b", Withdrawn: events[1].Time, Motive: journal.MotiveFailback}}
	v.events(events)
	wantOnPage(t, "en", v, "b has withdrawn atm: fail-back to the preferred node")
	wantOnPage(t, "zh", v, "b 已撤销 atm 的路由：回切到首选节点")
}

func TestEventsSayWhenTheyAreCut(t *testing.T) {
	v := newView(busy(t, 1), "")
	v.events(parseEvents(t, strings.Repeat("0s|a|intent|node:a|drain set||by li: by li's order\n", maxEvents+4)))
	wantOnPage(t, "en", v, "Earlier events that are not listed: 4.")
	wantOnPage(t, "zh", v, "操作人 li: by li&#39;s order", "另有 4 条更早的事件未列出")
}
