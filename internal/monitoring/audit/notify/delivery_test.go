package notify

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
)

// newNotifier returns an elected notifier that the test drives with step.
func newNotifier(conf config.Notify) *Notifier {
	conf.Name = "noc"
	conf.Severity = "warning"
	conf.Timeout = time.Minute
	conf.Events = []string{"intent"}
	log := slog.New(slog.DiscardHandler)
	return New(&conf, Settings{
		Cluster: "test", Self: "a1", Started: time.Now(), Since: time.Unix(0, 0), IsSender: func() bool { return true },
		Journal: journal.Open("", "a1", journal.Keep{}, log), Replicate: func(context.Context) {}, Log: log,
	})
}

// step makes one delivery attempt at once.
func (n *Notifier) step(t *testing.T) {
	t.Helper()
	n.nextSend = time.Time{}
	n.readJournal()
	n.deliverBatch(t.Context())
}

func (n *Notifier) addEvents(details ...string) {
	for _, detail := range details {
		n.Journal.Add(control.Event{Time: time.Now(), Kind: "intent", Subject: "pos", What: "drain set", Detail: detail})
	}
}

func (n *Notifier) addOutage(state string) {
	n.Journal.Add(control.Event{Time: time.Now(), Kind: "alarm", Code: control.AlarmNoHolder, Subject: "pos", Service: "pos", What: state})
}

// wantAlarm wants an alarm that contains detail, or none for "".
func (n *Notifier) wantAlarm(t *testing.T, detail string) {
	t.Helper()
	alarms := n.Alarms()
	if (len(alarms) == 0) != (detail == "") || (len(alarms) > 0 && !strings.Contains(alarms[0].Detail, detail)) {
		t.Errorf("alarms = %+v, want %q", alarms, detail)
	}
}

func TestRejectedEventBlocksNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNotifier(config.Notify{Webhook: &config.Webhook{}})
		var got []string
		n.send = func(_ context.Context, m Message) (int, error) {
			if strings.Contains(m.Text(), "bad") {
				return 0, rejectedError{errors.New("400")}
			}
			for _, a := range m.Alerts {
				got = append(got, a.Detail)
			}
			return len(m.Alerts), nil
		}
		n.addEvents("1", "2", "bad", "3", "bad", "4")
		go n.Run(t.Context())
		synctest.Sleep(time.Minute)
		if diff := cmp.Diff([]string{"1", "2", "3", "4"}, got); diff != "" {
			t.Error(diff)
		}
		n.wantAlarm(t, "400")
		<-time.After(rejectedEventLifetime)
		n.wantAlarm(t, "2 failed and will not be retried")
		<-time.After(lossAlarmTime)
		n.wantAlarm(t, "")
	})
}

func TestQueueOverflowRaisesTheAlarm(t *testing.T) {
	n := newNotifier(config.Notify{})
	n.addEvents(make([]string, maxQueue+3)...)
	n.readJournal()
	n.wantAlarm(t, "3 failed")
}

func TestRecoveryText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNotifier(config.Notify{})
		var got string
		n.send = func(_ context.Context, m Message) (int, error) { got = m.Text(); return len(m.Alerts), nil }
		n.addOutage(stateFiring)
		n.step(t)
		<-time.After(64 * time.Second)
		n.Journal.Add(control.Event{Kind: "service", Service: "pos", What: "announce"})
		n.addOutage(stateResolved)
		<-time.After(time.Minute) // a late delivery does not lengthen the outage
		n.step(t)
		if want := "RESOLVED: pos, after 64 s, active on a1; was no-holder"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func FuzzText(f *testing.F) {
	f.Add("\x00\x1b[2J\r\n\u202e\xff" + strings.Repeat("柜", 40))
	f.Fuzz(func(t *testing.T, detail string) {
		text := Alert{Detail: detail, maxText: 64}.Text()
		if len(text) > 64 || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
			t.Errorf("%q became %q", detail, text)
		}
	})
}
