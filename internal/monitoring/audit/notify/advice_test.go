package notify

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

// adviceOf returns the end of a firing alarm's line.
func adviceOf(code string, cause alarm.Cause) string {
	return " | What to do: " + alarm.Plain(alarm.Lookup(code).For(cause).English.Advice)
}

func outageEvent(detail string) control.Event {
	return control.Event{
		Time: time.Now(), Kind: "alarm", Code: control.AlarmAllDown, Subject: "pos", Service: "pos", What: stateFiring,
		ServiceState: control.StateDown, Detail: detail,
	}
}

func TestEveryReceiverGetsTheStateAndTheAdvice(t *testing.T) {
	advice, _, _ := strings.Cut(alarm.Lookup(control.AlarmAllDown).English.Advice, ".")
	event := outageEvent(strings.Repeat("more evidence than any receiver takes ", 2000))
	for _, format := range []string{"json", "alertmanager", "slack", "dingtalk", "wecom", "feishu"} {
		var body []byte
		n := newWebhook(t, format, func(w http.ResponseWriter, r *http.Request) {
			body, _ = io.ReadAll(r.Body) //nolint:errcheck // a partial body fails below
			fmt.Fprint(w, `{"errcode": 0, "code": 0}`)
		})
		n.Journal.Add(event)
		n.step(t)
		text := string(body)
		hasState := strings.Contains(text, "pos is down") || strings.Contains(text, `"service_state":"down"`)
		if !hasState || !strings.Contains(text, advice) {
			t.Errorf("%s lacks the state or the advice: %.200s", format, text)
		}
	}
	hook, wantOutput := shellHook(t, `echo "$RHID_SERVICE_STATE |${RHID_TEXT##*|}"`)
	n := newNotifier(config.Notify{Exec: hook})
	n.Journal.Add(event)
	n.step(t)
	wantOutput("down" + adviceOf(event.Code, "") + "\n")

	a := n.newAlert(&event)
	got := formatSyslog(a, "", 1, "a1", maxDatagramBytes)
	if len(got) > maxDatagramBytes || !strings.HasSuffix(got, adviceOf(event.Code, "")) {
		t.Errorf("syslog gets %d bytes: %s", len(got), got)
	}
	if added := n.snmpVariables(&a)[10:]; added[0].Value != "down" || added[1].Value != a.Advice {
		t.Errorf("the trap ends with %v", added)
	}
}

func TestEveryAdviceFitsIntoATrap(t *testing.T) {
	for _, row := range alarm.Rows() {
		for _, variant := range append([]alarm.Variant{{}}, row.Variants...) {
			if size := len(row.For(variant.Cause).English.Advice); size > maxTrapAdvice {
				t.Errorf("the advice of %s %s has %d bytes", row.Code, variant.Cause, size)
			}
		}
	}
}

func TestResolvedAlarmSaysThatTheServiceIsStillDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNotifier(config.Notify{})
		var got string
		n.send = func(_ context.Context, m Message) (int, error) {
			got = m.Text()
			return len(m.Alerts), nil
		}
		event := outageEvent("")
		for _, event.What = range []string{stateFiring, stateResolved} {
			n.Journal.Add(event)
			n.step(t)
		}
		<-time.After(outageGap + time.Second)
		n.step(t)
		if want := "RESOLVED: pos, after 0 s; pos is down; was all-down"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAdviceFollowsTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newHost(t, "a", config.Notify{})
		b := newHost(t, "b", config.Notify{})
		var mu sync.Mutex // A timer wakes the senders, which orders nothing for the race detector.
		var got []string
		for _, h := range []*peer{a, b} {
			h.send = func(_ context.Context, m Message) (int, error) {
				mu.Lock()
				defer mu.Unlock()
				got = append(got, m.Text())
				return len(m.Alerts), nil
			}
		}
		report := func(cause alarm.Cause) {
			a.Journal.Add(control.Event{
				Time: time.Now(), Kind: "alarm", Code: control.AlarmForwarding, Subject: "b", What: stateFiring, Detail: string(cause),
				Alarm: &control.AlarmFields{Cause: cause},
			})
		}
		want := func(when, verb string, cause alarm.Cause) {
			t.Helper()
			copies(a, b)
			mu.Lock()
			defer mu.Unlock()
			var lines []string
			if verb != "" {
				advice := adviceOf(control.AlarmForwarding, cause)
				lines = []string{fmt.Sprintf("warning: forwarding b %s at a: %s | cause=%[2]s%s", verb, cause, advice)}
			}
			if diff := cmp.Diff(lines, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", when, diff)
			}
			got = nil
		}
		const continues = "continues with new advice"
		report(alarm.CauseReversePath)
		report(alarm.CauseTunnelSilent)
		a.elected = true
		a.start(t)
		b.start(t)
		defer b.end()
		want("the cause changes before the first message", "begins", alarm.CauseTunnelSilent)
		report(alarm.CauseOutputChain)
		want("the cause changes afterwards", continues, alarm.CauseOutputChain)
		report(alarm.CauseReversePath)
		want("it changes again at once", "", "")
		<-time.After(updateInterval)
		want("that cause lasts", continues, alarm.CauseReversePath)
		copies(a, b)
		a.end()
		b.elected = true
		want("another node becomes the sender", "", "")
	})
}

func TestNodeWithoutEvidenceDoesNotReplaceTheCause(t *testing.T) {
	n := newNotifier(config.Notify{})
	for i, fields := range []*control.AlarmFields{{}, {Cause: alarm.CauseHostFirewall}, {}, nil} {
		n.trackAlarms(&control.Event{
			Time: time.Unix(int64(i), 0), Node: fmt.Sprint("lb-", i), Kind: "alarm", Code: control.AlarmClientsFailing, Subject: "pos",
			What: stateFiring, Alarm: fields,
		})
	}
	if got := n.pendingAlarms(time.Now()); len(got) != 1 || got[0].Cause != alarm.CauseHostFirewall || got[0].Began.Unix() != 0 {
		t.Errorf("got %+v, want one alert with the firewall as its cause, since the first report", got)
	}
}

func TestAlertHasTheEvidenceOfTheAffectedNode(t *testing.T) {
	for _, order := range [][]string{{"lb-2", "lb-1", "lb-3"}, {"lb-1", "lb-2", "lb-3"}} {
		n := newNotifier(config.Notify{})
		for i, node := range order {
			n.trackAlarms(&control.Event{
				Time: time.Unix(int64(i), 0), Node: node, Kind: "alarm", Code: control.AlarmProxyFull, Subject: "pos@lb-1",
				What: stateFiring, Detail: "seen by " + node, Alarm: &control.AlarmFields{AffectedNode: "lb-1"},
			})
		}
		if got := n.pendingAlarms(time.Now()); len(got) != 1 || got[0].Detail != "seen by lb-1" || got[0].Began.Unix() != 0 {
			t.Errorf("after reports by %v, got %+v, want one alert with the evidence of lb-1, since the first report", order, got)
		}
	}
}
