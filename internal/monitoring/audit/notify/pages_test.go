package notify

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

// entry is a journal event in a story. Its times are seconds since the fault.
type entry struct {
	at, onset, until int // An alarm with a zero until lasts.
	code, subject    string
	cause            alarm.Cause
	state            control.ServiceState
}

func (e entry) event(start time.Time, what string) control.Event {
	service, node, _ := strings.Cut(e.subject, "@")
	event := control.Event{
		Time: time.Now(), Kind: "alarm", Code: e.code, Subject: e.subject, Service: service, What: what, ServiceState: e.state,
		Onset: start.Add(time.Duration(e.onset) * time.Second), Alarm: &control.AlarmFields{Cause: e.cause, AffectedNode: node},
	}
	switch e.code {
	case control.EventFailover:
		event.Kind = e.code
		event.Subject = service
		event.What = "taken over"
	case control.AlarmNodeDead:
		event.Service = ""
		event.Alarm.AffectedNode = e.subject
		event.Alarm.InvolvedNodes = []string{"b", "b2"}
	case control.AlarmConfig:
		event.Service = ""
		event.Onset = time.Time{}
	}
	return event
}

// tell plays a story for some seconds, and returns what the receiver has got when.
func tell(t *testing.T, story []entry, seconds int) (got []string, alerts []Alert) {
	t.Helper()
	start := time.Now()
	h := newHost(t, "a", config.Notify{})
	h.elected = true
	h.send = func(_ context.Context, m Message) (int, error) {
		for _, a := range m.Alerts {
			line := fmt.Sprintf("%v %s %s %s %s", time.Since(start), a.Name, a.Subject, a.State, a.Cause)
			if a.Updated {
				line += " again"
			}
			got = append(got, strings.TrimSpace(line))
		}
		alerts = append(alerts, m.Alerts...)
		return len(m.Alerts), nil
	}
	for second := range seconds {
		for _, e := range story {
			if e.at == second {
				h.Journal.Add(e.event(start, stateFiring))
			} else if e.until == second && second > 0 {
				h.Journal.Add(e.event(start, stateResolved))
			}
		}
		h.readJournal()
		h.deliverBatch(t.Context())
		<-time.After(time.Second)
	}
	return got, alerts
}

