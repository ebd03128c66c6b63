package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
)

// peer is a cluster node, with the alerts that its notifier has sent.
type peer struct {
	*Notifier
	elected bool
	fails   bool
	got     []string
	end     context.CancelFunc
}

func newHost(t *testing.T, name string, conf config.Notify) *peer {
	t.Helper()
	h := &peer{}
	log := slog.New(slog.DiscardHandler)
	j := journal.Open("", name, journal.Keep{}, log)
	conf.Name = "noc"
	conf.Every = 5 * time.Second
	conf.Timeout = time.Second
	conf.Webhook = &config.Webhook{}
	if conf.Severity == "" {
		conf.Severity = "warning"
	}
	h.Notifier = New(&conf, Settings{
		Cluster: "test", Self: name, Sites: map[string]string{"a": "bj", "b": "sh"}, Since: time.Now().Add(-time.Second),
		IsSender: func() bool { return h.elected }, Journal: j, Replicate: func(context.Context) {}, Log: log,
	})
	h.send = func(_ context.Context, m Message) (int, error) {
		if h.fails {
			return 0, errors.New("no")
		}
		for _, a := range m.Alerts {
			h.got = append(h.got, fmt.Sprintf("%s %s %s", a.Name, a.Subject, a.State))
		}
		return len(m.Alerts), nil
	}
	return h
}

func (h *peer) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	h.end = cancel
	go h.Run(ctx)
}

// alarm records that an alarm begins or ends on this node.
func (h *peer) alarm(code, what, state string) {
	h.Journal.Add(control.Event{Time: time.Now(), Kind: "alarm", Code: code, Subject: what, What: state})
}

// copies replicates the journals between the nodes, as the daemon does.
func copies(all ...*peer) {
	for _, to := range all {
		for _, from := range all {
			copied, _ := to.Journal.ResumeID(context.Background(), from.Self) // fails only when the context ends
			to.Journal.Copy(from.Self, from.Journal.After(copied, math.MaxInt))
		}
	}
	synctest.Sleep(10 * time.Second)
}

// The elected sender dies while an alarm is firing. The receiver gets the alarm once, and its resolution from the next sender.
func TestSenderDiesDuringAnAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newHost(t, "a", config.Notify{})
		b := newHost(t, "b", config.Notify{})
		c := newHost(t, "c", config.Notify{})
		a.elected = true
		for _, h := range []*peer{a, b, c} {
			h.start(t)
		}
		defer func() { b.end(); c.end() }()
		for _, h := range []*peer{c, a, b} { // every node raises it
			h.alarm(control.AlarmNoHolder, "pos", "begins")
		}
		copies(a, b, c)
		b.alarm(control.AlarmConfig, "rhid.yaml", "begins")
		copies(a, b, c)
		copies(a, b, c) // also replicates a's delivery notices
		a.end()
		b.elected = true
		copies(b, c)
		if d := cmp.Diff([]string{"no-holder pos begins", "config rhid.yaml begins"}, a.got); d != "" || b.got != nil {
			t.Errorf("%s\nthe next one tells again: %v", d, b.got)
		}
		b.alarm(control.AlarmNoHolder, "pos", "ends")
		copies(b, c)
		if b.got != nil {
			t.Errorf("it lasts at c: %v", b.got)
		}
		c.alarm(control.AlarmNoHolder, "pos", "ends")
		c.Journal.Add(control.Event{Time: time.Now(), Kind: "node", Subject: "a", What: "dead"}) // so a never resolves the alarm
		copies(b, c)
		if d := cmp.Diff([]string{"no-holder pos ends"}, b.got); d != "" {
			t.Error(d)
		}
	})
}

// A receiver that was down gets the current state, not every change that it missed.
func TestReceiverGetsCurrentStateAfterOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newHost(t, "a", config.Notify{Events: []string{"intent"}})
		a.elected = true
		a.fails = true
		a.start(t)
		defer a.end()
		for range 5 {
			a.alarm(control.AlarmNeighbourDown, "core-1", "begins")
			copies(a)
			a.alarm(control.AlarmNeighbourDown, "core-1", "ends")
			copies(a)
		}
		a.alarm(control.AlarmNeighbourDown, "core-2", "begins")
		a.Journal.Add(control.Event{Time: time.Now(), Kind: "intent", Subject: "node:a", What: "drain set"})
		copies(a)
		if len(a.Alarms()) != 1 {
			t.Error("no alarm says that nobody is told")
		}
		a.fails = false
		copies(a)
		if d := cmp.Diff([]string{"neighbour-down core-2 begins", "intent node:a drain set"}, a.got); d != "" || len(a.Alarms()) > 0 {
			t.Errorf("%s\n%+v", d, a.Alarms())
		}
	})
}

