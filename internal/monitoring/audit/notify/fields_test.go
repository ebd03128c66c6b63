package notify

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestAlertHasTheFieldsAndAdviceOfItsAlarm(t *testing.T) {
	hook, wantOutput := shellHook(t, `echo "$RHID_CAUSE, $RHID_AFFECTED_NODE, $RHID_ROUTER: $RHID_ADVICE"`)
	n := newNotifier(config.Notify{Exec: hook})
	n.Journal.Add(control.Event{
		Time: time.Now(), Kind: "alarm", Code: control.AlarmForwarding, Subject: "b", What: stateFiring,
		Alarm: &control.AlarmFields{Cause: alarm.CauseTunnelSilent, AffectedNode: "b", Router: "tor"},
	})
	n.step(t)
	wantOutput("tunnel-silent, b, tor: The other node is running but does not answer through the tunnel. " +
		"Open the tunnel's UDP port between the nodes, and check that node's configuration.\n")
}

func TestDeadNodeExplainsOnlyTheShortageThatInvolvesIt(t *testing.T) {
	involving := func(node string) *control.AlarmFields { return &control.AlarmFields{InvolvedNodes: []string{node}} }
	for name, tt := range map[string]struct {
		reports   []*control.AlarmFields // nil is a record that an older release has stored
		explained bool
	}{
		"the standby is dead":                {[]*control.AlarmFields{involving("b")}, true},
		"another node is the standby":        {[]*control.AlarmFields{involving("c")}, false},
		"an older release does not say":      {[]*control.AlarmFields{nil}, true},
		"a newer release says so afterwards": {[]*control.AlarmFields{nil, involving("c")}, false},
	} {
		n := newHost(t, "a", config.Notify{})
		n.trackAlarms(&control.Event{Node: "a", Kind: "alarm", Code: control.AlarmNodeDead, Subject: "b", What: stateFiring})
		for _, fields := range tt.reports {
			n.trackAlarms(&control.Event{
				Node: "a", Kind: "alarm", Code: control.AlarmNoStandby, Subject: "web", Service: "web", What: stateFiring, Alarm: fields,
			})
		}
		want := map[string]string{}
		if tt.explained {
			want["no-standby web"] = "node-dead b"
		}
		if diff := cmp.Diff(want, n.leadingAlarms()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// everyField returns AlarmFields in which each field has a value of its own, and those values by their JSON names.
func everyField(t *testing.T) (fields control.AlarmFields, texts map[string]string) {
	t.Helper()
	texts = map[string]string{}
	for field, value := range reflect.ValueOf(&fields).Elem().Fields() {
		if value.Kind() == reflect.Slice {
			value.Set(reflect.MakeSlice(field.Type, 1, 1))
			value = value.Index(0)
		}
		switch {
		case value.Kind() == reflect.String:
			value.SetString("some" + field.Name)
		case value.CanInt():
			value.SetInt(int64(8000 + field.Index[0]))
		default:
			t.Fatalf("give %s a value here", field.Name)
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		texts[name] = fmt.Sprint(value)
	}
	return fields, texts
}

func TestEveryFieldOfAnAlarmReachesTheReceivers(t *testing.T) {
	fields, texts := everyField(t)
	var script, values []string
	for name, text := range texts {
		script = append(script, "$RHID_"+strings.ToUpper(name))
		values = append(values, text)
	}
	hook, wantOutput := shellHook(t, "echo "+strings.Join(script, " "))
	n := newNotifier(config.Notify{Exec: hook})
	event := control.Event{Time: time.Now(), Kind: "alarm", Code: control.AlarmForwarding, Subject: "b", What: stateFiring, Alarm: &fields}
	n.Journal.Add(event)
	n.step(t)
	wantOutput(strings.Join(values, " ") + "\n")

	render := func(format string, into any) {
		request, err := buildRequest(t.Context(), &config.Webhook{URL: "http://127.0.0.1", Format: format},
			Message{Alerts: []Alert{n.newAlert(&event)}})
		if err != nil {
			t.Fatal(err)
		}
		if err := json.NewDecoder(request.Body).Decode(into); err != nil {
			t.Fatal(err)
		}
	}
	var body struct{ Alerts []control.AlarmFields }
	render("json", &body)
	if diff := cmp.Diff([]control.AlarmFields{fields}, body.Alerts); diff != "" {
		t.Errorf("json (-want +got):\n%s", diff)
	}
	var alerts []struct{ Annotations map[string]string }
	render("alertmanager", &alerts)
	delete(alerts[0].Annotations, "summary")
	if diff := cmp.Diff(texts, alerts[0].Annotations); diff != "" {
		t.Errorf("alertmanager (-want +got):\n%s", diff)
	}

	alert := n.newAlert(&event)
	alert.Detail = strings.Repeat("long ", 10000) // It is cut, and the fields are not.
	trap := n.snmpVariables(&alert)
	lines := map[string]string{
		"syslog": formatSyslog(alert, "", 16, "a", maxDatagramBytes),
		"snmp":   fmt.Sprint(trap[len(trap)-1].Value),
	}
	for _, format := range []string{"slack", "dingtalk", "wecom", "feishu"} {
		var message json.RawMessage
		render(format, &message)
		lines[format] = string(message)
	}
	for receiver, line := range lines {
		for name, text := range texts {
			if !strings.Contains(line, name+"="+text) {
				t.Errorf("%s lacks %s=%s: %s", receiver, name, text, line)
			}
		}
	}
}

func TestLineOfSeveralNodesHasTheFieldsOfAll(t *testing.T) {
	n := newNotifier(config.Notify{})
	var message Message
	for i, node := range []string{"a", "b"} {
		message.Alerts = append(message.Alerts, n.newAlert(&control.Event{
			Node: node, Kind: "alarm", Code: control.AlarmCannotServe, Subject: "web@" + node, Service: "web", What: stateFiring,
			Alarm: &control.AlarmFields{AffectedNode: node, Ports: []int{80, 8001 + i}},
		}))
	}
	if text := message.Text(); strings.Contains(text, "\n") || !strings.Contains(text, " | affected_node=a,b ports=80,8001,8002 | ") {
		t.Errorf("want one line with the ports of both nodes, got %q", text)
	}
}