func TestWhatAFaultSends(t *testing.T) {
	const (
		unreachable, failing, failover = control.AlarmUnreachable, control.AlarmClientsFailing, control.EventFailover
		firewall, siteLost             = alarm.CauseHostFirewall, alarm.CauseSiteLost
	)
	for name, tt := range map[string]struct {
		story []entry
		want  []string
	}{
		"a killed proxy is replaced": {
			[]entry{
				{at: 2, onset: 2, until: 6, code: failing, subject: "web@b"}, {at: 2, onset: 2, until: 8, code: unreachable, subject: "web"},
				{at: 3, code: failover, subject: "web@b"}, {at: 6, onset: 2, until: 60, code: control.AlarmCannotServe, subject: "web@b"},
			},
			[]string{"10s failover web taken over"},
		},
		"a host's firewall is left, and stays wrong": {
			[]entry{
				{at: 2, onset: 2, code: control.AlarmSteppedDown, subject: "web@b", cause: firewall},
				{at: 2, onset: 2, until: 6, code: unreachable, subject: "web"}, {at: 4, code: failover, subject: "web@b"},
			},
			[]string{"11s failover web taken over host-firewall", "5m4s stepped-down web@b begins host-firewall"},
		},
		"the end of a consequence arrives late": {
			[]entry{
				{at: 0, code: failover, subject: "web@b"}, {at: 4, onset: 0, until: 11, code: control.AlarmCannotServe, subject: "web@b"},
				{at: 4, onset: 0, until: 15, code: control.AlarmNoStandby, subject: "web"},
			},
			[]string{"7s failover web taken over"},
		},
		"a failover hides no fault of another node": {
			[]entry{{at: 0, code: failover, subject: "web@b"}, {at: 4, onset: 1, code: control.AlarmCannotServe, subject: "web@c"}},
			[]string{"7s failover web taken over", "12s cannot-serve web@c begins"},
		},
		"a site is lost, and its service moves": {
			[]entry{
				{at: 2, onset: 1, until: 90, code: control.AlarmNodeDead, subject: "b", cause: siteLost},
				{at: 2, onset: 1, until: 90, code: control.AlarmNodeDead, subject: "b2", cause: siteLost}, {at: 1, code: failover, subject: "web@b"},
			},
			[]string{"8s failover web taken over site-lost"},
		},
		"a site is lost, and three services have no node": {
			[]entry{
				{at: 3, onset: 1, code: control.AlarmNoHolder, subject: "atm", cause: siteLost},
				{at: 3, onset: 1, code: control.AlarmNoHolder, subject: "pos", cause: siteLost},
				{at: 5, onset: 3, code: unreachable, subject: "web", cause: siteLost},
			},
			[]string{"9s no-holder atm begins site-lost"},
		},
		"an outage lasts, and a warning does not delay it": {
			[]entry{{at: 4, onset: 2, code: failing, subject: "web@b"}, {at: 9, code: control.AlarmConfig, subject: "file"}},
			[]string{"10s clients-failing web@b begins", "10s config file begins"},
		},
		"a spot check has waited already": {
			[]entry{{at: 9, onset: 0, code: failing, subject: "web@b"}}, []string{"9s clients-failing web@b begins"},
		},
		"one node after another fails": {
			[]entry{
				{at: 2, onset: 2, until: 5, code: failing, subject: "web@a"}, {at: 6, onset: 6, until: 8, code: failing, subject: "web@b"},
				{at: 10, onset: 10, code: failing, subject: "web"},
			},
			[]string{"10s clients-failing web begins"},
		},
		"the page ends only with the outage": {
			[]entry{
				{at: 2, onset: 2, until: 20, code: failing, subject: "web@a"}, {at: 22, onset: 22, until: 40, code: unreachable, subject: "web"},
			},
			[]string{
				"10s clients-failing web@a begins", "22s vip-unreachable web begins",
				"43s clients-failing web@a ends", "43s vip-unreachable web ends",
			},
		},
		"a second outage pages as fast as the first": {
			[]entry{{at: 2, onset: 2, code: failing, subject: "atm@a"}, {at: 32, onset: 32, code: failing, subject: "pos@a"}},
			[]string{"10s clients-failing atm@a begins", "40s clients-failing pos@a begins"},
		},
		"the cause is found after the page": {
			[]entry{{at: 2, onset: 2, code: unreachable, subject: "web"}, {at: 30, onset: 2, code: failing, subject: "web@b", cause: firewall}},
			[]string{"10s vip-unreachable web begins", "35s vip-unreachable web begins host-firewall again"},
		},
		"a partial outage becomes a total one": {
			[]entry{
				{at: 2, onset: 2, code: unreachable, subject: "web", state: control.StateDegraded},
				{at: 30, onset: 2, code: failing, subject: "web@b", state: control.StateDown},
			},
			[]string{"10s vip-unreachable web begins", "30s clients-failing web@b begins"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, _ := tell(t, tt.story, 400)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		})
	}
}

func TestOneMessageSaysEverything(t *testing.T) {
	for want, story := range map[string][]entry{
		adviceOf(control.AlarmSteppedDown, alarm.CauseHostFirewall): {
			{code: control.EventFailover, subject: "web@b"}, {code: control.AlarmSteppedDown, subject: "web@b", cause: alarm.CauseHostFirewall},
		},
		"the outage concerns atm, pos": {
			{code: control.AlarmNoHolder, subject: "atm", cause: alarm.CauseSiteLost},
			{code: control.AlarmNoHolder, subject: "pos", cause: alarm.CauseSiteLost},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, alerts := tell(t, story, 60); len(alerts) != 1 || !strings.Contains(alerts[0].Text(), want) {
				t.Errorf("got %q, want one line with %q", Message{Alerts: alerts}.Text(), want)
			}
		})
	}
}