// A total outage continues through a partition. When that heals, the peer's record that this node was dead must not
// resolve the alarm.
func TestHealedPartitionDoesNotResolveOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newHost(t, "a", config.Notify{}), newHost(t, "b", config.Notify{})
		a.elected = true
		a.start(t)
		defer a.end()
		a.alarm(control.AlarmNoHolder, "pos", "begins")
		copies(a)
		b.Journal.Add(control.Event{Time: time.Now(), Kind: "node", Subject: "a", What: "dead"})
		copies(a, b)
		if d := cmp.Diff([]string{"no-holder pos begins"}, a.got); d != "" {
			t.Error(d)
		}
	})
}

func TestFilters(t *testing.T) {
	alarm := func(node, code, service string) Alert {
		return (&Notifier{}).newAlert(&control.Event{Node: node, Kind: "alarm", Code: code, Service: service})
	}
	for _, tt := range []struct {
		name string
		conf config.Notify
		a    Alert
		want bool
	}{
		{"severe enough", config.Notify{Severity: "critical"}, alarm("a", control.AlarmNoHolder, "pos"), true},
		{"not severe enough", config.Notify{Severity: "critical"}, alarm("a", control.AlarmNeighbourDown, ""), false},
		{"its service", config.Notify{Services: []string{"pos"}}, alarm("a", control.AlarmNoHolder, "pos"), true},
		{"another service", config.Notify{Services: []string{"pos"}}, alarm("a", control.AlarmNoHolder, "atm"), false},
		{"its site", config.Notify{Sites: []string{"bj"}}, alarm("a", control.AlarmOverloaded, ""), true},
		{"another site", config.Notify{Sites: []string{"sh"}}, alarm("a", control.AlarmOverloaded, ""), false},
		{"of no single host", config.Notify{Sites: []string{"sh"}}, alarm("a", control.AlarmNoHolder, ""), true},
	} {
		n := &Notifier{conf: &tt.conf, Sites: map[string]string{"a": "bj"}}
		if tt.conf.Severity == "" {
			tt.conf.Severity = "info"
		}
		if got := n.matchesFilters(&tt.a); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestResolvedAlertIsRepeatedToAlertmanager(t *testing.T) {
	const firing, resolved = "begins", "ends after 10s"
	for name, tt := range map[string]struct {
		format     string
		firesAgain bool
		want       []string // from the second sender
	}{
		"until the retention ends": {"alertmanager", false, slices.Repeat([]string{resolved}, 15)},
		"until it fires again":     {"alertmanager", true, append([]string{resolved}, slices.Repeat([]string{firing}, 30)...)},
		"not to other receivers":   {"json", false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				a, b := newHost(t, "a", config.Notify{}), newHost(t, "b", config.Notify{})
				a.elected = true
				for _, h := range []*peer{a, b} {
					h.conf.Webhook.Format = tt.format
					h.send = func(_ context.Context, m Message) (int, error) {
						text := m.Alerts[0].State
						if text == stateResolved {
							text += " after " + m.Alerts[0].Ends.Sub(start).String()
						}
						h.got = append(h.got, text)
						return len(m.Alerts), nil
					}
					h.start(t)
				}
				for _, state := range []string{stateFiring, stateResolved} {
					a.alarm(control.AlarmNoHolder, "pos", state)
					copies(a, b)
				}
				copies(a, b) // the notice of the end
				a.end()
				b.elected = true
				copies(b)
				if tt.firesAgain {
					b.alarm(control.AlarmNoHolder, "pos", stateFiring)
				}
				<-time.After(30*time.Minute - time.Second)
				b.end()
				synctest.Wait()
				if diff := cmp.Diff([][]string{{firing, resolved}, tt.want}, [][]string{a.got, b.got}); diff != "" {
					t.Error(diff)
				}
				if own := b.Journal.After(0, 100); !tt.firesAgain && len(own)+len(b.alarms)+len(b.resolvedAt) > 0 {
					t.Errorf("left behind: records %v, alarms %v, ends %v", own, b.alarms, b.resolvedAt)
				}
			})
		})
	}
}

func TestOnlyTheCauseIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newHost(t, "a", config.Notify{})
		a.elected = true
		a.start(t)
		defer a.end()
		a.alarm(control.AlarmNeighbourDown, "core", "begins")
		a.alarm(control.AlarmBFDDown, "core", "begins")
		copies(a)
		a.alarm(control.AlarmNeighbourDown, "core", "ends") // and the other now stands alone
		copies(a)
		slices.Sort(a.got[1:])
		if d := cmp.Diff([]string{"neighbour-down core begins", "bfd-down core begins", "neighbour-down core ends"}, a.got); d != "" {
			t.Error(d)
		}
	})
}
